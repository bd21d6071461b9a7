/**
 * Goal: a process that follows the log of a node reads its sleeping keys, and continues their calls when it gets the node. Method: real
 * nodes in this process, whose keys all sleep.
 */
import assert from "node:assert/strict";
import { readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathSeparator } from "#maceken/base/service-key.js";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../../lib/harness.ts";
import { until } from "../../lib/until.ts";
import { bank, openingBalance, type Summary } from "./bank.ts";
import { accountIn, allAsleep, assertAnswered, startBank } from "./in-process.ts";

const folder = new Folder();

test("a standby reads the latest state of a sleeping key, and leaves the read to the owner if a file is missing", async (t) => {
  const data = join(folder.path, "reads");
  const node = await startBank(data);
  const disk = new NodeDisk();
  const sorted = new SortedFiles(disk, data);
  t.after(() => node.stop().then(() => sorted.close()));
  const peering = { ...noPeers, key: node.key };
  const options = { name: "bank", peering, random: () => 0, newIncarnation: () => "x", durable: true, sorted };
  const kernel = new Kernel({ ...options, app: bank() as never });
  const follower = new KernelFollower(kernel, disk, data, readManifest(disk, data)!.salt);
  const reads = new StandbyReads(kernel, follower.loader);
  const ask = (id: string, method: string) => {
    follower.catchUp();
    follower.prepare();
    assert.ok(follower.loader.heap.show());
    const service = ["branches", "oslo", "accounts", id].join(pathSeparator);
    return reads.answer({ service, method, args: [], via: "http" }, Date.now());
  };

  await accountIn(node, "oslo/1").open(10);
  for (const deposited of [1, 2]) {
    await accountIn(node, "oslo/1").deposit(1);
    await allAsleep(node);
    assert.equal((ask("1", "summary")!.value as Summary).balance, openingBalance + deposited);
  }
  assert.equal(ask("1", "release"), undefined);
  assert.equal(ask("2", "summary")!.ok, false);

  const files = readdirSync(data).filter((name) => name.startsWith("sorted-"));
  sorted.close();
  for (const name of files) renameSync(join(data, name), join(folder.path, name));
  assert.equal(ask("1", "summary"), undefined);
  for (const name of files) renameSync(join(folder.path, name), join(data, name));
  assert.equal(ask("1", "summary")!.ok, true);
});

for (const how of ["a restart", "a take-over"] as const)
  test(`a stored reply of a sleeping key gets its outcome after ${how}`, async (t) => {
    const data = join(folder.path, how);
    let node = await startBank(data, { onTakenOver() {} });
    t.after(() => node.stop());
    for (const id of ["oslo/1", "rome/1"]) await accountIn(node, id).open(10);
    await accountIn(node, "oslo/1").ask("rome/1");
    await allAsleep(node);
    // The log then has two copies of the reply.
    await accountIn(node, "oslo/1").deposit(1);
    await allAsleep(node);
    if (how === "a restart") await node.stop();
    node = await startBank(data, { takeOver: true });
    await accountIn(node, "rome/1").release();
    await assertAnswered(node, "oslo/1", ["rome/1"]);
  });

test("callers of the old process get the answers of calls that sleep across a take-over", async (t) => {
  const data = join(folder.path, "callers");
  const old = await startBank(data, { onTakenOver() {} });
  const account = accountIn(old, "oslo/1");
  await account.open(10);
  const answers = [
    account.deferred(),
    account.returned(),
    account.suspended(),
    accountIn(old, "oslo/1", "k").suspended(),
  ];
  await until("the calls wait", async () => (await account.summary()).waiting === answers.length);
  await allAsleep(old);
  const next = await startBank(data, { takeOver: true });
  t.after(() => next.stop());
  await accountIn(next, "oslo/1").release();
  assert.deepEqual(await Promise.all(answers), Array(answers.length).fill("oslo/1"));
});

test("while another process reads the log, a node with sorted files takes snapshots, but removes nothing", async (t) => {
  const data = join(folder.path, "snapshots");
  const node = await startBank(data, { historyQuotaBytes: 0 });
  t.after(() => node.stop());
  const { driver, log, snapshot } = nodeInternals(node);
  const snapshots = (): number => readdirSync(data).filter((name) => name.startsWith("snapshot")).length;
  await accountIn(node, "oslo/1").open(10);
  await allAsleep(node);
  await snapshot();
  driver.keepsSegments = true;
  await snapshot();
  await snapshot();
  assert.deepEqual([log!.counters.snapshots, snapshots()], [3, 3]);
  driver.keepsSegments = false;
  await until("the older snapshots go", () => snapshots() === 1);
});
