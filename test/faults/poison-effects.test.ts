/**
 * Goal: an effect that ends its process leaves exactly one dead letter, whatever its caller does with the error. Method: a simulated node
 * that crashes at each try.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { effect } from "#maceken/index.js";
import { runOf } from "#maceken/kernel/contract/crash-note.js";
import { effectReport } from "#maceken/observe/state/effects.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { appOf, EffectUser } from "../lib/services.ts";
import { TestWorld } from "../lib/test-world.ts";

const effects = { mail: effect(async (_, to: string) => to) };

for (const [how, method, failure, outcomes] of [
  ["a call waits for it and gets the error", "attempt", "answer", ["MK_OUTSIDE_FAILED"]],
  ["a call that would be held catches the error", "attempt", "hold", ["MK_OUTSIDE_FAILED"]],
  ["a call is held for it", "call", "hold", []],
  ["nobody waits for it", "tell", undefined, []],
] as const) {
  test(`F17: a deadly effect is a letter that runs again under its key when an operator says so: ${how}`, () => {
    const test = new TestWorld();
    let isDeadly = true;
    const mailer = appOf({ mailer: EffectUser }, 1, failure).outside(effects) as unknown as AppDefinition;
    const a = test.node("a", mailer);
    test.pass(50);
    const shown: (string | undefined)[] = [];
    test.world.crashBefore = (node, each) => {
      if (each.kind !== "outside" || !isDeadly) return undefined;
      const [effect] = node.kernel!.state.effects.values();
      shown.push(effectReport({ effect: effect! }, node.kernel!).error);
      node.crashNote.write(runOf(each));
      return "all";
    };
    a.ask(`mailer.${method}`, ["mail", "ann"]);
    test.pass(5_000);
    assert.deepEqual(shown.slice(0, 4), [
      undefined,
      undefined,
      ...["once", "2 times"].map((so) => `the process ended ${so} while it ran`),
    ]);
    assert.equal(a.node.crashes, 6, "the first process writes nothing down");
    const { state } = a.kernel;
    assert.deepEqual([state.dead.size, state.effects.size, a.kernel.ledger.deaths.size], [1, 0, 0]);
    assert.deepEqual(a.service<EffectUser>("mailer").answers, outcomes);
    isDeadly = false;
    const before = a.node.outside.length;
    test.world.operate(a.node, { kind: "retryDeadLetter", id: [...state.dead.keys()][0]! });
    test.pass(50);
    assert.equal(a.node.outside.length, before + 1);
    assert.equal(state.dead.size, 0);
    assert.deepEqual(a.service<EffectUser>("mailer").answers, outcomes, "the call has had its answer");
  });
}
