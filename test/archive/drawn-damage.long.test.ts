/**
 * Goal: after any one damage to an archive or a backup, a restore gives exactly the state of its turn, or both the check and the
 * restore name the damage. Method: drawn histories (drawn-history.ts), and every harm to every object (damage-trials.ts). Samples
 * cover S3, parts, and what 0.4.0 has written. S3 is the small server of the tests, or the one in MACEKEN_S3.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { openStore } from "#maceken/archive/archive-location.js";
import { Folder } from "../lib/harness.ts";
import { olderData } from "../fixtures/older-data.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";
import { DamageTrials, filesIn, type Victim } from "./damage-trials.ts";
import { drawHistory, type History, type HistoryOptions } from "./drawn-history.ts";
import { S3Server, useS3 } from "./s3-server.ts";

const sample = 20;

interface Variant extends Partial<Pick<HistoryOptions, "directory" | "parts">> {
  /** What the archive and the backup in `directory` hold. Without it, a history is drawn. */
  readonly history?: History;
  readonly victim?: Victim;
  readonly sample?: number;
  readonly only?: "archive" | "backup";
}

async function tryDamages(title: string, variant: Variant): Promise<void> {
  const folder = new Folder();
  const random = new Random(seed);
  const { directory = folder.path, parts = 1 } = variant;
  const victim = variant.victim ?? filesIn(join(directory, "archive"));
  const start = folder.start.bind(folder);
  const history =
    variant.history ??
    (await drawHistory(random, { directory, start, folder, archive: victim.location, runs: 5, parts }));
  const trials = new DamageTrials(folder, history, random, parts > 1);
  const victims = {
    archive: victim,
    ...(variant.victim === undefined && { backup: filesIn(join(directory, "backup")) }),
  };
  for (const [kind, each] of Object.entries(victims)) {
    if (kind !== (variant.only ?? kind)) continue;
    const { tried, named } = await trials.run(kind as "archive" | "backup", each, variant.sample);
    console.log(
      `# ${title}, ${kind}: ${tried} damages tried, ${named} named, ${tried - named} without harm to an offered turn`,
    );
    assert.ok(named > 0);
  }
}

test("every object of an archive in a directory", () => tryDamages("one piece", { only: "archive" }));

test("every file of a backup", () => tryDamages("one piece", { only: "backup" }));

test("a node in parts", () => tryDamages("parts", { parts: 2, sample }));

test("what 0.4.0 has written", () => {
  const directory = olderData("drawn-history", "0.4.0");
  const history = JSON.parse(readFileSync(join(directory, "model/history.json"), "utf8"));
  return tryDamages("0.4.0", { directory, history, sample });
});

test("an archive in S3", async () => {
  const server = await S3Server.start();
  after(() => server.stop());
  useS3(process.env["MACEKEN_S3"] ?? server.url);
  const location = `s3://bucket/damage-${process.pid}`;
  const store = openStore(location);
  const split = (path: string): [string, string] => path.split("/") as [string, string];
  const victim: Victim = {
    location,
    async list() {
      const paths: string[] = [];
      for (const folder of await store.folders())
        for (const { name } of await store.list(folder, "")) paths.push(`${folder}/${name}`);
      return paths;
    },
    read: async (path) => (await store.get(...split(path)))!,
    write: async (path, bytes) =>
      void (await (bytes ? store.put(...split(path), bytes) : store.remove(...split(path)))),
  };
  await tryDamages("S3", { victim, sample });
});
