/**
 * Goal: calls that wait survive a new version of the program, or the new version does not start. Method: a simulated node with one program given as text dies
 * while a call waits, and starts with the next; then again, because what an upgrade does must be durable.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";
import { appOf, Relay, script, Scripted } from "../lib/services.ts";

const program = (body: string, options = "{ version: 1 }"): string => `
  class Bank extends Service {
    static messages = { transfer: true, outer: true, log: true };
    entries = [];
    log() { return this.entries; }
    async outer(who) { try { return "outer " + (await this.transfer(who, 5)); } catch (error) { return error.code; } }
    ${body}
  }
  exports.default = app({ ...${options} }).service("bank", () => new Bank());`;

const v1 = program(
  `async transfer(who, amount) { const double = () => amount * 2; await this.turn.sleep(1000); this.entries.push(who + double()); return "v1"; }`,
);
const changed = (more = "", options?: string): string =>
  program(`async transfer(who, amount) { await this.turn.send(this.log); return "v2"; } ${more}`, options);

function waiting(method = "transfer"): { readonly test: TestWorld; readonly a: TestNode; answer(): unknown } {
  const test = new TestWorld();
  const a = test.node("a", programVersion(v1));
  test.pass(10);
  const ask = (): number => a.ask(`bank.${method}`, ["ann", 4], { key: "k" });
  ask();
  test.pass(100);
  return {
    test,
    a,
    answer: () => {
      const again = ask();
      test.pass(2000);
      const outcome = a.answerOf(again)!;
      return outcome.ok ? outcome.value : codeOf(outcome);
    },
  };
}

describe("a new version, while a call waits", () => {
  it("goes on where the function is the same but for blanks and comments", () => {
    const { a, answer } = waiting();
    a.restart({ app: programVersion(v1.replaceAll("; ", ";\n /* new */ ").replace("version: 1", "version: 2")) });
    assert.equal(answer(), "v1");
    assert.deepEqual(a.value("bank.log"), ["ann8"]);
  });

  it("does not start where it has changed, and says which calls wait; the version before goes on", () => {
    const { test, a, answer } = waiting();
    assert.throws(() => a.restart({ app: programVersion(changed()) }), {
      code: "MK_FRAMES_OUTDATED",
      message: /1 suspended call waits .*Bank\.transfer, waiting at its await 1/,
    });
    a.node.kernel = undefined;
    a.node.unsynced.length = 0;
    (a.node.options as { app: unknown }).app = programVersion(v1);
    test.world.start(a.node);
    assert.equal(answer(), "v1");
  });

  it("lets a method go on that the class names, with the variables and what was awaited, once", () => {
    const resume = `
      static resume = { "transfer@1": "transferAfterSleep" };
      async transferAfterSleep({ who, amount }, slept) { this.entries.push("resumed"); await slept; this.entries.push(who + amount); return "taken over"; }`;
    for (const [method, expected] of [
      ["transfer", "taken over"],
      ["outer", "outer taken over"],
    ] as const) {
      const { a, answer } = waiting(method);
      a.restart({ app: programVersion(changed(resume, "{ version: 2 }")) });
      assert.ok(
        a.node.notes.some(
          ({ message }) => message === "Bank.transfer, waiting at its await 1, goes on in transferAfterSleep",
        ),
      );
      a.restart();
      assert.equal(answer(), expected);
      assert.deepEqual(a.value("bank.log"), ["resumed", `ann${method === "outer" ? 5 : 4}`]);
      assert.equal(a.kernel.state.suspended!.size + a.kernel.state.timers.size, 0);
    }
  });

  it("gives the call up if the app says so: whoever waits gets the error, and may catch it", () => {
    for (const [method, expected] of [
      ["transfer", "MK_PARKED"],
      ["outer", "MK_PARKED"],
    ] as const) {
      const { a, answer } = waiting(method);
      a.restart({ app: programVersion(changed("", '{ version: 2, missingMethods: "dead-letters" }')) });
      assert.equal(a.kernel.state.dead.size, 1);
      a.restart();
      assert.equal(answer(), expected);
      assert.deepEqual(a.value("bank.log"), []);
    }
  });

  it("gives up each function of a call that has changed, and leaves one letter for each", () => {
    const { a, answer } = waiting("outer");
    const both = changed("", '{ version: 2, missingMethods: "dead-letters" }').replace(
      'return "outer "',
      'await this.turn.sleep(5); return "new "',
    );
    a.restart({ app: programVersion(both.replace("this.transfer(who, 5)", "this.pay(who, 5)")) });
    assert.equal(a.kernel.state.dead.size, 2);
    assert.equal(answer(), "MK_PARKED");
  });

  it("may leave the service out", () => {
    const other = (options: string): string =>
      `exports.default = app({ ...${options} }).service("other", () => new Idle());`;
    const { a } = waiting();
    assert.throws(() => a.restart({ app: programVersion(other('{ version: 2, removed: ["bank"] }')) }), {
      code: "MK_METHOD_MISSING",
      message: /suspended call bank\.transfer \(the service is removed\)/,
    });
    const second = waiting();
    second.a.restart({
      app: programVersion(other('{ version: 2, removed: ["bank"], missingMethods: "dead-letters" }')),
    });
    second.a.restart();
    assert.deepEqual([second.a.kernel.state.suspended!.size, second.a.kernel.state.dead.size], [0, 1]);
  });
});

it("a node that drains finishes what waits, refuses clients and keeps peers' messages for the next version", () => {
  // A call that sleeps, and then awaits a message to its own service, which sleeps too.
  const inner = script((_, n) => n + 1);
  const outer = script(({ turn, runAfter }, n) => turn.send(runAfter, 100, inner, n));
  const test = new TestWorld();
  const b = test.node("b", appOf({ relay: Relay }), ["a"]);
  const a = test.node("a", appOf({ bank: Scripted }));
  test.pass(50);
  const first = b.ask("relay.call", ["a/bank.runAfter", 1000, outer, 1]);
  test.pass(100);
  (a.node.options as { drains?: boolean }).drains = true;
  a.restart();
  assert.equal(codeOf(a.call("bank.runAfter", [1000, outer, 5])), "MK_HELD_BACK");
  assert.equal(a.value("bank.run", inner, 0), 1);
  const second = b.ask("relay.call", ["a/bank.runAfter", 1000, outer, 2]);
  test.pass(3000);
  assert.deepEqual(
    [b.answerOf(first), b.answerOf(second), a.kernel.state.suspended!.size, a.kernel.state.deferred.size],
    [{ ok: true, value: 2 }, undefined, 0, 1],
  );
  (a.node.options as { drains?: boolean }).drains = false;
  a.restart();
  test.pass(3000);
  assert.deepEqual(b.answerOf(second), { ok: true, value: 3 });
});
