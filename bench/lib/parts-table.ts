/** The results of `npm run bench -- parts`, and their table. Measures nothing. */
import type { Machine } from "./machine.ts";
import { round } from "./report.ts";
import { summarise } from "./statistics.ts";

/** How many times the processor time of a turn in one part a turn in several may take. */
export const mostCost = 1.1;

export interface PartsRun {
  readonly turnsPerSecond: number;
  /** Of all processes together. */
  readonly cpuUsPerTurn: number;
  readonly syncsPerTurn: number;
}

export interface PartsResults {
  readonly at: string;
  readonly machine: Machine;
  readonly measureMs: number;
  /** The first row of each load is that of one part. */
  readonly rows: readonly { readonly load: string; readonly parts: number; readonly runs: readonly PartsRun[] }[];
}

/** With its head. */
export function partsTable({ rows }: PartsResults): string[][] {
  const head = ["load", "parts", "turns a second", "ratio", "µs a turn", "range", "ratio", "turns a sync"];
  const body = rows.map(({ load, parts, runs }) => {
    const of = (figure: keyof PartsRun, among = runs): number => summarise(among.map((run) => run[figure])).median;
    const ratio = (figure: keyof PartsRun): number =>
      of(figure) / of(figure, rows.find((row) => row.load === load)!.runs);
    const { min, max } = summarise(runs.map(({ cpuUsPerTurn }) => cpuUsPerTurn));
    const cost = ratio("cpuUsPerTurn");
    return [
      parts === 1 ? load : "",
      String(parts),
      round(of("turnsPerSecond")),
      parts === 1 ? "" : ratio("turnsPerSecond").toFixed(2),
      round(of("cpuUsPerTurn")),
      `${round(min)} to ${round(max)}`,
      parts === 1 ? "" : `${cost.toFixed(2)}${cost > mostCost ? " **missed**" : ""}`,
      round(1 / of("syncsPerTurn")),
    ];
  });
  return [head, ...body];
}
