/**
 * What the running turn does with the indexes. Its selections build them in *slices*: after a few milliseconds the turn is undone, and runs
 * again behind other inputs. They see the rows that its direct calls have staged, which are taken back at its end. Its own changes follow
 * when it has committed.
 */
import type { IndexLimits } from "../../turn/contract/turn-ports.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitFor } from "../../turn/running/needs.ts";
import type { StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import { groupOfRow, rowsIn } from "../rows/row-format.ts";
import type { SpanBounds, SpanReader } from "../scan/row-spans.ts";
import type { IndexWork } from "./group-index.ts";
import { type KeptIndex, ListIndexes, NoRoom, numbersOfTables, pinMs, type RowChange } from "./list-indexes.ts";

export const sliceMs = 8;
/** Waiting turns keep their memos beyond the budget, up to this multiple of it. */
const maxOverdraft = 1.25;

/** What a selection asks of one group. */
export interface IndexRequest {
  readonly id: string;
  readonly list: StoredList;
  readonly group: string;
  readonly range: SpanBounds;
  readonly hasWords: boolean;
  readonly read: SpanReader;
  /** The rows of the whole group. */
  readonly count: () => number;
}

export class TurnIndexes {
  readonly all = new ListIndexes();
  readonly #inUse = new Set<KeptIndex>();
  #changes: RowChange[] = [];
  #changedRows = 0;
  /** The staged rows that the indexes have now, with the stored rows of their keys, by list and key. */
  readonly #shown = new Map<string, Map<string, RowChange>>();
  /** The keys of the memos that the turn has used. */
  readonly #usedKeys = new Set<string>();
  /** For each waiting input, the key of the memos on which it was last working. */
  readonly #awaitedKeys = new WeakMap<object, string>();
  #turn: ActiveTurn | undefined;
  /** When the turn had done its first step. */
  #beganMs: number | undefined;

  /** Whether the sources have rows of the running turn, which may yet be undone. */
  get hasChanges(): boolean {
    return this.#changedRows > 0;
  }

  /** Call it when the running turn replaces the rows of a key. */
  noteRows(id: string, list: StoredList, before: StoredRows | undefined, after: StoredRows | undefined): void {
    this.#changedRows += 1 + rowsIn(before).length;
    if (!this.all.isEmpty) this.#changes.push([id, before, after]);
    if (after !== undefined || list.indexed === undefined) return;
    // The name of a group must leave the state with its last key.
    for (const group of rowsIn(before).map(groupOfRow)) {
      const index = this.all.get(id, group);
      if (!list.indexed.has(group) || (index && index.rowCount > index.pending.size + this.#changedRows)) continue;
      list.indexed.delete(group);
      this.all.haveWantsChanged = true;
    }
  }

  /** Call it before each selection of a list with staged rows. */
  show(id: string, staged: Iterable<[name: string, Record<"stored" | "rows", StoredRows | undefined>]>): void {
    const shown = this.#shown.getOrInsertComputed(id, () => new Map());
    for (const [name, { stored, rows }] of staged) {
      const before = shown.has(name) ? shown.get(name)![1] : stored;
      if (before === rows) continue;
      this.all.change(id, before, rows);
      shown.set(name, [id, rows, stored]);
    }
  }

  /** Undefined for a group that is too small for an index. Throws `NoRoom`. */
  open(turn: ActiveTurn, limits: IndexLimits, request: IndexRequest): KeptIndex | undefined {
    const { id, list, group, range, count, hasWords } = request;
    this.all.requireFit({ list: id, group, hasWords }, range, count, turn.now);
    let index = this.all.get(id, group);
    if (index === undefined || (hasWords && !index.hasWords) || index.tables !== numbersOfTables(list)) {
      const rows = count();
      if (rows < limits.segmentRows / 512 || (rows < limits.segmentRows && !limits.hasFreeHeap())) return undefined;
      index = this.all.create(id, list, group, hasWords, limits);
    }
    this.all.noteUse(index, turn.now);
    this.#inUse.add(index);
    this.#turn = turn;
    return index;
  }

  workFor(turn: ActiveTurn, limits: IndexLimits, index: KeptIndex, request: IndexRequest): IndexWork {
    const { range, count, read, hasWords } = request;
    return {
      read,
      hasFreeHeap: () => limits.hasFreeHeap() && this.all.bytes < limits.maxBytes / 2,
      beforeRead: () => {
        try {
          this.all.makeRoom(index, range, this.#inUse, limits.maxBytes);
        } catch (error) {
          if (index.countedBytes - index.memoBytes <= limits.maxBytes) throw error;
          throw new NoRoom(this.all.giveUp(index, range, count()), index.hasWords === hasWords ? "size" : "words");
        }
        const { rowCount } = index;
        if (index.isWanted || rowCount < limits.segmentRows || 2 * rowCount < count()) return;
        index.isWanted = this.all.haveWantsChanged = true;
        this.all.due.add(index);
      },
      afterStep: (memoKey) => this.#endLongSlice(turn, limits, index, memoKey),
      usesMemos: (key) => void this.#usedKeys.add(key),
    };
  }

  #endLongSlice(turn: ActiveTurn, limits: IndexLimits, index: KeptIndex, memoKey: string | undefined): void {
    const nowMs = turn.ports.watch?.turnMs;
    if (nowMs === undefined) return;
    this.#beganMs ??= nowMs;
    // What the handler has done before is done again in each try, so a slow one gets longer slices.
    if (nowMs - this.#beganMs < Math.max(sliceMs - this.#beganMs, this.#beganMs / 2) || !limits.mayPause()) return;
    const waiter = limits.waiter();
    if (memoKey !== undefined && this.#keysChange(waiter)) {
      this.#beganMs = undefined;
      return;
    }
    this.all.measure(index);
    if (this.all.bytes > maxOverdraft * limits.maxBytes) return;
    if (this.#shown.size > 0) {
      // Each try stages its rows again, which can undo the work of the last. So it goes on until the index is larger than ever.
      const { bytes, until } = index.largestWithStaged;
      if (index.countedBytes <= bytes && turn.now < until) return;
      index.largestWithStaged = { bytes: index.countedBytes, until: turn.now + pinMs };
    }
    if (waiter !== undefined && memoKey !== undefined) this.#awaitedKeys.set(waiter, memoKey);
    throw waitForIndex(turn, index.list);
  }

  /** Whether this try has not come back to the memos of an earlier one, as when a callback captures the time. A pause would then lose its work. */
  #keysChange(waiter: object | undefined): boolean {
    const awaited = waiter && this.#awaitedKeys.get(waiter);
    return awaited !== undefined && !this.#usedKeys.has(awaited);
  }

  /** Call it when a turn is over, however it has ended. */
  endTurn(isUndone: boolean): void {
    if (this.#shown.size > 0) {
      for (const shown of this.#shown.values()) for (const change of shown.values()) this.all.change(...change);
      this.#shown.clear();
    }
    if (this.#changes.length > 0) {
      for (const change of isUndone ? [] : this.#changes) this.all.change(...change);
      this.#changes = [];
    }
    this.#changedRows = 0;
    const turn = this.#turn;
    if (turn === undefined) return;
    for (const index of this.#inUse) this.all.release(index, turn.need?.kind === "index");
    this.all.trim(turn.ports.indexLimits!.maxBytes, turn.now);
    this.#inUse.clear();
    this.#usedKeys.clear();
    this.#turn = this.#beganMs = undefined;
  }
}

export function waitForIndex(turn: ActiveTurn, list: string): Error {
  return waitFor(turn, { kind: "index" }, `the index for a selection of the list ${list} is being built`);
}
