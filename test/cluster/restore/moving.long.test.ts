/**
 * Goal: a node that moves with --retire loses nothing, and only one copy of it can ever start, wherever the command is killed. Method: real
 * nodes with open calls in both directions, directories and two databases.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, rmSync } from "node:fs";
import { test } from "node:test";
import { logTables } from "#maceken/database/tables.js";
import { manifestName, unfinishedName } from "#maceken/log/disk/manifest.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { ledger } from "../../database/nodes.ts";
import { call } from "../../lib/harness.ts";
import {
  allKeyMethods,
  assertOnlyDelay,
  createDatabase,
  keyedDesks,
  named,
  skip,
  sleepingDesks,
} from "./only-delay.ts";
import { Site } from "./restoring.ts";

/** Moves the node as the guide says. */
async function move(site: Site, from: string, to: string) {
  rmSync(site.at("backup"), { recursive: true, force: true });
  await site.json("backup", ...named(from), "backup");
  return site.json("restore", "backup", ...named(to), "--retire", from);
}

for (const parts of [1, 2]) {
  test(`${parts} parts with sleeping keys move through two databases and back, and their archive goes on`, {
    skip,
  }, async (t) => {
    // In development, keys fall asleep whenever the node is idle.
    process.env["NODE_ENV"] = "development";
    t.after(() => delete process.env["NODE_ENV"]);
    const site = new Site(t);
    const [{ log: first }, { log: second }] = [await createDatabase(t), await createDatabase(t)];
    const grow = async () => {
      const { state } = readDirectory(site.at(parts === 1 ? "data" : "data/part-0")).kernel.view;
      assert.ok(state.sleep!.counts.has("callers"));
      await move(site, "data", first);
      await move(site, first, second);
      await move(site, second, "new");
      return move(site, "new", first);
    };
    // A key with a deferred message stays awake.
    const keyMethods = allKeyMethods.filter((method) => method !== "guarded");
    const plan = { from: "data", before: parts, to: first, after: parts, archive: "archive", app: sleepingDesks };
    await assertOnlyDelay(t, site, { ...plan, grow, keyMethods });
    const { gaps, problems, stretches } = await site.json("archive", "archive", "--verify");
    assert.deepEqual([gaps, problems, stretches.length], [[], [], parts]);
    for (const old of ["data", second, "new"])
      await assert.rejects(site.start(old, { parts }, sleepingDesks), { code: "MK_DIRECTORY_BACKUP" });
    // The archive has every turn, so it can stand for the backup.
    assert.equal((await site.json("restore", "archive", "last", "--retire", first)).keepsIncarnation, true);
    await site.json("verify", "last");
  });

  test(`a move of ${parts} parts between databases can be killed and repeated`, { skip }, async (t) => {
    const site = new Site(t);
    const [from, to] = [await createDatabase(t), await createDatabase(t)];
    const restore = ["restore", "backup", ...named(to.log), "--retire", from.log];
    const grow = async () => {
      await site.json("backup", ...named(from.log), "backup");
      await to.server.run(logTables);
      await site.interruptAt(to.server, "accounts", unfinishedName, restore);
      await site.interruptAt(from.server, "accounts", manifestName, restore);
      await site.interruptAt(to.server, "accounts", manifestName, restore);
      for (const { log } of [from, to])
        await assert.rejects(site.start(log, { parts }, keyedDesks), { code: /MK_(DIRECTORY_BACKUP|COPY_UNFINISHED)/ });
      assert.match(await site.refusal("restore", "backup", "other", "--retire", from.log), /no complete data/);
      return site.json(...restore);
    };
    await assertOnlyDelay(t, site, { from: from.log, before: parts, to: to.log, after: parts, grow });
    assert.match(await site.refusal(...restore), /already moved the node there/);
  });
}

/** Kills the process before or after a rename, which is how every marker and manifest is written. */
const killer = `import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
let left = Number(process.env.KILL_AT);
const count = () => left-- === 0 && process.kill(process.pid, "SIGKILL");
const { renameSync } = fs;
fs.renameSync = (...args) => void (count(), renameSync(...args), count());
syncBuiltinESMExports();
`;

