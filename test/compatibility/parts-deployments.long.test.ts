/**
 * Goal: a node in parts is deployed from each release to the newest build, and back. Method: real processes; with a directory, under load from
 * clients that never repeat a request.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { about, Adders, countersApp, keysOf } from "../cli/run-parts.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, forRelease, Installation, type RunningNode } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const newest = new Installation("newest", "0.1.0");
const data = scratchDirectory("parts-deployments");
const keys = keysOf(4);

const urlOf = ({ ready }: RunningNode): string => `http://127.0.0.1:${(ready["http"] as { port: number }).port}`;

function start(installation: Installation, version: number, folder: string | undefined, ...more: string[]) {
  const program = forRelease(countersApp(version));
  writeFiles(installation.directory, { "counters.ts": program });
  return installation.node("counters.ts", "counters", folder, "--parts", "4", ...more);
}

function runs(url: string, version: number): Promise<void> {
  return eventually(`version ${version}`, async () => {
    const versions = await Promise.all(keys.map(async (key) => (await about(url, key)).version));
    return versions.every((each) => each === version) || versions;
  });
}

/** A part that is still moving to its machine refuses the request without running it. */
async function addOne(node: RunningNode, key: string): Promise<unknown> {
  let body: unknown;
  await eventually(`an answer of ${key}`, async () => {
    ({ body } = await node.post(`${key}/add`, [1]));
    return (body as { code?: string }).code !== "MK_HELD_BACK" || body;
  });
  return body;
}

for (const release of runnableReleases()) {
  const older = new Installation(release, "0.1.0");

  test(`with a directory, from ${release.version} and back to it`, async () => {
    const folder = join(data, release.version);
    let last = await start(older, 1, folder);
    await runs(urlOf(last), 1);
    const adders = new Adders(urlOf(last), keys);
    for (const [installation, version] of [
      [newest, 2],
      [older, 3],
    ] as const) {
      await adders.goOn();
      const next = await start(installation, version, folder, "--take-over");
      assert.equal((await last.process.ended).code, 0);
      await runs(urlOf(next), version);
      last = next;
    }
    await adders.check();
    await last.process.kill("SIGTERM");
  });

  const skip = findPostgres() === undefined && process.env["CI"] === undefined;
  test(`with PostgreSQL, from ${release.version} and back to it`, { skip }, async (t) => {
    const server = await PostgresServer.create({ fsync: "off" });
    const nodes: RunningNode[] = [];
    t.after(async () => {
      await Promise.all(nodes.map(({ process }) => process.kill("SIGKILL")));
      await server.remove();
    });
    for (const [installation, version] of [
      [older, 1],
      [newest, 2],
      [older, 3],
    ] as const) {
      const node = await start(installation, version, undefined, "--log", `${server.url}?copies=1`);
      nodes.push(node);
      await runs(urlOf(node), version);
      for (const key of keys) assert.equal(await addOne(node, key), version);
      if (version > 1) assert.equal((await nodes.at(-2)!.process.kill("SIGTERM")).code, 0);
    }
  });
}
