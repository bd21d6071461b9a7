/**
 * `npm run bench -- plots`: throughput and latency of two processes that bounce durable messages, against how many are in flight, how long they
 * are, how large the heap is and how many nodes take part.
 * Writes the figures as JSON and two plots of each; judges nothing.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { TopLevelSpec } from "vega-lite";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { bounce } from "./lib/bounce.ts";
import { pause, type CaseContext } from "./lib/case.ts";
import { Child } from "./lib/child.ts";
import { describeMachine, syncsMean } from "./lib/machine.ts";
import { svgOf } from "./lib/plot.ts";
import type { Hops } from "./lib/pong.ts";
import { Progress } from "./lib/progress.ts";

interface Point {
  readonly x: number;
  readonly turnsPerSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
}

interface Sweep {
  readonly name: string;
  readonly axis: string;
  readonly values: readonly number[];
  measure(context: CaseContext, value: number): Promise<Omit<Point, "x">>;
}

const payloadBytes = 16;
const inFlight = 100;
/** The first snapshot of a million objects is written by then. */
const afterBirthMs = 8_000;
const crowd = new URL("nodes/crowd.ts", import.meta.url);

async function bounced(context: CaseContext, ...what: [number, number, "tls", number]): Promise<Omit<Point, "x">> {
  const { turnsPerSecond, hops } = await bounce(context, ...what);
  return { turnsPerSecond, p50Us: hops.p50, p99Us: hops.p99 };
}

/** A node in one process, and so many around it in another. */
async function crowded({ directory, warmUpMs, measureMs }: CaseContext, nodes: number): Promise<Omit<Point, "x">> {
  const data = mkdtempSync(join(directory, "crowd-"));
  const middle = await Child.start({ module: crowd, args: ["middle", data, String(nodes), "-"] });
  const around = await Child.start({
    module: crowd,
    args: ["around", data, String(nodes), String(await middle.call("port"))],
  });
  try {
    await around.call("begin", { inFlight, bytes: payloadBytes });
    await pause(2 * warmUpMs);
    await around.call("reset");
    const turns = async (): Promise<number> =>
      (await middle.call<number>("turns")) + (await around.call<number>("turns"));
    const [before, begunAt] = [await turns(), performance.now()];
    await pause(measureMs);
    const turnsPerSecond = (((await turns()) - before) * 1000) / (performance.now() - begunAt);
    const { p50, p99 } = await around.call<Hops>("hops");
    return { turnsPerSecond, p50Us: p50, p99Us: p99 };
  } finally {
    await Promise.all([middle.stop(), around.stop()]);
    rmSync(data, { recursive: true, force: true });
  }
}

const sweeps: readonly Sweep[] = [
  {
    name: "concurrency",
    axis: "messages in flight",
    values: [1, 3, 10, 30, 100, 300, 1_000],
    measure: (context, value) => bounced(context, value, payloadBytes, "tls", 0),
  },
  {
    name: "payload",
    axis: "bytes in a message, 100 in flight",
    values: [16, 64, 256, 1_024, 4_096, 16_384],
    measure: (context, value) => bounced(context, inFlight, value, "tls", 0),
  },
  {
    name: "heap",
    axis: "objects in each heap, 100 messages in flight",
    values: [100, 1_000, 10_000, 100_000, 1_000_000],
    measure: (context, value) => bounced({ ...context, warmUpMs: afterBirthMs }, inFlight, payloadBytes, "tls", value),
  },
  {
    name: "nodes",
    axis: "nodes around the one in the middle, 100 messages in flight",
    values: [1, 3, 10, 30, 100],
    measure: crowded,
  },
];

