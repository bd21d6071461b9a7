/**
 * `npm run bench -- export`: the time and memory of `maceken export` and of a sum in `maceken sql`, over a node whose keys sleep.
 * Each command is a process of the published build, and its result is checked. With `--against`, it only compares the sum with that
 * of another commit, on the same data.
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
import { buildCommit } from "./lib/build-commit.ts";
import { Readings, saveOption, type Target } from "./lib/readings.ts";
import { quantile } from "./lib/statistics.ts";

const {
  keys,
  data: keptData,
  against,
  rounds,
  save,
} = campaignOptions({
  command: "npm run bench -- export",
  about: "Measures exports and a sum. The targets for a million keys are a minute and 256 MiB.",
  options: {
    keys: { default: 100_000, help: "the number of tickets, in organisations of a thousand" },
    data: { default: "", help: "keeps the tickets here; a later run adds to them", value: "DIRECTORY" },
    against: { default: "", help: "only compares the sum with this commit, in alternating rounds", value: "COMMIT" },
    rounds: { default: 3, help: "the number of those rounds" },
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

interface CommandRun {
  readonly answer: any;
  readonly seconds: number;
  readonly processorSeconds: number;
  readonly peakMebibytes: number;
}

/** Runs a command with --json. */
function maceken(args: readonly string[], program = main): CommandRun {
  const began = performance.now();
  const { status, output } = spawnSync(process.execPath, ["--import", usageReporter, program, ...args, "--json"], {
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    encoding: "utf8",
  });
  const seconds = (performance.now() - began) / 1_000;
  assert.equal(status, 0, output[2]!);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(output[3]!) as NodeJS.ResourceUsage;
  const processorSeconds = (userCPUTime + systemCPUTime) / 1e6;
  return { answer: JSON.parse(output[1]!), seconds, processorSeconds, peakMebibytes: maxRSS / 1024 };
}

function report(what: string, run: CommandRun, memoryTarget?: Target): void {
  readings.add(what, run.seconds, "s", { column: "elapsed time", target: { max: 60 } });
  readings.add(what, run.processorSeconds, "s", { column: "processor time" });
  readings.add(what, run.peakMebibytes, "MiB", { column: "peak memory", target: memoryTarget });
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

const countTickets = (): { keys: number; asleep?: number } => maceken(["status", data]).answer.kinds[1];
const existing = existsSync(data) ? countTickets().keys : 0;
if (existing < orgs * ticketsPerOrg) await fill(Math.floor(existing / ticketsPerOrg));
const { keys: total, asleep = 0 } = countTickets();
console.log(`${total} tickets, of which ${asleep} sleep`);

function measureExport(what: string, rows: number, ...options: string[]): void {
  const folder = join(scratch, "export");
  const run = maceken(["export", data, folder, ...options]);
  report(what, run, { max: 256 });
  assert.equal(run.answer.files[1].rows, rows);
  rmSync(folder, { recursive: true });
}

function runSum(program: string): CommandRun {
  const sum = "SELECT plan, sum(minutes) AS minutes FROM tickets JOIN orgs USING (org) GROUP BY 1";
  const run = maceken(["sql", data, sum], program);
  const minutesPerOrg = Array.from({ length: ticketsPerOrg }, (_, number) => number % 60).reduce((a, b) => a + b);
  assert.equal(
    (run.answer as { minutes: number }[]).reduce((all, { minutes }) => all + minutes, 0),
    (minutesPerOrg * total) / ticketsPerOrg,
  );
  return run;
}

async function compareSums(commit: string): Promise<void> {
  const { tree } = await buildCommit(commit, (what) => console.log(`${commit}: ${what}`));
  const other = fileURLToPath(new URL("dist/bundle/maceken.js", tree));
  const pairs = Array.from({ length: rounds }, () => ({ theirs: runSum(other), ours: runSum(main) }));
  for (const [column, figure] of [
    ["elapsed time", "seconds"],
    ["processor time", "processorSeconds"],
  ] as const) {
    const theirs = pairs.map((pair) => pair.theirs[figure]);
    const ours = pairs.map((pair) => pair.ours[figure]);
    const ratios = ours.map((value, round) => value / theirs[round]!);
    readings.add(`a sum with a join in ${commit}`, quantile(theirs, 0.5), "s", { column });
    readings.add("a sum with a join", quantile(ours, 0.5), "s", { column });
    readings.add(`ratio to ${commit}`, quantile(ratios, 0.5), "", { column });
  }
}

if (against === "") {
  for (const format of ["jsonl", "csv", "parquet"]) measureExport(`export as ${format}`, total, "--format", format);
  measureExport("export of one owner", ticketsPerOrg, "--owner", "orgs/org0");
  report("a sum with a join", runSum(main));
} else await compareSums(against);
readings.save(save);
