/**
 * `npm run bench -- export`: the time and memory of `maceken export` and of a sum in `maceken sql`, over a node whose keys sleep.
 * Each command is a process of the published build, and its result is checked.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { freePort } from "../test/lib/free-ports.ts";
import { postUntilAnswered } from "../test/lib/keyed-requests.ts";
import { Readings, saveOption } from "./lib/readings.ts";

const {
  keys,
  data: keptData,
  save,
} = campaignOptions({
  command: "npm run bench -- export",
  about: "Measures exports and a sum. The targets for a million keys are a minute and 256 MiB.",
  options: {
    keys: { default: 100_000, help: "the number of tickets, in organisations of a thousand" },
    data: { default: "", help: "keeps the tickets here; a later run adds to them", value: "DIRECTORY" },
    save: saveOption,
  },
  again: "Each run has the same data.",
});

const readings = new Readings();
const ticketsPerOrg = 1_000;
const orgs = Math.ceil(keys / ticketsPerOrg);
const main = fileURLToPath(new URL("../dist/bundle/maceken.js", import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), "maceken-export-"));
const data = keptData === "" ? join(scratch, "data") : resolve(keptData);
process.on("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const usageReporter = `data:text/javascript,import { writeSync } from "node:fs";
  process.on("exit", () => writeSync(3, JSON.stringify(process.resourceUsage())));`;

/** Runs a command with --json. Its figures are added under the name `what`, if that is given. */
function maceken(args: readonly string[], what?: string): any {
  const began = performance.now();
  const { status, output } = spawnSync(process.execPath, ["--import", usageReporter, main, ...args, "--json"], {
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    encoding: "utf8",
  });
  const seconds = (performance.now() - began) / 1_000;
  assert.equal(status, 0, output[2]!);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(output[3]!) as NodeJS.ResourceUsage;
  if (what !== undefined) {
    const memoryTarget = args[0] === "export" ? { max: 256 } : undefined;
    readings.add(what, seconds, "s", { column: "elapsed time", target: { max: 60 } });
    readings.add(what, (userCPUTime + systemCPUTime) / 1e6, "s", { column: "processor time" });
    readings.add(what, maxRSS / 1024, "MiB", { column: "peak memory", target: memoryTarget });
  }
  return JSON.parse(output[1]!);
}

async function fill(firstOrg: number): Promise<void> {
  const port = await freePort();
  const program = fileURLToPath(new URL("programs/tickets.ts", import.meta.url));
  const args = ["run", program, "--name", "desk", "--data", data, "--http", `127.0.0.1:${port}`];
  const node = spawn(process.execPath, [main, ...args, "--awake-memory", "8MB", "--audit", "off"], {
    stdio: "ignore",
  });
  process.on("exit", () => node.kill("SIGKILL"));
  for (let org = firstOrg; org < orgs; org++) {
    const body = JSON.stringify([org % 3 === 0 ? "pro" : "free", ticketsPerOrg]);
    const request = { url: `http://127.0.0.1:${port}/orgs/org${org}/fill`, key: crypto.randomUUID(), body };
    assert.equal((await postUntilAnswered(request, () => node.exitCode === null))?.status, 200);
  }
  node.kill("SIGTERM");
  await once(node, "exit");
}

const countTickets = (): { keys: number; asleep?: number } => maceken(["status", data]).kinds[1];
const existing = existsSync(data) ? countTickets().keys : 0;
if (existing < orgs * ticketsPerOrg) await fill(Math.floor(existing / ticketsPerOrg));
const { keys: total, asleep = 0 } = countTickets();
console.log(`${total} tickets, of which ${asleep} sleep`);

function measureExport(what: string, rows: number, ...options: string[]): void {
  const folder = join(scratch, "export");
  const answer = maceken(["export", data, folder, ...options], what);
  assert.equal(answer.files[1].rows, rows);
  rmSync(folder, { recursive: true });
}

for (const format of ["jsonl", "csv", "parquet"]) measureExport(`export as ${format}`, total, "--format", format);
measureExport("export of one owner", ticketsPerOrg, "--owner", "orgs/org0");
const sum = "SELECT plan, sum(minutes) AS minutes FROM tickets JOIN orgs USING (org) GROUP BY 1";
const plans = maceken(["sql", data, sum], "a sum with a join");
const minutesPerOrg = Array.from({ length: ticketsPerOrg }, (_, number) => number % 60).reduce((a, b) => a + b);
assert.equal(
  (plans as { minutes: number }[]).reduce((all, { minutes }) => all + minutes, 0),
  (minutesPerOrg * total) / ticketsPerOrg,
);
readings.save(save);
