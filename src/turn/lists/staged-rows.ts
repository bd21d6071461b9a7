/**
 * The rows that the callees of a turn's direct calls have in one list, as an overlay over the index and the sorted files. Those change only
 * at the end of the turn.
 */
import type { RowSource } from "../running/turn-keys.ts";
import type { StoredRows } from "../state/key-tables.ts";
import { areSameRows, rowsIn } from "./row-format.ts";
import { RowIndex } from "./row-index.ts";

export class StagedRows {
  /** By the names of their keys. Only keys whose rows have changed are here. */
  readonly #staged = new Map<string, StoredRows | undefined>();
  readonly #added = new RowIndex();
  /** The stored rows of those keys. */
  readonly #hidden = new RowIndex();
  readonly #hiddenRows = new Set<string>();

  /** `stored`: the rows that the key had before the turn. */
  rowsOf(name: string, stored: StoredRows | undefined): StoredRows | undefined {
    return this.#staged.has(name) ? this.#staged.get(name) : stored;
  }

  set(name: string, stored: StoredRows | undefined, rows: StoredRows | undefined): void {
    const before = this.rowsOf(name, stored);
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

  /** The sources of the list as the rest of the turn sees them. The first one corrects the counts of the others. */
  over(sources: readonly RowSource[]): RowSource[] {
    const added = this.#added;
    const changes: RowSource = {
      count: (group) => added.count(group) - this.#hidden.count(group),
      first: added.first.bind(added),
      last: added.last.bind(added),
    };
    return [changes, ...sources.map((source) => this.#withoutHidden(source))];
  }

  #withoutHidden(source: RowSource): RowSource {
    const read = (end: "first" | "last", limit: number, from: string, below: string): string[] => {
      const hiddenCount = this.#hidden.first(Infinity, from, below).length;
      const rows = source[end](limit + hiddenCount, from, below);
      return rows.filter((row) => !this.#hiddenRows.has(row)).slice(0, limit);
    };
    return {
      count: (group) => source.count(group),
      first: (...range) => read("first", ...range),
      last: (...range) => read("last", ...range),
    };
  }
}
