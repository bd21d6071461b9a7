/** `npm run bench -- start`: the restart and the memory of a small node under `maceken run`, beside a bare server. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { freePort } from "../test/lib/free-ports.ts";
import { until } from "../test/lib/until.ts";
import { firstAnswer } from "./lib/first-answer.ts";
import { type Installation, installPair, ownInstallation } from "./lib/installation.ts";
import { residentBytesOf } from "./lib/process-usage.ts";
import { Readings, saveOption } from "./lib/readings.ts";

const command = "npm run bench -- start";
const { rounds, against, save } = campaignOptions({
  command,
  about: "Measures the restart and the memory of a node with a hundred objects. It needs Linux.",
  options: {
    rounds: { default: 7, help: "how often each program is killed and started" },
    against: { default: "", help: "also measures this commit's node", value: "COMMIT" },
    save: saveOption,
  },
  again: "The times of a busy machine are too long.",
});
if (rounds === 0) wrong(command, "--rounds takes a number greater than 0");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

interface Program {
  readonly column: string;
  readonly installation: Installation;
  readonly args: readonly string[];
}

interface Start {
  readonly ms: number;
  readonly mebibytes: number;
}

const notes = 100;
/** A node puts off some work of its start for a second, such as writing its code cache. */
const settleMs = 2_000;
const port = await freePort();

function nodeIn(installation: Installation, column: string): Program {
  const flags = ["--name", "notes", "--data", "notes", "--http", `127.0.0.1:${port}`];
  return { column, installation, args: [installation.command, "run", "bench/nodes/note-app.ts", ...flags] };
}

async function timeToAnswer(method: "fill" | "size"): Promise<number> {
  const beganMs = performance.now();
  assert.equal(await firstAnswer(port, `/notes/${method}`, method === "fill" ? `[${notes}]` : "[]"), String(notes));
  return performance.now() - beganMs;
}

async function startAndKill({ installation, args }: Program, method: "fill" | "size"): Promise<Start> {
  const started = installation.startNode(args);
  const ms = await timeToAnswer(method);
  await delay(settleMs);
  const mebibytes = residentBytesOf([started.child.pid!]) / 2 ** 20;
  await started.kill("SIGKILL");
  return { ms, mebibytes };
}

/** Returns the times from each `kill -9` to the next answer. */
async function killWithSpare({ installation, args }: Program): Promise<number[]> {
  const parent = installation.startNode([...args, "--spare"]);
  const times: number[] = [];
  while (times.length < rounds) {
    await until("a spare process", () => parent.stderr.split("a spare process is ready").length > times.length + 1);
    await delay(200);
    const owner = readFileSync(join(installation.folder, "notes/maceken.owner"), "utf8");
    process.kill(Number.parseInt(owner, 10), "SIGKILL");
    times.push(await timeToAnswer("size"));
  }
  await parent.kill("SIGTERM");
  return times;
}

const pair = against === "" ? undefined : await installPair(against);
const node = nodeIn(pair?.new ?? ownInstallation(), "MaceKen");
const bare = { ...node, column: "node:http", args: ["bench/programs/bare-server.mjs", String(port), String(notes)] };
const programs = pair === undefined ? [node, bare] : [node, bare, nodeIn(pair.old, against)];
const starts = programs.map((): Start[] => []);
// The first two starts fill the caches, and do not count.
for (const method of ["fill", "size"] as const) for (const program of programs) await startAndKill(program, method);
for (let round = 0; round < rounds; round++)
  for (const [at, program] of programs.entries()) starts[at]!.push(await startAndKill(program, "size"));

const readings = new Readings();
for (const [what, field, unit, maxRatio] of [
  ["a restart", "ms", "ms", 8],
  ["memory", "mebibytes", "MiB", 2.5],
] as const) {
  const values = starts.map((ofProgram) => ofProgram.map((start) => start[field]));
  for (const [at, { column }] of programs.entries()) {
    readings.addMedian(what, values[at]!, unit, { column });
    const ratios = values[0]!.map((own, round) => own / values[at]![round]!);
    const limit = column === bare.column ? { max: maxRatio } : undefined;
    if (at > 0) readings.addMedian(what, ratios, "", { column: `ratio to ${column}`, limit });
  }
}
readings.addMedian("a restart with a spare", await killWithSpare(node), "ms", {
  column: node.column,
  limit: { max: 150 },
});
process.exitCode = readings.finish(save);
