/**
 * Goal: why a handler failed can be read wherever its failure is: in the answer, in the notes and in the dead letter, also when the reason is
 * in a cause or in an object that is no error, and when the error holds what cannot be stored. Method: a handler that a request, and one that a
 * timer runs, throw the same things, before and after an await.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Service, type Messages } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";
import { appOf } from "../lib/services.ts";

const thrown: Record<string, [() => unknown, string]> = {
  cause: [
    () => new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") }),
    "fetch failed: connect ECONNREFUSED",
  ],
  several: [() => new AggregateError([new Error("one is down"), new Error("two is down")]), "one is down; two is down"],
  object: [() => ({ message: "quota exceeded", status: 429 }), "quota exceeded"],
  library: [() => Object.assign(new Error("status 502"), { retry: () => {}, response: new Response() }), "status 502"],
};

class Shop extends Service {
  static readonly messages: Messages<Shop> = { now: true, afterWait: true, later: true };
  isOver = false;
  now(what: string): void {
    throw thrown[what]![0]();
  }
  async afterWait(what: string): Promise<void> {
    try {
      await this.turn.sleep(1);
      throw thrown[what]![0]();
    } finally {
      this.isOver = true;
    }
  }
  later(what: string): void {
    this.turn.schedule(this.now, 1, what);
  }
}

for (const [what, [, reason]] of Object.entries(thrown)) {
  test(`the answer, the notes and the dead letter say why: ${what}`, () => {
    const world = new TestWorld();
    const a = world.node("a", appOf({ shop: Shop }, 1, "answer"));
    world.pass(10);
    for (const method of ["now", "afterWait"]) {
      const outcome = a.call(`shop.${method}`, [what]);
      assert.ok(!outcome.ok && outcome.error.message.includes(reason), String(outcome.error));
    }
    assert.deepEqual([a.service<Shop>("shop").isOver, a.kernel.state.dead.size], [true, 0]);
    a.node.notes.length = 0;
    a.call("shop.later", [what]);
    world.pass(60_000);
    const [letter] = [...a.kernel.state.dead.values()];
    assert.ok(letter!.error.split("\n", 1)[0]!.includes(reason), letter!.error);
    assert.ok(a.node.notes.filter(({ message }) => message.includes(reason)).length >= 4);
  });
}
