/**
 * Goal: a node that grows after a clean stop keeps its data id, so every message and call between it and a peer arrives once; wherever that
 * cannot be proved, it is a restore, and the command says why. Method: real nodes, with calls of every kind open in both directions, and
 * with messages waiting on both sides.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { manifestName, unfinishedName } from "#maceken/log/disk/manifest.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { runnableReleases } from "../../fixtures/releases.ts";
import { forRelease, Installation } from "../../lib/installation.ts";
import { moduleText } from "../../lib/module-text.ts";
import {
  allKeyMethods,
  assertOnlyDelay,
  createDatabase,
  keyedDesks,
  named,
  skip,
  sleepingDesks,
  type StartPeer,
} from "./only-delay.ts";
import { Site } from "./restoring.ts";

/** Makes a backup, and restores it over the same data. */
async function growInPlace(site: Site, place: string, parts: number) {
  await site.json("backup", ...named(place), `backup-${parts}`);
  return site.json("restore", `backup-${parts}`, ...named(place), "--parts", `${parts}`, "--keep-old", `old-${parts}`);
}

test("a node grows from one piece, and its peer sees only a delay", async (t) => {
  const site = new Site(t);
  await assertOnlyDelay(t, site, {
    from: "data",
    before: 1,
    to: "data",
    after: 4,
    grow: () => growInPlace(site, "data", 4),
  });
});

test("a node in parts grows twice without a start in between", async (t) => {
  const site = new Site(t);
  const grow = () => growInPlace(site, "data", 4).then(() => growInPlace(site, "data", 8));
  await assertOnlyDelay(t, site, { from: "data", before: 2, to: "data", after: 8, grow });
});

for (const before of [1, 2])
  test(`a node in ${before} parts grows while the keys with open calls sleep`, async (t) => {
    // In development, keys fall asleep whenever the node is idle.
    process.env["NODE_ENV"] = "development";
    t.after(() => delete process.env["NODE_ENV"]);
    const site = new Site(t);
    const grow = async () => {
      assert.ok(
        readDirectory(site.at(before === 1 ? "data" : "data/part-0")).kernel.view.state.sleep!.counts.has("callers"),
      );
      return await growInPlace(site, "data", 8);
    };
    // A key with a deferred message stays awake.
    const keyMethods = allKeyMethods.filter((method) => method !== "guarded");
    await assertOnlyDelay(t, site, {
      from: "data",
      before,
      to: "data",
      after: 8,
      grow,
      app: sleepingDesks,
      keyMethods,
    });
  });

test("with --retire a node grows into another directory, and the old one does not start any more", async (t) => {
  const site = new Site(t);
  const grow = () => site.json("restore", "data", "new", "--parts", "4", "--retire", "data");
  await assertOnlyDelay(t, site, { from: "data", before: 2, to: "new", after: 4, grow });
  await assert.rejects(site.start("data", { parts: 2 }, keyedDesks), { code: "MK_DIRECTORY_BACKUP" });
  assert.match(
    await site.refusal("restore", "data", "again", "--parts", "4", "--retire", "data"),
    /MK_USAGE: .*no complete data on which the node could start/,
  );
});

for (const release of runnableReleases())
  test(`a peer of version ${release.version} sees only a delay`, async (t) => {
    const site = new Site(t);
    const old = new Installation(release, "0.1.0");
    writeFileSync(join(old.directory, "desk.ts"), forRelease(moduleText(new URL("desk.ts", import.meta.url))));
    const startPeer: StartPeer = async (listen, accounts) => {
      const node = await old.node("desk.ts", "peer", "peer", "--listen", listen, "--peer", `accounts=${accounts}`);
      return { call: async (method, ...args) => (await node.post(`desk/${method}`, args)).body, stop: node.kill };
    };
    const grow = () => growInPlace(site, "data", 2);
    await assertOnlyDelay(t, site, { from: "data", before: 1, to: "data", after: 2, grow, startPeer });
  });

