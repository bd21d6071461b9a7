/**
 * One message in flight between two nodes, beside a sync and half a round trip, and beside a bare program. The three take turns
 * every few hundredths of a second, because the machine's speed changes by more than they differ.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { measureSync } from "../floor/disk-floor.ts";
import { EchoProcess } from "../floor/wire-floor.ts";
import { startBoth } from "../lib/bounce.ts";
import type { Case, CaseContext } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import { windowOf, type NodeSample } from "../lib/node-sample.ts";
import type { Hops } from "../lib/pong.ts";
import { quantile } from "../lib/statistics.ts";

const mustRatio = 1.5;
const sliceRoundTrips = 100;
const earlySlices = 10;
/** With one turn for each sync, the engine needs some seconds to compile what a turn runs. */
const settlingWarmUps = 8;

/** Medians in microseconds. */
interface Times {
  readonly floor: number;
  readonly nodes: number;
  readonly bare: number;
}

type Started = { stop(): Promise<void> }[];

export const hopCase: Case = {
  name: "hop",
  title: "two processes, one message in flight, beside its floor",
  async run(context) {
    const runs: Record<"early" | "settled", Times>[] = [];
    for (let run = 0; run < context.runs; run++) {
      context.progress(`run ${run + 1} of ${context.runs}`);
      const started: Started = [];
      try {
        runs.push(await measure(context, started));
      } finally {
        await Promise.all(started.map((each) => each.stop()));
      }
    }
    const of = (when: "early" | "settled", what: keyof Times): number[] => runs.map((run) => run[when][what]);
    const floor = (when: "early" | "settled") => ({
      what: "sync + half a round trip",
      value: quantile(of(when, "floor"), 0.5),
    });
    const common = { unit: "us", better: "lower", sync: "fdatasync" } as const;
    return [
      figure(of("settled", "nodes"), {
        ...common,
        name: "hop.p50",
        floor: floor("settled"),
        must: { of: "ratio", bound: mustRatio },
        note: `after ${(settlingWarmUps * context.warmUpMs) / 1000} seconds of this load`,
      }),
      figure(of("early", "nodes"), {
        ...common,
        name: "hop.p50-at-once",
        floor: floor("early"),
        note: "directly after a start",
      }),
      figure(of("settled", "bare"), {
        ...common,
        name: "hop.bare",
        floor: floor("settled"),
        note: "without MaceKen: TLS, a write and a sync",
      }),
    ];
  },
};

async function measure(context: CaseContext, started: Started): Promise<Record<"early" | "settled", Times>> {
  const folder = (): string => mkdtempSync(join(context.directory, "hop-"));
  const echo = await EchoProcess.start();
  started.push(echo);
  const [left, right] = await startBoth({ directory: folder(), nodeArgs: context.nodeArgs });
  started.push(left, right);
  const startBare = async (): Promise<Child> => {
    const child = await Child.start({ module: new URL("../nodes/bare-hop.ts", import.meta.url), args: [folder()] });
    started.push(child);
    return child;
  };
  const bare = await startBare();
  await bare.call("connect", await (await startBare()).call("port"));

  const nodesUs = async (): Promise<number> => {
    await left.call("reset");
    await left.call("rally", { inFlight: 1, bytes: 16, hits: sliceRoundTrips });
    return (await left.call<Hops>("hops")).p50;
  };
  const bareUs = (): Promise<number> => bare.call("measure", sliceRoundTrips);
  const floorUs = async (): Promise<number> =>
    (await measureSync(context.directory, 40)).blockingUs + (await echo.measure(200)).roundTripUs / 2;
  const slice = async (): Promise<Times> => ({ floor: await floorUs(), nodes: await nodesUs(), bare: await bareUs() });

  const early: Times[] = [];
  while (early.length < earlySlices) early.push(await slice());
  await repeat(2 * context.warmUpMs, bareUs);
  await repeat(settlingWarmUps * context.warmUpMs, nodesUs);
  const before = await left.call<NodeSample>("sample");
  const settled = await repeat(2 * context.measureMs, slice);
  // Throws if the node has not synced.
  windowOf(before, await left.call<NodeSample>("sample"));
  return { early: medians(early), settled: medians(settled) };
}

function medians(slices: readonly Times[]): Times {
  const median = (what: keyof Times): number =>
    quantile(
      slices.map((slice) => slice[what]),
      0.5,
    );
  return { floor: median("floor"), nodes: median("nodes"), bare: median("bare") };
}

/** At least once, and until the time is over. */
async function repeat<T>(ms: number, action: () => Promise<T>): Promise<T[]> {
  const endsAt = performance.now() + ms;
  const results: T[] = [];
  do results.push(await action());
  while (performance.now() < endsAt);
  return results;
}
