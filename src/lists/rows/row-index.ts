/** The rows of one table in order, with the size of each group. It is an index in memory, which each start builds from the stored rows. */
import type { RowSource } from "../../turn/current/turn-keys.ts";
import type { StoredRows } from "../../turn/state/key-tables.ts";
import { SortedTexts } from "../../turn/state/sorted-texts.ts";
import type { TableIndex, WatchedTable } from "../../turn/state/table-watcher.ts";
import { groupOfRow, rowsIn } from "./row-format.ts";
import { Counts } from "../../base/collections/churn-map.ts";
import { IndexBuffer } from "../../turn/state/index-buffer.ts";

export class RowIndex implements RowSource {
  readonly #rows = new SortedTexts();
  readonly #counts = new Counts<string>();

  get size(): number {
    return this.#rows.size;
  }

  fill(table: WatchedTable<string, StoredRows>): void {
    const all: string[] = [];
    for (const rows of table.values()) for (const row of rowsIn(rows)) all.push(row);
    const sorted = this.#rows.load(all);
    for (let start = 0, end = 0; start < sorted.length; start = end) {
      const group = groupOfRow(sorted[start]!);
      while (end < sorted.length && sorted[end]!.startsWith(group)) end++;
      this.#counts.add(group, end - start);
    }
  }

  add(_name: string, rows: StoredRows): void {
    for (const row of rowsIn(rows)) if (this.#rows.add(row)) this.#counts.add(groupOfRow(row), 1);
  }

  remove(_name: string, rows: StoredRows): void {
    for (const row of rowsIn(rows)) if (this.#rows.delete(row)) this.#counts.add(groupOfRow(row), -1);
  }

  count(group: string): number {
    return this.#counts.get(group);
  }

  first(limit: number, from: string, below: string): string[] {
    return this.#rows.first(limit, from, below);
  }

  last(limit: number, from: string, below: string): string[] {
    return this.#rows.last(limit, from, below);
  }
}

/** Keeps the index of a stored table. Rows that move again before anybody reads them never enter it. */
export class BufferedRowIndex implements TableIndex<string, StoredRows> {
  readonly #index = new RowIndex();
  readonly #buffer = new IndexBuffer<string, StoredRows>((name, rows) => this.#index.add(name, rows));

  /** The result is complete until the next commit. */
  flushed(): RowIndex {
    this.#buffer.flush();
    return this.#index;
  }

  fill(table: WatchedTable<string, StoredRows>): void {
    this.#index.fill(table);
  }

  add(name: string, rows: StoredRows): void {
    this.#buffer.add(name, rows);
  }

  remove(name: string, rows: StoredRows): void {
    if (this.#buffer.take(name) === undefined) this.#index.remove(name, rows);
  }
}
