/**
 * A *segment* has all rows of one group between two bounds, in typed arrays outside the heap. Rows are only appended, and an edit marks
 * the old row as dead. So whatever was computed for a row stays true, and is kept as a *memo*.
 */
import { readMessageValue } from "../../codec/message-reader.ts";
import { putNarrow, readNarrow } from "../../codec/narrow-text.ts";
import { Reader } from "../../codec/reader.ts";
import type { SelectedRow } from "../scan/scanned-row.ts";
import { maxWords } from "./dictionary.ts";
import { SegmentWords } from "./segment-words.ts";
import { bytesOfArrays, withRoom } from "./typed-arrays.ts";

/** A segment is full at any of these sizes too. They bound the time for sorting or copying it. */
const fullSize = { tokens: 1_000_000, words: 56_000, bytes: 4_000_000 } as const;
/** Writes may add to a full segment up to this multiple. */
const maxFullness = 1.5;

interface Memo {
  readonly memoryBytes: number;
}

export class Segment {
  /** Positions. */
  from: string;
  below: string;
  /** With the dead rows. */
  count = 0;
  liveCount = 0;
  /** Of the words of the live rows. */
  totalLength = 0;
  rowsWithoutText = 0;
  /** The live rows, by position. The index of a row here is its *rank*. */
  order = new Uint16Array(0);
  /** The length of each row's words plus 1, or 0 if it is dead. */
  lengths = new Uint32Array(0);
  readonly dead: number[] = [];
  /** The node time from which it is due to lose its dead rows, because some may belong to a key that is gone. */
  forgetAt = Infinity;
  /** Undefined until the group is searched. */
  readonly words: SegmentWords | undefined;
  readonly memos = new Map<string, Memo>();
  readonly #fullRows: number;
  /** The position and the value of each row. */
  #bytes = new Uint8Array(0);
  #starts = new Uint32Array(1);
  #memoryBytes = 0;
  #measuredCount = -1;

  constructor(from: string, below: string, hasWords: boolean, fullRows: number) {
    this.from = from;
    this.below = below;
    this.words = hasWords ? new SegmentWords() : undefined;
    this.#fullRows = fullRows;
  }

