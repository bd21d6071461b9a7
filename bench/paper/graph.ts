/** The computation on a graph (examples/graph), with Ken and without, and with every process killed: what durability costs, and what it is for. */
import { digest, plainResult } from "../../examples/graph/plain.ts";
import { type RunOptions, runJob } from "../../examples/graph/run.ts";
import type { Job } from "../../examples/graph/worker.ts";
import { quantile } from "../lib/statistics.ts";
import { number, text, type Effort, type Experiment, type Row, type Run } from "./experiment.ts";

const plans: Readonly<
  Record<Effort, { readonly graph: string; readonly workers: number; readonly rounds: number; readonly runs: number }>
> = {
  full: { graph: "wordnet", workers: 4, rounds: 30, runs: 3 },
  quick: { graph: "wordnet", workers: 4, rounds: 10, runs: 1 },
  sample: { graph: "power-5000-7", workers: 2, rounds: 5, runs: 1 },
};

const modes = ["without Ken", "with Ken", "with Ken, every process killed"] as const;

const same = "same as a plain loop";
const different = "DIFFERENT";
/** A short computation may end before its last kill, and is then run again. */
const maxTries = 5;

interface Measured {
  readonly seconds: number;
  readonly kills: number;
  /** `same`, `different`, or what else has gone wrong. */
  readonly result: string;
}

async function measure(job: Job, options: RunOptions, expectedDigest: string): Promise<Measured> {
  for (let tries = 1; ; tries++) {
    const { seconds, results, kills, complaints } = await runJob(job, options);
    if (digest(results) !== expectedDigest) return { seconds, kills, result: different };
    const missedKills = options.kills === undefined ? 0 : options.workers + 1 - kills;
    const hasOnlyMissedKills = missedKills > 0 && complaints.length === missedKills;
    if (!hasOnlyMissedKills || tries === maxTries) return { seconds, kills, result: complaints.join("; ") || same };
  }
}

async function run({ effort, progress }: Run): Promise<Row[]> {
  const { graph, workers, rounds, runs } = plans[effort];
  const rows: Row[] = [];
  for (const what of ["independent set", "page rank"] as const) {
    const job: Job = { graph, what, rounds, pauseMs: 0 };
    const plain = plainResult(job, workers);
    const measured = new Map<string, Measured[]>(modes.map((mode) => [mode, []]));
    // In turn, so that a machine that gets slower does so for all.
    for (let each = 0; each < runs; each++) {
      for (const mode of modes) {
        progress(`${what}, ${mode}, run ${each + 1} of ${runs}`);
        const options: RunOptions = {
          workers,
          withoutKen: mode === "without Ken",
          ...(mode.endsWith("killed") ? { kills: { seed: each, rounds: plain.rounds } } : {}),
        };
        measured.get(mode)!.push(await measure(job, options, digest(plain.results)));
      }
    }
    const secondsOf = (mode: string): number =>
      quantile(
        measured.get(mode)!.map(({ seconds }) => seconds),
        0.5,
      );
    for (const mode of modes) {
      const all = measured.get(mode)!;
      rows.push({
        graph,
        what,
        mode,
        workers,
        seconds: secondsOf(mode),
        ratio: secondsOf(mode) / secondsOf("without Ken"),
        kills: all.reduce((sum, { kills }) => sum + kills, 0) / runs,
        result: all.find(({ result }) => result !== same)?.result ?? same,
      });
    }
  }
  return rows;
}

export const graphExperiment: Experiment = {
  name: "graph",
  title: "A computation on a graph",
  text:
    "The paper runs a distributed graph computation, a maximal independent set, on Mace and on MaceKen. Here a coordinator and its workers compute one, and PageRank, " +
    "on WordNet 3.1 (117,791 synsets, 378,203 links), each in its own process: without durability, with it, and with every process killed once. Each result is compared, to the last bit, with that of a plain loop in one process.",
  run,
  complaints: (rows) => [
    ...rows
      .filter(({ result }) => result !== same)
      .map(
        ({ what, mode, result }) =>
          `${what}, ${mode}: ${result === different ? "a result that differs from that of a plain loop" : result}`,
      ),
    ...rows
      .filter(({ mode, kills }) => String(mode).endsWith("killed") && !(Number(kills) > 0))
      .map(({ what }) => `${what}: nothing was killed`),
  ],
  columns: [
    { title: "graph", of: text("graph") },
    { title: "computation", of: text("what") },
    { title: "how", of: text("mode") },
    { title: "seconds", of: number("seconds", 2) },
    { title: "ratio to without Ken", of: number("ratio", 2) },
    { title: "kills", of: number("kills") },
    { title: "result", of: text("result") },
  ],
  plots: (rows) => ({
    graph: {
      data: { values: [...rows] },
      width: 360,
      height: { step: 22 },
      mark: "bar",
      encoding: {
        x: { field: "seconds", type: "quantitative", title: "seconds, median" },
        y: { field: "mode", type: "nominal", title: null, sort: null },
        row: { field: "what", type: "nominal", title: null, header: { labelAngle: 0, labelAlign: "left" } },
        color: { field: "mode", type: "nominal", legend: null, sort: null },
      },
    },
  }),
};
