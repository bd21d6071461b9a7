/**
 * The work on the indexes between turns, in slices: applies changes, drops the rows of keys that are gone, and fills the gaps of the large
 * indexes. The state names those (`StoredList.indexed`), so a process that starts, or that follows the log of another, builds them in advance.
 */
import { MaceKenError } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { IndexLimits } from "../../turn/contract/turn-ports.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { LoadedChanges } from "../../turn/state/table-watcher.ts";
import { isRowKey, tableInKey, tablesOfList } from "../rows/row-entries.ts";
import { rowsIn } from "../rows/row-format.ts";
import type { StoredLists } from "../rows/stored-lists.ts";
import { readSpan } from "../scan/row-spans.ts";
import { allPositions, type IndexWork } from "./group-index.ts";
import { dayMs, type KeptIndex, type ListIndexes, numbersOfTables } from "./list-indexes.ts";

/** An index that no selection has used for so long is not built in advance. */
const wantedMs = 7 * dayMs;
/** A segment is copied without its dead rows this long after a key has gone, so that one copy serves many. */
const forgetMs = 10_000;
/** The pause after such a copy, for each of its rows. It keeps that work at about 2 % of the time. */
const pauseMsPerRow = 1 / 16;

/** Ends a slice. */
const sliceOver: object = Object.freeze({});
const withoutTurn = { need: undefined, noteNeed: (): void => {}, isRepeatable: false } as const;

export interface UpkeepSlice {
  readonly state: NodeState;
  /** Has the sorted files of this state. */
  readonly store: SortedStore;
  readonly limits: IndexLimits;
  /** In node time. */
  readonly now: number;
  /** Another process writes the state. */
  readonly isFollowing?: true;
  isOver(): boolean;
}

export class IndexUpkeep {
  readonly #indexes: ListIndexes;
  readonly #lists: StoredLists;
  /** The indexes with segments that have a `forgetAt`. */
  readonly #forgetting = new Set<KeptIndex>();
  #forgetsAt = Infinity;
  #lastTable: number | undefined;
  #buffered: object | undefined;

  constructor(indexes: ListIndexes, lists: StoredLists) {
    this.#indexes = indexes;
    this.#lists = lists;
  }

  /** When `advance` has work, in node time. */
  dueAt({ lastRowTable }: NodeState): number {
    const { due, isEmpty } = this.#indexes;
    return due.size > 0 || (!isEmpty && this.#lastTable !== lastRowTable) ? 0 : this.#forgetsAt;
  }

  advance(slice: UpkeepSlice): void {
    const indexes = this.#indexes;
    const { state, limits, now } = slice;
    if (this.#lastTable !== state.lastRowTable)
      for (const index of [...indexes.all()])
        if (index.tables !== numbersOfTables(state.lists?.get(index.list))) indexes.drop(index);
    this.#lastTable = state.lastRowTable;
    for (const index of indexes.due) {
      indexes.due.delete(index);
      const isDone = this.#tryUpdate(index, slice);
      indexes.measure(index);
      if (!isDone) indexes.due.add(index);
      if (!isDone || slice.isOver()) break;
    }
    if (now >= this.#forgetsAt && !slice.isOver()) this.#forgetNext(now);
    indexes.trim(limits.maxBytes, now);
  }

  /** Returns false if the slice is over before the work is. */
  #tryUpdate(index: KeptIndex, slice: UpkeepSlice): boolean {
    try {
      this.#update(index, slice);
    } catch (error) {
      if (error === sliceOver) return false;
      if (!(error instanceof MaceKenError)) throw error;
      // The other process may just have merged the file. Otherwise a selection reports the error, if it needs that file.
      if (slice.isFollowing === true) return false;
      this.#indexes.drop(index);
    }
    return true;
  }

  #update(index: KeptIndex, { state, store, limits, now, isOver }: UpkeepSlice): void {
    const indexes = this.#indexes;
    const isAwaited = index.pinnedUntil > now;
    if (index.changesLeft <= 0 && !index.isWanted && !isAwaited) return indexes.drop(index);
    const list = state.lists!.get(index.list)!;
    const work: IndexWork = {
      read: (range, limit) => readSpan(this.#lists.sourcesOf(withoutTurn, tablesOfList(list), store), range, limit),
      beforeRead: () => {},
      afterStep: () => {
        indexes.measure(index);
        // Nobody has asked for these rows yet, so they displace no other index.
        if (indexes.bytes > 0.9 * limits.maxBytes && index.pending.size === 0) index.lacksRoom = true;
        if (isOver() || (index.lacksRoom && index.pending.size === 0)) throw sliceOver;
      },
    };
    index.applyPending(work);
    if (index.hasRemovedKeys) this.#planForgetting(index, now + forgetMs);
    // The waiting turns fill it themselves.
    if (index.isWanted && !index.lacksRoom && !isAwaited) {
      index.fill(allPositions, work);
      for (const { words } of index.segments) if (words?.updatePostings() === true) work.afterStep();
      index.isWanted = index.rowCount > limits.segmentRows / 2;
      indexes.haveWantsChanged ||= index.isWanted !== (list.indexed?.has(index.group) === true);
    }
    if (index.rowCount === 0 && !isAwaited) indexes.drop(index);
  }

  #planForgetting(index: KeptIndex, at: number): void {
    index.hasRemovedKeys = false;
    for (const segment of index.segments)
      if (segment.dead.length > 0) segment.forgetAt = Math.min(segment.forgetAt, at);
    this.#forgetting.add(index);
    this.#forgetsAt = Math.min(this.#forgetsAt, at);
  }

  /** The indexes take turns, and in each the segment that has waited longest is next. */
  #forgetNext(now: number): void {
    this.#forgetsAt = Infinity;
    for (const index of this.#forgetting) {
      const forgetAt = Math.min(...index.segments.map((segment) => segment.forgetAt));
      this.#forgetsAt = Math.min(this.#forgetsAt, forgetAt);
      if (forgetAt === Infinity) this.#forgetting.delete(index);
      if (forgetAt > now) continue;
      const segment = index.segments.find((each) => each.forgetAt === forgetAt)!;
      index.compact(segment);
      this.#indexes.due.add(index);
      this.#forgetting.delete(index);
      this.#forgetting.add(index);
      this.#forgetsAt = now + Math.ceil(segment.count * pauseMsPerRow);
      return;
    }
  }

