/**
 * Goal: the snapshot for a backup has all turns so far, also if an older snapshot is under way.
 * Method: a real node, whose snapshot takes many slices, runs a turn in the middle of a snapshot.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { app } from "#maceken/index.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { newestSnapshot } from "#maceken/log/reading/snapshot-reader.js";
import { nodeInternals } from "#maceken/node/node.js";
import { script, Scripted } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

const manyObjects = () => Array.from({ length: 100_000 }, (_, i) => ({ i }));
const put = script(({ kept }, n) => void (kept.n = n));

test("the snapshot for a backup does not join one that began before the last turn", async () => {
  const shelf = app({ version: 1 }).service("shelf", () => new Scripted({ n: 0, bulk: manyObjects() }));
  const { node, data } = await started(shelf, { name: "shop", audit: "off" });
  const { driver, kernel } = nodeInternals(node);
  await node.client("shelf").run(put, 1);
  await new Promise<void>((done) => driver.snapshot(done));
  let isUnderWay = true;
  driver.snapshot(() => (isUnderWay = false));
  await setImmediate();
  const written = node.client("shelf").run(put, 2);
  const { executed } = kernel.view;
  while (kernel.view.executed === executed) await setImmediate();
  assert.ok(isUnderWay);
  await new Promise<void>((done) => driver.freshSnapshot(done));
  await written;
  const disk = new NodeDisk();
  assert.equal(newestSnapshot(disk, data, readManifest(disk, data)!.salt)?.atTurn, kernel.view.executed);
});
