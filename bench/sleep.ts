/**
 * `npm run bench -- sleep`: a node with far more orders than its heap holds. Requests over HTTP make the orders, each with an idempotency key.
 * Then it measures writes and reads of sleeping orders, pages of a list, and the time from `kill -9` to the first answer.
 * With `--new-machine`, it also measures a start that has to download the orders from a log in PostgreSQL.
 */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { freePort } from "../test/lib/free-ports.ts";
import { postUntilAnswered } from "../test/lib/keyed-requests.ts";
import { createPair } from "../test/lib/postgres.ts";
import { pause } from "./lib/case.ts";
import { Child } from "./lib/child.ts";
import { ownInstallation } from "./lib/installation.ts";
import { Readings, saveOption, type Limit } from "./lib/readings.ts";
import type { OrdersUsage } from "./nodes/orders.ts";
import { content } from "./programs/orders.ts";

const {
  keys: maxKeys,
  data: keptData,
  heap,
  "awake-memory": awakeMebibytes,
  save,
  steps,
  profile,
  "fill-without-idempotency": fillsWithoutIdempotency,
  "new-machine": measuresNewMachine,
} = campaignOptions({
  command: "npm run bench -- sleep",
  about: "Measures a node whose orders sleep on disk. Each million orders takes about ten minutes and 2 GB of disk.",
  options: {
    keys: { default: 100_000, help: "the number of orders; the node is also measured at each power of ten on the way" },
    data: { default: "", help: "keeps the orders here; a later run adds to them", value: "DIRECTORY" },
    heap: { default: 128, help: "the node's --max-old-space-size" },
    "awake-memory": {
      default: 32,
      help: "the node's option of this name in MiB, as in the templates; 0 leaves it out",
    },
    steps: { default: 20_000, help: "the requests of each measurement" },
    "fill-without-idempotency": { default: false, help: "places the orders without idempotency keys, which is faster" },
    "new-machine": { default: false, help: "at the end, copies the node into PostgreSQL and starts it from there" },
    profile: { default: false, help: "writes a .cpuprofile of the node's first process, which then is not killed" },
    save: saveOption,
  },
  again: "Each run chooses other keys at random.",
});

