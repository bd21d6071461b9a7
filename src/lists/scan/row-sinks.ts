/**
 * Passes the matching rows of a scan to its visitor. In the groups of `anyOf`, a key can have several rows with one
 * order, which are called *siblings*. They may be one thing under several tags, or the different lines of a bill.
 */
import { compareTexts, partitionPoint } from "../../base/first-items.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { decodeSequence, encodeSortable, mayEndWithNumber, terminator } from "../rows/sortable.ts";
import { contentOfRow } from "./row-cursors.ts";
import { clipBounds, type ScanRange, type SpanBounds } from "./row-spans.ts";
import type { SelectedRow } from "./scanned-row.ts";

export interface RowVisitor {
  matches(row: SelectedRow): boolean;
  /** Gets each match, with the rows that were merged into it. Returns true to end the scan. */
  visit(row: SelectedRow, equals?: readonly SelectedRow[]): boolean | void;
}

/** A sink may hold rows back until `flush`. Both methods return whether the visitor has ended the scan. */
export interface RowSink {
  /** `repeated`: the previous row, if it has the same position. */
  add(row: SelectedRow, repeated: SelectedRow | undefined): boolean;
  flush(): boolean;
}

/** For one group, in which each row has a position of its own. */
export function directSink(visitor: RowVisitor): RowSink {
  return { add: (row) => visitor.matches(row) && visitor.visit(row) === true, flush: () => false };
}

/** Merges the matching siblings that have an equal value and different groups. It needs all siblings of each row. */
export class MergingSink implements RowSink {
  readonly #visitor: RowVisitor;
  readonly #groups: readonly string[];
  readonly #range: Omit<ScanRange, "group">;
  readonly #hasCursor: boolean;
  /** The matches among the siblings that the scan is passing. */
  #siblings: SelectedRow[] = [];
  #isLastMatch = false;

  /** `range`: the places (`placeOf`) of the matches that the visitor gets. `filter`: the same without cursors. */
  constructor(visitor: RowVisitor, groups: readonly string[], range: Omit<ScanRange, "group">, filter: SpanBounds) {
    this.#visitor = visitor;
    this.#groups = groups;
    this.#range = range;
    this.#hasCursor = range.from !== filter.from || range.below !== filter.below;
  }

  add(row: SelectedRow, repeated: SelectedRow | undefined): boolean {
    const first = this.#siblings[0];
    if (first !== undefined && !areSiblings(first, row) && this.flush()) return true;
    if (repeated === undefined || contentOfRow(repeated) !== contentOfRow(row))
      this.#isLastMatch = this.#visitor.matches(row);
    if (this.#isLastMatch) this.#siblings.push(row);
    return false;
  }

  flush(): boolean {
    const siblings = this.#siblings;
    if (siblings.length === 1) return this.#visit(siblings.pop()!);
    this.#siblings = [];
    const merged = mergeEquals(siblings);
    if (this.#range.reverse) merged.reverse();
    return merged.some(([row, ...equals]) => this.#visit(row!, equals));
  }

  #visit(row: SelectedRow, equals?: readonly SelectedRow[]): boolean {
    const { from, below } = this.#range;
    const place = this.#hasCursor ? placeOf(row, this.#groups) : undefined;
    if (place !== undefined && (place < from || place >= below)) return false;
    return this.#visitor.visit(row, equals) === true;
  }
}

/** A union of multisets: the n-th row with a value in one group is merged with the n-th in each other group. */
function mergeEquals(siblings: SelectedRow[]): SelectedRow[][] {
  siblings.sort((a, b) => compareTexts(a.position, b.position) || compareTexts(a.group, b.group));
  const counts = new Map<string, number>();
  const merged = new Map<string, SelectedRow[]>();
  for (const row of siblings) {
    const { group, encodedValue } = row;
    const count = counts.get(group + encodedValue) ?? 0;
    counts.set(group + encodedValue, count + 1);
    merged.getOrInsert(`${count} ${encodedValue}`, []).push(row);
  }
  return [...merged.values()];
}

/** A *place* is a position with the number of a group, so that a page can end between two rows with one position. */
export function placeOf({ position, group }: SelectedRow, sortedGroups: readonly string[]): string {
  return position + terminator + String.fromCharCode(partitionPoint(sortedGroups, (each) => each < group));
}

/** Extends the bounds that cursors have set to all siblings of their rows, within the bounds of the filter. */
export function withAllSiblings({ from, below }: SpanBounds, filter: SpanBounds): SpanBounds {
  const start = from === filter.from ? from : orderAndKeyOf(from);
  const end = below === filter.below ? below : orderAndKeyOf(below) + afterAll;
  return clipBounds({ from: start, below: end }, filter);
}

function areSiblings({ position: a }: SelectedRow, { position: b }: SelectedRow): boolean {
  return a === b || ((mayEndWithNumber(a) || mayEndWithNumber(b)) && orderAndKeyOf(a) === orderAndKeyOf(b));
}

/** Cuts a position behind the last parameter of its key. The siblings within one group have a number there. */
function orderAndKeyOf(position: string): string {
  const values = decodeSequence(position);
  const length = values.findLastIndex((value) => typeof value === "string") + 1;
  return values.slice(0, length).map(encodeSortable).join("");
}
