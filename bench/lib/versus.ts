/**
 * Two versions of the product, compared on a machine that may be busy with something else. Both have nodes at the same time; they work in
 * turns, for some hundredths of a second each, and rest meanwhile. So whatever else the machine does slows down both. Each round
 * has fresh processes, because two processes of one version differ as well.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Case, Slice, Workload } from "./case.ts";
import type { Installation } from "./installation.ts";
import { quantile } from "./statistics.ts";

/** What a figure may be worse by before it counts. */
const tolerance = 1.05;
/** Chance makes all of five rounds worse once in 32 times, and this share of fifteen once in 270. */
const agreeing = 0.85;
const sliceCpuMs = 40;
const longestWarmUpMs = 60_000;

export interface Lengths {
  /** Of each version, in a round. */
  readonly slices: number;
  /** Of each version. Then the engine has compiled what matters. */
  readonly warmUpCpuMs: number;
}

const usual: Lengths = { slices: 24, warmUpCpuMs: 4_000 };

const sides = ["old", "new"] as const;
type Side = (typeof sides)[number];

/** One round: what each version did, slice by slice. */
export type Round = Readonly<Record<Side, readonly Slice[]>>;

export interface VersusFigure {
  readonly name: string;
  readonly unit: string;
  readonly better: "higher" | "lower";
  /** Medians of all slices. */
  readonly old: number;
  readonly new: number;
  /** How many times worse the new version is: 1 is alike, less is better. */
  readonly ratio: number;
  /** The same in each round: what differs here is chance, and what else the machine does. */
  readonly rounds: readonly number[];
  /** "unclear": slower by more than the tolerance in the middle, but not in nearly all rounds. */
  readonly verdict: "no slower" | "slower" | "unclear";
}

export interface VersusOptions {
  readonly installations: Readonly<Record<Side, Installation>>;
  readonly directory: string;
  /** At least so many, and three times as many before something counts as slower. */
  readonly rounds: number;
  readonly lengths?: Lengths;
  progress(what: string): void;
}

export async function versus({ name, workload }: Case, options: VersusOptions): Promise<VersusFigure[]> {
  const rounds: Round[] = [];
  let figures: VersusFigure[] = [];
  while (
    rounds.length < options.rounds ||
    (rounds.length < 3 * options.rounds && figures.some(({ verdict }) => verdict === "slower"))
  ) {
    options.progress(`round ${rounds.length + 1}`);
    rounds.push(await measure(workload!, options, rounds.length));
    figures = judge(name, rounds);
  }
  return figures;
}

async function measure(
  workload: NonNullable<Case["workload"]>,
  { installations, directory, lengths: { slices, warmUpCpuMs } = usual }: VersusOptions,
  round: number,
): Promise<Round> {
  const data = mkdtempSync(join(directory, "round-"));
  // Who comes first may make a difference, so both do.
  const order = round % 2 === 0 ? sides : sides.toReversed();
  const running = new Map<Side, Workload>();
  const start = async (side: Side): Promise<unknown> => {
    mkdirSync(join(data, side));
    return running.set(side, await workload(join(data, side), installations[side]));
  };
  try {
    const failed = (await Promise.allSettled(order.map(start))).find(({ status }) => status === "rejected");
    if (failed !== undefined) throw (failed as PromiseRejectedResult).reason;
    const turns = await warmUp(
      order.map((side) => running.get(side)!),
      warmUpCpuMs,
    );
    const done: Record<Side, Slice[]> = { old: [], new: [] };
    for (let slice = 0; slice < slices; slice++)
      for (const side of slice % 2 === 0 ? order : order.toReversed())
        done[side].push(await running.get(side)!.run(turns));
    return done;
  } finally {
    await Promise.all([...running.values()].map((each) => each.stop()));
    rmSync(data, { recursive: true, force: true });
  }
}

/** Returns how many turns make a slice. */
async function warmUp(workloads: readonly Workload[], warmUpCpuMs: number): Promise<number> {
  const until = performance.now() + longestWarmUpMs;
  let turns = 500;
  for (let cpuMs = 0; cpuMs < warmUpCpuMs * workloads.length && performance.now() < until;) {
    let slice = 0;
    for (const each of workloads) slice += (await each.run(turns)).cpuMs;
    if (slice < sliceCpuMs * workloads.length) turns *= 2;
    cpuMs += slice;
  }
  return turns;
}

const measures = [
  { of: "turns", unit: "turns/s", better: "higher", value: ({ turns, ms }: Slice) => (turns * 1000) / ms },
  { of: "cpu", unit: "us/turn", better: "lower", value: ({ turns, cpuMs }: Slice) => (cpuMs * 1000) / turns },
] as const;

export function judge(name: string, rounds: readonly Round[]): VersusFigure[] {
  return measures.map(({ of, unit, better, value }) => {
    const median = (side: Side, among = rounds): number =>
      quantile(
        among.flatMap((round) => round[side].map(value)),
        0.5,
      );
    const worse = (among?: readonly Round[]): number => {
      const factor = median("new", among) / median("old", among);
      return better === "lower" ? factor : 1 / factor;
    };
    const ratio = worse();
    const each = rounds.map((round) => worse([round]));
    const isSure = each.filter((one) => one > 1).length >= agreeing * rounds.length;
    const verdict = ratio <= tolerance ? "no slower" : isSure ? "slower" : "unclear";
    return {
      name: `${name}.${of}`,
      unit,
      better,
      old: median("old"),
      new: median("new"),
      ratio,
      rounds: each,
      verdict,
    };
  });
}
