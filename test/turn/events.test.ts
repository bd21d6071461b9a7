/**
 * Goal: an event reaches whoever waits for it, now or later, and once; what goes wrong there is no failure of the message that made it happen. A cancelled call
 * ends where it waits. Method: one service on a simulated node that restarts in between.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, Rejection, Service, type DurableEvent, type Messages, type Outcome, type Reply } from "#maceken/index.js";
import { suspendedCallReports } from "#maceken/observe/state/suspended.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";

class Office extends Service {
  static readonly messages: Messages<Office> = {
    make: true,
    wait: true,
    waitTwice: true,
    hear: true,
    forward: true,
    fail: true,
    happen: true,
    refuse: true,
    hang: true,
    cancel: true,
    misuse: true,
  };
  event: (Reply<string> & DurableEvent<string>) | undefined;
  work: Promise<unknown> | undefined;
  readonly heard: string[] = [];

  make() {
    this.event = this.turn.event<string>();
  }
  async wait(): Promise<string> {
    return `got ${await (this.event ??= this.turn.event<string>())}`;
  }
  async waitTwice(): Promise<string> {
    const event = (this.event ??= this.turn.event<string>());
    for (;;) {
      try {
        return await this.turn.within("1 s", event);
      } catch {
        this.heard.push("reminded");
      }
    }
  }
  hear() {
    this.turn.when((this.event ??= this.turn.event<string>()), this.onEvent);
  }
  private onEvent(outcome: Outcome<string>) {
    this.heard.push(outcome.ok ? outcome.value : outcome.error.message);
  }
  forward(): Reply<string> {
    return (this.event ??= this.turn.event<string>());
  }
  async fail(): Promise<void> {
    await (this.event ??= this.turn.event<string>());
    throw new Error("a bug");
  }
  happen(what: string): string {
    this.event!.resolve(what);
    return "done";
  }
  refuse(why: string) {
    this.event!.reject(new Rejection(why));
  }

  async hang(): Promise<unknown> {
    this.work = this.#hang();
    return await this.work;
  }
  async #hang(): Promise<void> {
    try {
      await this.turn.sleep("1 d");
    } finally {
      this.heard.push("ended");
    }
  }
  cancel() {
    this.turn.cancel(this.work!);
  }
  misuse() {
    this.turn.cancel(this.turn.send(this.make) as never);
  }
}

const office = app({ version: 1, failure: "answer" }).service("office", () => new Office());

function start(): { readonly test: TestWorld; readonly a: TestNode } {
  const test = new TestWorld();
  const a = test.node("a", office);
  test.pass(10);
  return { test, a };
}

/** Over a restart: the answer to a message that is sent again with its key. */
function answer(a: TestNode, method: string): unknown {
  const outcome = a.call(`office.${method}`, [], { key: method });
  return outcome.ok ? outcome.value : outcome.error.message;
}

describe("an event", () => {
  it("reaches all that wait for it, after a restart too", () => {
    const { test, a } = start();
    for (const method of ["wait", "waitTwice"]) a.ask(`office.${method}`, [], { key: method });
    test.pass(10);
    a.restart();
    assert.deepEqual(
      suspendedCallReports(a.kernel.state, 10).calls.map(({ waitsFor }) => waitsFor),
      [["an event"], ["an event"]],
    );
    test.pass(2000);
    a.value("office.happen", "news");
    assert.deepEqual([answer(a, "wait"), answer(a, "waitTwice")], ["got news", "news"]);
    assert.deepEqual(a.service<Office>("office").heard, ["reminded", "reminded"]);
    assert.equal(a.kernel.state.calls.size, 0);
  });

  it("may happen before anybody waits, and only once", () => {
    const { a } = start();
    a.value("office.make");
    a.value("office.happen", "news");
    a.restart();
    assert.equal(codeOf(a.call("office.happen", ["more"])), "MK_DEFERRED_SETTLED");
    assert.equal(answer(a, "wait"), "got news");
  });

  it("can be continued by a method, or answer a caller, with a refusal too", () => {
    for (const [method, happen, expected] of [
      ["hear", "happen", undefined],
      ["forward", "refuse", "news"],
    ] as const) {
      const { test, a } = start();
      const request = a.ask(`office.${method}`);
      test.pass(10);
      a.value(`office.${happen}`, "news");
      const outcome = a.answerOf(request)!;
      assert.equal(outcome.ok ? outcome.value : outcome.error.message, expected);
      if (method === "hear") assert.deepEqual(a.service<Office>("office").heard, ["news"]);
    }
  });

  it("is not undone by a failure of those that waited", () => {
    const { test, a } = start();
    const failing = a.ask("office.fail");
    test.pass(10);
    assert.equal(a.value("office.happen", "news"), "done");
    assert.equal(codeOf(a.answerOf(failing)!), "MK_HANDLER_FAILED");
  });
});

describe("a call that the program cancels", () => {
  it("ends where it waits", () => {
    const { test, a } = start();
    a.ask("office.hang", [], { key: "hang" });
    test.pass(10);
    a.restart();
    a.value("office.cancel");
    assert.deepEqual(a.service<Office>("office").heard, ["ended"]);
    assert.equal(answer(a, "hang"), "the program has cancelled the call");
    a.value("office.cancel");
  });

  it("is no message to another service", () => {
    assert.equal(codeOf(start().a.call("office.misuse")), "MK_USAGE");
  });
});
