/**
 * The *scan cache* keeps the spans that scans have read (row-spans.ts), with the rows of the heap and of the sorted files merged. A write
 * cuts its position out of the span that has it. The next scan reads that gap like any other range that is not cached, and the pieces
 * are joined again. So the cache only ever has committed rows, needs no undo, and can be emptied at any moment.
 *
 * In `bench select`, it makes scans of sleeping keys twelve times as fast.
 */
import { assert } from "../../base/assert.ts";
import { type Linked, LinkedList } from "../../base/collections/linked-list.ts";
import { ChurnMap } from "../../base/collections/churn-map.ts";
import { isRowKey, tableInKey } from "../rows/row-entries.ts";
import { groupOfRow } from "../rows/row-format.ts";
import type { StoredLists } from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { NumberedRows } from "../../turn/state/key-tables.ts";
import {
  boundsOfRow,
  clipSpan,
  partitionPoint,
  readSpan,
  type RowSpan,
  type ScanRange,
  type SpanReader,
} from "./row-spans.ts";
import type { ScannedRow } from "./scanned-row.ts";

/** Neighbours are joined up to this size. A write copies the array of one span. */
const maxJoinedRows = 512;
/** A write leaves no shorter piece, because the search for one more gap in the files costs about as much as reading this many rows. */
const minPieceRows = 16;
/** The memory of a span and its group, beside its rows and the characters of its bounds. */
const spanOverheadBytes = 512;
/**
 * A span is evicted only when scans have missed this many times the size of the cache since its last use. With plain LRU, repeated scans
 * of more rows than fit would evict each span just before they need it.
 */
const missesBeforeEviction = 2;

interface CachedSpan extends RowSpan, Linked<CachedSpan> {
  /** Names its table and group. */
  readonly groupKey: string;
  /** The cache's `#missedBytes` when the span was last used. */
  usedAt: number;
}

export class ScanCache {
  /** About how much memory the cache takes, at most. */
  bytes = 0;
  readonly #lists: StoredLists;
  /** The spans of each group are in order, and do not overlap. */
  #groups = new ChurnMap<string, CachedSpan[]>();
  /** The least recently used span is the first. */
  #byUse = new LinkedList<CachedSpan>();
  /** The memory of all spans that scans have read from the sources. */
  #missedBytes = 0;
  /** The running turn has changed rows in the write buffer. Its readers see them at once, although it may yet be undone. */
  #hasUncommittedRows = false;

  constructor(lists: StoredLists) {
    this.#lists = lists;
  }

  /** Call it when a turn is over, however it has ended. */
  forgetTurn(): void {
    this.#hasUncommittedRows = false;
  }

  clear(): void {
    this.#groups = new ChurnMap();
    this.#byUse = new LinkedList();
    this.bytes = 0;
  }

  // ---- reading

  /** Reads the stored rows of a table, through the cache if this turn can use it. */
  readerOf(turn: ActiveTurn, table: NumberedRows): SpanReader {
    const sources = this.#lists.sourcesOf(turn, [table]);
    const readSources: SpanReader = (range, limit) => readSpan(sources, range, limit);
    const maxBytes = turn.ports.maxScanCacheBytes?.(this.bytes) ?? 0;
    if (maxBytes === 0 || this.#hasUncommittedRows) return readSources;
    this.#observe(table);
    return (range, limit) => {
      const groupKey = keyOfGroup(table.table, range.group);
      const next = this.#nextSpan(groupKey, range);
      const gap = next === undefined ? range : gapBefore(next, range);
      if (gap.from >= gap.below) return clipSpan(this.#use(next!), range);
      const span = readSources(gap, limit);
      this.#admit(groupKey, span, maxBytes);
      return span;
    };
  }

  /** The first cached span that overlaps the range, in its direction. */
  #nextSpan(groupKey: string, { from, below, reverse }: Omit<ScanRange, "group">): CachedSpan | undefined {
    const spans = this.#groups.get(groupKey) ?? [];
    const at = reverse
      ? partitionPoint(spans, (span) => span.from < below) - 1
      : partitionPoint(spans, (span) => span.below <= from);
    const span = spans[at];
    return span !== undefined && span.from < below && from < span.below ? span : undefined;
  }

  #use(span: CachedSpan): CachedSpan {
    span.usedAt = this.#missedBytes;
    this.#byUse.remove(span);
    this.#byUse.push(span);
    return span;
  }

