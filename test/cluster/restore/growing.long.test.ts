/**
 * Goal: after `maceken restore --parts`, each piece of pending work happens once, as it does without parts, and no message between parts
 * is lost or repeated by a backup, an archive or a database that is set back. Method: real nodes in this process, whose keys wait for each
 * other in every possible way, or send each other numbered messages.
 */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { test } from "node:test";
import { partOf, ref, startNode } from "maceken";
import { manifestName, unfinishedName } from "#maceken/log/disk/manifest.js";
import { call } from "../../lib/harness.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { moduleText } from "../../lib/module-text.ts";
import { post } from "../../lib/post.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { appOf, script, Scripted } from "../../lib/services.ts";
import { until } from "../../lib/until.ts";
import { Account, accountsApp } from "./accounts.ts";
import { type Accounts, beginAll, beginChains, demandChains, entries, finish, keys, Site } from "./restoring.ts";

test("all kinds of pending work go on in parts as they do in one piece, also after a second division and with a new version", async (t) => {
  const site = new Site(t);
  const node = await site.start("data");
  const before = await beginAll(node);
  await site.json("backup", "data", "backup");
  await node.stop();

  await site.json("restore", "backup", "whole");
  const expected = await finish(site, "whole", 1, before);
  assert.ok(expected.accounts.every(({ journal }) => journal.length === entries));
  assert.equal(expected.letters, keys.length);

  const { parts, copiedObjects } = await site.json("restore", "backup", "two", "--parts", "2");
  assert.deepEqual(
    [parts.map((part: { keys: number }) => part.keys), copiedObjects],
    [[0, 1].map((index) => keys.filter((key) => partOf(key, 2) === index).length), 0],
  );
  await site.json("restore", "two", "eight", "--parts", "8");
  assert.deepEqual(await finish(site, "eight", 8, before), expected);
});

test("named services, sessions of clients and peers go on", async (t) => {
  const site = new Site(t);
  const withTotal = accountsApp().service("total", () => new Account("total"));
  const [port] = await freePorts(1);
  const options = { listen: `127.0.0.1:${port}`, peers: { caller: "" }, http: "127.0.0.1:0" };
  const inSession = async (node: Accounts, key: string, number: number): Promise<unknown> => {
    const headers = {
      "maceken-session": `session ${number} ${number === 1 ? 0 : 1}`,
      accept: "application/json; maceken-at=p.1.0",
    };
    const url = `http://127.0.0.1:${node.address.http!.port}/${encodeURIComponent(key)}/add`;
    const body = await (await post(url, [10], headers)).json();
    return typeof body === "number" ? body : /MK_\w+/.exec(JSON.stringify(body))?.[0];
  };
  const services = [...keys, "total"];
  await using caller = await startNode({
    app: appOf({ caller: Scripted }),
    name: "caller",
    data: site.at("caller"),
    listen: "127.0.0.1:0",
    peers: { accounts: `127.0.0.1:${port}` },
    onNote() {},
  });
  const addOne = script((_, service) => ref<Account>("accounts", service).add(1));
  const add = (service: string) => caller.client("caller").run(addOne, service);
  options.peers.caller = `127.0.0.1:${caller.address.listen!.port}`;
  const node = await site.start("data", options, withTotal);
  for (const [at, key] of services.entries()) assert.equal(await inSession(node, key, at + 1), 10);
  assert.equal(await add("bob"), 11);
  await node.stop();

  await site.json("restore", "data", "new", "--parts", "4");
  const grown = await site.start("new", { ...options, parts: 4 }, withTotal);
  assert.equal(grown.key, node.key);
  for (const [at, key] of services.entries())
    assert.equal(await inSession(grown, key, at + 1), at === 0 ? "MK_KEY_REUSED" : 10, key);
  await until("the peer has noticed", () => add("nobody").catch(() => false));
  for (const key of services) assert.equal(await add(key), key === "bob" ? 12 : 11);
  assert.deepEqual((await (grown as any).client("total").look()).hooks, [1, 0]);
});

