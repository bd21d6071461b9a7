/**
 * Goal: `maceken restore` replaces a node's own data only when no process has them and a copy is kept, and a dry run refuses what the
 * restore would refuse. Method: the command on real nodes, in a directory and in PostgreSQL.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "maceken";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { appOf, Counter } from "../lib/services.ts";
import { Folder } from "../lib/harness.ts";

const app = appOf({ counter: Counter });

/** Runs it as a dry run and then really; both must end alike. Returns the error's code, or what the real run printed. */
async function restore(folder: Folder, ...args: string[]): Promise<string> {
  const before = readdirSync(folder.path);
  const dry = await folder.run("restore", ...args, "--dry-run");
  assert.deepEqual(readdirSync(folder.path), before);
  const real = await folder.run("restore", ...args);
  const [dryCode, code] = [dry, real].map(({ stderr }) => /MK_\w+/.exec(stderr)?.[0]);
  assert.deepEqual([dry.code, dryCode], [real.code, code], dry.stderr + real.stderr);
  return code ?? real.stdout;
}

const countIn = async (folder: Folder, ...place: string[]): Promise<number> =>
  Number((await folder.run("inspect", place[0]!, "counter.count", ...place.slice(1))).stdout);

test("in a directory", async () => {
  const folder = new Folder();
  const at = (name: string): string => join(folder.path, name);
  const start = (name = "bank", data = "data") => startNode({ app, name, data: at(data), onNote() {} });
  await (await start("other", "other")).stop();
  let node = await start();
  await node.client("counter").add();
  await folder.run("backup", "data", "backup");
  await node.client("counter").add();
  assert.equal(await restore(folder, "backup", "data", "--keep-old", "old"), "MK_DIRECTORY_LOCKED");
  await node.stop();
  for (const [args, code] of [
    ["data", "MK_DIRECTORY_NOT_EMPTY"],
    ["data --keep-old backup", "MK_DIRECTORY_NOT_EMPTY"],
    ["data --keep-old data/old", "MK_USAGE"],
    ["data --keep-old bank.ts/old", "MK_DIRECTORY_UNUSABLE"],
    ["other --keep-old old", "MK_DIRECTORY_NOT_EMPTY"],
    ["backup --keep-old old", "MK_DIRECTORY_NOT_EMPTY"],
    ["bank.ts", "MK_DIRECTORY_UNUSABLE"],
    ["bank.ts/data", "MK_DIRECTORY_UNUSABLE"],
  ] as const)
    assert.equal(await restore(folder, "backup", ...args.split(" ")), code, args);
  assert.equal(await countIn(folder, "data"), 2);

  assert.match(await restore(folder, "backup", "data", "--keep-old", "old"), /kept as a backup.* in \S+old\n/);
  assert.deepEqual([await countIn(folder, "data"), await countIn(folder, "old")], [1, 2]);
  await assert.rejects(start("bank", "old"), { code: "MK_DIRECTORY_BACKUP" });

  // Damaged data are kept too, and the wrong restore is undone.
  for (const name of readdirSync(at("data"))) if (name.startsWith("snapshot-")) writeFileSync(at(`data/${name}`), "?");
  assert.match(await restore(folder, "old", "data", "--keep-old", "damaged"), /kept as a backup/);
  assert.equal(await countIn(folder, "data"), 2);

  // As a restore leaves it that is killed when it has begun to remove files.
  writeFileSync(at("data/maceken.unfinished"), "");
  rmSync(at("data/maceken.manifest"));
  await assert.rejects(start(), { code: "MK_COPY_UNFINISHED" });
  assert.doesNotMatch(await restore(folder, "backup", "data", "--keep-old", "old"), /MK_|kept/);
  node = await start();
  assert.equal(await node.client("counter").add(), 2);
  await node.stop();
});

test("in PostgreSQL", { skip: findPostgres() === undefined && !process.env["CI"] }, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  const folder = new Folder();
  const log = `${server.url}?copies=1`;
  const start = () => startNode({ app, name: "bank", log, onNote() {} });
  let node = await start();
  await node.client("counter").add();
  await folder.run("backup", "bank", "backup", "--log", log);
  await node.client("counter").add();
  assert.equal(await restore(folder, "backup", "bank", "--log", log), "MK_DIRECTORY_LOCKED");
  await node.stop();
  node = await start();
  await folder.run("backup", "bank", "later", "--log", log);
  await node.stop();
  assert.match(
    (await folder.run("log", "bank", "--log", log)).stdout,
    /^1 [^]*count: 0 -> 1/,
    "history is in the database",
  );
  mkdirSync(join(folder.path, "taken"));
  assert.equal(await restore(folder, "backup", "bank", "--log", log, "--keep-old", "taken"), "MK_DIRECTORY_NOT_EMPTY");
  assert.equal(await restore(folder, "backup", "shop", "--log", log), "MK_USAGE");
  assert.equal(await restore(folder, "backup", "bank", "--log", server.url), "MK_LOG_ONE_COPY");
  assert.equal(await countIn(folder, "bank", "--log", log), 2);

  // Also when the database has lost commits, so that the node does not start.
  await server.run("UPDATE maceken_nodes SET lost = seq + 1");
  const [, old] = / in (\S+bank-old-\w+)\n/.exec(await restore(folder, "backup", "bank", "--log", log))!;
  assert.ok(existsSync(old!));
  assert.equal(await countIn(folder, old!), 2);
  node = await start();
  assert.equal(await node.client("counter").add(), 2);
  await node.stop();
});