for (const [before, after] of [
  [1, 1],
  [2, 2],
  [1, 2],
] as const)
  test(`wherever a move from ${before} parts to ${after} is killed, it ends in exactly one of two targets`, async (t) => {
    const site = new Site(t);
    await (await site.start("original", { parts: before })).stop();
    const { incarnation } = await site.json("status", "original");
    site.folder.write("killer.mjs", killer);
    for (let at = 0; ; at++) {
      const [old, first, second] = [`old-${at}`, `first-${at}`, `second-${at}`];
      cpSync(site.at("original"), site.at(old), { recursive: true });
      const moveTo = (target: string, env = {}) =>
        site.folder.start(["restore", old, target, "--parts", `${after}`, "--retire", old], env).ended;
      const killed = await moveTo(first, { NODE_OPTIONS: "--import ./killer.mjs", KILL_AT: `${at}` });
      assert.match(killed.stdout, /^Moving accounts: open calls .* will go on/);
      if (killed.code === 0) return assert.ok(at >= 8);
      const isInSecond = (await moveTo(second)).code === 0;
      const repeated = await moveTo(first);
      if (isInSecond) await assert.rejects(site.start(first, { parts: after }), { code: "MK_COPY_UNFINISHED" });
      else if (repeated.code !== 0) assert.match(repeated.stderr, /already moved the node there/);
      const target = isInSecond ? second : first;
      await (await site.start(target, { parts: after })).stop();
      assert.equal((await site.json("status", target)).incarnation, incarnation);
      await assert.rejects(site.start(old, { parts: before }), { code: "MK_DIRECTORY_BACKUP" });
    }
  });

test("a standby that has taken over prevents the move, and one that wakes after it does not start", {
  skip,
}, async (t) => {
  const site = new Site(t);
  const { folder } = site;
  const { log } = await createDatabase(t);
  folder.write("ledger.ts", ledger);
  const start = (...data: string[]) =>
    folder.start(["run", "ledger.ts", "--name", "accounts", "--http", "0", ...data], { TMPDIR: folder.path });
  const owner = start("--log", log);
  await call(await owner.url(), "/ledger/add", "first");
  const standby = start("--log", log);
  await standby.until(/is a standby/, "stderr");
  standby.child.kill("SIGSTOP");
  await owner.kill("SIGTERM");
  await site.json("backup", ...named(log), "early");
  standby.child.kill("SIGCONT");
  await standby.until(/accounts ready/);
  assert.match(await site.refusal("restore", "early", "new", "--retire", log), /has run .*\n.*standbys first/);

  const late = start("--log", log);
  await late.until(/is a standby/, "stderr");
  late.child.kill("SIGSTOP");
  await standby.kill("SIGTERM");
  await move(site, log, "new");
  late.child.kill("SIGCONT");
  assert.match((await late.ended).stderr, /MK_DIRECTORY_BACKUP/);
  assert.equal((await call(await start("--data", "new").url(), "/ledger/add", "second")).body, 2);
});

test("a restore says what becomes of open calls before it writes, and a refused move changes nothing", async (t) => {
  const site = new Site(t);
  const grow = async () => {
    site.folder.write("killer.mjs", killer);
    const env = { NODE_OPTIONS: "--import ./killer.mjs", KILL_AT: "0" };
    const { stdout } = await site.folder.start(["restore", "data", "restored"], env).ended;
    assert.match(
      stdout,
      /its open calls \([1-9]\d to peer\) .* will go on if .* otherwise fail with MK_PEER_LOST.* --retire/,
    );
    for (const flag of ["--pause-effects", "--skip-damaged"])
      assert.match(await site.refusal("restore", "data", "new", "--retire", "data", flag), /as they are/);
    assert.equal((await site.json("restore", "data", "new", "--retire", "data", "--dry-run")).keepsIncarnation, true);
    assert.equal(existsSync(site.at("new")), false);
    return site.json("restore", "data", "new", "--retire", "data");
  };
  await assertOnlyDelay(t, site, { from: "data", before: 1, to: "new", after: 1, grow });
});