function plotsOf({ axis }: Sweep, points: readonly Point[]): readonly (readonly [string, TopLevelSpec])[] {
  const x = {
    field: "x",
    type: "quantitative",
    title: axis,
    scale: { type: "log" },
    axis: { format: "~s", tickCount: 6 },
  } as const;
  const latencies = points.flatMap(({ x: at, p50Us, p99Us }) => [
    { x: at, us: p50Us, which: "median" },
    { x: at, us: p99Us, which: "slowest in a hundred" },
  ]);
  const size = { width: 340, height: 220 };
  return [
    [
      "throughput",
      {
        ...size,
        title: "durable turns a second",
        data: { values: [...points] },
        mark: { type: "line", point: true },
        encoding: {
          x,
          y: {
            field: "turnsPerSecond",
            type: "quantitative",
            title: null,
            axis: { format: "~s" },
            scale: { zero: true },
          },
        },
      },
    ],
    [
      "latency",
      {
        ...size,
        title: "one way, microseconds",
        data: { values: latencies },
        mark: { type: "line", point: true },
        encoding: {
          x,
          y: { field: "us", type: "quantitative", title: null, scale: { type: "log" }, axis: { format: "~s" } },
          color: { field: "which", type: "nominal", title: null, legend: { orient: "bottom" } },
        },
      },
    ],
  ];
}

const command = "npm run bench -- plots";
const names = sweeps.map(({ name }) => name).join(", ");
const options = campaignOptions({
  command,
  about:
    "Measures throughput and latency of nodes that exchange durable messages, under growing loads, and draws them.",
  options: {
    only: { default: [], help: `one of ${names}; may be repeated`, value: "NAME" },
    ms: { default: 2000, help: "how long each point is measured" },
    data: { default: ".maceken-bench", help: "a directory on the disk to measure", value: "DIR" },
    out: { default: "bench/published", help: "where the plots and their data go", value: "DIR" },
  },
  again: "`npm run bench -- page` then writes the page that shows them.",
});
const wanted = sweeps.filter(({ name }) => options.only.length === 0 || options.only.includes(name));
const measureMs = options.ms;
if (wanted.length === 0) wrong(command, `--only takes ${names}`);
if (measureMs === 0) wrong(command, "--ms takes a number greater than 0");
const out = resolve(options.out);
mkdirSync(out, { recursive: true });
mkdirSync(resolve(options.data), { recursive: true });
const root = mkdtempSync(join(resolve(options.data), "sweeps-"));
const machine = describeMachine(root);
if (!syncsMean(machine))
  console.error("WARNING: this file system is in memory: nothing is durable there. Choose a disk with --data DIR.");
const progress = new Progress(process.stderr);
const file = join(out, "sweeps.json");
const results: Record<
  string,
  { readonly at: string; readonly machine: typeof machine; readonly axis: string; readonly points: readonly Point[] }
> = readResults();
try {
  for (const [at, sweep] of wanted.entries()) {
    progress.begin(`${sweep.axis}`, at + 1, wanted.length);
    const points: Point[] = [];
    for (const value of sweep.values) {
      progress.step(String(value));
      const context: CaseContext = {
        directory: root,
        runs: 1,
        warmUpMs: measureMs / 2,
        measureMs,
        full: false,
        nodeArgs: [],
        progress: () => {},
      };
      const point = { x: value, ...(await sweep.measure(context, value)) };
      points.push(point);
      console.log(
        `${sweep.name.padEnd(12)} ${String(value).padStart(9)}  ${Math.round(point.turnsPerSecond).toLocaleString("en-US").padStart(9)} turns/s  ${point.p50Us.toFixed(0).padStart(7)} us  p99 ${point.p99Us.toFixed(0).padStart(7)} us`,
      );
    }
    results[sweep.name] = { at: new Date().toISOString(), machine, axis: sweep.axis, points };
    for (const [plot, spec] of plotsOf(sweep, points))
      writeFileSync(join(out, `${sweep.name}-${plot}.svg`), await svgOf(spec));
  }
} finally {
  progress.end();
  rmSync(root, { recursive: true, force: true });
}
writeFileSync(file, `${JSON.stringify(results, null, 2)}\n`);
process.exit(0);

function readResults(): typeof results {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as typeof results;
  } catch {
    return {};
  }
}
