/**
 * Goal: a command reads a log to its end although the node replaces all files meanwhile, and never takes that for damage. Method: a
 * real node that fills segments and takes snapshots between the reader's steps.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { app, type Messages, Service } from "#maceken/index.js";
import { readBesideNode } from "#maceken/cli/command/beside-node.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { FreezingDisk } from "#maceken/log/disk/freezing-disk-node.js";
import { verifyLog } from "#maceken/log/reading/verify.js";
import { nodeInternals } from "#maceken/node/node.js";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const folder = scratchDirectory("slow-reader");

class Feed extends Service {
  static readonly messages: Messages<Feed> = { refresh: true };
  latest = "";
  count = 0;
  refresh() {
    this.latest = `${this.count++}`.padEnd(3_000_000, "x");
  }
}

test("a reader beside a busy node", async (t) => {
  const data = join(folder, "data");
  const feeds = app({ version: 1 }).service("feed", () => new Feed());
  const { node } = await started(feeds, { name: "feed", data, audit: "off", historyQuotaBytes: 0 });
  await until("the node takes commands", () => callControl(data, { command: "status" }));
  const fillSegment = async (): Promise<void> => {
    for (let turn = 0; turn < 3; turn++) await node.client("feed").refresh();
  };
  const replaceFiles = async (): Promise<void> => {
    await fillSegment();
    await nodeInternals(node).snapshot();
  };

  await t.test("has the files of one moment in its second try", async () => {
    await fillSegment();
    const disk = new FreezingDisk();
    const { salt } = readManifest(disk, data)!;
    let tries = 0;
    const loseOnce = (): unknown => (++tries === 1 ? disk.open(join(data, "log-0000000000"), "read") : undefined);
    await readBesideNode(data, loseOnce, { disk, staysFrozen: true });
    const before = verifyLog(disk, data, salt);
    for (let round = 0; round < 3; round++) await replaceFiles();
    assert.deepEqual(verifyLog(disk, data, salt), { ...before, problem: null });
    disk.thaw();
    assert.ok(verifyLog(disk, data, salt).lastTurn > before.lastTurn);
  });

  await t.test("says that the node is busy if it loses every try", async () => {
    const lose = async (disk: FreezingDisk): Promise<void> => {
      await nodeInternals(node).snapshot();
      disk.open(join(data, "log-0000000000"), "read");
    };
    await assert.rejects(readBesideNode(data, lose), { message: /the node is busy/, remedy: /no sign of damage/ });
  });
});

test("a frozen segment that is used again counts as removed", () => {
  const paths = [1, 2, 3].map((number) => join(folder, `log-000000000${number}`));
  for (const path of paths) writeFileSync(path, "first use");
  const disk = new FreezingDisk();
  disk.freeze(folder);
  const file = disk.open(paths[0]!, "read");
  assert.equal(disk.read(file, 6, new Uint8Array(3)), 3);
  writeFileSync(paths[0]!, "other use");
  assert.throws(() => disk.read(file, 6, new Uint8Array(3)), { code: "ENOENT" });
});
