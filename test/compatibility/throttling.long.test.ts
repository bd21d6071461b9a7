/**
 * Goal: a provider's pause outlasts a kill and a purge, and holds in the last release too. Method: real processes of both versions, in
 * turn on the same log.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { lastRelease } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("throttling");

const post = `
import { app, effect, Service, Throttled } from "maceken";
const fax = effect(
  async ({ mayHaveRun }, to) => {
    console.error("try " + to + " " + mayHaveRun);
    if (process.env.IS_BUSY && to !== "idle")
      throw new Throttled("1 h", { only: to === "all" ? undefined : "key", certainlyDidNotRun: true });
  },
  { markStarts: true, concurrency: 1, perKey: { key: (to) => to, concurrency: 1 } },
);
export class Office extends Service {
  static readonly messages = { queue: true, send: true };
  queue(to) { void this.turn.outside("fax", to); }
  async send(to) { await this.turn.outside("fax", to); }
}
export default app({ version: 1, defaults: "0.9" }).keyed("offices/:id", Office).outside({ fax });
`;

const old = new Installation(lastRelease(), "0.5.0");
const newest = new Installation("newest", "0.5.0");
newest.env["IS_BUSY"] = "yes";
for (const { directory } of [old, newest]) writeFiles(directory, { "post.ts": post });

async function pauseAndRollBack(data: string | undefined, ...log: string[]): Promise<void> {
  const triesOf = async (build: Installation, ...queued: string[]): Promise<string[]> => {
    const node = await build.node("post.ts", "post", data, ...log);
    for (const to of queued) await node.post("offices/ann/queue", [to]);
    await node.post("offices/ann/send", ["idle"]);
    if (queued.length > 0) {
      const location = data === undefined ? ["post", ...log] : [data];
      const { stdout, stderr } = await build.start("purge", ...location).ended;
      assert.match(stdout + stderr, /that a provider has throttled \(1\)/);
    }
    await node.kill();
    return node.process.stderr.match(/^try .*/gm)!;
  };
  assert.deepEqual(await triesOf(newest, "busy"), ["try busy false", "try idle false"]);
  assert.deepEqual(await triesOf(newest), ["try idle false"]);
  assert.deepEqual(await triesOf(old), ["try idle false"]);
  assert.deepEqual(await triesOf(newest), ["try idle false"]);
}

test("a pause is kept in a directory, also through a rollback", () => pauseAndRollBack(join(root, "data")));

test("the same holds in a database", { skip: findPostgres() === undefined }, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  await pauseAndRollBack(undefined, "--log", `${server.url}?copies=1`);
});
