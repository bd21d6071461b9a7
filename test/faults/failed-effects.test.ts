/**
 * F16: an outside effect that fails at every try reaches somebody: the code that waits for it, or an operator, who runs it again with the
 * same key or gives it up. Method: simulated nodes whose effects fail until they are mended.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { app, ref, Rejection, Service, type Messages, type Outcome } from "#maceken/index.js";
import type { Operation } from "#maceken/kernel/contract/kernel-input.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";

const effects = { charge: ([who]: [who: string]) => who, hang: (_: []) => {} };

class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = {
    pay: { failure: "hold" },
    payNow: true,
    payOnce: true,
    payBoth: { failure: "hold" },
    wait: true,
    ask: true,
  };
  log: string[] = [];
  async pay(who: string): Promise<string> {
    this.log.push(`${who} begun`);
    try {
      return `paid by ${await this.turn.outside("charge", who)}`;
    } finally {
      this.log.push(`${who} over`);
    }
  }
  async payNow(who: string): Promise<string> {
    return `paid by ${await this.turn.outside("charge", who)}`;
  }
  payOnce(who: string): void {
    this.turn.outside("charge", who);
  }
  async payBoth(who: string): Promise<string> {
    return (await Promise.all([this.turn.outside("charge", who), this.turn.outside("charge", `${who}'s friend`)])).join(
      " and ",
    );
  }
  async wait(_who: string): Promise<string> {
    await this.turn.outside("hang");
    return "over";
  }
  ask(method: "pay" | "payNow" | "payBoth" | "wait", who: string): void {
    this.turn.when(ref<Shop>("a/shop")[method](who), this.onAnswer);
  }
  private onAnswer(outcome: Outcome<unknown>): void {
    this.log.push(outcome.ok ? String(outcome.value) : codeOf(outcome));
  }
}

interface Town {
  readonly test: TestWorld;
  readonly a: TestNode;
  readonly b: TestNode;
  /** Until it is mended, `charge` fails. */
  mend(): void;
  operate(...operations: Operation[]): void;
}

function town(limits?: Partial<KernelLimits>): Town {
  const test = new TestWorld();
  const shops = app({ version: 1, failure: "answer" })
    .service("shop", () => new Shop())
    .outside(effects);
  const a = test.node("a", shops, ["b"], limits);
  const b = test.node("b", shops, ["a"]);
  test.pass(100);
  let isMended = false;
  test.world.perform = (name, args) => {
    if (name === "hang") return undefined;
    if (args[0] === "nobody") return { ok: false, error: new Rejection("no such account") };
    if (isMended) return { ok: true, value: args[0] };
    return {
      ok: false,
      error: new MaceKenError("MK_OUTSIDE_FAILED", "the effect charge failed 5 times: the bank is down"),
    };
  };
  return {
    test,
    a,
    b,
    mend: () => (isMended = true),
    operate(...operations) {
      for (const operation of operations) test.world.operate(a.node, operation);
      test.pass(5_000);
    },
  };
}

const logOf = (node: TestNode): string[] => node.service<Shop>("shop").log;
const letters = ({ kernel }: TestNode, kind: "retryDeadLetter" | "dropDeadLetter"): Operation[] =>
  [...kernel.state.dead.keys()].map((id) => ({ kind, id }));

describe("an outside effect that failed at every try", () => {
  it("F16: is kept if nobody waits for it, over a restart, and runs again with the same key", () => {
    const { test, a, mend, operate } = town();
    a.call("shop.payOnce", ["ann"]);
    a.call("shop.payOnce", ["nobody"]);
    test.pass(5_000);
    assert.equal(a.kernel.state.dead.size, 1, "a rejection is an answer");
    a.restart();
    operate(...letters(a, "retryDeadLetter"));
    assert.equal(a.kernel.state.dead.size, 1, "it has failed again");
    mend();
    operate(...letters(a, "retryDeadLetter"));
    const { dead, effects: left, letterBytes } = a.kernel.state;
    assert.deepEqual([dead.size, left.size, letterBytes], [0, 0, 0]);
    const [first, , ...again] = a.node.outside.map(({ key }) => key);
    assert.deepEqual(again, [first, first]);
  });

  it('F16: is what a call with `failure: "hold"` goes on waiting for; its caller gets the answer in the end', () => {
    for (const method of ["pay", "payBoth"] as const) {
      const { test, a, b, mend, operate } = town();
      b.ask("shop.ask", [method, "ann"]);
      test.pass(5_000);
      assert.deepEqual([logOf(b), logOf(a)], [[], method === "pay" ? ["ann begun"] : []]);
      a.restart();
      mend();
      operate(...letters(a, "retryDeadLetter"));
      assert.deepEqual(logOf(b), [method === "pay" ? "paid by ann" : "ann and ann's friend"]);
      const { dead, calls, effects: left, suspended } = a.kernel.state;
      assert.deepEqual([dead.size, calls.size, left.size, suspended!.size], [0, 0, 0, 0], method);
    }
  });

  it("is given up by an operator: the call that is held ends, and its caller gets an error", () => {
    const { test, a, b, operate } = town();
    b.ask("shop.ask", ["pay", "ann"]);
    a.call("shop.payOnce", ["bob"]);
    test.pass(5_000);
    operate(...letters(a, "dropDeadLetter"));
    assert.deepEqual([logOf(b), logOf(a), a.kernel.state.dead.size], [["MK_PARKED"], ["ann begun", "ann over"], 0]);
  });

  it("is an error for code that waits for it, as ever, and leaves nothing", () => {
    const { test, a, b } = town();
    b.ask("shop.ask", ["payNow", "ann"]);
    b.ask("shop.ask", ["pay", "nobody"]);
    test.pass(5_000);
    assert.deepEqual([[...logOf(b)].sort(), a.kernel.state.dead.size], [["MK_OUTSIDE_FAILED", "rejection"], 0]);
  });

  it("waits in its place while there are too many dead letters", () => {
    const { test, a, operate } = town({ maxDeadLetters: 1 });
    for (const who of ["ann", "bob"]) a.call("shop.payOnce", [who]);
    test.pass(60_000);
    assert.deepEqual([a.kernel.state.dead.size, a.kernel.state.effects.size], [1, 1]);
    assert.ok(a.node.notes.some(({ code }) => code === "MK_DEAD_LETTERS_FULL"));
    operate(...letters(a, "dropDeadLetter"));
    test.pass(10_000);
    assert.deepEqual([a.kernel.state.dead.size, a.kernel.state.effects.size], [1, 0]);
  });
});

it("an effect that an operator drops ends, and the call that waits for it gets an error", () => {
  const { test, a, b, operate } = town();
  b.ask("shop.ask", ["wait", ""]);
  test.pass(100);
  const [key] = [...a.kernel.state.effects.keys()] as [string];
  operate({ kind: "dropEffect", key }, { kind: "dropEffect", key });
  assert.deepEqual([logOf(b), a.kernel.state.effects.size, a.kernel.state.dead.size], [["MK_CANCELLED"], 0, 0]);
});
