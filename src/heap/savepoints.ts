/**
 * The nested savepoints of one turn. A rollback restores the state in place from an undo log (rollback/undo-log.ts), and
 * rewinds the turn's write set, so that neither the patch nor `Heap.undo` needs to know of savepoints. Volatile fields
 * and variables of modules are not restored. K1.
 */
import { assert } from "../base/assert.ts";
import { forgetLast, noteUndo, observeWrites } from "./changes/barrier.ts";
import { classOfInstance } from "./classes/class-registry.ts";
import type { Heap } from "./heap.ts";
import { sharedWriteCount } from "./objects/shared-prototypes.ts";
import { NewObjects } from "./rollback/new-objects.ts";
import { ReachableCollections } from "./rollback/reachable-collections.ts";
import type { UndoEntry } from "./rollback/undo-entry.ts";
import { UndoLog, type Undone } from "./rollback/undo-log.ts";
import { hasOnlyVolatileWrites } from "./rollback/volatile-writes.ts";

/** The counts are those at the beginning of the savepoint. */
interface Savepoint {
  readonly reentered: object | undefined;
  readonly reentryCount: number;
  readonly entryCount: number;
  readonly undoCount: number;
  readonly dirtyCount: number;
  readonly releasedConstantCount: number;
  readonly sharedWriteCount: number;
}

export class Savepoints {
  readonly #heap: Heap;
  readonly #newObjects: NewObjects;
  readonly #log: UndoLog;
  readonly #open: Savepoint[] = [];
  #undos: (() => void)[] = [];
  #reentryCount = 0;
  #reachable: ReachableCollections | undefined;

  /** Make at most one in a turn. It ends with the turn, also if savepoints are still open. */
  constructor(heap: Heap) {
    assert(heap.isOpen, "savepoints belong to a turn");
    this.#heap = heap;
    this.#newObjects = new NewObjects(heap.dirty, heap.constants);
    this.#log = new UndoLog(heap, this.#newObjects);
    observeWrites(this.#log);
  }

  /** `reentered`: the service that is called back, if its code is running further up the stack. It may be new. */
  begin(reentered: object | undefined): void {
    this.#newObjects.begin(reentered);
    this.#open.push({
      reentered,
      reentryCount: this.#reentryCount,
      entryCount: this.#log.length,
      undoCount: this.#undos.length,
      dirtyCount: this.#heap.dirty.count,
      releasedConstantCount: this.#heap.constants.releasedCount,
      sharedWriteCount: sharedWriteCount(),
    });
    if (reentered !== undefined) this.#reentryCount++;
    this.#continueWithInnermost();
  }

  /**
   * Registers the undo of a change outside of the heap. If a savepoint that is open now is rolled back, these functions
   * run after the heap is restored, the newest first.
   */
  onRollback(undo: () => void): void {
    if (this.#open.length > 0) this.#undos.push(undo);
  }

  /** Call it for loaded objects that were changed before they got their marks. They may hold new objects. */
  noteUpgraded(objects: readonly object[]): void {
    for (const object of objects) this.#newObjects.slotsOf(object).addAll();
  }

  /** Whether a write to the state was announced since the innermost savepoint began, and not rolled back. */
  get hasChanges(): boolean {
    return this.#log.length > this.#innermost.entryCount;
  }

  /** Like `hasChanges`, but an object does not count if only its volatile fields were assigned. */
  get hasStoredChanges(): boolean {
    const { entryCount, dirtyCount } = this.#innermost;
    return this.#log.objectsFrom(entryCount).some((object) => !hasOnlyVolatileWrites(object, dirtyCount));
  }

  /** Returns whether `read` has written to the state, new objects included. All other code under the innermost savepoint must have returned. */
  noticeWrites(read: () => void): boolean {
    this.#newObjects.finishWrites();
    this.#continueWithInnermost();
    const entryCount = this.#log.length;
    read();
    return this.#log.length > entryCount;
  }

  /** Ends the innermost savepoint, and keeps its changes. The savepoints around it can still undo them. */
  release(): void {
    this.#newObjects.release(this.#reentryCount > this.#innermost.reentryCount);
    this.#open.pop();
    this.#continueWithInnermost();
  }

  /**
   * Ends the innermost savepoint, and undoes its changes. Returns false if the program could notice a difference: the
   * whole turn must then be undone. `running`: the services whose code is still on the stack afterwards.
   */
  rollBack(running: readonly object[]): boolean {
    const savepoint = this.#innermost;
    this.#open.pop();
    this.#newObjects.rollBack();
    const undone = this.#log.undoFrom(savepoint.entryCount);
    this.#rewindTurn(savepoint, undone);
    const undos = this.#undos.splice(savepoint.undoCount);
    this.#continueWithInnermost();
    for (const undo of undos.reverse()) undo();
    if (!undone.isComplete || sharedWriteCount() !== savepoint.sharedWriteCount) return false;
    if (undone.reordered.some((entry) => this.#mayBeIterated(entry, running))) return false;
    return this.#reentryCount === savepoint.reentryCount || !this.#newObjects.findMissed();
  }

  get #innermost(): Savepoint {
    const savepoint = this.#open.at(-1);
    assert(savepoint !== undefined, "a savepoint is open");
    return savepoint;
  }

  #continueWithInnermost(): void {
    this.#log.continueWith(this.#open.at(-1));
    if (this.#open.length === 0) this.#undos = [];
    forgetLast();
  }

  /** Makes the rest of the heap forget the changes that were undone. */
  #rewindTurn(savepoint: Savepoint, { entries, reordered }: Undone): void {
    const { dirty, constants, logged } = this.#heap;
    for (const entry of entries) entry.rewind?.();
    dirty.truncate(savepoint.dirtyCount);
    constants.undo(savepoint.releasedConstantCount);
    const { snapshot } = logged;
    if (snapshot !== undefined) {
      const moved = new Set(reordered.map(({ object }) => object));
      for (const object of new Set(entries.map((entry) => entry.object)))
        snapshot.seeRolledBack(object, moved.has(object));
    }
    // After this, each durable loop walks up to its position again, so it is avoided where no position has changed.
    if (reordered.length > 0 || entries.some(({ object }) => isLoopCursor(object))) noteUndo();
  }

  /** A key returns to its position by being inserted again with all keys behind it. An open iterator would meet these twice. */
  #mayBeIterated({ object, reentered }: UndoEntry, running: readonly object[]): boolean {
    if (reentered !== undefined && running.includes(reentered)) return true;
    this.#reachable ??= new ReachableCollections();
    return this.#reachable.includes(object, running);
  }
}

/** See async/collection-cursor.ts. */
function isLoopCursor(object: object): boolean {
  return classOfInstance(object)?.name === "maceken#CollectionCursor";
}
