/**
 * Goal: a mistake behind an await is found as one before it is. Method: handlers that throw after they have waited, or keep what cannot be stored, in a search
 * of all orders and in a simulation; and errors that came from outside, which are nobody's mistake.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rejection } from "maceken";
import { call, check, world, type ClientCall } from "maceken/check";
import { simulate } from "maceken/sim";
import { appOf, script, Scripted } from "../lib/services.ts";

const forgets = script(() => {
  throw new TypeError("nothing there");
});
const keeps = script((self) => void (self.kept = function* () {}));
const refuses = script(() => {
  throw new Rejection("closed");
});
const tires = script(({ turn }) => turn.within(1, turn.sleep(2)));

const clerk = call<Scripted>("office/clerk");
const worldOf = (made: ClientCall) =>
  world({ nodes: { office: appOf({ clerk: Scripted }) }, clients: { ann: [made] } });

for (const [name, find] of Object.entries({
  "a search": async (made: ClientCall) => (await check(worldOf(made))).violation,
  "a simulation": async (made: ClientCall) =>
    (await simulate(worldOf(made), { seed: 1, seeds: 1, faults: [], shrink: false })).violation,
})) {
  test(`${name} finds what a handler throws after it has waited`, async () => {
    const violation = await find(clerk.runAfter(1, forgets));
    assert.equal(violation?.property, "no handler throws");
    assert.match(violation.what, /TypeError: nothing there[^]*violations\.test\.ts[^]*runAfter.*services\.ts/);
  });

  for (const [when, made] of Object.entries({
    "after a wait": clerk.runAfter(1, keeps),
    "at once": clerk.run(keeps),
  })) {
    test(`${name} names what cannot be stored: ${when}`, async () => {
      const violation = await find(made);
      assert.equal(violation?.property, "no handler throws");
      assert.match(violation.what, /clerk\.kept is a function/);
    });
  }

  test(`${name} takes a Rejection for an answer, and a time limit for nobody's mistake`, async () => {
    assert.equal(await find(clerk.runAfter(1, refuses)), undefined);
    assert.equal(await find(clerk.runAfter(1, tires)), undefined);
  });
}
