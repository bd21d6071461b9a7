/** What a run of all systems found, and the tables that it is shown in. */
import type { Machine } from "../lib/machine.ts";
import { round } from "../lib/report.ts";
import { summarise, type Summary } from "../lib/statistics.ts";
import type { Measured, MeasuredOrders, MeasuredWorkflows } from "./workloads.ts";

type Figures = MeasuredOrders & MeasuredWorkflows;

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
    readonly figures: Readonly<Record<string, readonly (Measured & Partial<Figures>)[]>>;
  }[];
  /** What could not be measured, and why. */
  readonly failures: readonly string[];
}

/** The median is NaN where it was not measured. */
export function summaryOf(
  { systems }: PeerResults,
  system: string,
  workload: string,
  what: keyof Figures = "perSecond",
): Summary {
  const measured = systems.find(({ name }) => name === system)?.figures[workload] ?? [];
  return summarise(measured.map((each) => each[what] ?? NaN));
}

export function medianOf(...which: Parameters<typeof summaryOf>): number {
  return summaryOf(...which).median;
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

type Columns = readonly (readonly [keyof Figures, string])[];

const orderColumns: Columns = [
  ["perSecond", "writes a second"],
  ["p99Ms", "p99, ms"],
  ["processorMsPerWrite", "processor ms a write"],
  ["memoryMebibytes", "memory, MiB"],
  ["flushes", "flushes a write"],
  ["placedPerSecond", "new orders a second"],
  ["asleepPercent", "% asleep"],
];

const workflowColumns: Columns = [
  ["perSecond", "finished a second"],
  ["p99Ms", "p99, ms"],
  ["processorMsPerWorkflow", "processor ms each"],
  ["stepsPerWorkflow", "steps each"],
  ["flushes", "flushes each"],
  ["aloneMs", "one alone, ms"],
  ["singleClientFlushes", "flushes alone"],
];

/** The table of a run with `--keys`. */
export function ordersOf(results: PeerResults): string[][] {
  return tableOfSoleWorkload(results, orderColumns);
}

/** The table of a run with `--workflows`. */
export function workflowsOf(results: PeerResults): string[][] {
  return tableOfSoleWorkload(results, workflowColumns);
}

function tableOfSoleWorkload(results: PeerResults, columns: Columns): string[][] {
  const workload = results.workloads[0]!;
  return [
    [workload, ...columns.map(([, heading]) => heading)],
    ...results.systems.map(({ name, title }) => [
      title,
      ...columns.map(([what]) => round(medianOf(results, name, workload, what))),
    ]),
  ];
}
