/**
 * Goal: a trace names the client of each answer, also where backups make the numbers of requests grow. Method: one
 * client calls twice, and the second answer violates a property.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, world } from "#maceken/check/check.js";
import counter, { type Counter } from "../../examples/counter/counter.ts";
import { trade } from "../faults/kept-calls/trade.ts";

test("with restored backups, each answer in a trace has its client", async () => {
  const add = call<Counter>("a/counter").add(1);
  const twice = world({
    nodes: { a: counter },
    clients: { ann: [add, add] },
    properties: [always("below 2", (view) => view.service<Counter>("a/counter")!.total < 2)],
  });
  const { violation } = await check(twice, { faults: ["restored backup"] });
  assert.deepEqual(
    violation!.trace.flatMap(({ answered }) => answered),
    [
      { client: "ann", what: "1" },
      { client: "ann", what: "2" },
    ],
  );
});

test("the calls that go on after a restore are a gap, only where there are two nodes", async () => {
  const gapsOf = async (...names: string[]): Promise<string[]> => {
    const nodes = Object.fromEntries(names.map((name) => [name, trade()]));
    const { gaps } = await check(world({ nodes, clients: {} }), { faults: ["restored backup"] });
    return gaps.map(({ kind }) => kind);
  };
  assert.deepEqual([await gapsOf("a", "b"), await gapsOf("a")], [["kept"], []]);
});
