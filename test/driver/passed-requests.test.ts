/**
 * Goal: a request that one part has passed to another gets an answer or an error, whenever their processes change (K10).
 * Method: the two ends without kernels, with a connection that delivers only when the test says so.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ForwardedRequests, type ForwardingPorts } from "#maceken/driver/forwarded-requests.js";
import { forwardedKinds } from "#maceken/driver/parts/forwarded-frames.js";
import { Reader } from "#maceken/codec/reader.js";

class Part {
  readonly passed: ForwardedRequests;
  readonly taken: number[] = [];
  /** By request, the value or the code of the error. */
  readonly outcomes = new Map<number, unknown>();
  readonly closed: number[] = [];
  readonly notes: unknown[] = [];
  /** Whether the part behaves like version 0.4.0, which does not confirm `leaving`. */
  isOld = false;
  readonly #index: number;
  #written: Uint8Array[] = [];

  /** `turn`: the last one of the process before, and also of this one. */
  constructor(index: number, turn = 0) {
    this.#index = index;
    const app = {
      nameOf: (name: string) => name,
      partOf: (name: string) => (name === "first" ? 0 : 1),
      kinds: { all: new Map() },
    };
    const ports: Omit<ForwardingPorts, "kernel" | "scheduler"> = {
      write: (_, bytes) => this.#written.push(bytes),
      take: ({ request }) => this.taken.push(request),
      answered: (request, outcome) =>
        this.outcomes.set(request, outcome.ok ? outcome.value : (outcome.error as { code: string }).code),
      close: (connection) => this.closed.push(connection),
      changed() {},
      throttled() {},
      rate() {},
      wantsFlush() {},
      onNote: ({ code }) => this.notes.push(code),
    };
    const kernel = {
      view: {
        options: { app },
        effects: { pauses: () => [] },
        limits: { maxWaitingRequests: 10 },
        durable: turn,
        executed: turn,
      },
    };
    const scheduler = { nowMs: () => 0, after() {}, cancel() {} };
    this.passed = new ForwardedRequests({ node: "n", index, count: 2 }, { ...ports, kernel, scheduler } as never);
  }

  connect(other: Part): void {
    for (const part of [this, other]) {
      part.#written = [];
      part.passed.opened(1, 1 - part.#index);
    }
    this.deliver(other);
    other.deliver(this);
    this.deliver(other);
  }

  deliver(to: Part): void {
    this.passed.flush();
    for (const bytes of this.#written.splice(0))
      for (let at = 0; at < bytes.length;) {
        const end = at + 4 + new Reader(bytes, at).u32();
        const frame = bytes.subarray(at + 4, end);
        if (!this.isOld || frame[1]! < forwardedKinds.confirmsLeaving) to.passed.hear(1, frame);
        at = end;
      }
  }
}

/** Part 0 has passed on request 7, and part 1 has taken it. */
function afterRequest(): [Part, Part] {
  const [asker, owner] = [new Part(0), new Part(1, 5)];
  asker.passed.pass(1, 7, { service: "key", method: "wait", args: [], via: "http" } as never);
  asker.connect(owner);
  assert.equal(owner.taken.length, 1);
  return [asker, owner];
}

for (const isLate of [false, true])
  test(`an answer to a process that has just handed over goes to the next one${isLate ? ", also from a part that hears late of it" : ""}`, () => {
    const [asker, owner] = afterRequest();
    asker.passed.leave();
    if (!isLate) asker.deliver(owner);
    asker.passed.stop(true);
    owner.passed.answer(owner.taken[0]!, { ok: true, value: "done" });
    owner.passed.flush();
    asker.deliver(owner);
    const next = new Part(0);
    next.connect(owner);
    assert.equal(next.outcomes.get(7), "done");
  });

test("a stored request waits for the next process of its part, and fails if that one was never met", () => {
  for (const [turn, outcome] of [
    [5, undefined],
    [6, "MK_CLIENT_STOPPED"],
  ] as const) {
    const [asker, owner] = afterRequest();
    owner.passed.leave();
    owner.passed.left();
    owner.deliver(asker);
    asker.connect(new Part(1, turn));
    assert.equal(asker.outcomes.get(7), outcome);
  }
});

test("parts that leave and stay in any order take each request once, and fail none", () => {
  type Step = (part: Part, other: Part, ask: () => void) => void;
  const steps: Step[] = [
    (_, __, ask) => ask(),
    (part, other) => part.deliver(other),
    (part) => (part.passed.isLeaving ? part.passed.stay() : part.passed.leave()),
  ];
  const choices = 2 * steps.length;
  const length = 6;
  for (let order = 0; order < choices ** length; order++) {
    const parts = [new Part(0, 3), new Part(1, 5)] as const;
    parts[0].connect(parts[1]);
    const asked: [number[], number[]] = [[], []];
    for (let at = 0; at < length; at++) {
      const choice = Math.floor(order / choices ** at) % choices;
      const index = choice % 2;
      const request = { service: index === 0 ? "key" : "first", method: "add", args: [], via: "http" };
      steps[choice >> 1]!(parts[index]!, parts[1 - index]!, () => {
        asked[index]!.push(at + 1);
        parts[index]!.passed.pass(1 - index, at + 1, request as never);
      });
    }
    const exchange = () => {
      for (const index of [0, 1, 0, 1, 0, 1]) parts[index]!.deliver(parts[1 - index]!);
    };
    for (const part of parts) part.passed.stay();
    exchange();
    for (const part of parts) for (const number of part.taken) part.passed.answer(number, { ok: true, value: "done" });
    exchange();
    for (const [index, part] of parts.entries()) {
      assert.deepEqual(part.closed, [], `order ${order}`);
      assert.equal(parts[1 - index]!.taken.length, asked[index]!.length, `order ${order}`);
      assert.deepEqual(part.outcomes, new Map(asked[index]!.map((number) => [number, "done"])), `order ${order}`);
    }
  }
});

test("no request is forwarded to or from a part of an old release", () => {
  const [old, ours] = [new Part(0), new Part(1)];
  old.isOld = true;
  old.passed.pass(1, 7, { service: "key", method: "wait", args: [], via: "http" } as never);
  ours.passed.pass(0, 8, { service: "first", method: "wait", args: [], via: "http" } as never);
  old.connect(ours);
  ours.deliver(old);
  assert.deepEqual([ours.notes, ours.taken, old.taken], [["MK_RELEASE_TOO_OLD"], [], []]);
  // Each request counts as unsent, so its client hears that it did not run.
  for (const part of [old, ours]) part.passed.stop(false);
  assert.deepEqual([old.outcomes.get(7), ours.outcomes.get(8)], ["MK_HELD_BACK", "MK_HELD_BACK"]);
});
