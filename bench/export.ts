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

const { keys, data: keptData } = campaignOptions({
  command: "npm run bench -- export",
  about: "Measures exports and a sum. The targets for a million keys are a minute and 256 MiB.",
  options: {
    keys: { default: 100_000, help: "the number of tickets, in organisations of a thousand" },
    data: { default: "", help: "keeps the tickets here; a later run adds to them", value: "DIRECTORY" },
  },
  again: "Each run has the same data.",
});

const ticketsPerOrg = 1_000;
const orgs = Math.ceil(keys / ticketsPerOrg);
const main = fileURLToPath(new URL("../dist/bundle/maceken.js", import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), "maceken-export-"));
const data = keptData === "" ? join(scratch, "data") : resolve(keptData);
process.on("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const usageReporter = `data:text/javascript,import { writeSync } from "node:fs";
  process.on("exit", () => writeSync(3, JSON.stringify(process.resourceUsage())));`;

/** Runs a command with --json. */
function maceken(...args: string[]): { readonly answer: any; readonly figures: string } {
  const began = performance.now();
  const { status, output } = spawnSync(process.execPath, ["--import", usageReporter, main, ...args, "--json"], {
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    encoding: "utf8",
  });
  const seconds = (performance.now() - began) / 1_000;
  assert.equal(status, 0, output[2]!);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(output[3]!) as NodeJS.ResourceUsage;
  const figures = [seconds.toFixed(1), ((userCPUTime + systemCPUTime) / 1e6).toFixed(1), (maxRSS / 1024).toFixed(0)];
  return { answer: JSON.parse(output[1]!), figures: figures.map((figure) => figure.padStart(14)).join("") };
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

const countTickets = (): { keys: number; asleep?: number } => maceken("status", data).answer.kinds[1];
const existing = existsSync(data) ? countTickets().keys : 0;
if (existing < orgs * ticketsPerOrg) await fill(Math.floor(existing / ticketsPerOrg));
const { keys: total, asleep = 0 } = countTickets();
console.log(`${total} tickets, of which ${asleep} sleep`);
console.log("".padEnd(24) + ["seconds", "processor, s", "peak, MiB"].map((head) => head.padStart(14)).join(""));

function measureExport(what: string, rows: number, ...options: string[]): void {
  const folder = join(scratch, "export");
  const { answer, figures } = maceken("export", data, folder, ...options);
  assert.equal(answer.files[1].rows, rows);
  rmSync(folder, { recursive: true });
  console.log(what.padEnd(24) + figures);
}

for (const format of ["jsonl", "csv", "parquet"]) measureExport(`export as ${format}`, total, "--format", format);
measureExport("export of one owner", ticketsPerOrg, "--owner", "orgs/org0");
const sum = "SELECT plan, sum(minutes) AS minutes FROM tickets JOIN orgs USING (org) GROUP BY 1";
const { answer: plans, figures } = maceken("sql", data, sum);
const minutesPerOrg = Array.from({ length: ticketsPerOrg }, (_, number) => number % 60).reduce((a, b) => a + b);
assert.equal(
  (plans as { minutes: number }[]).reduce((all, { minutes }) => all + minutes, 0),
  (minutesPerOrg * total) / ticketsPerOrg,
);
console.log("a sum with a join".padEnd(24) + figures);
