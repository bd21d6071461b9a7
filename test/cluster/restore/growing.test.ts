/**
 * Goal: `maceken restore` takes all parts of a node together, divides them further, and refuses what it cannot divide. Method: the command
 * on the directories of real nodes that have run in this process.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { app, partOf, startNode } from "maceken";
import { appOf, Counter, script, Scripted } from "../../lib/services.ts";
import { until } from "../../lib/until.ts";
import { keys, lookAtAll, Site } from "./restoring.ts";

test("messages under way between parts arrive once and in order, with values that only the program can decode", async (t) => {
  const site = new Site(t);
  await (await site.start("data", { parts: 2 })).stop();
  const own = keys.filter((key) => partOf(key, 2) === 0);
  const others = keys.filter((key) => partOf(key, 2) === 1);
  const alone = await site.start("data", { part: "0/2" });
  for (const [at, key] of own.entries())
    alone
      .client("accounts")(key)
      .call(others[at % others.length]!)
      .catch(() => {});
  await alone.client("accounts")(own[0]!).add(1);
  await alone.stop();

  const { before } = await site.json("restore", "data", "unstarted");
  assert.deepEqual(before, { parts: 2, fits: true, givenUpTurns: 0, underWay: own.length, lost: 0, doubled: 0 });
  await site.json("restore", "unstarted", "new", "--parts", "4");
  const node = await site.start("new", { parts: 4, audit: "full" });
  const journals = async () => (await lookAtAll(node)).flatMap(({ journal }) => journal);
  await until("the answers", async () => (await journals()).length >= own.length);
  assert.deepEqual(
    await journals(),
    own.map((key) => `visited https://example.org/${key}`),
  );
});

test("shared objects are copied with a warning, and shared work is refused", async (t) => {
  const site = new Site(t);
  for (const what of ["object", "event"] as const) {
    let common: object | undefined;
    const keep = script((self) => void (self.kept = common ??= what === "object" ? { count: 0 } : self.turn.event()));
    const sharing = app({ version: 1 })
      .keyed("scripteds/:key", Scripted as new (key: string) => Scripted, { wasUnnamed: true })
      .http({ exactPaths: false });
    await using node = await startNode({ app: sharing, name: "sharing", data: site.at(what), onNote() {} });
    for (const key of keys) await node.client("scripteds")(key).run(keep);
  }
  const { stdout } = await site.folder.run("restore", "object", "--parts", "2", "--dry-run");
  assert.match(stdout, /WARNING: keys of different parts share objects \(1\)/);
  assert.match(
    await site.refusal("restore", "event", "new", "--parts", "2"),
    /refers to a reply that belongs to a key of another/,
  );
});

test("what cannot be restored is refused before anything is written", async (t) => {
  const site = new Site(t);
  await (
    await startNode({ app: appOf({ counter: Counter }), name: "named", data: site.at("named"), onNote() {} })
  ).stop();
  await (await site.start("whole")).stop();
  const node = await site.start("data", { parts: 4 });
  await site.json("backup", "data", "backup");
  assert.match(await site.refusal("restore", "data", "new"), /MK_DIRECTORY_LOCKED/);
  assert.match(await site.refusal("restore", "backup", "data", "--keep-old", "old"), /MK_DIRECTORY_LOCKED/);
  await node.stop();
  await site.json("restore", "backup", "later");
  cpSync(site.at("backup"), site.at("mixed"), { recursive: true });
  rmSync(site.at("mixed/part-2"), { recursive: true });
  cpSync(site.at("later/part-2"), site.at("mixed/part-2"), { recursive: true });
  const files = readdirSync(site.folder.path);
  for (const [args, expected] of [
    ["named new --parts 2", /MK_USAGE: the app of named has no keyed services/],
    ["backup new --parts 2", /MK_PARTS_DIFFER: accounts has 4 parts, which cannot be joined into 2/],
    ["backup new --parts 1", /MK_PARTS_DIFFER/],
    ["whole new --parts 6", /MK_USAGE: --parts is 1, 2, 4, 8, 16, 32 or 64, not 6/],
    ["whole new --parts 128", /MK_USAGE/],
    ["whole new --parts many", /MK_USAGE/],
    ["backup/part-1 new", /MK_PARTS_DIFFER: .* has only part 1 of a node in 4 parts/],
    ["backup/part-0 new --parts 8", /MK_PARTS_DIFFER: .* has only part 0/],
    ["mixed new", /MK_PARTS_DIFFER: accounts was restored between the times of part 0 and part 2/],
    ["backup data", /MK_DIRECTORY_NOT_EMPTY.*\n.*--keep-old/],
    ["whole data", /MK_DIRECTORY_NOT_EMPTY.*\n.*--keep-old/],
    ["whole backup --keep-old old", /MK_DIRECTORY_NOT_EMPTY/],
    ["backup named --keep-old old", /MK_DIRECTORY_NOT_EMPTY/],
    ["whole data/part-0 --keep-old old", /MK_PARTS_DIFFER/],
  ] as const)
    assert.match(await site.refusal("restore", ...args.split(" ")), expected, args);
  await site.json("restore", "backup", "new", "--parts", "8", "--dry-run");
  assert.deepEqual(readdirSync(site.folder.path), files);
});

test("a node grows in place, an interrupted restore does not start, and the node can go back to one piece", async (t) => {
  const site = new Site(t);
  const add = async (parts: number): Promise<number> => {
    await using node = await site.start("data", { parts });
    return await node.client("accounts")("bob").add(1);
  };
  await add(1);
  await site.json("backup", "data", "backup");
  await site.json("restore", "backup", "data", "--parts", "2", "--keep-old", "old");
  assert.equal(await add(2), 2);

  rmSync(site.at("data/maceken.parts"));
  rmSync(site.at("data/part-1"), { recursive: true });
  writeFileSync(site.at("data/maceken.unfinished"), "");
  for (const parts of [1, 2]) await assert.rejects(add(parts), { code: "MK_COPY_UNFINISHED" });
  await site.json("restore", "backup", "data", "--parts", "2", "--keep-old", "old");
  assert.equal(await add(2), 2);

  // With this file, a start would not try the upgrade of the restored data.
  writeFileSync(site.at("data/maceken.version"), "2\n");
  await site.json("restore", "old", "data", "--keep-old", "parts");
  for (const name of ["part-0", "maceken.version"]) assert.equal(existsSync(site.at(`data/${name}`)), false, name);
  assert.equal(await add(1), 2);
  assert.equal((await site.json("restore", "parts", "--dry-run")).parts.length, 2);
});
