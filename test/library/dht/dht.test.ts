/**
 * Goal: the table works as a user installs it. Method: five simulated nodes without properties, which would run its code outside of
 * turns first.
 */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { app } from "maceken";
import { world } from "maceken/check";
import { Chord, Dht, foundersOf } from "maceken/services";
import { startSystem } from "maceken/testing";
import { repository } from "../../lib/consumer-project.ts";

test("one node stores a value, and another finds it", async () => {
  const names = ["a", "b", "c", "d", "e"];
  const store = app({ version: 1 })
    .service("overlay", () => new Chord({ founders: foundersOf(names) }))
    .service("store", ({ overlay }) => new Dht(overlay, { partitions: 7 }));
  await using system = await startSystem(world({ nodes: Object.fromEntries(names.map((name) => [name, store])) }));
  await system.client("a/store").put("colour", "blue");
  assert.equal(await system.client("d/store").get("colour"), "blue");
});

test("no service of the package changes a variable of its module, which a turn may not", () => {
  const files = globSync(join(repository, "dist/{library,better-auth}/**/*.js"));
  assert.ok(files.length > 0);
  assert.deepEqual(
    files.flatMap((file) => readFileSync(file, "utf8").match(/\$m\("[^"]+",false/g) ?? []),
    [],
  );
});
