/**
 * Goal: no request fails in a take-over, whatever the traffic is, and an old process whose successor dies does not exit with 0.
 * Method: the packed package as real processes, in each way to run a node, under the load of heavy-traffic.ts.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { allTraffic, startServer, Traffic, writeSite } from "../lib/heavy-traffic.ts";
import { Installation, type RunningNode, whenReady } from "../lib/installation.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import type { Started } from "../lib/started.ts";

const build = new Installation("newest", "0.2.0");
const root = scratchDirectory("under-load");
const skip = process.platform === "win32";

const portOf = ({ ready }: RunningNode): number => (ready["http"] as { port: number }).port;

type Start = (where: string) => Started;
const command =
  (...flags: string[]): Start =>
  (where) =>
    where.startsWith("postgres:")
      ? build.run("site.ts", "site", undefined, "--log", where, "--take-over", ...flags)
      : build.run("site.ts", "site", where, "--take-over", ...flags);
const inServer: Start = (where) => startServer(build, where);

function startVersion(version: number, start: Start, where: string): Promise<RunningNode> {
  writeSite(build, version, "0.9");
  return whenReady(start(where));
}

/** A suspended call keeps the old process for a minute. */
async function startLongCall(node: RunningNode): Promise<void> {
  node.post("waiting/addLater", ["", 0, 600_000]).catch(() => {});
  for (let count = 0; count < 10; count++) await node.post("waiting/add", ["", 0]);
}

/** A parent's children stop by themselves when it is killed. */
async function assertFailsWithSuccessor(start: Start, where: string): Promise<void> {
  const old = await startVersion(1, start, where);
  await startLongCall(old);
  const next = await startVersion(2, start, where);
  // Until the new program serves, an old one with its own server would go on.
  await next.post("waiting/add", ["", 0]);
  await next.kill();
  const { code, stderr } = await old.process.ended;
  assert.notEqual(code, 0, stderr);
  assert.match(stderr, /MK_TAKE_OVER_FAILED/);
}

async function assertEndsCleanlyWithSuccessor(start: Start, where: string): Promise<void> {
  const old = await startVersion(1, start, where);
  await startLongCall(old);
  await (await startVersion(2, start, where)).process.kill("SIGTERM");
  const { code, stderr } = await old.process.ended;
  assert.equal(code, 0, stderr);
}

const ways: Record<string, Start> = {
  "in the program's own server": inServer,
  "with its own port": command(),
  "with a spare": command("--spare"),
  "in parts": command("--parts", "2"),
};

for (const [way, start] of Object.entries(ways))
  test(`no request fails while a node ${way} is taken over under load`, { skip }, async () => {
    const data = join(root, `load ${way}`);
    let current = await startVersion(1, start, data);
    const traffic = await Traffic.start(portOf(current), allTraffic);
    for (const version of [2, 3]) {
      const old = current;
      current = await startVersion(version, start, data);
      const { code, stderr } = await old.process.ended;
      assert.equal(code, 0, stderr);
      assert.equal(traffic.idleConnections, 300);
      await traffic.useIdleConnections();
      await traffic.progress();
    }
    await traffic.stop();
    await current.process.kill("SIGTERM");
  });

for (const way of ["in the program's own server", "with its own port", "in parts"])
  test(`the old process of a node ${way} fails if the new one is killed`, { skip }, () =>
    assertFailsWithSuccessor(ways[way]!, join(root, `killed ${way}`)),
  );

for (const way of ["with its own port", "with a spare", "in parts"])
  test(`the old process of a node ${way} exits with 0 if the new one is stopped`, { skip }, () =>
    assertEndsCleanlyWithSuccessor(ways[way]!, join(root, `stopped ${way}`)),
  );

const hasPostgres = findPostgres() !== undefined || process.env["CI"] !== undefined;

describe("with the log in PostgreSQL", { skip: !hasPostgres && "PostgreSQL is not installed" }, () => {
  let server: PostgresServer;
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
  });
  after(() => server?.remove());
  async function newDatabase(name: string): Promise<string> {
    await server.run(`CREATE DATABASE ${name}`);
    return `${new URL(`/${name}`, server.url)}?copies=1`;
  }

  for (const [index, way] of ["in the program's own server", "with its own port"].entries()) {
    test(`no request fails while a node ${way} is taken over under load`, async () => {
      const log = await newDatabase(`load${index}`);
      const old = await startVersion(1, ways[way]!, log);
      const traffic = await Traffic.start(portOf(old), allTraffic);
      const next = await startVersion(2, ways[way]!, log);
      await Promise.all([traffic.useIdleConnections(), traffic.progress()]);
      await traffic.stop();
      await Promise.all([old.kill(), next.kill()]);
    });

    test(`the old process of a node ${way} fails if the new one is killed`, async () =>
      assertFailsWithSuccessor(ways[way]!, await newDatabase(`killed${index}`)));
  }

  test("the old process exits with 0 if the new one is stopped", async () =>
    assertEndsCleanlyWithSuccessor(command(), await newDatabase("stopped")));
});
