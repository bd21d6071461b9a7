/** The figures of a benchmark outside the suite. They are printed as they come, and `--save` keeps them for the published tables. */
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describeMachine, type Machine } from "./machine.ts";
import { round } from "./report.ts";

/** What the project has set itself for a figure. */
export type Target = { readonly max: number } | { readonly min: number };

export interface ReadingOptions {
  /** The heading of its column, in a table that has several figures in a row. */
  readonly column?: string;
  readonly target?: Target | undefined;
  /** Stands in brackets behind the figure. */
  readonly note?: string;
}

export interface Reading extends ReadingOptions {
  readonly what: string;
  readonly value: number;
  /** Empty for a count or a ratio. */
  readonly unit: string;
}

export interface SavedReadings {
  readonly at: string;
  readonly machine: Machine;
  readonly readings: readonly Reading[];
}

export const saveOption = { default: "", help: "writes the figures as JSON", value: "FILE" } as const;

export class Readings {
  /** The column of the readings that name none. */
  column = "measured";
  readonly #machine = describeMachine(fileURLToPath(new URL(".", import.meta.url)));
  readonly #readings: Reading[] = [];

  add(what: string, value: number, unit: string, options: ReadingOptions = {}): void {
    const reading = { what, value, unit, column: this.column, ...options };
    this.#readings.push(reading);
    const name = options.column === undefined ? what : `${what}: ${options.column}`;
    const target = reading.target === undefined ? "" : `; target: ${formatTarget(reading)}`;
    console.log(`${name.padEnd(72)} ${formatReading(reading)}${target}`);
  }

  get hasMissedTarget(): boolean {
    return this.#readings.some(isMissed);
  }

  /** Does nothing if `file` is empty. */
  save(file: string): void {
    const saved: SavedReadings = { at: new Date().toISOString(), machine: this.#machine, readings: this.#readings };
    if (file !== "") writeFileSync(file, `${JSON.stringify(saved, null, 2)}\n`);
  }
}

function isMissed({ value, target }: Reading): boolean {
  if (target === undefined) return false;
  return "max" in target ? value > target.max : value < target.min;
}

function withUnit(number: string, unit: string): string {
  return unit === "" ? number : `${number} ${unit}`;
}

function formatReading(reading: Reading): string {
  const { value, unit, note } = reading;
  const number = Number.isInteger(value) && value < 1_000 ? String(value) : round(value);
  const remarks = [note, isMissed(reading) ? "missed" : undefined].filter((remark) => remark !== undefined);
  return remarks.length === 0 ? withUnit(number, unit) : `${withUnit(number, unit)} (${remarks.join("; ")})`;
}

function formatTarget({ target, unit }: Reading): string {
  if (target === undefined) return "";
  return withUnit("max" in target ? `at most ${target.max}` : `at least ${target.min}`, unit);
}

/** The cells of a table, with its headings first. Rows and columns stand in the order in which they were measured. */
export function cellsOf(readings: readonly Reading[]): string[][] {
  const columns = [...new Set(readings.map(({ column }) => column!))];
  const hasTargets = readings.some(({ target }) => target !== undefined);
  const rows = [...new Set(readings.map(({ what }) => what))].map((what) => {
    const inRow = readings.filter((reading) => reading.what === what);
    const cells = columns.map((column) => inRow.filter((reading) => reading.column === column).map(formatReading));
    const targets = new Set(inRow.filter(({ target }) => target !== undefined).map(formatTarget));
    return [what, ...cells.map((cell) => cell.join()), ...(hasTargets ? [[...targets].join(" and ")] : [])];
  });
  return [["", ...columns, ...(hasTargets ? ["target"] : [])], ...rows];
}
