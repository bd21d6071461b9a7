/**
 * Goal: a provider's pause outlasts a kill and a purge, and does no harm to a release that neither stores nor announces pauses. Method: real
 * processes of both versions, in turn on the same log, and side by side as parts.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { partOf } from "maceken";
import { releasesSince } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { Installation } from "../lib/installation.ts";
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
export default app({ version: 1 }).keyed(() => new Office()).outside({ fax });
`;

const part = `
import { startNode } from "maceken";
import app from "./post.ts";
const [part, data, own, other] = process.argv.slice(2);
const node = await startNode({ app, name: "post", part, data });
if (own !== undefined) {
  await node.client(other).send("idle");
  for (const to of ["busy", "all"]) await node.client(own).queue(to);
  for (const to of ["idle", "busy"]) await node.client(other).send(to);
  console.log("sent");
}
`;

const old = new Installation(releasesSince("0.5.0")[0]!, "0.5.0");
const newest = new Installation("newest", "0.5.0");
newest.env["IS_BUSY"] = "yes";
for (const { directory } of [old, newest]) writeFiles(directory, { "post.ts": post, "part.mjs": part });

async function pauseAndRollBack(data: string | undefined, ...log: string[]): Promise<void> {
  const triesOf = async (build: Installation, ...queued: string[]): Promise<string[]> => {
    const node = await build.node("post.ts", "post", data, ...log);
    for (const to of queued) await node.post("ann/queue", [to]);
    await node.post("ann/send", ["idle"]);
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
  assert.deepEqual(await triesOf(old), ["try busy false", "try idle false"]);
  assert.deepEqual(await triesOf(newest), ["try idle false"]);
}

test("a pause is kept in a directory, and a rollback sends the call once", () => pauseAndRollBack(join(root, "data")));

test("the same holds in a database", { skip: findPostgres() === undefined }, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  await pauseAndRollBack(undefined, "--log", `${server.url}?copies=1`);
});

test("a part of 0.5.0 ignores the pauses of a new one", async () => {
  const keys = ["ann", "eve"].sort((a, b) => partOf(a, 2) - partOf(b, 2));
  const run = ["--import", "maceken/register", "part.mjs"];
  const own = newest.start(...run, "0/2", join(root, "parts"), ...keys);
  const other = old.start(...run, "1/2", join(root, "parts"));
  await own.until(/sent/);
  await own.until(/try all/, "stderr");
  await other.until(/try busy/, "stderr");
  assert.doesNotMatch(own.stderr + other.stderr, /MK_/);
  await Promise.all([own.kill("SIGKILL"), other.kill("SIGKILL")]);
});
