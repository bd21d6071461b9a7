/**
 * Goal: the newest build takes a node over from a running process of a release, and a release takes it back, without a failed request; with the log
 * in PostgreSQL each is a standby of the other, and goes on with tables that the release has written. Method: the published packages as processes,
 * under load. A process "on another machine" has a directory for temporary files of its own.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { servicesModule } from "../lib/harness.ts";
import { releases, runnableReleases } from "../fixtures/releases.ts";
import { eventually, forRelease, Installation, type RunningNode, whenReady } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { allTraffic, startServer, Traffic, writeSite } from "../lib/heavy-traffic.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.2.0";
const newest = new Installation("newest", version);
const older = runnableReleases().map((release) => ({ release, installed: new Installation(release, version) }));
const data = scratchDirectory("hand-overs");

const counter = (number: number) => ({
  "services.ts": forRelease(servicesModule),
  "counter.ts": `import { appOf, Counter } from "./services.ts";\nexport default appOf({ counter: Counter }, ${number});\n`,
});
writeFiles(newest.directory, counter(2));
for (const { installed } of older) writeFiles(installed.directory, counter(1));

/** Sends requests to `node` until the returned function is called, which resolves with the answers. */
function load(node: RunningNode): () => Promise<number[]> {
  let isOver = false;
  after(() => (isOver = true));
  const add = async (method: string, ...args: unknown[]): Promise<number> => {
    const { status, body } = await node.post(`counter/${method}`, args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  };
  const clients = Array.from({ length: 4 }, async () => {
    const answers = [await add("addLater", 500)];
    while (!isOver) answers.push(await add("add"));
    return answers;
  });
  return async () => {
    isOver = true;
    return (await Promise.all(clients)).flat();
  };
}

const assertEachOnce = (answers: readonly number[]): void =>
  assert.deepEqual(
    [...answers].sort((a, b) => a - b),
    Array.from(answers, (_, i) => i + 1),
  );

for (const { release, installed } of older)
  test(`a node of ${release.version} is taken over and back, and no request fails`, async () => {
    const start = (build: Installation, ...more: string[]): Promise<RunningNode> =>
      build.node("counter.ts", "counter", join(data, release.version), ...more);
    const first = await start(installed);
    const stop = load(first);
    const second = await start(newest, "--take-over");
    assert.deepEqual(second.ready["http"], first.ready["http"]);
    assert.equal((await first.process.ended).code, 0);
    const third = await start(installed, "--take-over", "--take-back-from", "2");
    assert.equal((await second.process.ended).code, 0);
    assertEachOnce(await stop());
    await third.kill();
  });

const programWithServer = `import { createServer } from "node:http";
import { startNode } from "maceken";
import app from "./counter.ts";
const server = createServer();
const node = await startNode({ app, name: "counter", data: process.argv[2], http: "127.0.0.1:0", server, takeOver: true });
server.on("request", node.middleware);
`;

test("the program's own server inherits the port of the last release and gives it back, and no request fails", async (t) => {
  const directory = join(data, "server");
  const start = (...more: string[]): Promise<RunningNode> =>
    older.at(-1)!.installed.node("counter.ts", "counter", directory, ...more);
  const first = await start();
  const stop = load(first);
  writeFiles(newest.directory, { "main.ts": programWithServer });
  const args = ["--import", "maceken/register", "main.ts", directory];
  const second = spawn(process.execPath, args, { cwd: newest.directory, stdio: ["ignore", "ignore", "inherit"] });
  t.after(() => second.kill("SIGKILL"));
  const exited = once(second, "exit");
  assert.equal((await first.process.ended).code, 0);
  const third = await start("--take-over", "--take-back-from", "2");
  assert.deepEqual(await exited, [0, null]);
  assertEachOnce(await stop());
  await third.kill();
});

for (const { release, installed } of older) {
  const startSite = (build: Installation, directory: string): Promise<RunningNode> => {
    writeSite(build, 1, "0.9");
    writeFiles(build.directory, { "site.ts": forRelease(readFileSync(join(build.directory, "site.ts"), "utf8")) });
    // On Node 26, 0.9.0 ignores the requests of an inherited connection if its keep-alive time is above `headersTimeout`.
    return whenReady(startServer(build, join(data, directory), 0, build === newest ? "620 s" : "60 s"));
  };
  const takeOver = async (from: Installation, to: Installation, name: string) => {
    const old = await startSite(from, name);
    const traffic = await Traffic.start((old.ready["http"] as { port: number }).port, allTraffic);
    const next = await startSite(to, name);
    await traffic.useIdleConnections();
    await traffic.progress();
    await traffic.stop();
    assert.equal((await old.process.ended).code, 0);
    await next.kill();
  };

  test(`${release.version} takes over the program's own server under any load, and no request fails`, () =>
    takeOver(newest, installed, `load to ${release.version}`));

  test(`the program's own server of ${release.version} is taken over under any load, and no request fails`, () =>
    takeOver(installed, newest, `load from ${release.version}`));
}

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;

describe("with the log in PostgreSQL", { skip: !isHere && "PostgreSQL is not installed" }, () => {
  let server: PostgresServer;
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
    for (const [name, build] of [
      ["newest", newest],
      ...older.map(({ release, installed }) => [release.version, installed]),
    ] as const) {
      const TMPDIR = join(data, `machine of ${name}`);
      mkdirSync(TMPDIR);
      Object.assign((build as Installation).env, { TMPDIR, DATABASE_URL: server.url });
    }
  });
  after(() => server?.remove());
  for (const { release, installed } of older)
    test(`a node of ${release.version} moves to the newest build and back, and each is a standby of the other`, async () => {
      const start = (build: Installation, ...more: string[]) =>
        build.run("counter.ts", `of-${release.version}`, undefined, "--log", `${server.url}?copies=1`, ...more);
      // The test of the release before has left version 1 there.
      writeFiles(newest.directory, counter(2));
      const first = await whenReady(start(installed));
      const stop = load(first);
      const second = await whenReady(start(newest, "--take-over"));
      let owner = await whenReady(start(installed, "--take-over", "--take-back-from", "2"));
      const answers = await stop();
      assertEachOnce(answers);
      await Promise.all([first.kill(), second.kill()]);

      writeFiles(newest.directory, counter(1));
      let { length } = answers;
      for (const build of [newest, installed]) {
        const standby = start(build);
        await standby.until(/this process is a standby/, "stderr");
        assert.equal((await owner.post("counter/add", [])).body, ++length);
        await owner.kill();
        owner = await whenReady(standby);
        assert.equal((await owner.post("counter/add", [])).body, ++length);
      }
      await owner.kill();
    });

  for (const release of releases().filter((each) => existsSync(each.path("tables.sql.gz"))))
    test(`tables that ${release.version} has written go on`, async (t) => {
      const own = await PostgresServer.create({ fsync: "off" });
      t.after(() => own.remove());
      await own.run(gunzipSync(readFileSync(release.path("tables.sql.gz"))).toString());
      newest.env["DATABASE_URL"] = own.url;
      // The idempotency keys in these tables are as old as the release.
      const flags = ["--log", `${own.url}?copies=1`, "--keep-answers", "36500d"];
      const node = await newest.node("books.ts", "books", undefined, ...flags);
      const ask = async (method: string, args: unknown[], key?: string): Promise<unknown> =>
        (await node.post(`books/${method}`, args, key === undefined ? {} : { "idempotency-key": key })).body;
      // The effect's transaction had committed before its node was killed.
      assert.equal(await ask("enter", ["Villette"], "the entry of Villette"), 3);
      assert.equal(await ask("enter", ["Ivanhoe"], "the entry of Ivanhoe"), 2);
      assert.deepEqual(await own.run("SELECT title FROM books ORDER BY id"), [
        { title: "Emma" },
        { title: "Ivanhoe" },
        { title: "Villette" },
      ]);
      const pages = ["Emma", "Ivanhoe", "Villette"].map((title) => `${title} books.example`);
      await eventually("a message that was a row", async () => ((await ask("look", [])) as any).sold.length === 2);
      assert.deepEqual(await ask("look", []), { pages, sold: ["Emma", "Ivanhoe"], orders: ["Emma"], cover: [10, 7] });
      await ask("deliver", ["Emma", "post"]);
      assert.equal(await ask("order", ["Emma"], "the order of Emma"), "Emma by post, /1");
      await node.kill();
    });
});

for (const { release, installed } of older)
  test(`turns outlive hand-overs and backups, and ${release.version} goes on beside their files`, async () => {
    const place = join(data, `history-${release.version}`);
    const log = async (build: Installation): Promise<string> => (await build.start("log", place).ended).stdout;
    await (await newest.node("counter.ts", "counter", place)).post("counter/add", [7]);
    const next = await newest.node("counter.ts", "counter", place, "--take-over");
    assert.equal((await newest.start("backup", place, `${place}-backup`).ended).code, 0);
    await next.kill();
    assert.match(await log(newest), /count: 0 -> 7/);
    assert.equal((await installed.start("verify", place).ended).code, 0);
    const old = await installed.node("counter.ts", "counter", place, "--take-back-from", "2");
    assert.equal((await old.post("counter/add", [1])).body, 8);
    await old.kill();
    assert.match(await log(newest), /count: 0 -> 7[^]*count: 7 -> 8/);
  });