  // ---- which indexes are wanted

  /** Begins the indexes that the state names. A follower keeps only those. */
  adoptWanted({ state: { lists, sorted }, limits, now, isFollowing }: UpkeepSlice): void {
    const indexes = this.#indexes;
    if (indexes.isEmpty) this.#buffered = sorted?.buffer?.entries;
    for (const index of isFollowing ? [...indexes.all()] : [])
      if (lists?.get(index.list)?.indexed?.has(index.group) !== true) indexes.drop(index);
    for (const [id, list] of lists ?? [])
      for (const [group, { hasWords, usedAt }] of list.indexed ?? []) {
        const known = indexes.get(id, group);
        if (known !== undefined && (known.hasWords || !hasWords)) continue;
        const isLeftOut = now > usedAt + wantedMs || indexes.bytes > 0.8 * limits.maxBytes;
        indexes.haveWantsChanged ||= isLeftOut;
        if (isLeftOut) continue;
        const index = indexes.create(id, list, group, hasWords, limits);
        index.isWanted = true;
        index.usedAt = usedAt;
        indexes.due.add(index);
      }
  }

  /** In a turn: makes the state name the indexes that are wanted. */
  storeWanted({ lists }: NodeState): void {
    for (const [id, { indexed }] of lists ?? [])
      for (const group of [...(indexed?.keys() ?? [])])
        if (this.#indexes.get(id, group)?.isWanted !== true) indexed!.delete(group);
    for (const index of this.#indexes.all()) {
      const { group, hasWords, usedAt, isWanted, rowCount, pending } = index;
      const list = lists?.get(index.list);
      // The last keys of a group may be gone, with their changes still pending.
      if (!isWanted || list === undefined || rowCount <= pending.size + index.segmentRows / 2) continue;
      if (list.indexed === undefined) touch(list).indexed = new Map();
      list.indexed!.set(group, { hasWords, usedAt });
    }
  }

  /**
   * Follows a turn of another process. Its patch does not tell a key that falls asleep from one that is gone, so each row that has left or
   * entered a table is read again.
   */
  didLoad({ lists, sorted }: NodeState, changes: LoadedChanges): void {
    const indexes = this.#indexes;
    const buffered = sorted?.buffer?.entries;
    // The entries of a new table are not reported.
    if (buffered !== this.#buffered) indexes.clear();
    this.#buffered = buffered;
    if (indexes.isEmpty) return;
    const listOfTable = new Map<number, string>();
    const reread = (id: string | undefined, row: string): void => {
      const index = id === undefined ? undefined : indexes.changeRow(id, row, undefined);
      if (index === undefined) return;
      index.hasRemovedKeys = true;
      indexes.due.add(index);
    };
    for (const [id, list] of lists ?? [])
      for (const { table, rows } of tablesOfList(list)) {
        listOfTable.set(table, id);
        for (const [name, before] of changes.of(rows))
          for (const row of [...rowsIn(before), ...rowsIn(rows.get(name))]) reread(id, row);
      }
    for (const [key] of [...changes.of(buffered), ...changes.of<string, unknown>(sorted?.deleted)])
      if (isRowKey(key)) reread(listOfTable.get(tableInKey(key)), key.slice(key.indexOf(" ") + 1));
  }
}