  #admit(groupKey: string, span: RowSpan, maxBytes: number): void {
    const rowBytes = memoryOfRows(span.rows);
    const neededBytes = rowBytes + overheadOf(span);
    this.#missedBytes += neededBytes;
    while (this.bytes + neededBytes > maxBytes) {
      const oldest = this.#byUse.first;
      if (oldest === undefined || this.#missedBytes - oldest.usedAt < missesBeforeEviction * maxBytes) return;
      this.#remove(oldest);
      this.bytes -= memoryOfRows(oldest.rows);
    }
    for (const row of span.rows) row.enterCache();
    this.bytes += rowBytes;
    this.#insert(groupKey, this.#absorbNeighbours(groupKey, span));
  }

  /** Takes the adjacent spans out of the cache if they are short enough, and returns the span with their rows. */
  #absorbNeighbours(groupKey: string, span: RowSpan): RowSpan {
    const spans = this.#groups.get(groupKey) ?? [];
    const at = indexOfSpan(spans, span);
    let joined = span;
    for (const neighbour of spans.slice(Math.max(0, at - 1), at + 1)) {
      const [lower, upper] = neighbour.from < span.from ? [neighbour, joined] : [joined, neighbour];
      assert(lower.below <= upper.from, "cached spans do not overlap");
      if (lower.below !== upper.from || lower.rows.length + upper.rows.length > maxJoinedRows) continue;
      this.#remove(neighbour);
      joined = { from: lower.from, below: upper.below, rows: lower.rows.concat(upper.rows) };
    }
    return joined;
  }

  // ---- invalidating

  /** The sources report their own changes, so no code that writes rows has to know of the cache. */
  #observe({ table, rows }: NumberedRows): void {
    assert(this.#lists.sleepers.store.observer === this, "the sorted store reports to the cache that scans use");
    this.#lists.indexOf(rows).onChange ??= (row) => this.#invalidate(table, row);
  }

  /** The sorted store calls this inside the turn that changes an entry. */
  entryChanges(key: string): void {
    if (!isRowKey(key)) return;
    this.#hasUncommittedRows = true;
    if (this.bytes > 0) this.#invalidate(tableInKey(key), key.slice(key.indexOf(" ") + 1));
  }

  /** The row may lack its value. */
  #invalidate(table: number, row: string): void {
    const group = groupOfRow(row);
    const groupKey = keyOfGroup(table, group);
    if (!this.#groups.has(groupKey)) return;
    const gap = boundsOfRow(row, group);
    const span = this.#nextSpan(groupKey, { ...gap, reverse: false });
    if (span === undefined) return;
    this.#remove(span);
    this.bytes -= memoryOfRows(clipSpan(span, gap).rows);
    const lower = clipSpan(span, { from: span.from, below: gap.from });
    const upper = clipSpan(span, { from: gap.below, below: span.below });
    for (const piece of [lower, upper]) {
      if (piece.rows.length >= minPieceRows) this.#insert(span.groupKey, piece);
      else this.bytes -= memoryOfRows(piece.rows);
    }
    assert(this.#byUse.first !== undefined || this.bytes === 0, "an empty scan cache counts no memory");
  }

  // ---- the table of spans. Rows move from span to span, so the callers count their memory.

  #insert(groupKey: string, { from, below, rows }: RowSpan): void {
    const usedAt = this.#missedBytes;
    const span: CachedSpan = { from, below, rows, groupKey, usedAt, previous: undefined, next: undefined };
    const spans = this.#groups.get(groupKey) ?? [];
    spans.splice(indexOfSpan(spans, span), 0, span);
    this.#groups.set(groupKey, spans);
    this.#byUse.push(span);
    this.bytes += overheadOf(span);
  }

  #remove(span: CachedSpan): void {
    const spans = this.#groups.get(span.groupKey)!;
    spans.splice(indexOfSpan(spans, span), 1);
    if (spans.length === 0) this.#groups.delete(span.groupKey);
    this.#byUse.remove(span);
    this.bytes -= overheadOf(span);
  }
}

function keyOfGroup(table: number, group: string): string {
  return `${table} ${group}`;
}

/** The piece of the range that a scan reads before it reaches the span. */
function gapBefore(span: RowSpan, { group, from, below, reverse }: ScanRange): ScanRange {
  return { group, from: reverse ? span.below : from, below: reverse ? below : span.from, reverse };
}

/** Where the span is among those of its group, or where it belongs. */
function indexOfSpan(spans: readonly RowSpan[], { from }: RowSpan): number {
  return partitionPoint(spans, (span) => span.from < from);
}

function overheadOf({ from, below }: RowSpan): number {
  return spanOverheadBytes + 2 * (from.length + below.length);
}

function memoryOfRows(rows: readonly ScannedRow[]): number {
  return rows.reduce((sum, row) => sum + row.memoryBytes, 0);
}
