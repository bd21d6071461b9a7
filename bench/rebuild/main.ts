/**
 * `npm run bench -- rebuild`: how long a deployment closes a tenant's table. That is the processor time of all threads of the node, from its
 * first answer until its three lists answer. Each round measures an export, which also decodes every key once, and then each edit on a
 * copy of the same stopped node. All rows are checked afterwards.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { freePort } from "../../test/lib/free-ports.ts";
import { temporaryFolder } from "../lib/harness.ts";
import { Readings, saveOption } from "../lib/readings.ts";
import { quantile } from "../lib/statistics.ts";
import { processorMsOf } from "../peers/process-usage.ts";

const options = campaignOptions({
  command: "npm run bench -- rebuild",
  about:
    "Measures how long an edit of lists or an upgrade closes a table, beside an export of the same keys. It needs Linux.",
  words: "only the edits whose names contain one of the words",
  options: {
    keys: { default: "20000", help: "the keys of the tenant; later sizes are compared with the first", value: "N,…" },
    memory: { default: "8MB", help: "the node's --awake-memory", value: "SIZE" },
    rounds: { default: 5, help: "the medians count" },
    directory: { default: tmpdir(), help: "where the node runs; it must be on a real disk", value: "DIRECTORY" },
    profile: { default: "", help: "writes profiles of the deployed nodes there", value: "DIRECTORY" },
    save: saveOption,
  },
  again: "Each run has the same data.",
});

interface Edit {
  readonly name: string;
  readonly source: string;
  /** The target for the ratio to an export, with 20,000 keys. */
  readonly max: number;
  /** The group of the open expenses afterwards, and the factor of their amounts. */
  readonly group: string;
  readonly factor: number;
}

const original = readFileSync(new URL("app.ts", import.meta.url), "utf8");
const withUpgrade = (fields: string, step: string): string =>
  original
    .replace("version: 1", "version: 2")
    .replace("// more members", `${fields} upgraded(from: number) { if (from < 2) ${step}; }`);
const regrouped = original.replaceAll("[statusOf(each)]", "[statusOf(each).toUpperCase()]");
const allEdits: readonly Edit[] = [
  {
    name: "an unlisted field",
    source: withUpgrade("vat = 0;", "this.vat = this.amount / 5"),
    max: 0.3,
    group: "open",
    factor: 1,
  },
  { name: "a new group", source: regrouped, max: 3.5, group: "OPEN", factor: 1 },
  { name: "a converted field", source: withUpgrade("", "this.amount *= 100"), max: 3.5, group: "open", factor: 100 },
];
const edits = allEdits.filter(
  ({ name }) => options.words.length === 0 || options.words.some((word) => name.includes(word)),
);

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const [folder] = temporaryFolder(resolve(options.directory));
const command = "node_modules/maceken/bin/maceken.js";
mkdirSync(join(folder, "node_modules"));
symlinkSync(fileURLToPath(new URL("../..", import.meta.url)), join(folder, "node_modules/maceken"));
writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }));

interface RunningNode {
  /** Repeats the request until the node answers it. */
  ask(method: string, ...args: unknown[]): Promise<any>;
  processorMs(): number;
  stop(): Promise<void>;
}

async function start(source: string, data: string, nodeFlags: readonly string[] = []): Promise<RunningNode> {
  writeFileSync(join(folder, "app.ts"), source);
  const address = `127.0.0.1:${await freePort()}`;
  const args = [
    "run",
    "app.ts",
    "--name",
    "spend",
    "--data",
    data,
    "--http",
    address,
    "--awake-memory",
    options.memory,
  ];
  const child = spawn(process.execPath, [...nodeFlags, command, ...args], { cwd: folder, stdio: "ignore" });
  const kill = (): boolean => child.kill("SIGKILL");
  process.prependListener("exit", kill);
  return {
    async ask(method, ...values) {
      const request = { method: "POST", body: JSON.stringify(values), headers: { "content-type": "application/json" } };
      for (; child.exitCode === null && child.signalCode === null; await delay(20)) {
        const response = await fetch(`http://${address}/orgs/acme/${method}`, request).catch(() => undefined);
        const text = await response?.text();
        if (response === undefined || response.status === 503) continue;
        assert.ok(response.ok, text);
        return JSON.parse(text || "null");
      }
      assert.fail("the node has ended");
    },
    processorMs: () => processorMsOf([child.pid!]),
    async stop() {
      child.kill("SIGTERM");
      await once(child, "exit");
      process.removeListener("exit", kill);
    },
  };
}

