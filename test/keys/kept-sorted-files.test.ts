/**
 * Goal: sorted files of format 1 stay readable, in a data directory and in an archive. Method: the kept ones
 * (test/fixtures/formats/make-sorted-1.ts) are started with their program, and every key is read.
 */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DirectoryStore } from "#maceken/archive/directory-store.js";
import { fetchFiles, fetchMoment } from "#maceken/archive/fetch-moment.js";
import { surveyArchive } from "#maceken/archive/stretches.js";
import { namedByState } from "#maceken/cli/data/named-files.js";
import { startNode } from "#maceken/index.js";
import { readManifest, writeManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { checkSortedFile } from "#maceken/log/reading/sorted-damage.js";
import { nodeInternals } from "#maceken/node/node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { startSystem } from "#maceken/testing/testing.js";
import { keptArchive, keptData, longText, nodeOptions, sorted1App } from "../fixtures/formats/sorted-1-app.ts";
import { unpackData } from "../fixtures/releases.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("sorted-1");
const disk = new NodeDisk();

async function fetchLastTurn(directory: string): Promise<void> {
  const store = new DirectoryStore(keptArchive);
  const stretch = (await surveyArchive(store)).stretches.at(-1)!;
  await fetchMoment(store, stretch, undefined, disk, directory);
  await fetchFiles(store, stretch.folder, namedByState(readDirectory(directory).kernel.view.state), disk, directory);
  const { backup: _, ...manifest } = readManifest(disk, directory)!;
  writeManifest(disk, directory, manifest);
}

for (const [place, fill] of [
  ["directory", async (directory: string) => unpackData(keptData, directory)],
  ["archive", fetchLastTurn],
] as const)
  test(`the sleeping keys of the kept ${place} wake with all that they had`, async () => {
    const data = mkdtempSync(join(root, "data-"));
    await fill(data);
    const { kernel, sorted } = readDirectory(data);
    sorted.close();
    const { files } = kernel.view.state.sorted!;
    assert.ok(files.length > 1);
    for (const file of files)
      assert.deepEqual(checkSortedFile(disk, data, file), { entries: file.entries, damage: [] });

    await using node: any = await startNode({ ...nodeOptions, app: sorted1App() as never, data });
    const order = node.client("orders");
    assert.deepEqual(await node.client("shop").ids(), ["changed", "keyed", "waits", "woken", "Ärger"]);
    assert.deepEqual(await order("Ärger").read(), [longText]);
    for (const id of ["changed", "woken"]) assert.deepEqual(await order(id).read(), ["first", "second"]);
    await assert.rejects(order("gone").read(), { code: "MK_NO_SUCH_KEY" });
    assert.equal(await node.client("orders", { idempotencyKey: "once" })("keyed").add("first"), 1);
    assert.deepEqual(await order("keyed").read(), ["first"]);
    await order("waits").approve("Ann");
    assert.deepEqual(await order("waits").read(), ["first", "approved by Ann"]);
    await order("changed").rename("paid");
    assert.equal(await order("Ärger").planName(), "paid");
    const { timers, calls } = nodeInternals(node).kernel.view.state;
    assert.deepEqual([[...timers.values()].map(({ args }) => args), calls.size], [[["too late"]], 1]);
  });

test("a test system starts from data with sleeping keys", async () => {
  const data = mkdtempSync(join(root, "data-"));
  unpackData(keptData, data);
  const { name } = nodeOptions;
  await using system: any = await startSystem({ [name]: sorted1App() as never }, { from: { [name]: data } });
  assert.deepEqual(await system.client(`${name}/orders`)("woken").read(), ["first", "second"]);
});
