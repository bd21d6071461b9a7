/** What a run of all systems found, and the tables that it is shown in. */
import type { Machine } from "../lib/machine.ts";
import { roughly, withSpread } from "../lib/report.ts";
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
  /** The names and versions of what was measured. Only runs with `--workflows` record them. */
  readonly software?: readonly string[];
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

type Column = readonly [heading: string, cellOf: (system: string) => string];

function tableOf(results: PeerResults, corner: string, columns: readonly Column[]): string[][] {
  return [
    [corner, ...columns.map(([heading]) => heading)],
    ...results.systems.map(({ name, title }) => [title, ...columns.map(([, cellOf]) => cellOf(name))]),
  ];
}

function byWorkload(
  results: PeerResults,
  corner: string,
  cellOf: (system: string, workload: string) => string,
): string[][] {
  return tableOf(
    results,
    corner,
    results.workloads.map((workload) => [workload, (system) => cellOf(system, workload)]),
  );
}

export function ratesOf(results: PeerResults): string[][] {
  return byWorkload(results, "per second", (system, workload) => withSpread(summaryOf(results, system, workload)));
}

/** How many times as much MaceKen does as each of the others. */
export function leadsOf(results: PeerResults): string[][] {
  const others = { ...results, systems: results.systems.filter(({ name }) => name !== "maceken") };
  return byWorkload(others, "MaceKen's lead, times", (system, workload) =>
    roughly(medianOf(results, "maceken", workload) / medianOf(results, system, workload)),
  );
}

export function flushesOf(results: PeerResults): string[][] {
  return byWorkload(results, "disk flushes for each", (system, workload) =>
    roughly(medianOf(results, system, workload, "flushes")),
  );
}

/** The columns of a run that has only one workload. */
function columnsOf(results: PeerResults) {
  const summary = (system: string, what: keyof Figures) => summaryOf(results, system, results.workloads[0]!, what);
  return {
    spread: (heading: string, what: keyof Figures): Column => [heading, (system) => withSpread(summary(system, what))],
    median: (heading: string, what: keyof Figures): Column => [
      heading,
      (system) => roughly(summary(system, what).median),
    ],
  };
}

/** The table of a run with `--keys`. */
export function ordersOf(results: PeerResults): string[][] {
  const { spread, median } = columnsOf(results);
  return tableOf(results, results.workloads[0]!, [
    spread("writes a second", "perSecond"),
    median("99th percentile, ms", "p99Ms"),
    median("processor ms a write", "processorMsPerWrite"),
    median("flushes a write", "flushes"),
    median("memory, MiB", "memoryMebibytes"),
    median("new orders a second", "placedPerSecond"),
    median("% asleep", "asleepPercent"),
  ]);
}

/** The main table of a run with `--workflows`. */
export function workflowsOf(results: PeerResults): string[][] {
  const { spread } = columnsOf(results);
  return tableOf(results, results.workloads[0]!, [
    spread("finished each second", "perSecond"),
    spread("time of one workflow alone, ms", "aloneMs"),
  ]);
}

/** What one workflow costs in a run with `--workflows`. */
export function workflowCostsOf(results: PeerResults): string[][] {
  const { spread, median } = columnsOf(results);
  return tableOf(results, "for each workflow", [
    spread("processor time, ms", "processorMsPerWorkflow"),
    median("99th percentile, ms", "p99Ms"),
    median("steps run", "stepsPerWorkflow"),
    median("disk flushes", "flushes"),
    median("disk flushes when alone", "singleClientFlushes"),
  ]);
}
