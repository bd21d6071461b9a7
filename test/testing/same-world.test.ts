/**
 * Goal: `check`, `simulate`, `startSystem` and real nodes accept and refuse the same programs, in the same words. Method:
 * properties that take the births of nodes for granted, and constants that two nodes are given.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { app, startNode } from "maceken";
import { check } from "maceken/check";
import { always, call, eventually, everyStep, leadsTo, simulate, sometimes, world, type WorldView } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Counter, Scripted } from "../lib/services.ts";

describe("nodes that are not born yet, or are restarting", () => {
  const counters = appOf({ counter: Counter });
  const nodes = { a: counters, b: counters, c: counters };
  const clients = { ann: [call<Counter>("a/counter").add(), call<Counter>("c/counter").add()] };
  const sum = (view: WorldView): number =>
    view.service<Counter>("a/counter")!.count + view.service<Counter>("c/counter")!.count;

  test("break no property", async () => {
    const properties = [
      always("!.", (view) => sum(view) <= 2),
      always("?.", (view) => view.service<Counter>("b/counter")?.count === 0),
      always("all", (view) => view.services("counter").length === 3),
      sometimes("one", (view) => sum(view) === 1),
      eventually("two", (view) => sum(view) === 2),
      leadsTo(
        "on",
        (view) => sum(view) === 1,
        (view) => sum(view) === 2,
      ),
      everyStep("up", sum, (before, now) => now >= before),
    ];
    const definition = world({ nodes, clients, properties });
    assert.equal((await check(definition)).violation, undefined);
    assert.equal((await simulate(definition, { seeds: 8 })).violation, undefined);
    await using system = await startSystem<typeof nodes>(definition);
    system.crash("c");
    await system.client("a/counter").add();
    await system.advance("2 s");
  });

  test("hide no violation of the first state, and make nothing come true", async () => {
    const wrong = world({ nodes, properties: [always("wrong", (view) => sum(view) === 1)] });
    assert.equal((await simulate(wrong, { seeds: 1 })).violation?.property, "wrong");
    const { now } = Date;
    await assert.rejects(startSystem(wrong), /wrong: it does not hold/);
    assert.equal(Date.now, now, "a system that did not start leaves no traps");
    const few = world({ nodes, properties: [eventually("few", (view) => view.services("counter").length < 3)] });
    assert.equal((await simulate(few, { seeds: 1 })).violation?.property, "few");
  });

  test("are not those that have departed", async () => {
    const definition = world({ nodes, clients, properties: [always("sum", (view) => sum(view) <= 2)] });
    const schedule = [{ kind: "departure", node: "c", atMs: 100 }] as const;
    await assert.rejects(simulate(definition, { seeds: 1, faults: [], schedule }), {
      message: /no c\/counter at this time, because c has departed/,
      remedy: /^Write `\?\.`/,
    });
  });
});

class Plan {
  rows = [1, 2];
}
const frozenSeats = Object.freeze([Object.freeze({ row: 1 })]);

describe("one object for two nodes", () => {
  const folder = scratchDirectory("same-world");
  let directories = 0;
  const hallWith = (seats: () => unknown) => app({ version: 1 }).service("hall", () => new Scripted(seats()));
  type Halls = ReturnType<typeof hallWith>;
  const start = (name: string, halls: Halls) =>
    startNode({ name, app: halls, data: join(folder, String(directories++)), onNote() {} });
  const ways: Record<string, (halls: Halls) => Promise<unknown>> = {
    check: (a) => check(world({ nodes: { a, b: a } })),
    simulate: async (a) =>
      assert.equal((await simulate(world({ nodes: { a, b: a } }), { seeds: 2 })).violation, undefined),
    startSystem: async (a) => (await startSystem({ a, b: a })).stop(),
    async startNode(halls) {
      await using _ = await start("a", halls);
      await (await start("b", halls)).stop();
    },
  };
  for (const [name, run] of Object.entries(ways))
    test(`${name} refuses it, and accepts what its remedy says`, async () => {
      for (const seats of [[1], { row: 1 }, new Map([[1, 2]]), new Plan()]) {
        await assert.rejects(run(hallWith(() => seats)), {
          code: "MK_VALUE_NOT_PERSISTENT",
          message: /^hall\.kept is an object that another node in this process has stored.*a copy of its own$/,
          remedy: /structuredClone/,
        });
        await run(hallWith(() => structuredClone(seats)));
      }
      await run(hallWith(() => frozenSeats));
    });
});
