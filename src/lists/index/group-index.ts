/**
 * The index of one group: segments in the order of their positions, with gaps where nobody has read yet. Apart from its pending changes, each
 * segment equals the rows between its bounds. Any of them may be dropped between two selections.
 */
import { LinkedMap } from "../../base/collections/linked-map.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import type { SpanBounds, SpanReader } from "../scan/row-spans.ts";
import { ScannedRow } from "../scan/scanned-row.ts";
import { Segment } from "./segment.ts";
import { partitionPoint } from "../../base/first-items.ts";

export const allPositions: SpanBounds = { from: "", below: afterAll };
/** One read, or one step through the pending changes, takes about this many bytes of rows. */
const stepBytes = 128 * 1024;
/** A changed row counts at least so much in a step. */
const minChangeBytes = 256;
const maxMemos = 64;

/** The rows of a segment with ranks from `low` up to `high`. */
export interface SegmentPiece {
  readonly segment: Segment;
  readonly low: number;
  readonly high: number;
}

interface MemoKey {
  readonly key: string;
  /** Of its memos in all segments. */
  bytes: number;
}

/** Whoever makes the index work. Both hooks may throw to end that. */
export interface IndexWork {
  readonly read: SpanReader;
  /** Whether decoded values may be kept. */
  hasFreeHeap?(): boolean;
  beforeRead(): void;
  /** Called after each step whose result the index keeps, with the key of its memo if it has one. */
  afterStep(memoKey?: string): void;
  usesMemos?(key: string): void;
}

export class GroupIndex {
  readonly list: string;
  readonly group: string;
  readonly hasWords: boolean;
  readonly segmentRows: number;
  segments: Segment[] = [];
  /** The new row at each changed position: null if there is none, and undefined if it has to be read. */
  readonly pending = new Map<string, string | null | undefined>();
  /** The least recently used comes first. */
  readonly #memoKeys = new LinkedMap<string, MemoKey>();
  /** Those whose memos may have grown since the end of the last turn. */
  readonly #usedKeys = new Set<MemoKey>();
  #memoBytes = 0;
  /** How many selections have come with callbacks whose results were not kept. */
  newCallbacks = 0;
  #readRows = 8;

  constructor(list: string, group: string, hasWords: boolean, segmentRows: number) {
    this.list = list;
    this.group = group;
    this.hasWords = hasWords;
    this.segmentRows = segmentRows;
  }

  get rowCount(): number {
    return this.segments.reduce((sum, { liveCount }) => sum + liveCount, 0);
  }

  get memoryBytes(): number {
    return this.segments.reduce((sum, { memoryBytes }) => sum + memoryBytes, 1_000 + this.memoBytes);
  }

  get memoBytes(): number {
    for (const used of this.#usedKeys) {
      const { key } = used;
      const bytes = this.segments.reduce((sum, { memos }) => sum + (memos.get(key)?.memoryBytes ?? 0), key.length);
      this.#memoBytes += bytes - used.bytes;
      used.bytes = bytes;
    }
    return this.#memoBytes;
  }

  // ---- reading

  /** Reads the gaps of the range. */
  fill(range: SpanBounds, work: IndexWork): void {
    for (let { from } = range; from < range.below;) from = this.#segmentAt(from, false, work).below;
  }

  /** Reads each gap only when the caller comes to it. */
  *pieces(range: SpanBounds, reverse: boolean, work: IndexWork): Generator<SegmentPiece, void> {
    for (let { from, below } = range; from < below;) {
      const segment = this.#segmentAt(reverse ? below : from, reverse, work);
      const low = from <= segment.from ? 0 : segment.rankOf(from);
      const high = below >= segment.below ? segment.liveCount : segment.rankOf(below);
      if (reverse) below = segment.from;
      else from = segment.below;
      if (low < high) yield { segment, low, high };
    }
  }