async function fill(keys: number): Promise<void> {
  const node = await start(original, `${keys}`);
  for (let from = 0; from < keys; from += 200) await node.ask("fill", from, Math.min(keys, from + 200));
  await node.stop();
}

/** The processor time of this process's children that have ended. Linux counts it in hundredths of a second. */
function endedChildrenMs(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ")[1]!.split(" ");
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

function measureExport(keys: number): number {
  const beforeMs = endedChildrenMs();
  assert.equal(spawnSync(process.execPath, [command, "export", `${keys}`, "export"], { cwd: folder }).status, 0);
  rmSync(join(folder, "export"), { recursive: true });
  return endedChildrenMs() - beforeMs;
}

async function checkRows(node: RunningNode, keys: number, { group, factor }: Edit): Promise<void> {
  for (const list of ["byDay", "byAmount", "byVendor"]) {
    const missing = new Set(Array.from({ length: Math.ceil(keys / 2) }, (_, half) => 2 * half));
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: { rows: { id: string; amount: number }[]; next?: string } = await node.ask(
        "page",
        list,
        group,
        after,
      );
      for (const { id, amount } of page.rows)
        assert.ok(missing.delete(Number(id)) && amount === (Number(id) % 997) * factor);
      after = page.next;
    }
    assert.equal(missing.size, 0);
  }
}

interface Closure {
  readonly edit: Edit;
  readonly keys: number;
  readonly processorMs: number;
  readonly elapsedMs: number;
  readonly toExport: number;
}

async function measureEdit(edit: Edit, keys: number, exportMs: number): Promise<Closure> {
  cpSync(join(folder, `${keys}`), join(folder, "edited"), { recursive: true });
  const flags = options.profile === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${resolve(options.profile)}`];
  const node = await start(edit.source, "edited", flags);
  await node.ask("name");
  const beganMs = performance.now();
  const beforeMs = node.processorMs();
  await node.ask("table", edit.group);
  const processorMs = node.processorMs() - beforeMs;
  const elapsedMs = performance.now() - beganMs;
  await checkRows(node, keys, edit);
  await node.stop();
  rmSync(join(folder, "edited"), { recursive: true });
  return { edit, keys, processorMs, elapsedMs, toExport: processorMs / exportMs };
}

const sizes = options.keys.split(",").map(Number);
const closures: Closure[] = [];
for (const keys of sizes) await fill(keys);
for (let round = 0; round < options.rounds; round++)
  for (const keys of sizes) {
    const exportMs = measureExport(keys);
    for (const edit of edits) closures.push(await measureEdit(edit, keys, exportMs));
  }

function medianOf(edit: Edit, keys: number, figure: "processorMs" | "elapsedMs" | "toExport"): number {
  const values = closures.filter((each) => each.edit === edit && each.keys === keys).map((each) => each[figure]);
  return quantile(values, 0.5);
}

const readings = new Readings();
for (const keys of sizes)
  for (const edit of edits) {
    const what = `${edit.name}, ${keys.toLocaleString("en")} keys`;
    const msPerKey = (size: number): number => medianOf(edit, size, "processorMs") / size;
    const target = keys === 20_000 ? { max: edit.max } : undefined;
    readings.add(what, medianOf(edit, keys, "elapsedMs") / 1_000, "s", { column: "elapsed time" });
    readings.add(what, medianOf(edit, keys, "processorMs") / 1_000, "s", { column: "processor time" });
    readings.add(what, medianOf(edit, keys, "toExport"), "", { column: "to an export", target });
    if (keys !== sizes[0])
      readings.add(what, msPerKey(keys) / msPerKey(sizes[0]!), "", {
        column: "each key, to the first size",
        target: { max: 1.5 },
      });
  }
readings.save(options.save);
