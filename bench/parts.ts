/**
 * `npm run bench -- parts`: turns a second and processor time a turn of `maceken run --parts` with 1, 2 and 4 parts, under four loads. Writes
 * the figures as JSON; judges nothing. Linux only: /proc says what the parent has used, and which part has a connection.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { partOf } from "#maceken/index.js";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { pause } from "./lib/case.ts";
import { Child } from "./lib/child.ts";
import { describeMachine, syncsMean } from "./lib/machine.ts";
import { type PartsResults, type PartsRun, partsTable } from "./lib/parts-table.ts";
import { Progress } from "./lib/progress.ts";
import { aligned } from "./lib/report.ts";
import type { PartSample } from "./nodes/parts-app.ts";

const counts = [1, 2, 4];
const keyCount = 1_024;
const connections = 512;
const keys = Array.from({ length: keyCount }, (_, number) => `key${number}`);
const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
/** The unit of the times in /proc. */
const tickMs = 10;

const options = campaignOptions({
  command: "npm run bench -- parts",
  about:
    "Measures a keyed node in 1, 2 and 4 parts, in about five minutes. `npm run bench -- page` then writes the page of results.",
  options: {
    runs: { default: 3, help: "how often each node is started and measured", value: "N" },
    ms: {
      default: 3_000,
      help: "how long each load is measured, after a warm-up that is half as long again",
      value: "N",
    },
    data: { default: ".maceken-bench", help: "a directory on the disk to measure", value: "DIR" },
    save: { default: "bench/published/parts.json", help: "where the results go", value: "FILE" },
  },
  again: "Figures of a busy machine are too low, and more so with more parts.",
});
const warmUpMs = 1.5 * options.ms;

class PartsNode {
  readonly #parent: ChildProcess;
  readonly port: number;
  /** Of the parts. A node in one piece has no parent. */
  readonly #pids: readonly number[];

  private constructor(parent: ChildProcess, ready: { http: { port: number }; pid: number; pids?: number[] }) {
    this.#parent = parent;
    this.port = ready.http.port;
    this.#pids = ready.pids ?? [ready.pid];
  }

  static async start(data: string, count: number): Promise<PartsNode> {
    const args = ["--name", "cells", "--data", data, "--parts", String(count), "--http", "0", "--json"];
    const parent = spawn(process.execPath, [
      // From its code cache, a part would keep the original `Worker`, and the syncs of the disk's threads would not be counted.
      `--import=${new URL("../dist/bundle/index.js", import.meta.url)}`,
      pathOf("../dist/bundle/main.js"),
      "run",
      pathOf("nodes/parts-app.ts"),
      ...args,
    ]);
    let notes = "";
    parent.stderr.on("data", (text) => (notes += text));
    const kill = (): boolean => parent.kill("SIGKILL");
    process.once("exit", kill);
    parent.once("exit", () => process.off("exit", kill));
    for await (const line of createInterface({ input: parent.stdout })) return new PartsNode(parent, JSON.parse(line));
    throw new Error(`the node did not start: ${notes}`);
  }

