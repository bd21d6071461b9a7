/**
 * The rows that the callees of a turn's direct calls have in one list, as an overlay over the index. The index changes only after a
 * commit, so an undone turn leaves nothing behind.
 */
import type { RowSource } from "../running/turn-keys.ts";
import type { RowTable, StoredRows } from "../state/key-tables.ts";
import { areSameRows, rowsIn } from "./row-format.ts";
import { RowIndex } from "./row-index.ts";

export class StagedRows implements RowSource {
  readonly #stored: RowTable;
  readonly #index: RowSource;
  /** By the names of their keys. Only keys whose rows have changed are here. */
  readonly #staged = new Map<string, StoredRows | undefined>();
  readonly #added = new RowIndex();
  /** The stored rows of those keys. */
  readonly #hidden = new RowIndex();
  readonly #hiddenRows = new Set<string>();

  /** `index`: that of the `stored` rows. */
  constructor(stored: RowTable, index: RowSource) {
    this.#stored = stored;
    this.#index = index;
  }

  rowsOf(name: string): StoredRows | undefined {
    return (this.#staged.has(name) ? this.#staged : this.#stored).get(name);
  }

  set(name: string, rows: StoredRows | undefined): void {
    const before = this.rowsOf(name);
    if (areSameRows(before, rows)) return;
    if (this.#staged.has(name)) this.#added.remove(name, before ?? []);
    else this.#hide(name, before ?? []);
    this.#added.add(name, rows ?? []);
    this.#staged.set(name, rows);
  }

  #hide(name: string, rows: StoredRows): void {
    this.#hidden.add(name, rows);
    for (const row of rowsIn(rows)) this.#hiddenRows.add(row);
  }

  count(group: string): number {
    return this.#index.count(group) - this.#hidden.count(group) + this.#added.count(group);
  }

  first(limit: number, from: string, below: string): string[] {
    return this.#read("first", limit, from, below).slice(0, limit);
  }

  last(limit: number, from: string, below: string): string[] {
    return this.#read("last", limit, from, below).reverse().slice(0, limit);
  }

  #read(end: "first" | "last", limit: number, from: string, below: string): string[] {
    const hiddenCount = this.#hidden.first(Infinity, from, below).length;
    const kept = this.#index[end](limit + hiddenCount, from, below).filter((row) => !this.#hiddenRows.has(row));
    return [...kept, ...this.#added[end](limit, from, below)].sort();
  }
}
