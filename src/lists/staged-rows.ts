/**
 * The rows that the callees of a turn's direct calls have in one list, as an overlay over the index and the sorted files. Those change only
 * at the end of the turn.
 */
import type { RowSource } from "../turn/current/turn-keys.ts";
import type { StoredRows } from "../turn/state/key-tables.ts";
import { areSameRows, groupOfRow, rowsIn, storedRowsOf, withoutValue } from "./rows/row-format.ts";
import { RowIndex } from "./rows/row-index.ts";
import { assert } from "../base/assert.ts";

/** The rows of one key as the turn sees them. */
export interface KeyRowsInTurn {
  readonly rows: StoredRows | undefined;
  /** Those among them whose groups need no check of uniqueness, because the key has not left them since its last check. */
  readonly checked: StoredRows | undefined;
}

type End = "first" | "last";

export class StagedRows {
  /** By the names of their keys. Only keys whose rows have changed are here. */
  readonly #staged = new Map<string, KeyRowsInTurn & { readonly stored: StoredRows | undefined }>();
  /** Made when the turn reads the list, which most turns do not. */
  #overlay: Overlay | undefined;

  /** Undefined if the key has the rows that it had before the turn. */
  get(name: string): KeyRowsInTurn | undefined {
    return this.#staged.get(name);
  }

  all(): Iterable<[name: string, { readonly stored: StoredRows | undefined; readonly rows: StoredRows | undefined }]> {
    return this.#staged;
  }

  replace(name: string, before: KeyRowsInTurn, { rows, checked }: KeyRowsInTurn): void {
    const known = this.#staged.get(name);
    assert(
      known === undefined || areSameRows(known.rows, before.rows),
      "the staged rows of a key are rolled back in reverse order",
    );
    this.#staged.set(name, { rows, checked, stored: known === undefined ? before.rows : known.stored });
    if (known === undefined) this.#overlay?.replaceStored(name, before.rows, rows);
    else this.#overlay?.replaceAdded(name, known.rows, rows);
  }

  /** The sources of the list as the rest of the turn sees them. */
  over(sources: readonly RowSource[]): RowSource[] {
    if (this.#overlay === undefined) {
      this.#overlay = new Overlay();
      for (const [name, { stored, rows }] of this.#staged) this.#overlay.replaceStored(name, stored, rows);
    }
    return this.#overlay.over(sources);
  }
}

class Overlay {
  readonly #added = new RowIndex();
  /** The stored rows of the keys whose rows were added. */
  readonly #hidden = new RowIndex();
  readonly #hiddenRows = new Set<string>();
  /**
   * For each source and direction, the last row of each run of hidden rows that a reader has passed, by the first one. Without it, a loop that
   * takes the first row until none is left would read all earlier ones each time. A hidden row stays hidden, also after a rollback.
   */
  readonly #hiddenRuns: Record<End, Map<string, string>>[] = [];

  replaceStored(name: string, stored: StoredRows = [], rows: StoredRows = []): void {
    this.#hidden.add(name, stored);
    for (const row of rowsIn(stored)) this.#hiddenRows.add(row);
    this.#added.add(name, rows);
  }

  replaceAdded(name: string, added: StoredRows = [], rows: StoredRows = []): void {
    this.#added.remove(name, added);
    this.#added.add(name, rows);
  }

  /** The first of the resulting sources corrects the counts of the others. */
  over(sources: readonly RowSource[]): RowSource[] {
    const added = this.#added;
    const changes: RowSource = {
      count: (group) => added.count(group) - this.#hidden.count(group),
      first: added.first.bind(added),
      last: added.last.bind(added),
    };
    return [changes, ...sources.map((source, index) => this.#withoutHidden(source, index))];
  }

  #withoutHidden(source: RowSource, index: number): RowSource {
    this.#hiddenRuns[index] ??= { first: new Map(), last: new Map() };
    const runs = this.#hiddenRuns[index];
    const reader =
      (end: End): RowSource[End] =>
      (limit, from, below) => {
        const readBehind = (row: string | undefined, count: number): string[] => {
          if (end === "first") return source.first(count, row === undefined ? from : `${row}\0`, below);
          return source.last(count, from, row === undefined ? below : withoutValue(row));
        };
        return this.#readVisible(readBehind, runs[end], limit);
      };
    return { count: (group) => source.count(group), first: reader("first"), last: reader("last") };
  }

  #readVisible(
    readBehind: (row: string | undefined, count: number) => string[],
    runs: Map<string, string>,
    limit: number,
  ): string[] {
    const visible: string[] = [];
    let position: string | undefined;
    let runStart: string | undefined;
    for (let hasMore = true; hasMore && visible.length < limit;) {
      const count = limit - visible.length;
      const rows = readBehind(position, count);
      hasMore = rows.length === count;
      for (const row of rows) {
        position = runs.get(row) ?? row;
        runStart = this.#hiddenRows.has(row) ? (runStart ?? row) : undefined;
        if (runStart === undefined) visible.push(row);
        else runs.set(runStart, position);
        if (position !== row) break;
      }
      hasMore ||= rows.length > 0 && position !== rows.at(-1);
    }
    return visible;
  }
}

/** The rows whose groups are among those of `others`. */
export function rowsInGroupsOf(others: StoredRows | undefined, rows: StoredRows | undefined): StoredRows | undefined {
  if (areSameRows(others, rows)) return rows;
  const groups = new Set(rowsIn(others).map(groupOfRow));
  return storedRowsOf(rowsIn(rows).filter((row) => groups.has(groupOfRow(row))));
}
