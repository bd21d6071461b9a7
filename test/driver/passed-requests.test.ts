/**
 * Goal: a request that one part has passed to another gets an answer or an error, whenever their processes change (K10).
 * Method: the two ends without kernels, with a connection that delivers only when the test says so.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ForwardedRequests, type ForwardingPorts } from "#maceken/driver/forwarded-requests.js";
import { Reader } from "#maceken/codec/reader.js";

class Part {
  readonly passed: ForwardedRequests;
  readonly taken: number[] = [];
  /** By request, the value or the code of the error. */
  readonly outcomes = new Map<number, unknown>();
  readonly #index: number;
  #written: Uint8Array[] = [];

  /** `turn`: the last one of the process before, and also of this one. */
  constructor(index: number, turn = 0) {
    this.#index = index;
    const app = { nameOf: (name: string) => name, partOf: () => 1, kinds: { all: new Map() } };
    const ports: Omit<ForwardingPorts, "kernel" | "scheduler"> = {
      write: (_, bytes) => this.#written.push(bytes),
      take: ({ request }) => this.taken.push(request),
      answered: (request, outcome) =>
        this.outcomes.set(request, outcome.ok ? outcome.value : (outcome.error as { code: string }).code),
      close() {},
      changed() {},
      wantsFlush() {},
    };
    const kernel = { view: { options: { app }, limits: { maxWaitingRequests: 10 }, durable: turn, executed: turn } };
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
      for (let at = 0; at < bytes.length; ) {
        const end = at + 4 + new Reader(bytes, at).u32();
        to.passed.hear(1, bytes.subarray(at + 4, end));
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
