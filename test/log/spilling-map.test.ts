/** Goal: a map that has spilled to disk finds all its entries, in few files. Method: a limit of three entries in memory. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { SpillingMap } from "#maceken/log/sorted/spilling-map.js";
import { scratchDirectory } from "../lib/scratch.ts";

test("entries are found in memory, in new files and in merged ones", () => {
  const directory = scratchDirectory("spilling");
  const map = new SpillingMap(new NodeDisk(), join(directory, "map"), 3);
  const numbers = Array.from({ length: 3 * 18 + 2 }, (_, at) => (at * 37) % 101);
  for (const number of numbers) map.set(`key ${number}`, Uint8Array.of(number));
  assert.deepEqual(
    numbers.map((number) => map.get(`key ${number}`)?.[0]),
    numbers,
  );
  assert.equal(map.get("key 101"), undefined);
  assert.equal(readdirSync(join(directory, "map")).length, 3);
  map.close();
});
