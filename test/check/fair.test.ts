/**
 * Goal: the checker explores the orders that round robin among owners allows, and no others. Method: small worlds whose mistakes and
 * promises are known. agreement/orders.test.ts compares these orders with those of kernels.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, eventually, world } from "#maceken/check/check.js";
import { Explorer } from "#maceken/check/trace/replay.js";
import { logOf, mistakes, office, promises, type Team, teamWorld } from "./fair-worlds.ts";

for (const [what, worldOf] of Object.entries(mistakes))
  test(`relying on one order of all ${what} is a mistake , and its trace can be taken again`, async () => {
    const { property, trace } = (await check(worldOf())).violation!;
    const actions = trace.map(({ action }) => action);
    const again = Explorer.after(worldOf(), {}, actions.slice(0, -1)).take(actions.length - 2, actions.at(-1)!);
    assert.deepEqual([property, again.property], ["x is first", "x is first"]);
  });

for (const [what, worldOf] of Object.entries(promises))
  test(`${what} keep their order`, async () => {
    assert.equal((await check(worldOf())).violation, undefined);
  });

test("a timer that other owners' periodic timers pass leaves the world finite, and fires in the end", async () => {
  const steps = [
    { asks: "b", to: [{ every: 10 }] },
    { asks: "c", to: [{ every: 30 }] },
    { after: 20, text: "1" },
  ];
  const fires = eventually("the timer fires", (view) => logOf(view, "a") === "1");
  const { violation, states, gaps } = await check(teamWorld(steps, fires));
  assert.deepEqual([violation, gaps], [undefined, []]);
  assert.ok(states < 500, `${states} states`);
});

test("what one owner's timer says about the time still orders the timers of another", async () => {
  const late = { asks: "b", to: [{ asks: "a", to: [{ after: 50, text: "2" }] }] };
  const ordered = always("a keeps the order", (view) => "12".startsWith(logOf(view, "a")));
  assert.equal((await check(teamWorld([{ after: 50, text: "1" }, late], ordered))).violation, undefined);
});

test("clients that own keys are still interchangeable", async () => {
  const callsOf = (name: string) => [
    call<typeof Team>("office/teams")(name).run([
      { tells: name, text: "1" },
      { after: 10, text: "2" },
    ]),
  ];
  const options = { nodes: { office: office() }, clients: { c1: callsOf("c1"), c2: callsOf("c2") } };
  const whole = await check(world(options));
  const reduced = await check(world({ ...options, symmetric: [["c1", "c2"]] }));
  assert.equal(reduced.violation, undefined);
  assert.ok(reduced.states < whole.states, `${reduced.states} of ${whole.states} states`);
});
