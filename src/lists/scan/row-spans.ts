/** A *span* has all rows of one group between two bounds. Scans and indexes read their rows a span at a time. */
import type { RowSource } from "../../turn/current/turn-keys.ts";
import { isOnePosition, positionOfRow } from "../rows/row-format.ts";
import { ScannedRow } from "./scanned-row.ts";
import { partitionPoint } from "../../base/first-items.ts";

/** Both bounds begin with the group. */
export interface SpanBounds {
  readonly from: string;
  readonly below: string;
}

export interface RowSpan extends SpanBounds {
  /** In ascending order. */
  readonly rows: readonly ScannedRow[];
}

export interface ScanRange extends SpanBounds {
  readonly group: string;
  readonly reverse: boolean;
}

/** Returns the span with which a range begins, in its direction. It reads up to `limit` rows from each source. */
export type SpanReader = (range: ScanRange, limit: number) => RowSpan;

export function readSpan(sources: readonly RowSource[], range: ScanRange, limit: number): RowSpan {
  const { group, reverse } = range;
  let { from, below } = range;
  let rows: string[] = [];
  for (const source of sources) {
    const read = reverse ? source.last(limit, from, below).reverse() : source.first(limit, from, below);
    if (read.length === 0) continue;
    // This source may have more rows, so the span ends with the last one that it has returned.
    if (read.length === limit && reverse) from = boundsOfRow(read[0]!, group).from;
    else if (read.length === limit) below = boundsOfRow(read.at(-1)!, group).below;
    const earlier = rows.slice(
      partitionPoint(rows, (row) => row < from),
      partitionPoint(rows, (row) => row < below),
    );
    rows = earlier.length === 0 ? read : earlier.concat(read).sort();
    // One position has one row, so the files need no search if the heap has it.
    if (isOnePosition(range)) break;
  }
  return { from, below, rows: rows.map((row) => new ScannedRow(row, group)) };
}

/** The bounds that enclose only the position of this row. They are joined, because slices would keep the whole row in memory. */
function boundsOfRow(row: string, group: string): SpanBounds {
  const from = [group, positionOfRow(row, group)].join("");
  // The row goes on with the terminator, and every later row with a greater character.
  return { from, below: `${from}\x01` };
}

export function clipBounds(span: SpanBounds, bounds: SpanBounds): SpanBounds {
  const from = bounds.from > span.from ? bounds.from : span.from;
  const below = bounds.below < span.below ? bounds.below : span.below;
  return { from, below };
}
