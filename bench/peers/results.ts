/** What a run of all systems found, and the tables that it is shown in. */
import type { Machine } from "../lib/machine.ts";
import { round } from "../lib/report.ts";
import { quantile } from "../lib/statistics.ts";
import type { Measured, MeasuredOrders } from "./workloads.ts";

export interface PeerResults {
  readonly at: string;
  readonly machine: Machine;
  readonly measureMs: number;
  readonly runs: number;
  readonly workloads: readonly string[];
  readonly systems: readonly {
    readonly name: string;
    readonly title: string;
    /** By workload, the figure of each run. */
    readonly figures: Readonly<Record<string, readonly (Measured & Partial<MeasuredOrders>)[]>>;
  }[];
  /** What could not be measured, and why. */
  readonly failures: readonly string[];
}

/** NaN where it was not measured. */
export function medianOf(
  { systems }: PeerResults,
  system: string,
  workload: string,
  what: keyof MeasuredOrders = "perSecond",
): number {
  const measured = systems.find(({ name }) => name === system)?.figures[workload] ?? [];
  return quantile(
    measured.map((each) => each[what] ?? NaN),
    0.5,
  );
}

/** A line for each system: how many a second, and in brackets how many times more MaceKen does. */
export function ratesOf(results: PeerResults): string[][] {
  const { systems, workloads } = results;
  return [
    ["per second", ...workloads],
    ...systems.map(({ name, title }) => [
      title,
      ...workloads.map((workload) => {
        const value = medianOf(results, name, workload);
        const own = medianOf(results, "maceken", workload);
        return name === "maceken" || !Number.isFinite(own / value)
          ? round(value)
          : `${round(value)} (${round(own / value)}x)`;
      }),
    ]),
  ];
}

export function flushesOf(results: PeerResults): string[][] {
  const { systems, workloads } = results;
  return [
    ["disk flushes for each", ...workloads],
    ...systems.map(({ name, title }) => [
      title,
      ...workloads.map((workload) => round(medianOf(results, name, workload, "flushes"))),
    ]),
  ];
}

const orderColumns: readonly (readonly [keyof MeasuredOrders, string])[] = [
  ["perSecond", "writes a second"],
  ["p99Ms", "p99, ms"],
  ["processorMsPerWrite", "processor ms a write"],
  ["memoryMebibytes", "memory, MiB"],
  ["flushes", "flushes a write"],
  ["placedPerSecond", "new orders a second"],
  ["asleepPercent", "% asleep"],
];

/** The table of a run with `--keys`, which has only one workload. */
export function ordersOf(results: PeerResults): string[][] {
  const workload = results.workloads[0]!;
  return [
    [workload, ...orderColumns.map(([, heading]) => heading)],
    ...results.systems.map(({ name, title }) => [
      title,
      ...orderColumns.map(([what]) => round(medianOf(results, name, workload, what))),
    ]),
  ];
}
