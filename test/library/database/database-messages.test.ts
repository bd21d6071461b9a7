/**
 * Goal: each row of a table becomes a message once and in order, whenever the node is killed. Method: a table in memory that outlives the node, and a crash
 * at every effect boundary of its kernel. test/postgres/ has the real table.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";
import { DatabaseMessages, type StoredMessage } from "#maceken/library/database/database-messages.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { KernelWorld } from "../../lib/kernel-world/world.ts";
import { Recorder } from "../../lib/services.ts";

const ledgerApp = app({ version: 1 })
  .service("ledger", () => new Recorder())
  .service("database", () => new DatabaseMessages())
  .outside({ readMessages: async () => [] }) as unknown as AppDefinition;

/** Rows that are committed late, as slow transactions do, have low numbers. */
const commits = [[2, 3, 5], [1], [4, 6]];

function run(crashAt: number, kept: "none" | "all"): { readonly noted: readonly number[]; readonly crashes: number } {
  const world = new KernelWorld(() => 0);
  const later = [...commits];
  let table: StoredMessage[] = [];
  world.perform = (_, [node, sent]) => {
    assert.equal(node, "a");
    table = table.filter(({ id }) => !(sent as string[]).includes(id));
    for (const entry of later.shift() ?? [])
      table.push({ id: `${entry}`, service: "ledger", method: "put", args: [entry] });
    table.sort((a, b) => Number(a.id) - Number(b.id));
    return table.length === 0 ? undefined : { ok: true, value: table.slice(0, 2) };
  };
  world.crashBefore = (_, __, boundary) => (boundary === crashAt ? kept : undefined);
  const node = world.add("a", { app: ledgerApp, dials: [] });
  assert.ok(world.run(30_000));
  assert.deepEqual(table, []);
  return { noted: (node.kernel!.state.services.get("ledger") as Recorder<number>).got, crashes: node.crashes };
}

for (const kept of ["none", "all"] as const)
  test(`rows become messages once and in order, whenever the node is killed and the disk keeps ${kept} of what is not synced`, () => {
    let boundary = 1;
    for (; ; boundary++) {
      const { noted, crashes } = run(boundary, kept);
      if (crashes === 0) break;
      assert.deepEqual([...noted].sort(), [1, 2, 3, 4, 5, 6], `killed at ${boundary}`);
      assert.deepEqual(
        noted.filter((entry) => [2, 3, 5, 6].includes(entry)),
        [2, 3, 5, 6],
      );
    }
    assert.ok(boundary > 10, `${boundary} boundaries`);
  });

test("a row may name a service of another node, and any key", () => {
  const world = new KernelWorld(() => 0);
  const rows = ["b/ann@example.org/1", "b/ann"].map((service, at) => ({
    id: `${at}`,
    service,
    method: "put",
    args: [at],
  }));
  world.perform = (_, [, sent]) => ((sent as string[]).length > 0 ? undefined : { ok: true, value: rows });
  const keyed = app({ version: 1 }).keyed("recorders/:key", Recorder as new (key: string) => Recorder, {
    wasUnnamed: true,
  }) as unknown as AppDefinition;
  const { kernel } = world.add("b", { app: keyed, dials: [] });
  world.add("a", { app: ledgerApp, dials: ["b"] });
  assert.ok(world.run(30_000));
  const noted = [...kernel!.state.keyed!.values()].map((service) => (service as Recorder<number>).got);
  assert.deepEqual(noted, [[0], [1]]);
});