test("the parts of a backup that is made under load fit together", async (t) => {
  const site = new Site(t);
  const node = await site.start("data", { parts: 2 });
  await beginChains(node);
  const backup = await site.json("backup", "data", "backup");
  assert.deepEqual([backup.fits, backup.running, backup.parts.length], [true, true, 2]);
  await node.stop();
  assert.equal((await site.json("verify", "backup")).parts.length, 2);

  const { before } = await site.json("restore", "backup", "data", "--parts", "4", "--keep-old", "old");
  assert.deepEqual([before.fits, before.lost, before.doubled], [true, 0, 0]);
  assert.equal((await site.json("verify", "old")).problem, null);
  await demandChains(await site.start("data", { parts: 4 }));
});

test("a part that is ahead of the others goes back, and if its log does not allow that, the command warns", async (t) => {
  const site = new Site(t);
  let node = await site.start("data", { parts: 2 });
  await beginChains(node);
  await node.stop();
  cpSync(site.at("data/part-1"), site.at("early"), { recursive: true });
  node = await site.start("data", { parts: 2 });
  await demandChains(node);
  await node.stop();
  const mix = (directory: string): void => {
    rmSync(site.at(`${directory}/part-1`), { recursive: true });
    cpSync(site.at("early"), site.at(`${directory}/part-1`), { recursive: true });
  };
  cpSync(site.at("data"), site.at("mixed"), { recursive: true });
  mix("mixed");
  const { before } = await site.json("restore", "mixed", "new");
  assert.ok(before.fits && before.givenUpTurns > 0 && before.lost + before.doubled === 0, JSON.stringify(before));
  await demandChains(await site.start("new", { parts: 2 }));

  node = await site.start("data", { parts: 2 });
  await site.json("backup", "data", "backup");
  await node.stop();
  mix("backup");
  assert.match(
    (await site.folder.run("restore", "backup", "--dry-run")).stdout,
    /WARNING: the parts of accounts do not fit/,
  );
});

test("old messages that wait in a part run before new ones of the same sender from another part", async (t) => {
  const site = new Site(t);
  const [from, to] = [keys.find((key) => partOf(key, 4) === 2)!, keys.find((key) => partOf(key, 2) === 1)!];
  await (await site.start("data", { parts: 2 })).stop();
  const alone = await site.start("data", { part: "0/2" });
  const count = 20_000;
  await alone.client("accounts")(from).flood(to, count);
  await alone.stop();
  await site.json("restore", "data", "new", "--parts", "4");
  const sender = await site.start("new", { part: "2/4" });
  await sender
    .client("accounts")(from)
    .flood(to, count + 10);
  const receiver = await site.start("new", { part: `${partOf(to, 4)}/4` });
  await until("all messages", async () => (await receiver.client("accounts")(to).look()).taken[from] === count + 10);
  assert.deepEqual((await receiver.client("accounts")(to).look()).journal, []);
});

test("all parts share an archive, and are restored from it to one time", async (t) => {
  const site = new Site(t);
  const node = await site.start("data", { parts: 2, archive: site.at("archive") });
  await until("the archive begins", async () =>
    (await site.folder.run("archive", "archive")).stdout.includes("has 2 parts"),
  );
  await beginChains(node);
  const at = new Date().toISOString();
  await demandChains(node);
  await node.stop();
  const archive = await site.json("archive", "archive", "--verify");
  assert.deepEqual([archive.parts[0].name, archive.parts[0].parts, archive.problems], ["accounts", 2, []]);
  assert.match(await site.refusal("restore", "archive", "new", "--at", "5"), /give --at a time/);
  assert.match(await site.refusal("restore", "archive", "new", "--name", "accounts.1"), /has only part 1/);

  const { before, lostTurns } = await site.json("restore", "archive", "new", "--at", at, "--parts", "4");
  assert.ok(before.fits && before.lost + before.doubled === 0 && lostTurns > 0, JSON.stringify(before));
  await demandChains(await site.start("new", { parts: 4 }));
});