  /** Without the memos. */
  get memoryBytes(): number {
    if (this.#measuredCount !== this.count)
      this.#memoryBytes =
        bytesOfArrays(this.order, this.lengths, this.#bytes, this.#starts) + (this.words?.memoryBytes ?? 0);
    this.#measuredCount = this.count;
    return this.#memoryBytes;
  }

  /** Without `mayOverfill`, a reader of rows stops where it leaves room for writes. */
  hasRoomFor({ wordsLength }: SelectedRow, mayOverfill: boolean): boolean {
    const { words, count } = this;
    const fullness = Math.max(
      count / this.#fullRows,
      this.#starts[2 * count]! / fullSize.bytes,
      (words?.tokenCount ?? 0) / fullSize.tokens,
      (words?.dictionary.count ?? 0) / fullSize.words,
    );
    // The limit for the text of a key keeps any one row below `maxWords`.
    const hasNumbers = words === undefined || count === 0 || words.dictionary.count + wordsLength / 2 < maxWords;
    return hasNumbers && fullness < (mayOverfill ? maxFullness : 1);
  }

  // ---- writing

  insert(rank: number, row: SelectedRow): void {
    const position = narrowed(row.position);
    const { encodedValue } = row;
    const start = this.#reserve(position.length, encodedValue.length);
    putNarrow(this.#bytes, start, position);
    putNarrow(this.#bytes, start + position.length, encodedValue);
    this.words?.append(row.words);
    this.#enter(rank, row.wordsLength);
  }

  /** Returns where the bytes of the next row begin. */
  #reserve(positionLength: number, valueLength: number): number {
    const at = 2 * this.count;
    const start = this.#starts[at]!;
    this.#starts = withRoom(this.#starts, at + 3);
    this.#starts[at + 1] = start + positionLength;
    this.#starts[at + 2] = start + positionLength + valueLength;
    this.#bytes = withRoom(this.#bytes, start + positionLength + valueLength);
    return start;
  }

  #enter(rank: number, wordsLength: number): void {
    this.order = withRoom(this.order, this.liveCount + 1);
    this.lengths = withRoom(this.lengths, this.count + 1);
    if (rank < this.liveCount) this.order.copyWithin(rank + 1, rank, this.liveCount);
    this.order[rank] = this.count;
    this.lengths[this.count++] = wordsLength + 1;
    this.liveCount++;
    this.totalLength += wordsLength;
    if (wordsLength === 0) this.rowsWithoutText++;
  }

  /** Removes the row at the position, if there is one. Returns its rank. */
  remove(position: string): number {
    const rank = this.rankOf(position);
    const row = this.order[rank]!;
    if (rank === this.liveCount || this.#compare(row, narrowed(position)) !== 0) return rank;
    this.totalLength -= this.lengths[row]! - 1;
    if (this.lengths[row] === 1) this.rowsWithoutText--;
    this.lengths[row] = 0;
    this.dead.push(row);
    this.order.copyWithin(rank, rank + 1, this.liveCount--);
    return rank;
  }

  /** A segment with only the rows of these ranks, and the same bounds. */
  copy(low: number, high: number): Segment {
    const copy = new Segment(this.from, this.below, this.words !== undefined, this.#fullRows);
    const numbers = new Uint16Array(this.words?.dictionary.count ?? 0);
    const starts = this.#starts;
    for (const row of this.order.subarray(low, high)) {
      const [start, middle, end] = [starts[2 * row]!, starts[2 * row + 1]!, starts[2 * row + 2]!];
      const at = copy.#reserve(middle - start, end - middle);
      copy.#bytes.set(this.#bytes.subarray(start, end), at);
      copy.words?.appendFrom(this.words!, row, numbers);
      copy.#enter(copy.liveCount, this.lengths[row]! - 1);
    }
    return copy;
  }

  // ---- reading

  memoOf<T extends Memo>(key: string, type: new () => T): T {
    return this.memos.getOrInsertComputed(key, () => new type()) as T;
  }

  /** How many live rows come before the position. */
  rankOf(position: string): number {
    const wanted = narrowed(position);
    let low = 0;
    let high = this.liveCount;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#compare(this.order[middle]!, wanted) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compare(row: number, wanted: string): number {
    const start = this.#starts[2 * row]!;
    const length = this.#starts[2 * row + 1]! - start;
    for (let at = 0; at < length && at < wanted.length; at++) {
      const difference = this.#bytes[start + at]! - wanted.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return length - wanted.length;
  }

  compareRows(one: number, other: number): number {
    return this.#compare(one, this.#textAt(2 * other));
  }

  positionOf(row: number): string {
    return widened(this.#textAt(2 * row));
  }

  encodedValueOf(row: number): string {
    return this.#textAt(2 * row + 1);
  }

  #textAt(at: number): string {
    return readNarrow(this.#bytes, this.#starts[at]!, this.#starts[at + 1]!);
  }

  /** Returns a new copy. */
  valueOf(row: number): unknown {
    return readMessageValue(new Reader(this.#bytes, this.#starts[2 * row + 1]!, this.#starts[2 * row + 2]!));
  }
}

/** A character from U+00FF on becomes three bytes, of which the first is 0xFF. That keeps the order. */
function narrowed(position: string): string {
  if (!/[\xff-\uffff]/.test(position)) return position;
  return position.replace(/[\xff-\uffff]/g, (unit) =>
    String.fromCharCode(0xff, unit.charCodeAt(0) >> 8, unit.charCodeAt(0) & 0xff),
  );
}

function widened(text: string): string {
  if (!text.includes("\xff")) return text;
  return text.replace(/\xff../gs, (bytes) => String.fromCharCode((bytes.charCodeAt(1) << 8) | bytes.charCodeAt(2)));
}
