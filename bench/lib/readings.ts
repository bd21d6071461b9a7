/** The figures of a benchmark outside the suite. They are printed as they come, and `--save` keeps them. */
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { ownVersion } from "./installation.ts";
import { describeMachine, type Machine } from "./machine.ts";
import { round } from "./report.ts";
import { summarise } from "./statistics.ts";

/** A guard against regressions. Today's code meets it on a quiet machine, with room for noise. */
export type Limit = { readonly max: number } | { readonly min: number };

export interface Reading {
  readonly what: string;
  /** The system or the size, where several have this figure. */
  readonly column: string;
  readonly value: number;
  /** Empty for a count or a ratio. */
  readonly unit: string;
  /** The least and the greatest value, if the figure is a median. */
  readonly range?: readonly [number, number];
  readonly note?: string;
}

export interface ReadingOptions extends Partial<Pick<Reading, "column" | "range" | "note">> {
  readonly limit?: Limit | undefined;
}

export interface SavedReadings {
  readonly at: string;
  readonly machine: Machine;
  /** The names and versions of what was measured. */
  readonly software: readonly string[];
  readonly readings: readonly Reading[];
}

export const saveOption = { default: "", help: "writes the figures as JSON", value: "FILE" } as const;

export class Readings {
  /** The column of the readings that name none. */
  column = "measured";
  readonly software = new Set([`MaceKen ${ownVersion()}`]);
  readonly #machine = describeMachine(tmpdir());
  readonly #readings: Reading[] = [];
  readonly #misses: string[] = [];

  add(what: string, value: number, unit: string, { limit, ...options }: ReadingOptions = {}): void {
    this.#readings.push({ what, column: this.column, value, unit, ...options });
    const name = options.column === undefined ? what : `${what}: ${options.column}`;
    const remarks = [options.range?.map(round).join(" to "), options.note, limit && formatLimit(limit)].filter(Boolean);
    const figure = `${round(value)} ${unit}`.trim() + (remarks.length > 0 ? ` (${remarks.join("; ")})` : "");
    console.log(`${name.padEnd(72)} ${figure}`);
    if (limit !== undefined && !isWithin(value, limit)) this.#misses.push(`${name}: ${figure}`);
  }

  addMedian(what: string, values: readonly number[], unit: string, options: ReadingOptions = {}): void {
    const { median, min, max } = summarise(values);
    this.add(what, median, unit, { ...options, range: [min, max] });
  }

  /** Saves the figures unless `file` is empty, and returns the exit code, which is 1 if a limit was missed. */
  finish(file: string): number {
    const saved: SavedReadings = {
      at: new Date().toISOString(),
      machine: this.#machine,
      software: [...this.software],
      readings: this.#readings,
    };
    if (file !== "") writeFileSync(file, `${JSON.stringify(saved, null, 2)}\n`);
    for (const miss of this.#misses) console.error(`MISSED ${miss}`);
    return this.#misses.length > 0 ? 1 : 0;
  }
}

function isWithin(value: number, limit: Limit): boolean {
  return "max" in limit ? value <= limit.max : value >= limit.min;
}

function formatLimit(limit: Limit): string {
  return "max" in limit ? `limit: at most ${limit.max}` : `limit: at least ${limit.min}`;
}
