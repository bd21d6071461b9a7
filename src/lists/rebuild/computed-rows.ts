/**
 * The rows of a list that is being rebuilt, for a turn that cannot wait for that: the first one of a process, or one that upgrades a waking
 * key. They are computed from the keys. If they do not fit into an index, each read computes them again, which is slow but needs no memory.
 */
import type { RowSource } from "../../turn/current/turn-keys.ts";
import type { StoredRows } from "../../turn/state/key-tables.ts";
import { rowsIn } from "../rows/row-format.ts";
import { RowIndex } from "../rows/row-index.ts";
import { bytesOfRows } from "../rows/sleeper-rows.ts";

const maxIndexBytes = 32 * 1024 * 1024;

/** `compute` returns the rows of each key. */
export function computedRows(compute: () => Iterable<StoredRows>): RowSource {
  const index = new RowIndex();
  let bytes = 0;
  for (const rows of compute()) {
    bytes += bytesOfRows([rows]);
    if (bytes > maxIndexBytes) return new ScannedRows(compute);
    index.add("", rows);
  }
  return index;
}

export class ScannedRows implements RowSource {
  readonly #compute: () => Iterable<StoredRows>;

  constructor(compute: () => Iterable<StoredRows>) {
    this.#compute = compute;
  }

  count(group: string): number {
    let count = 0;
    for (const rows of this.#compute()) for (const row of rowsIn(rows)) if (row.startsWith(group)) count++;
    return count;
  }

  first(limit: number, from: string, below: string): string[] {
    return this.#select(limit, from, below, (rows) => rows.sort().slice(0, limit));
  }

  last(limit: number, from: string, below: string): string[] {
    return this.#select(limit, from, below, (rows) => rows.sort().reverse().slice(0, limit));
  }

  #select(limit: number, from: string, below: string, best: (rows: string[]) => string[]): string[] {
    let found: string[] = [];
    for (const rows of this.#compute()) {
      for (const row of rowsIn(rows)) if (row >= from && row < below) found.push(row);
      if (found.length > 2 * limit) found = best(found);
    }
    return best(found);
  }
}