const readings = new Readings();
const connections = 64;
const kills = 5;
const coldWrite = "a write to an order chosen at random";
const limits: Readonly<Record<string, Limit>> = { [coldWrite]: { max: 1.2 } };
/** Orders are added in batches of this size, so an interrupted run leaves only one batch incomplete. */
const batchSize = 100_000;
const hourMs = 3_600_000;
const mebibyte = 1024 * 1024;
const data = keptData === "" ? mkdtempSync(join(tmpdir(), "maceken-sleep-")) : resolve(keptData);
if (keptData === "") process.on("exit", () => rmSync(data, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const port = await freePort();
const client = await Child.start({ module: new URL("nodes/http-load.ts", import.meta.url) });
let node = await startOrders();
let peakBytes = 0;
let maxStallMs = 0;

function startOrders(location = data, environment: Record<string, string> = {}): Promise<Child> {
  const module = new URL("nodes/orders.ts", import.meta.url);
  const nodeArgs = [
    `--max-old-space-size=${heap}`,
    "--max-semi-space-size=16",
    ...(profile ? ["--cpu-prof", `--cpu-prof-dir=${process.cwd()}`] : []),
  ];
  const args = [location, String(port), String(awakeMebibytes)];
  return Child.start({ module, installation: ownInstallation(), args, nodeArgs, environment, startTimeoutMs: hourMs });
}

async function usage(): Promise<OrdersUsage> {
  const now = await node.call<OrdersUsage>("usage");
  peakBytes = Math.max(peakBytes, now.peakBytes);
  maxStallMs = Math.max(maxStallMs, now.maxStallMs);
  return now;
}

type Batch = { readonly requests: number; readonly keys: number } & Record<string, unknown>;

/** Prints the node's processor time for one request, which includes the sweeps, merges and snapshots that run meanwhile. */
async function measure(what: string, method: string, ...batches: readonly Batch[]): Promise<void> {
  const before = await usage();
  const began = performance.now();
  for (const batch of batches)
    await client.call("drive", { port, path: `/orders/{key}/${method}`, body: "[]", connections, ...batch }, hourMs);
  const seconds = (performance.now() - began) / 1_000;
  const after = await usage();
  const requests = batches.reduce((sum, batch) => sum + batch.requests, 0);
  readings.add(what, (after.processorMs - before.processorMs) / requests, "ms", { limit: limits[what] });
  console.log(`  ${Math.round(requests / seconds)} a second, longest stall ${Math.round(after.maxStallMs)} ms`);
}

function files(): string[] {
  return readdirSync(data, { withFileTypes: true }).flatMap((entry) => (entry.isFile() ? join(data, entry.name) : []));
}

/** Returns false where `dd` cannot ask the system to drop a file from its page cache. */
function dropFromPageCache(): boolean {
  const dropped = files().map((file) => spawnSync("dd", [`if=${file}`, "iflag=nocache", "count=0"]).status === 0);
  return dropped.includes(true);
}

async function writeOnce(): Promise<void> {
  const request = { url: `http://127.0.0.1:${port}/orders/key0/toggle`, key: crypto.randomUUID(), body: "[]" };
  assert.equal((await postUntilAnswered(request, () => true))!.status, 200);
}

/** The kill comes in the middle of writes. */
async function restartMs(keys: number): Promise<number> {
  const load = { port, path: "/orders/{key}/toggle", body: "[]", keys, connections, isRandom: true, ms: hourMs };
  const writing = client.call("drive", load).catch(() => {});
  await pause(3_000 + Math.random() * 3_000);
  await usage();
  const began = performance.now();
  await node.kill();
  await writing;
  node = await startOrders();
  await writeOnce();
  return performance.now() - began;
}

/** Adds orders until the node has `keys` of them, and measures it at that size. */
async function measureAt(keys: number, existing: number): Promise<void> {
  readings.column = `${keys.toLocaleString("en-US")} orders`;
  console.log(`\n${readings.column}`);
  peakBytes = 0;
  maxStallMs = 0;
  const body = JSON.stringify([content]);
  const batches: Batch[] = [];
  for (let firstKey = existing; firstKey < keys; firstKey += batchSize) {
    const requests = Math.min(batchSize, keys - firstKey);
    batches.push({ requests, firstKey, keys: firstKey + requests, body, hasIdempotencyKeys: !fillsWithoutIdempotency });
  }
  if (batches.length > 0) await measure("a new order", "place", ...batches);
  await node.call("pages", { count: 500, keys });
  const pages = await node.call<{ ms: number; total: number }>("pages", { count: 2_000, keys });
  assert.equal(pages.total, keys);
  readings.add("a page of 25 with its count, elapsed time", pages.ms, "ms", { limit: { max: 2 } });
  const atRandom = { requests: steps, keys, isRandom: true };
  await measure("a read of an order chosen at random", "summary", atRandom);
  await measure(coldWrite, "toggle", atRandom);
  if (dropFromPageCache())
    await measure("the same with a cold page cache", "toggle", { ...atRandom, requests: steps / 10 });
  await measure("a write to one of 100 orders, which stay awake", "toggle", { requests: steps, keys: 100 });
  if (!profile) {
    const restarts: number[] = [];
    for (let i = 0; i < kills; i++) restarts.push((await restartMs(keys)) / 1_000);
    readings.addMedian("`kill -9` to the first answer", restarts, "s", { limit: { max: 2.5 } });
  }
  await usage();
  readings.add("peak memory of the process", peakBytes / mebibyte, "MiB", { limit: { max: 400 } });
  readings.add("longest stall", maxStallMs, "ms", { limit: { max: 400 } });
  const sizes = files().map((file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0);
  readings.add("the data directory", sizes.reduce((sum, size) => sum + size, 0) / mebibyte, "MiB");
}

/** The node must be stopped. A process with an empty `TMPDIR` has no working copy of the log, like a new machine. */
async function measureNewMachine(keys: number): Promise<void> {
  console.log(`\n${keys} orders in PostgreSQL, with a synchronous replica`);
  const { primary, replica, url } = await createPair();
  const machine = mkdtempSync(join(tmpdir(), "maceken-machine-"));
  try {
    const { command } = ownInstallation();
    await promisify(execFile)(process.execPath, [command, "restore", data, "shop", "--log", url]);
    const [stored] = await primary.run("SELECT sum(length(bytes)) AS bytes FROM maceken_pieces");
    readings.add("with `--log`, the files in the database", Number(stored!["bytes"]) / mebibyte, "MiB");
    for (const what of ["a new machine", "the same machine again"]) {
      const began = performance.now();
      node = await startOrders(url, { TMPDIR: machine });
      await writeOnce();
      const seconds = (performance.now() - began) / 1_000;
      const memory = Math.round((await usage()).peakBytes / mebibyte);
      readings.add(`with \`--log\`, the first answer on ${what}`, seconds, "s", { note: `${memory} MiB of memory` });
      const { total } = await node.call<{ total: number }>("pages", { count: 0, keys });
      assert.equal(total, keys);
      await node.stop();
    }
  } finally {
    await node.kill();
    await Promise.all([primary.remove(), replica.remove()]);
    rmSync(machine, { recursive: true, force: true });
  }
}

console.log(`Orders of ${JSON.stringify(content).length} bytes, a heap of ${heap} MiB, ${connections} connections`);
const { total } = await node.call<{ total: number }>("pages", { count: 0, keys: 0 });
let existing = total - (total % batchSize);
do {
  const nextPowerOfTen = 10 ** String(existing).length;
  const keys = Math.min(Math.max(nextPowerOfTen, batchSize), maxKeys);
  await measureAt(keys, existing);
  existing = keys;
} while (existing < maxKeys);
await node.stop();
await client.stop();
if (measuresNewMachine) await measureNewMachine(maxKeys);
process.exitCode = readings.finish(save);
