/**
 * Goal: backups, archives and restores have every sleeping key, although the node replaces its files and is killed meanwhile;
 * `verify` names the keys that damage concerns. Method: real nodes under load, whose orders are read back one by one.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { lockOwner } from "#maceken/log/disk/directory-lock-node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { until } from "../lib/until.ts";
import { orderCount, Shop } from "./sleeping-shop.ts";

/** Restores into `data`, and returns the last write that the node then has. */
async function checkRestored(
  shop: Shop,
  source: readonly string[],
  data: string,
  atLeast: number,
  parts = "1",
): Promise<number> {
  await shop.text("restore", source[0]!, data, ...source.slice(1));
  await shop.text("verify", data);
  const node = await shop.up(["--data", data, "--parts", parts]);
  const last = await shop.assertOrders(atLeast);
  await node.kill("SIGTERM");
  return last;
}

for (const parts of ["1", "2"])
  test(`backups of ${parts} part(s) are whole while files are replaced, and after a kill`, async () => {
    const shop = new Shop();
    const node = await shop.up(["--data", "data", "--parts", parts]);
    await shop.writeSome(2 * orderCount);
    const written = new Map<string, number>();
    await shop.whileWriting(async () => {
      // A backup that is killed leaves nothing that counts, and nothing that is in the way.
      const killed = shop.start(["backup", "data", "running-0"]);
      await until(
        "the backup has begun",
        () => existsSync(join(shop.path, "running-0.partial")) || killed.child.exitCode !== null,
      );
      await killed.kill("SIGKILL");
      rmSync(join(shop.path, "running-0"), { recursive: true, force: true });
      for (const backup of ["running-0", "running-1"]) {
        const compacting = shop.start(["compact", "data"]).ended;
        written.set(backup, shop.written);
        assert.doesNotMatch(await shop.text("backup", "data", backup), /WARNING/);
        await shop.text("verify", "data");
        assert.match((await compacting).stdout, /^before: .* in \d+ files?; after: .* in \d+ files?\n$/);
      }
      // A parent that is killed takes its parts with it.
      await node.kill("SIGKILL");
    });
    for (const part of parts === "1" ? [""] : ["part-0", "part-1"])
      await until("the part has ended", async () => (await lockOwner(join(shop.path, "data", part))) === undefined);
    written.set("stopped", shop.written);
    await shop.text("backup", "data", "stopped");
    for (const [backup, atLeast] of written) {
      assert.notDeepEqual(shop.sortedFiles(backup), []);
      await shop.text("verify", backup);
      await checkRestored(shop, [backup], `from-${backup}`, atLeast, parts);
    }
    await checkRestored(shop, ["data"], "from-data", shop.written, parts);
    const refused = await shop.ask("compact", "data");
    assert.match(refused.stderr, /MK_NODE_NOT_RUNNING.*only a running node/);
    assert.match(refused.stderr, /Start the node as usual, and repeat the command/);
  });

test("damage is found with its keys, and refused before anything is written", async () => {
  const shop = new Shop();
  const node = await shop.up(["--data", "data"]);
  await shop.writeSome(orderCount);
  await until("all orders sleep", () => readDirectory(join(shop.path, "data")).kernel.view.state.keyed!.size === 0);
  await shop.text("compact", "data");
  await node.kill("SIGTERM");
  const [path, ...others] = shop.sortedFiles("data");
  assert.deepEqual(others, []);
  const report = await shop.json("verify", "data");
  assert.deepEqual([report.files.at(-1).name, report.files.at(-1).records], [basename(path!), orderCount]);

  const bytes = readFileSync(path!);
  for (const order of ["17", "42"]) bytes[bytes.indexOf(` ${order}:${order} ${order}:${order}`)]! ^= 1;
  writeFileSync(path!, bytes);
  const damaged = await shop.ask("verify", "data");
  assert.equal(damaged.code, 4);
  assert.match(
    damaged.stderr,
    /after the key orders\/1\d, up to the key orders\/1[789]\n.*standby[^]*up to the key orders\/4[234]\n/,
  );
  for (const command of ["backup", "restore"]) {
    const { code, stderr } = await shop.ask(command, "data", "copy");
    assert.deepEqual([code, existsSync(join(shop.path, "copy"))], [4, false], stderr);
  }
  rmSync(path!);
  for (const args of [
    ["verify", "data"],
    ["backup", "data", "copy"],
    ["restore", "data", "copy"],
  ])
    assert.match((await shop.ask(...args)).stderr, /MK_LOG_DAMAGED.*sorted-\d+ is missing/);
});

