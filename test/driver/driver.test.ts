/**
 * What a driver does before its node begins, and when the machine has no file descriptor left for a block of messages (fault 15). Method: ports
 * made by hand.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MaceKenError } from "#maceken/base/error.js";
import { Driver } from "#maceken/driver/driver.js";
import type { DrivenNode, DriverPorts, Ownership } from "#maceken/driver/ports.js";
import type { ExternalRequest, KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { DiskError } from "#maceken/log/disk/disk.js";
import { withLogErrors } from "#maceken/log/disk/log-error.js";

/** A node that wants block 7, and what it was told. `early` happens before it begins. */
function wanting(
  read: () => Uint8Array,
  early: (driver: Driver) => void = () => {},
  ownership?: Ownership,
): {
  readonly driver: Driver;
  readonly inputs: KernelInput[];
  /** How many of the inputs have joined the step of the next one. */
  readonly joined: { count: number };
  readonly fatal: unknown[];
  readonly kept: { is: boolean };
  pass(): void;
} {
  const inputs: KernelInput[] = [];
  const fatal: unknown[] = [];
  const kept = { is: true };
  const joined = { count: 0 };
  let later: (() => void)[] = [];
  const node = {
    kernel: {
      view: { options: {}, executed: 0, durable: 0 },
      step(input: KernelInput) {
        inputs.push(input);
        if (ownership === undefined || input.kind !== "request") return [];
        return [{ kind: "answer", request: input.request, outcome: { ok: true, value: null } }];
      },
      addRequest(request: ExternalRequest) {
        inputs.push(request);
        joined.count++;
      },
    },
    log: { blocks: { read: () => withLogErrors(read), isKept: () => kept.is }, pendingBytes: 0 },
  } as unknown as DrivenNode;
  const driver = new Driver({
    clock: { now: () => 0, readMs: 0 },
    watch: { stepBegins() {} },
    random: () => 0,
    ownership,
    scheduler: {
      after: (_: number, action: () => void) => later.push(action),
      nextRound: (action: () => void) => later.push(action),
    },
  } as unknown as DriverPorts);
  early(driver);
  driver.begin(node, [{ kind: "readBlock", block: 7 }], (failure) => {
    if (failure !== undefined) fatal.push(failure.error);
  });
  return {
    driver,
    inputs,
    joined,
    fatal,
    kept,
    pass() {
      const due = later;
      later = [];
      for (const action of due) action();
    },
  };
}

const failing = (code: string) => (): never => {
  throw new DiskError(code, "open", "outbox-0000000007");
};

test("F15: a block that cannot be opened for want of file descriptors comes when there are some, unless nobody needs it any more", () => {
  let read: () => Uint8Array = failing("EMFILE");
  const node = wanting(() => read());
  node.pass();
  node.pass();
  assert.deepEqual([node.inputs, node.fatal], [[], []]);
  read = () => Uint8Array.of(1, 2);
  node.pass();
  assert.deepEqual(node.inputs, [{ kind: "blockRead", block: 7, bytes: Uint8Array.of(1, 2) }]);
  const dropped = wanting(failing("ENFILE"));
  dropped.kept.is = false;
  dropped.pass();
  dropped.pass();
  assert.deepEqual([dropped.inputs, dropped.fatal], [[], []]);
});

test("F07: a block that cannot be read ends the node: it must not go on as if the messages were not there", () => {
  const { fatal, inputs } = wanting(failing("EIO"));
  assert.deepEqual(inputs, []);
  assert.equal((fatal[0] as MaceKenError).code, "MK_LOG_READ_FAILED");
});

test("what is reported before the node begins waits until then, and requests are refused", () => {
  const refused: unknown[] = [];
  const { inputs, fatal } = wanting(
    () => Uint8Array.of(1),
    (driver) => {
      driver.step({ kind: "closed", connection: 1 });
      driver.frames(2, [Uint8Array.of(3)]);
      driver.submit({ service: "bank", method: "pay", args: [], via: "client" }, (outcome) => refused.push(outcome));
    },
  );
  assert.deepEqual(
    inputs.map(({ kind }) => kind),
    ["closed", "frames", "blockRead"],
  );
  assert.equal((refused[0] as { error: MaceKenError }).error.code, "MK_HELD_BACK");
  assert.deepEqual(fatal, []);
});

test("requests that come together are one step, in their order, and before what comes next", () => {
  const { driver, inputs, joined, pass } = wanting(() => Uint8Array.of(1));
  const submit = (method: string): void =>
    driver.submit({ service: "bank", method, args: [], via: "http" }, () => {}, true);
  inputs.length = 0;
  for (const method of ["a", "b", "c"]) submit(method);
  assert.deepEqual([inputs.length, driver.unanswered], [0, 3]);
  pass();
  for (const method of ["d", "e"]) submit(method);
  driver.step({ kind: "closed", connection: 1 });
  pass();
  const names = inputs.map((input) => (input.kind === "request" ? input.method : input.kind));
  assert.deepEqual([names, joined.count], [["a", "b", "c", "d", "e", "closed"], 3]);
});

test("a request is shown while it waits for the end of the round, and its answer while it waits for the lease", () => {
  const renewals: (() => void)[] = [];
  const ownership: Ownership = {
    isOurs: false,
    whenOurs: (action) => renewals.push(action),
    unavailableReason: undefined,
  };
  const { driver, pass } = wanting(() => Uint8Array.of(1), undefined, ownership);
  const waits = (): unknown[] => driver.waits.filter(({ count }) => count > 0);
  driver.submit({ service: "bank", method: "pay", args: [], via: "http" }, () => {}, true);
  assert.deepEqual(waits(), [{ input: "requests", reason: "round", count: 1 }]);
  pass();
  assert.deepEqual(waits(), [{ input: "requests", reason: "lease", count: 1 }]);
  for (const action of renewals) action();
  assert.deepEqual([waits(), driver.unanswered], [[], 0]);
});

test("the operations of a bulk command are one step, so that they cannot take a time slice each", () => {
  const { driver, inputs, joined, pass } = wanting(() => Uint8Array.of(1));
  inputs.length = 0;
  for (const id of [1, 2, 3]) driver.operate({ kind: "retryDeadLetter", id }, () => {});
  assert.equal(inputs.length, 0);
  pass();
  assert.deepEqual([inputs.length, joined.count], [3, 2]);
});

test("a log that fails before the node begins is reported to the one who waits for that, once", () => {
  const failure = new Error("the disk is gone");
  const { inputs, fatal } = wanting(
    () => Uint8Array.of(1),
    (driver) => {
      driver.fail(failure);
      driver.fail(new Error("a second one"));
    },
  );
  assert.deepEqual([inputs, fatal], [[], [failure]]);
});
