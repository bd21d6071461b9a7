/** Goal: a turn in which an assertion has failed never commits, whatever the program catches. Method: handlers that trip one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assert as assertInvariant } from "#maceken/base/assert.js";
import { app, Service } from "#maceken/index.js";
import { KeyedServices } from "#maceken/keys/life/keyed-services.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import { callee, type Code, hooks, numberOf, refuse, startKeys } from "./scripted-keys.ts";

const trip = () => assertInvariant(false, "planted");
const failure = { name: "AssertionFailure", message: "planted" };
/** The compiler has not seen this code, so it has no catch guard. */
const swallow = new Function("run", "try { run(); } catch {}") as (run: () => void) => void;

const handlers: Record<string, Code> = {
  "nobody catches it": trip,
  "a library swallows it": () => swallow(trip),
  "the handler refuses afterwards": () => (swallow(trip), refuse()),
  "a callee swallows it": () => callee("b", () => swallow(trip)),
  "a caller tries again and again"() {
    for (;;)
      try {
        return callee("b", trip);
      } catch {}
  },
  "a function that nobody awaits trips it": (key) => void key.after(0, numberOf(trip)),
  "the restarted() of a callee trips it"() {
    hooks.restarted = () => ((hooks.restarted = undefined), trip());
    swallow(() => callee("c", () => {}));
  },
};

for (const [name, handler] of Object.entries(handlers))
  test(`nothing is stored if ${name}`, () => {
    const keys = startKeys({ keys: "asleep" });
    assert.throws(() => keys.call("a", (key) => (key.entries.push(1), handler(key))), failure);
    keys.node.restart();
    assert.deepEqual(keys.entries("a"), []);
  });

test("behind an await it ends the node, and no `catch` block commits", () => {
  const keys = startKeys();
  assert.throws(() => keys.wait("a", "later", trip, (key) => key.entries.push("caught")), failure);
  keys.node.restart(undefined, { settles: false });
  assert.deepEqual((keys.node.kernel.state.keyed!.get("accounts.--a") as any).entries, []);
});

test("after the commit it ends the node, and the turn gets no record", (t) => {
  const keys = startKeys();
  t.mock.method(KeyedServices.prototype, "didCommit", trip, { times: 1 });
  assert.throws(() => keys.call("a", (key) => key.entries.push(1)), failure);
  keys.node.restart();
  assert.deepEqual(keys.entries("a"), []);
});

test("it ends a start, even if a hook swallows it", () => {
  class Hasty extends Service {
    static readonly messages = {};
    born() {
      swallow(trip);
    }
  }
  assert.throws(() => new KernelOnFiles(app({ version: 1 }).service("hasty", () => new Hasty())), failure);
});

test("a guard that changes its answer is the program's mistake, and no failed assertion", () => {
  class Gate extends Service {
    static readonly messages = {
      touch: true,
      pass: { guard: (gate: any) => gate.turn.now() < 0, otherwise: "defer" },
    } as const;
    count = 0;
    touch() {
      this.count++;
    }
    pass() {}
  }
  const node = new KernelOnFiles(app({ version: 1 }).service("gate", () => new Gate()));
  const outcome = node.ask("gate.pass");
  node.call("gate.touch");
  node.pass(60_000);
  assert.match(outcome()!.error!.message, /the guard of gate.pass has given two answers/);
});

test("it ends the node while volatile fields are made again", () => {
  const keys = startKeys({ keys: "recovered" });
  hooks.restarted = (key) => key.entries.push(1);
  hooks.volatile = trip;
  assert.throws(() => keys.call("a", refuse), failure);
});