test("an archive has the sleeping keys of every turn, across merges and a kill; the node's own history says when it has not", async () => {
  const shop = new Shop();
  const place = ["--data", "data", "--archive", "archive"];
  const moments: { readonly turn: number; readonly written: number }[] = [];
  const advance = async (): Promise<void> => {
    await shop.writeSome(orderCount);
    moments.push({ turn: (await shop.json("status", "data")).durable, written: shop.written });
    await shop.text("compact", "data");
  };
  const archiveHas = (turn: number): Promise<void> =>
    until(
      "the archive has caught up",
      async () => (await shop.json("archive", "archive")).stretches.at(-1)?.to.turn >= turn,
    );
  const killed = await shop.up(place);
  await killed.until(/every turn is archived/, "stderr");
  await archiveHas(1);
  await advance();
  await shop.whileWriting(async () => {
    await shop.text("compact", "data");
    await killed.kill("SIGKILL");
  });
  const node = await shop.up(place);
  await advance();
  await advance();
  await archiveHas((await shop.json("status", "data")).durable);
  await until("the replaced files are gone", () => shop.sortedFiles("data").length <= 2);
  await shop.text("backup", "data", "backup");
  await node.kill("SIGTERM");

  const { stretches, gaps, problems } = await shop.json("archive", "archive", "--verify");
  assert.deepEqual([stretches.length, gaps, problems], [1, [], []]);
  assert.ok(stretches[0].sortedBytes > orderCount * shop.orderBytes);
  for (const { turn, written } of moments)
    assert.equal(await checkRestored(shop, ["archive", "--at", String(turn)], `at-${turn}`, written), written);

  const { kernel, sorted } = readDirectory(join(shop.path, "data"), moments[0]!.turn);
  assert.throws(() => sorted.get(kernel.view.state.sorted!.files, "k"), /has merged their files since/);
  const query = await shop.run("query", "data", "[...services.values()].length", "--at", String(moments[0]!.turn));
  assert.match(query.stderr, /MK_USAGE.*no longer has the sleeping keys/);

  const listed = basename(shop.sortedFiles("data")[0]!).replace("-", "-00000");
  const [line] = readdirSync(join(shop.path, "archive")).map((name) => join(shop.path, "archive", name));
  for (const name of readdirSync(line!)) if (name.startsWith(listed)) rmSync(join(line!, name));
  for (const args of [
    ["archive", "archive", "--verify"],
    ["restore", "archive", "incomplete"],
  ])
    assert.match((await shop.ask(...args)).stderr, new RegExp(`MK_ARCHIVE_DAMAGED.*${listed}.* is missing`));
});

test("a backup, and the node restored from it, do not pretend to have the sleeping keys of earlier turns", async () => {
  const shop = new Shop();
  const node = await shop.up(["--data", "data"]);
  await shop.writeSome(30);
  await until("orders sleep", () => shop.sortedFiles("data").length > 0);
  const turn: number = (await shop.json("status", "data")).durable;
  await shop.writeSome(1);
  await node.kill("SIGTERM");
  await shop.text("backup", "data", "backup");
  await shop.text("restore", "backup", "restored");
  for (const directory of ["backup", "restored"]) {
    const { kernel, sorted } = readDirectory(join(shop.path, directory), turn);
    assert.throws(() => sorted.get(kernel.view.state.sorted!.files, "k"), /a backup has kept only those of turn/);
  }
});