test("`upgrade --dry-run` and `verify` give one result for all parts", async (t) => {
  const site = new Site(t);
  const text = moduleText(new URL("accounts.ts", import.meta.url));
  site.folder.write("accounts.ts", text);
  const running = site.folder.start(["run", "accounts.ts", "--name", "accounts", "--data", "whole", "--http", "0"]);
  const url = await running.url();
  for (const key of keys) await call(url, `/${encodeURIComponent(key)}/add`, 1);
  await running.kill("SIGTERM");
  await site.json("restore", "whole", "data", "--parts", "4");

  site.folder.write(
    "accounts.ts",
    text.replace("accountsApp();", "accountsApp(2);").replace("  sent = 0;", "$& fresh = 1;"),
  );
  const trial = await site.json("upgrade", "--dry-run", "data", "accounts.ts");
  assert.deepEqual(
    [
      trial.starts,
      trial.fromVersion,
      trial.toVersion,
      trial.parts.length,
      trial.classes.length,
      trial.classes[0].objects,
    ],
    [true, 1, 2, 4, 1, keys.length],
  );
  assert.equal((await site.json("upgrade", "--dry-run", "data/part-2", "accounts.ts")).starts, true);
  site.folder.write(
    "accounts.ts",
    text
      .replace("accountsApp();", "accountsApp(2);")
      .replace("this.upgrades++;", 'if (this.key === "bob") throw new Error("no");'),
  );
  assert.match(
    await site.refusal("upgrade", "--dry-run", "data", "accounts.ts"),
    new RegExp(`MK_UPGRADE_FAILED: part ${partOf("bob", 4)}: `),
  );

  site.folder.write("data/part-1/snapshot-0000000001", "?");
  rmSync(site.at("data/part-3"), { recursive: true });
  assert.match(await site.refusal("verify", "data"), /MK_LOG_DAMAGED: part 1: [^]*MK_FILE_NOT_FOUND: part 3: /);
  assert.match(await site.refusal("backup", "data", "backup"), /part 3: /);
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined;

test("in a database", { skip }, async (t) => {
  const site = new Site(t);
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  const log = `${server.url}?copies=1`;
  const inLog = ["accounts", "--log", log];
  const before = await (async () => {
    await using node = await site.start(log);
    const begun = await beginAll(node);
    await site.json("backup", ...inLog, "backup");
    return begun;
  })();
  await site.json("restore", "backup", "whole");
  const expected = await finish(site, "whole", 1, before);
  await site.json("restore", "backup", ...inLog, "--parts", "2", "--keep-old", "old");
  assert.deepEqual(await finish(site, log, 2, before), expected);

  // The way back, and a second division of a node that is not waiting for anything.
  await site.json("restore", "old", ...inLog, "--keep-old", "two");
  await (await site.start(log)).stop();
  await (await site.start("fresh", { parts: 2 }, accountsApp())).stop();
  await site.json("restore", "fresh", ...inLog, "--keep-old", "one");
  let node = await site.start(log, { parts: 2 });
  await beginChains(node);
  assert.equal((await site.json("backup", ...inLog, "running")).fits, true);
  assert.match(await site.refusal("restore", "running", ...inLog, "--keep-old", "never"), /MK_DIRECTORY_LOCKED/);
  await node.stop();
  await site.json("restore", "running", ...inLog, "--parts", "4", "--keep-old", "last");
  assert.equal((await site.json("verify", ...inLog)).parts.length, 4);
  node = await site.start(log, { parts: 4 });
  await demandChains(node);
  await node.stop();

  // As after the whole database was set back.
  await site.json("restore", "--log", log);
  node = await site.start(log, { parts: 4 });
  await demandChains(node);
  assert.deepEqual(await site.json("dead", "ls", ...inLog), []);
  await node.stop();
});

test("a restore into a database that is interrupted does not start, and can be repeated", { skip }, async (t) => {
  const site = new Site(t);
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  const log = `${server.url}?copies=1`;
  const addToAll = async (place: string, parts: number): Promise<number[]> => {
    await using node = await site.start(place, { parts });
    return [...new Set(await Promise.all(keys.map((key) => node.client("accounts")(key).add(1))))];
  };
  await addToAll(log, 2);
  await site.json("backup", "accounts", "--log", log, "backup");
  await addToAll(log, 2);
  const restore = ["restore", "backup", "accounts", "--log", log, "--parts", "4", "--keep-old", "old"];
  for (const [node, file] of [
    ["accounts.1", unfinishedName],
    ["accounts.1", manifestName],
    ["accounts", manifestName],
  ]) {
    await site.interruptAt(server, node!, file!, restore);
    for (const parts of [1, 2, 4])
      await assert.rejects(addToAll(log, parts), ({ code }) => /^MK_(COPY_UNFINISHED|PARTS_DIFFER)$/.test(code));
  }
  await site.json(...restore);
  assert.deepEqual(await addToAll(log, 4), [2]);
  await site.json("restore", "old", "before");
  assert.deepEqual(await addToAll("before", 2), [3]);
});
