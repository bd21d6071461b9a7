/**
 * The savepoints of one turn. Each covers the heap (heap/savepoints.ts), what the turn has collected, and what it knows about the
 * key whose code runs. They also tell the changes of a handler from those that come with opening a key, such as a `restarted()`.
 */
import { Savepoints } from "../../heap/savepoints.ts";
import type { Heap } from "../../heap/heap.ts";
import type { EnteredKey, EnteredKeys } from "./entered-keys.ts";
import { assert } from "../../base/assert.ts";

interface SavedTurn {
  readonly entered: Readonly<EnteredKeys>;
  /** How many objects the turn has changed, and how many messages, effects and timers it has started. */
  readonly changeCount: number;
  /** Returns a function that takes back what the turn collects from now on. */
  save(): () => void;
}

export class TurnSavepoints {
  /** False once a rollback has failed. The whole turn must then be undone. */
  areExact = true;
  /** The services whose direct calls have not returned yet. */
  readonly callers: (object | undefined)[] = [];
  readonly #turn: SavedTurn;
  readonly #heap: Heap;
  #knownOfHeap: Savepoints | undefined;
  /** The part of the turn's `changeCount` that is not the handler's. */
  #uncounted = 0;
  /** A savepoint is open that only notices the handler's writes. `changeCount` misses those to objects that are dirty already. */
  #isWatching = false;
  #hasSeenWrite = false;

  constructor(turn: SavedTurn, heap: Heap) {
    this.#turn = turn;
    this.#heap = heap;
  }

  /** Made on first use: a turn whose calls only read needs none. */
  get #ofHeap(): Savepoints {
    this.#knownOfHeap ??= new Savepoints(this.#heap);
    return this.#knownOfHeap;
  }

  /**
   * Runs code of a key under a savepoint, and rolls it back if it throws, or if `keeps` returns false. `key` is undefined if the code first
   * has to enter its key.
   */
  atomically<T>(key: EnteredKey | undefined, run: () => T, keeps?: (result: T) => boolean): T {
    const ofHeap = this.#ofHeap;
    ofHeap.begin(key?.isCalledBack === true ? key.service : undefined);
    ofHeap.onRollback(this.#turn.save());
    if (key !== undefined) ofHeap.onRollback(key.save());
    let isKept = false;
    try {
      const result = run();
      isKept = keeps?.(result) ?? true;
      return result;
    } finally {
      if (isKept && this.areExact) ofHeap.release();
      else this.areExact &&= ofHeap.rollBack(this.callers.filter((service) => service !== undefined));
    }
  }

  /** Call it under the savepoint that has upgraded the loaded objects of a key. */
  noteUpgraded(objects: readonly object[]): void {
    this.#ofHeap.noteUpgraded(objects);
  }

  /** Whether more than volatile fields was written since the innermost savepoint began. */
  get hasStoredWrites(): boolean {
    return this.#ofHeap.hasStoredChanges;
  }

  /** Returns whether `read` has written to the state. Call it under a savepoint whose other code has returned. */
  noticeWrites(read: () => void): boolean {
    return this.#ofHeap.noticeWrites(read);
  }

  /** Adds the undo of a change outside of the heap to the open savepoints, if there are any. */
  onRollback(undo: () => void): void {
    this.#knownOfHeap?.onRollback(undo);
  }

  // ---- the handler's own changes

  /** Runs code whose changes do not count as the handler's. Call it only outside of all savepoints. */
  uncounted<T>(run: () => T): T {
    assert(this.callers.length === 0, "the changes of a direct call are counted where the outermost one begins");
    this.#stopWatching();
    const before = this.#turn.changeCount;
    try {
      return run();
    } finally {
      this.#uncounted += this.#turn.changeCount - before;
      const isKnownToWrite = this.#hasSeenWrite || this.#turn.entered.hasWritingCalls;
      this.#isWatching = this.#uncounted > 0 && !isKnownToWrite && this.areExact;
      if (this.#isWatching) this.#ofHeap.begin(undefined);
    }
  }

  /** The turn's `changeCount` without the uncounted changes. Call it when the handler has returned. */
  countOwnChanges(): number {
    this.#stopWatching();
    return this.#turn.changeCount - this.#uncounted + Number(this.#hasSeenWrite);
  }

  #stopWatching(): void {
    if (!this.#isWatching) return;
    this.#isWatching = false;
    this.#hasSeenWrite = this.#ofHeap.hasChanges;
    this.#ofHeap.release();
  }
}
