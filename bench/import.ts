/**
 * `npm run bench -- import`: the rate of `maceken import` beside the rate of a minimal HTTP client with the same requests, and the
 * command's peak memory for a short and a long file. Each measurement has a new node.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { app, type Messages, Service, startNode } from "#maceken/index.js";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { Child } from "./lib/child.ts";
import type { LoadResult } from "./lib/load.ts";
import { Readings, saveOption } from "./lib/readings.ts";

const { rows, urls, save } = campaignOptions({
  command: "npm run bench -- import",
  about: "Measures `maceken import` beside a minimal HTTP client, and its memory for two lengths of a file.",
  options: {
    rows: { default: 1_000_000, help: "the rows of the long file; the short one has a quarter" },
    urls: { default: 1_000, help: "the rows are spread over this many keys" },
    save: saveOption,
  },
  again: "The rate of the import includes its start and its check of the whole file.",
});

const readings = new Readings();
const connections = 64;
const main = fileURLToPath(new URL("../dist/bundle/maceken.js", import.meta.url));
const reportsMemory =
  "data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS,'cpu',process.cpuUsage().user+process.cpuUsage().system))";

class Shop extends Service {
  static readonly messages: Messages<Shop> = { add: true };
  readonly name: string;
  cents = 0;
  constructor(name: string) {
    super();
    this.name = name;
  }
  add(sale: { readonly cents: string }): void {
    this.cents += Number(sale.cents);
  }
}

async function withNode<T>(measure: (port: number, folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(fileURLToPath(new URL("../.maceken-import-", import.meta.url)));
  const shops = app({ version: 1 }).keyed("shops/:shop", Shop);
  const data = join(folder, "data");
  const node = await startNode({ app: shops, name: "sales", data, http: "127.0.0.1:0", slowTurnMs: 0, onNote() {} });
  try {
    return await measure(node.address.http!.port, folder);
  } finally {
    await node.stop();
    rmSync(folder, { recursive: true });
  }
}

async function rateOfClient(port: number): Promise<number> {
  const client = await Child.start({ module: new URL("nodes/http-load.ts", import.meta.url) });
  const body = JSON.stringify([{ shop: "{key}", cents: "1250", note: "paid in cash, with thanks" }]);
  const load = { port, path: "/shops/{key}/add", body, keys: urls, connections, requests: rows };
  const { perSecond } = await client.call<LoadResult>("drive", load, 3_600_000);
  await client.stop();
  return perSecond;
}

async function measureImport(
  count: number,
  port: number,
  folder: string,
): Promise<{ perSecond: number; mebibytes: number; cpuUs: number; nodeCpuUs: number }> {
  const file = join(folder, "sales.csv");
  writeFileSync(file, "shop,cents,note\n");
  for (let from = 0; from < count; from += 10_000) {
    const length = Math.min(10_000, count - from);
    appendFileSync(
      file,
      Array.from({ length }, (_, i) => `key${(from + i) % urls},1250,"paid in cash, with thanks"\n`).join(""),
    );
  }
  const beganMs = performance.now();
  const before = process.cpuUsage();
  const args = ["--import", reportsMemory, main, "import", file, `http://127.0.0.1:${port}/shops/{shop}/add`, "--json"];
  const child = spawn(process.execPath, args);
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  const perSecond = (count * 1_000) / (performance.now() - beganMs);
  assert.equal(child.exitCode, 0, stderr);
  assert.equal(JSON.parse(stdout).accepted, count);
  const [, peak, cpu] = /peak (\d+) cpu (\d+)/.exec(stderr)!;
  const { user, system } = process.cpuUsage(before);
  return { perSecond, mebibytes: Number(peak) / 1_024, cpuUs: Number(cpu) / count, nodeCpuUs: (user + system) / count };
}

const shortRows = Math.ceil(rows / 4);
const short = await withNode((port, folder) => measureImport(shortRows, port, folder));
const floor = await withNode(rateOfClient);
const long = await withNode((port, folder) => measureImport(rows, port, folder));
readings.add("a minimal HTTP client", floor, "requests a second");
readings.add("`maceken import`", long.perSecond, "rows a second");
readings.add("their ratio", long.perSecond / floor, "", { target: { min: 0.5 } });
readings.add(`peak memory for ${shortRows.toLocaleString("en-US")} rows`, short.mebibytes, "MiB");
readings.add(`peak memory for ${rows.toLocaleString("en-US")} rows`, long.mebibytes, "MiB");
readings.add("processor time of a row in the command", long.cpuUs, "µs");
readings.add("processor time of a row in the node", long.nodeCpuUs, "µs");
readings.save(save);
process.exit(0);