test("it is a restore wherever something may be set back, and the command says why", async (t) => {
  const site = new Site(t);
  const assertRestore = async (reason: RegExp, ...args: string[]): Promise<void> => {
    const { stdout, stderr } = await site.folder.run("restore", ...args, "--parts", "4", "--dry-run");
    assert.match(stdout, new RegExp(`This is a restore, and accounts gets a new data id: .*${reason.source}`), stderr);
  };
  const inPlace = ["data", "--keep-old", "old"];
  const node = await site.start("data", { parts: 2 });
  await site.json("backup", "data", "running");
  await node.stop();
  await site.json("backup", "data", "stopped");
  await assertRestore(/does not end with a clean stop/, "running", ...inPlace);
  await assertRestore(/neither DIR nor --retire/, "stopped", "new");
  const { stdout } = await site.folder.run("restore", "stopped", ...inPlace, "--parts", "4", "--dry-run");
  assert.match(stdout, /This is no restore/);
  assert.doesNotMatch(stdout, /is lost\.|MK_PEER_LOST/);

  // Two copies with equally many turns.
  cpSync(site.at("data"), site.at("copy"), { recursive: true });
  await site.json("effects", "pause", "data/part-1", "charge");
  await site.json("effects", "pause", "copy/part-1", "refund");
  await assertRestore(/do not end where the backup ends/, "stopped", ...inPlace);
  await assertRestore(/do not end where the backup ends/, "copy", ...inPlace);
  const manifest = readFileSync(site.at(`data/part-0/${manifestName}`));
  for (const [args, expected] of [
    ["stopped new --parts 4 --retire data", /do not end where the backup ends/],
    ["data copy --parts 4 --retire data --keep-old old", /DIR already has data/],
    ["data new --parts 1 --retire data", /cannot be joined/],
    ["data new --parts 4 --retire nowhere", /no complete data/],
  ] as const)
    assert.match(await site.refusal("restore", ...args.split(" ")), expected, args);
  assert.deepEqual(readFileSync(site.at(`data/part-0/${manifestName}`)), manifest);

  await site.json("restore", "stopped", "restored");
  await site.json("backup", "restored", "unstarted");
  await assertRestore(/has not run yet/, "unstarted", "restored", "--keep-old", "old");

  // The backup and the kept data can be used only once.
  assert.equal((await growInPlace(site, "data", 4)).keepsIncarnation, true);
  await assert.rejects(site.start("old-4", { parts: 2 }), { code: "MK_DIRECTORY_BACKUP" });
  await (await site.start("data", { parts: 4 })).stop();
  for (const used of ["backup-4", "old-4"]) await assertRestore(/do not end where the backup ends/, used, ...inPlace);
});

test("a node grows into a database, within it, and out of it", { skip }, async (t) => {
  const site = new Site(t);
  const { log } = await createDatabase(t);
  const grow = async () => {
    await site.json("restore", "data", ...named(log), "--parts", "2", "--retire", "data");
    await growInPlace(site, log, 4);
    await site.json("backup", ...named(log), "last");
    return site.json("restore", "last", "new", "--parts", "8", "--retire", log);
  };
  await assertOnlyDelay(t, site, { from: "data", before: 1, to: "new", after: 8, grow });
  await assert.rejects(site.start(log, { parts: 4 }, keyedDesks), { code: "MK_DIRECTORY_BACKUP" });
  const again = await site.json("restore", "last", ...named(log), "--parts", "8", "--dry-run");
  assert.equal(again.keepsIncarnation, false);
});

test("growing in a database can be interrupted and repeated, but not after the database has lost commits", {
  skip,
}, async (t) => {
  const site = new Site(t);
  const { server, log } = await createDatabase(t);
  const restore = ["restore", "backup", ...named(log), "--parts", "4", "--keep-old", "old"];
  const grow = async () => {
    await site.json("backup", ...named(log), "backup");
    await server.run("UPDATE maceken_nodes SET lost = 1 WHERE node = 'accounts.1'");
    assert.match((await site.json(...restore, "--dry-run")).whyRestored, /has lost commits/);
    await server.run("UPDATE maceken_nodes SET lost = 0");
    await site.interruptAt(server, "accounts.1", unfinishedName, restore);
    await site.interruptAt(server, "accounts", manifestName, restore);
    return site.json(...restore);
  };
  await assertOnlyDelay(t, site, { from: log, before: 2, to: log, after: 4, grow });

  await using _ = await site.start(log, { parts: 4 }, keyedDesks);
  assert.match(
    await site.refusal(...restore),
    /MK_DIRECTORY_LOCKED.*\n.*Stop the node on all machines, standbys first/,
  );
});
