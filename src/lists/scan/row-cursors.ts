/** Reads the rows of several groups in the order of their positions, with a tree of two-way merges. */
import { assert } from "../../base/assert.ts";
import { withFoldedWords } from "../rows/row-format.ts";
import type { ScanRange, SpanReader } from "./row-spans.ts";
import type { SelectedRow } from "./scanned-row.ts";

/** A scan may end early, so its first reads are short. Each further one is twice as long, within the two other limits. */
const firstReadRows = 32;
const maxReadRows = 256;
const maxReadAheadBytes = 2 * 1024 * 1024;

export interface RowCursor {
  /** Undefined after the last row. */
  next(): SelectedRow | undefined;
}

export function mergeCursors(cursors: readonly RowCursor[], reverse: boolean): RowCursor {
  if (cursors.length <= 1) return cursors[0] ?? { next: () => undefined };
  const half = cursors.length >> 1;
  const left = mergeCursors(cursors.slice(0, half), reverse);
  const right = mergeCursors(cursors.slice(half), reverse);
  return new TwoWayMerge(left, right, reverse);
}

export class GroupCursor implements RowCursor {
  readonly #read: SpanReader;
  readonly #maxBytes: number;
  #unread: ScanRange;
  #limit: number;
  /** The rows of the current span, in the direction of the scan. */
  #rows: readonly SelectedRow[] = [];
  #at = 0;

  /** `share`: how much of the scan's read-ahead this cursor may use. */
  constructor(read: SpanReader, range: ScanRange, share: number) {
    this.#read = read;
    this.#unread = range;
    this.#limit = Math.ceil(firstReadRows * share);
    this.#maxBytes = maxReadAheadBytes * share;
  }

  next(): SelectedRow | undefined {
    while (this.#at === this.#rows.length) {
      if (this.#unread.from >= this.#unread.below) return undefined;
      this.#readNextSpan();
    }
    return this.#rows[this.#at++];
  }

  #readNextSpan(): void {
    const { group, from, below, reverse } = this.#unread;
    const span = this.#read(this.#unread, this.#limit);
    assert(reverse ? span.below === below : span.from === from, "the spans of a scan follow each other without a gap");
    this.#unread = { group, from: reverse ? from : span.below, below: reverse ? span.from : below, reverse };
    this.#rows = reverse ? span.rows.toReversed() : span.rows;
    this.#at = 0;
    if (span.rows.length === 0) return;
    const meanLength = span.rows.reduce((sum, { length }) => sum + length, 0) / span.rows.length;
    this.#limit = Math.min(2 * this.#limit, maxReadRows, Math.ceil(this.#maxBytes / meanLength));
  }
}

class TwoWayMerge implements RowCursor {
  readonly #left: RowCursor;
  readonly #right: RowCursor;
  readonly #reverse: boolean;
  #leftRow: SelectedRow | undefined;
  #rightRow: SelectedRow | undefined;

  constructor(left: RowCursor, right: RowCursor, reverse: boolean) {
    this.#left = left;
    this.#right = right;
    this.#reverse = reverse;
    this.#leftRow = left.next();
    this.#rightRow = right.next();
  }

  next(): SelectedRow | undefined {
    const left = this.#leftRow;
    const right = this.#rightRow;
    if (left !== undefined && (right === undefined || isBefore(left, right) !== this.#reverse)) {
      this.#leftRow = this.#left.next();
      return left;
    }
    if (right !== undefined) this.#rightRow = this.#right.next();
    return right;
  }
}

/** Rows with the same position are ordered by their values, as in a page of `anyOf`. */
function isBefore(a: SelectedRow, b: SelectedRow): boolean {
  const [one, other] = [a.position, b.position];
  return one === other ? contentOfRow(a) < contentOfRow(b) : one < other;
}

/** It sorts like the rest of the stored row, which has a tag and the length of the value before its words. */
export function contentOfRow({ encodedValue, words }: SelectedRow): string {
  return words === "" ? encodedValue : withFoldedWords(encodedValue, words);
}