  async call(key: string, method: string, ...args: unknown[]): Promise<unknown> {
    const answer = await fetch(`http://127.0.0.1:${this.port}/${key}/${method}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(args),
    });
    if (!answer.ok) throw new Error(await answer.text());
    return answer.json();
  }

  /** Calls one key in each part. */
  callEach(method: string, ...args: unknown[]): Promise<unknown[]> {
    return Promise.all(this.#pids.map((_, index) => this.call(this.keysOf(index)[0]!, method, ...args)));
  }

  keysOf(index: number): string[] {
    return keys.filter((key) => partOf(key, this.#pids.length) === index);
  }

  /** For each of these ports of a client, the part that has its connection. */
  partsOf(clientPorts: readonly number[]): number[] {
    const hex = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")}`;
    const table = readFileSync("/proc/net/tcp", "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/));
    const files = this.#pids.map(
      (pid) => new Set(readdirSync(`/proc/${pid}/fd`).map((fd) => linkOrNothing(`/proc/${pid}/fd/${fd}`))),
    );
    return clientPorts.map((port) => {
      const inode = table.find(([, own, other]) => own === hex(this.port) && other === hex(port))?.[9];
      const index = files.findIndex((open) => open.has(`socket:[${inode}]`));
      if (index < 0) throw new Error(`no part has the connection from port ${port}`);
      return index;
    });
  }

  /** Of all its processes. */
  async sample(): Promise<PartSample & { readonly atMs: number }> {
    const beganMs = performance.now();
    const parts = (await this.callEach("sample")) as PartSample[];
    const sum = (field: keyof PartSample): number => parts.reduce((total, part) => total + part[field], 0);
    const [user, system] = readFileSync(`/proc/${this.#parent.pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11);
    const parentMs = parts.length === 1 ? 0 : tickMs * (Number(user) + Number(system));
    const atMs = (beganMs + performance.now()) / 2;
    return { turns: sum("turns"), cpuMs: sum("cpuMs") + parentMs, syncs: sum("syncs"), atMs };
  }

  async stop(): Promise<void> {
    this.#parent.kill();
    if (this.#parent.exitCode === null) await once(this.#parent, "exit");
  }
}

function linkOrNothing(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return "";
  }
}

/** Begins a load, and returns the function that ends it. */
type Begin = (node: PartsNode, client: Child) => Promise<() => Promise<unknown>>;

/** Each key begins with a message. `step`: 0 if it stays there. */
function wandering(step: number): Begin {
  return async (node) => {
    await node.callEach("allow", true);
    await node.call(keys[0]!, "begin", step, keyCount);
    return () => node.callEach("allow", false);
  };
}

function overHttp(isSorted: boolean): Begin {
  return async (node, client) => {
    const load = { port: node.port, path: "/{key}/add", keys: keyCount, connections };
    // After an answer, a part has the connection.
    await client.call("drive", { ...load, requests: connections });
    const names = isSorted ? node.partsOf(await client.call("ports")).map((index) => node.keysOf(index)) : undefined;
    const driven = client.call("drive", { ...load, names });
    driven.catch(() => {});
    return () => client.call("halt").then(() => driven);
  };
}

const loads: Readonly<Record<string, Begin>> = {
  "each key sends to itself": wandering(0),
  "messages from key to key": wandering(1),
  "HTTP, each request at its part": overHttp(true),
  "HTTP, each request at any part": overHttp(false),
};

async function measure(node: PartsNode, client: Child, begin: Begin): Promise<PartsRun> {
  const end = await begin(node, client);
  await pause(warmUpMs);
  const before = await node.sample();
  await pause(options.ms);
  const after = await node.sample();
  await end();
  const [turns, syncs] = [after.turns - before.turns, after.syncs - before.syncs];
  if (turns <= 0 || syncs <= 0) throw new Error(`${turns} turns and ${syncs} syncs: these are not durable turns`);
  return {
    turnsPerSecond: (turns * 1000) / (after.atMs - before.atMs),
    cpuUsPerTurn: ((after.cpuMs - before.cpuMs) * 1000) / turns,
    syncsPerTurn: syncs / turns,
  };
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));
mkdirSync(options.data, { recursive: true });
const directory = mkdtempSync(join(resolve(options.data), "parts-"));
process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
const machine = describeMachine(directory);
const progress = new Progress(process.stderr);
const rows = Object.keys(loads).flatMap((load) => counts.map((parts) => ({ load, parts, runs: [] as PartsRun[] })));
for (let run = 1; run <= options.runs; run++)
  for (const count of counts) {
    progress.begin(`--parts ${count}`, run, options.runs);
    const data = join(directory, `${run}-${count}`);
    const node = await PartsNode.start(data, count);
    const client = await Child.start({ module: new URL("nodes/http-load.ts", import.meta.url) });
    for (const row of rows.filter(({ parts }) => parts === count)) {
      progress.step(row.load);
      row.runs.push(await measure(node, client, loads[row.load]!));
    }
    await client.stop();
    await node.stop();
    rmSync(data, { recursive: true });
  }
progress.end();
const results: PartsResults = { at: new Date().toISOString(), machine, measureMs: options.ms, rows };
writeFileSync(options.save, `${JSON.stringify(results, null, 2)}\n`);
const [head, ...body] = partsTable(results);
console.log(aligned(head!, body, [1, 2, 3, 4, 7]).replaceAll("**", ""));
if (!syncsMean(machine)) console.log("WARNING: this file system is in memory. Choose a disk with --data DIR.");
if (machine.loadBefore > 0.5) console.log(`WARNING: the machine was not idle (load ${machine.loadBefore}).`);
console.log(`written: ${options.save}`);
process.exit(0);
