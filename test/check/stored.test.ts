/** A search that begins where real nodes stand: their states, their timers, and what is under way between them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref } from "#maceken/index.js";
import { always, call, check, world } from "#maceken/check/check.js";
import { Clock, script, Scripted } from "../lib/services.ts";
import { TestWorld } from "../lib/test-world.ts";

const accountApp = app({ version: 1 })
  .service("account", () => new Scripted(0))
  .service("clock", () => new Clock());
const take = script((self, amount) => void (self.kept += amount));
const give = script((self, to, amount) => {
  self.kept -= amount;
  ref<Scripted>(`${to}/account`).run(take, amount);
});

test("states, timers and messages under way are where the search begins", async () => {
  const live = new TestWorld();
  const a = live.node("a", accountApp, ["b"]);
  const b = live.node("b", accountApp);
  live.pass(100);
  a.value("account.run", take, 100);
  a.value("clock.schedule", 5_000, "first");
  a.value("clock.schedule", 9_000, "second");
  a.value("account.run", give, "b", 10);
  live.pass(1_000);
  b.node.staysDown = true;
  live.world.crash(b.node, "all");
  a.value("account.run", give, "b", 7);
  live.pass(1_000);
  b.node.staysDown = false;
  const { kernel } = a;
  live.world.start(b.node);
  const from = new Map([
    ["a", { kernel, nowMs: kernel.clock.now }],
    ["b", { kernel: b.kernel, nowMs: b.kernel.clock.now }],
  ]);
  const ends = new Set<string>();
  const definition = world({
    nodes: { a: accountApp, b: accountApp },
    clients: { x: [call<Scripted>("a/account").run(give, "b", 3)] },
    properties: [
      always("money is conserved", (world) => {
        const under = world.messages
          .filter(({ args }) => args?.[0] === take)
          .reduce((sum, { args }) => sum + (args![1] as number), 0);
        return world.services<Scripted<number>>("account").reduce((sum, { kept }) => sum + kept, under) === 100;
      }),
      always("seen", (world) => {
        if (world.isQuiet)
          ends.add(
            JSON.stringify([
              world.services<Scripted<number>>("account").map(({ kept }) => kept),
              world.service<Clock>("a/clock")!.fired.map(({ name }) => name),
            ]),
          );
        return true;
      }),
    ],
  });
  const result = await check(definition, { from });
  assert.equal(result.violation, undefined, JSON.stringify(result.violation));
  assert.equal(result.end, "complete");
  assert.deepEqual([...ends], ['[[80,20],["first","second"]]']);
  await assert.rejects(
    check(definition, { from: new Map([["a", from.get("b")!]]) }),
    /directory given for a belongs to b/,
  );
  await assert.rejects(check(definition, { from: new Map([["c", from.get("b")!]]) }), /no node c/);
});