  /** The segment with the positions from this one on, or in reverse with those just below it. */
  #segmentAt(position: string, reverse: boolean, work: IndexWork): Segment {
    for (;;) {
      const at = partitionPoint(this.segments, ({ below }) => (reverse ? below < position : below <= position));
      const next = this.segments[at];
      if (next !== undefined && (reverse ? next.from < position : next.from <= position)) return next;
      work.beforeRead();
      const gap = { from: this.segments[at - 1]?.below ?? "", below: next?.from ?? afterAll };
      this.#read(reverse ? { ...gap, below: position } : { ...gap, from: position }, reverse, work);
      work.afterStep();
    }
  }

  /** Reads the beginning of a gap into the segment that ends there, as far as that has room. */
  #read(gap: SpanBounds, reverse: boolean, { read }: IndexWork): void {
    const { group, segments } = this;
    const span = read({ group, from: group + gap.from, below: group + gap.below, reverse }, this.#readRows);
    const [start, end] = reverse ? [gap.below, span.from] : [gap.from, span.below];
    // The row of a single write, which a split has left out, should not get a segment of its own.
    const mayOverfill = span.rows.length < this.#readRows;
    let segment = segments.find(({ from, below }) => (reverse ? from : below) === start) ?? this.#addSegment(start);
    const extendTo = (bound: string): void => {
      segment[reverse ? "from" : "below"] = bound;
    };
    let bytes = 1;
    for (const row of reverse ? span.rows.toReversed() : span.rows) {
      if (!segment.hasRoomFor(row, mayOverfill)) {
        const bound = reverse ? segment.positionOf(segment.order[0]!) : behindLastRow(segment);
        segment.words?.updatePostings();
        // The rows that were read before cover the positions up to `start`.
        const cut = (reverse ? bound < start : bound > start) ? bound : start;
        extendTo(cut);
        segment = this.#addSegment(cut);
      }
      segment.insert(reverse ? 0 : segment.liveCount, row);
      bytes += row.length;
    }
    extendTo(end.slice(group.length));
    const maxRows = Math.min(2 * this.#readRows, this.segmentRows / 64);
    this.#readRows = Math.ceil(Math.min(maxRows, (stepBytes * (span.rows.length + 1)) / bytes));
  }

  #addSegment(position: string): Segment {
    const segment = new Segment(position, position, this.hasWords, this.segmentRows);
    this.segments.splice(
      partitionPoint(this.segments, ({ below }) => below <= position),
      0,
      segment,
    );
    return segment;
  }

  // ---- writing

  /** Call it before any reading. */
  applyPending(work: IndexWork): void {
    const { group, pending } = this;
    let bytes = 0;
    for (const [position, encoded] of pending) {
      const segment = this.segments[partitionPoint(this.segments, ({ below }) => below <= position)];
      if (segment !== undefined && segment.from <= position) {
        const range = { group, from: group + position, below: `${group}${position}\x01`, reverse: false };
        const row = encoded === undefined ? work.read(range, 1).rows[0] : encoded && new ScannedRow(encoded, group);
        bytes += Math.max(minChangeBytes, row ? row.length : 0);
        if (this.#apply(segment, position, row || undefined)) bytes = Infinity;
      }
      pending.delete(position);
      if (bytes < 2 * stepBytes) continue;
      bytes = 0;
      work.afterStep();
    }
  }

  /** Returns whether the segment was replaced. One without room is split at the position, which then lies in a gap. */
  #apply(segment: Segment, position: string, row: ScannedRow | undefined): boolean {
    const rank = segment.remove(position);
    const isSplit = row !== undefined && !segment.hasRoomFor(row, true);
    if (row !== undefined && !isSplit) segment.insert(rank, row);
    if (!isSplit && segment.liveCount > 0 && segment.dead.length <= segment.liveCount / 3 + 8) return false;
    this.compact(segment, isSplit ? rank : undefined);
    return true;
  }

  /** Replaces a segment by its live rows. No bound keeps the position of a dead one either. */
  compact(segment: Segment, splitRank?: number): void {
    const { liveCount, dead } = segment;
    const at = this.segments.indexOf(segment);
    const part = (low: number, high: number): Segment[] => {
      if (low === high) return [];
      return [high - low === liveCount && dead.length === 0 ? segment : segment.copy(low, high)];
    };
    const [lower, upper] = [part(0, splitRank ?? liveCount), part(splitRank ?? liveCount, liveCount)];
    this.segments.splice(at, 1, ...lower, ...upper);
    for (const each of this.segments.slice(Math.max(0, at - 1), at + 1 + lower.length + upper.length)) {
      if (each.liveCount === 0) continue;
      const isSplit = splitRank !== undefined;
      if (each.from !== "" || (isSplit && upper.includes(each))) each.from = each.positionOf(each.order[0]!);
      if (each.below !== afterAll || (isSplit && lower.includes(each))) each.below = behindLastRow(each);
    }
  }

  /** Drops the segments outside of the range. */
  keepOnly({ from, below }: SpanBounds): void {
    this.segments = this.segments.filter((segment) => segment.below > from && segment.from < below);
  }

  // ---- memos

  hasMemos(key: string): boolean {
    return this.#memoKeys.has(key);
  }

  /** Call it before the memos with this key are used. Returns an equal key, which they share. */
  useMemos(key: string): string {
    const used = this.#memoKeys.get(key) ?? { key, bytes: 0 };
    this.#memoKeys.delete(key);
    this.#memoKeys.set(used.key, used);
    this.#usedKeys.add(used);
    return used.key;
  }

  /** Between turns: drops the memos that were not used lately. */
  trimMemos(maxKeys: number = maxMemos): void {
    this.#memoBytes = this.memoBytes;
    this.#usedKeys.clear();
    while (this.#memoKeys.size > maxKeys) {
      const { key, bytes } = this.#memoKeys.first!.value;
      this.#memoKeys.delete(key);
      this.#memoBytes -= bytes;
      for (const { memos } of this.segments) memos.delete(key);
    }
  }
}

function behindLastRow(segment: Segment): string {
  return `${segment.positionOf(segment.order[segment.liveCount - 1]!)}\x01`;
}
