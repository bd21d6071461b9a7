/**
 * The indexes of all groups that selections have read: which there are, their shared budget of memory, and the changes of rows that they
 * follow. They are a cache, which exists only in memory. Keys that wake or fall asleep change nothing here.
 */
import { LinkedMap } from "../../base/collections/linked-map.ts";
import type { IndexLimits } from "../../turn/contract/turn-ports.ts";
import type { StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import { groupOfRow, hashOfText, positionOfRow, rowsIn } from "../rows/row-format.ts";
import { clipBounds, type SpanBounds } from "../scan/row-spans.ts";
import { GroupIndex } from "./group-index.ts";

export const dayMs = 86_400_000;
/** More changes than this are applied between turns. Fewer wait for the next selection, unless the index is wanted. */
const maxPending = 256;
/** How long the index of a waiting turn is kept for its next try. */
export const pinMs = 15_000;
/** How long a range that did not fit is refused without another try, unless its group shrinks. */
const tooLargeMs = 3_600_000;

export class KeptIndex extends GroupIndex {
  /** Its share in the `bytes` of all. */
  countedBytes = 0;
  /** Lower for an older one. */
  serial = 0;
  /** The numbers of the tables that it has read. */
  tables = "";
  /** In node time. */
  usedAt = 0;
  pinnedUntil = 0;
  largestWithStaged = { bytes: 0, until: 0 };
  /** After so many more changes without a selection, building it again is cheaper than following them. */
  changesLeft = 0;
  /** It is large, so it is kept complete between turns, and other processes build it in advance (index-upkeep.ts). */
  isWanted = false;
  /** The day, in node time, for which its use was last reported. */
  reportedDay = 0;
  /** The budget had no room for filling its gaps in advance. */
  lacksRoom = false;
  hasRemovedKeys = false;
}

/** Thrown where a selection cannot have an index. */
export class NoRoom {
  /** Its range has at least so many rows. */
  readonly rows: number;
  /** "busy": an older index is being built. "words": it may fit without its words. */
  readonly cause: "size" | "busy" | "words";

  constructor(rows: number, cause: NoRoom["cause"]) {
    this.rows = rows;
    this.cause = cause;
  }
}

type IndexName = Pick<KeptIndex, "list" | "group" | "hasWords">;

interface TooLarge extends SpanBounds {
  readonly rows: number;
  readonly groupRows: number;
  readonly until: number;
}

export type RowChange = readonly [list: string, before: StoredRows | undefined, after: StoredRows | undefined];

export class ListIndexes {
  /** About how much memory they take. */
  bytes = 0;
  /** The indexes that have work for index-upkeep.ts. */
  readonly due = new Set<KeptIndex>();
  /** Whether an index has become wanted, or is no longer. */
  haveWantsChanged = false;
  /** The least recently used comes first. */
  readonly #groups = new LinkedMap<string, KeptIndex>();
  /** By hashes, so that no name outlasts its erasure. */
  readonly #tooLarge = new Map<number, TooLarge>();
  #lastSerial = 0;

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  all(): Iterable<KeptIndex> {
    return this.#groups.values();
  }

  get(list: string, group: string): KeptIndex | undefined {
    return this.#groups.get(keyOf(list, group));
  }

  /** Replaces the index that the group has. */
  create(id: string, list: StoredList, group: string, hasWords: boolean, limits: IndexLimits): KeptIndex {
    const former = this.get(id, group);
    if (former !== undefined) this.drop(former);
    const index = new KeptIndex(id, group, hasWords, limits.segmentRows);
    index.serial = ++this.#lastSerial;
    index.tables = numbersOfTables(list);
    this.#groups.set(keyOf(id, group), index);
    return index;
  }

  noteUse(index: KeptIndex, now: number): void {
    const key = keyOf(index.list, index.group);
    this.#groups.delete(key);
    this.#groups.set(key, index);
    index.usedAt = now;
    const day = Math.floor(now / dayMs);
    this.haveWantsChanged ||= index.isWanted && day !== index.reportedDay;
    index.reportedDay = day;
  }

  drop(index: KeptIndex): void {
    if (this.get(index.list, index.group) !== index) return;
    this.#groups.delete(keyOf(index.list, index.group));
    this.due.delete(index);
    this.bytes -= index.countedBytes;
    this.haveWantsChanged ||= index.isWanted;
    index.segments = [];
  }

  clear(): void {
    for (const index of [...this.all()]) this.drop(index);
  }

  // ---- changes of rows

  change(...[list, before, after]: RowChange): void {
    for (const row of rowsNotIn(before, after)) {
      const index = this.changeRow(list, row, null);
      if (index === undefined || after !== undefined) continue;
      index.hasRemovedKeys = true;
      this.due.add(index);
    }
    for (const row of rowsNotIn(after, before)) this.changeRow(list, row, row);
  }

  /** `at` begins with the group and the position. `row`: see `GroupIndex.pending`. */
  changeRow(list: string, at: string, row: string | null | undefined): KeptIndex | undefined {
    const group = groupOfRow(at);
    const index = this.get(list, group);
    if (index === undefined) return undefined;
    index.pending.set(positionOfRow(at, group), row);
    if (--index.changesLeft === 0 || index.isWanted || index.pending.size >= maxPending) this.due.add(index);
    return index;
  }

  // ---- memory

  measure(index: KeptIndex): void {
    if (this.get(index.list, index.group) !== index) return;
    const { memoryBytes } = index;
    this.bytes += memoryBytes - index.countedBytes;
    index.countedBytes = memoryBytes;
  }

  /** Call it before an index grows for this range. `inUse`: those of the running turn. Throws `NoRoom`. */
  makeRoom(index: KeptIndex, range: SpanBounds, inUse: ReadonlySet<KeptIndex>, maxBytes: number): void {
    this.measure(index);
    const now = index.usedAt;
    const fits = (): boolean => this.bytes <= maxBytes || this.bytes - index.memoBytes <= maxBytes;
    let isBusy = false;
    for (const other of fits() ? [] : [...this.all()]) {
      const isAhead = other.pinnedUntil > now && other.serial < index.serial;
      isBusy ||= isAhead && !inUse.has(other);
      if (!isAhead && !inUse.has(other)) this.drop(other);
      if (fits()) return;
    }
    if (!fits() && !isBusy) index.keepOnly(range);
    this.measure(index);
    if (!fits()) throw new NoRoom(0, isBusy ? "busy" : "size");
  }

  /** Drops an index that has filled the whole budget, and remembers how far it has come. Returns the rows that it had. */
  giveUp(index: KeptIndex, range: SpanBounds, groupRows: number): number {
    const { segments, usedAt } = index;
    const read = clipBounds({ from: segments[0]?.from ?? "", below: segments.at(-1)?.below ?? "" }, range);
    const rows = segments.reduce((sum, each) => sum + each.rankOf(read.below) - each.rankOf(read.from), 0);
    this.#tooLarge.set(hashOfName(index), { ...read, rows, groupRows, until: usedAt + tooLargeMs });
    this.drop(index);
    return rows;
  }

  /** Throws `NoRoom` if a part of the range has lately not fitted. */
  requireFit(name: IndexName, range: SpanBounds, count: () => number, now: number): void {
    if (this.#tooLarge.size === 0) return;
    const key = hashOfName(name);
    const known = this.#tooLarge.get(key);
    if (known === undefined || known.from < range.from || known.below > range.below) return;
    const groupRows = count();
    if (now < known.until && groupRows > 0.95 * known.groupRows)
      throw new NoRoom(known.rows - Math.max(0, known.groupRows - groupRows), "size");
    this.#tooLarge.delete(key);
  }

  /** After a turn that has used the index. */
  release(index: KeptIndex, isWaiting: boolean): void {
    index.pinnedUntil = isWaiting ? index.usedAt + pinMs : 0;
    const { rowCount } = index;
    index.changesLeft = rowCount + maxPending;
    if (!isWaiting) index.trimMemos();
    // Ranges that are scattered over a group can leave many tiny segments.
    if (!isWaiting && index.segments.length > 64 + (256 * rowCount) / index.segmentRows) this.drop(index);
    this.measure(index);
  }

  /** Between turns: drops the memos, and then the indexes, that were not used lately. */
  trim(maxBytes: number, now: number): void {
    for (const index of this.bytes <= maxBytes ? [] : [...this.all()]) {
      if (index.pinnedUntil > now) continue;
      index.trimMemos(0);
      this.measure(index);
      if (this.bytes > maxBytes) this.drop(index);
      if (this.bytes <= maxBytes) return;
    }
  }

  /** Frees what the indexes have in the heap, which is their memos and the objects of many small ones. */
  releaseHeap(now: number): void {
    for (const index of [...this.all()]) {
      if (index.pinnedUntil > now) continue;
      index.trimMemos(0);
      if (index.rowCount < index.segmentRows) this.drop(index);
      else this.measure(index);
    }
  }
}

/** The rows of a list that is rebuilt from nothing, or that another part sends anew, are in a new table. */
export function numbersOfTables(list: StoredList | undefined): string {
  if (list?.copies === undefined) return `${list?.table}`;
  return [list, ...list.copies.values()].map(({ table }) => table).join();
}

function keyOf(list: string, group: string): string {
  return `${list} ${group}`;
}

function hashOfName({ list, group, hasWords }: IndexName): number {
  return hashOfText(hasWords + list + group);
}

function rowsNotIn(rows: StoredRows | undefined, others: StoredRows | undefined): readonly string[] {
  if (typeof rows !== "object" || typeof others !== "object")
    return rowsIn(rows).filter((row) => !rowsIn(others).includes(row));
  const known = new Set(others);
  return rows.filter((row) => !known.has(row));
}
