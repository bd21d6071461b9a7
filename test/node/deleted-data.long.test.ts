/**
 * Goal: what docs/guide/data.md says of deleted data is so: where they still are, and what removes them. Method: a real node, whose files are
 * searched for a name.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { app, startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { Past } from "#maceken/node/operators/past.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Echo, Store } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

const folder = scratchDirectory("deleted");

const customers = appOf({ customers: Store, echo: Echo });

/** The files of a directory that contain the text. */
const filesWith = (directory: string, text: string): string[] =>
  readdirSync(join(folder, directory)).filter(
    (name) => !name.startsWith("maceken.") && readFileSync(join(folder, directory, name)).includes(text),
  );

const start = (name: string) =>
  startNode({ app: customers, name: "shop", data: join(folder, name), keepAnswers: "100 ms" });
const backup = (name: string, to: string, ...more: string[]) =>
  promisify(execFile)(process.execPath, ["dist/cli/main.js", "backup", join(folder, name), join(folder, to), ...more]);

test("deleted data are in the log until a snapshot after a restart, and not in later backups", async () => {
  let node = await start("data");
  // So much that segments are used again, with old content in them.
  for (let i = 0; i < 40; i++) await node.client("customers").put("1", "Zebediah ".repeat(100_000));
  await nodeInternals(node).snapshot();
  await node.client("customers").remove("1");
  await backup("data", "early");
  assert.notDeepEqual(filesWith("early", "Zebediah"), []);
  await node.stop();
  node = await start("data");
  await backup("data", "late");
  await node.stop();
  assert.notDeepEqual(filesWith("data", "Zebediah"), [], "in what is not used any more");
  assert.deepEqual(filesWith("late", "Zebediah"), []);
});

test("so are answers to idempotency keys, when they have expired", async () => {
  let node = await start("answers");
  for (const length of [1, 100_000])
    await node.client("echo", { idempotencyKey: `${length}` }).echo("Zebediah ".repeat(length));
  await backup("answers", "backup 0");
  assert.notDeepEqual(filesWith("backup 0", "Zebediah"), []);
  for (let i = 1; filesWith(`backup ${i - 1}`, "Zebediah").length > 0; i++) {
    await node.stop();
    node = await start("answers");
    await delay(1_000);
    await backup("answers", `backup ${i}`);
  }
  await node.stop();
});

test("older turns outlive backups and restarts, are in no backup, and go with a quota of 0", async () => {
  const data = join(folder, "history");
  const log = async (): Promise<string> =>
    (await promisify(execFile)(process.execPath, ["dist/cli/main.js", "log", data])).stdout;
  let node = await start("history");
  await node.client("customers").put("1", "Zebediah");
  await node.client("customers").remove("1");
  for (const name of ["monday", "tuesday"]) {
    assert.match((await backup("history", name)).stdout, /history still has older turns.*--history-quota 0/);
    await node.stop();
    node = await start("history");
  }
  assert.match(await log(), /^1 [^]*Zebediah/);
  assert.deepEqual(filesWith("tuesday", "Zebediah"), []);
  const past = new Past(data);
  const { turns } = JSON.parse(await past.ask({ command: "turns", upTo: 5 }));
  const state = await past.ask({ command: "search", text: "Zebediah", turn: turns.at(-1).turn + 1 });
  await past.stop();
  assert.equal(turns.length, 5, "the dashboard has them too");
  assert.match(state, /Zebediah/);
  await node.stop();
  await (await startNode({ app: customers, name: "shop", data, historyQuotaBytes: 0 })).stop();
  assert.match(await log(), /^turns up to \d+ were replaced/);
  assert.deepEqual(filesWith("history", "Zebediah"), []);
  assert.doesNotMatch((await backup("history", "wednesday")).stdout, /history/);
});

for (const [name, more] of [
  ["in parts", { parts: 2 }],
  ["with an archive", { archive: join(folder, "archive") }],
] as const)
  test(`the backup of a node ${name} says whether there is a history`, async () => {
    const stores = app({ version: 1 }).keyed("stores/:key", Store as new (key: string) => Store, { wasUnnamed: true });
    for (const historyQuotaBytes of [undefined, 0]) {
      await using run = await started(stores, { ...more, name: "shop", data: join(folder, name), historyQuotaBytes });
      const { node } = run;
      await node.client("stores")("customers").put("1", "Zebediah");
      const { stdout } = await backup(name, `${name} ${historyQuotaBytes}`, "--json");
      assert.equal(JSON.parse(stdout).history, historyQuotaBytes !== 0);
    }
  });
