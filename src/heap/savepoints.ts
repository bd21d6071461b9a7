/**
 * The nested savepoints of one turn. A rollback restores the state in place from an undo log (rollback/undo-log.ts), and
 * rewinds the turn's write set, so that neither the patch nor `Heap.undo` needs to know of savepoints. Volatile fields
 * and variables of modules are not restored. K1.
 */
import { assert } from "../base/assert.ts";
import { forgetLast, noteUndo, observeWrites, writeObserver } from "./changes/barrier.ts";
import { virtualOrderOf } from "./changes/virtual-order.ts";
import { classOfInstance } from "./classes/class-registry.ts";
import type { Heap } from "./heap.ts";
import { isStored } from "./objects/mark.ts";
import { sharedWriteCount } from "./objects/shared-prototypes.ts";
import { NewObjects } from "./rollback/new-objects.ts";
import { ReachableCollections } from "./rollback/reachable-collections.ts";
import type { UndoEntry } from "./rollback/undo-entry.ts";
import { UndoLog, type Undone } from "./rollback/undo-log.ts";
import { hasOnlyVolatileWrites } from "./rollback/volatile-writes.ts";

/** The counts are those at the beginning of the savepoint. */
interface Savepoint {
  readonly reentryCount: number;
  readonly writeCount: number;
  readonly unwatchedCount: number;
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
  /** The stored collections that are reordered when the turn ends. Undefined if no collection has a virtual order. */
  #virtual: Set<object> | undefined;

  /** Make at most one in a turn. It ends with the turn, also if savepoints are still open. */
  constructor(heap: Heap) {
    assert(heap.isOpen, "savepoints belong to a turn");
    assert(writeObserver() === undefined, "a turn has one undo log");
    this.#heap = heap;
    this.#newObjects = new NewObjects(heap.dirty, heap.constants, (object) => this.#log.forget(object));
    this.#log = new UndoLog(heap, this.#newObjects, () => this.#finish());
    observeWrites(this.#log);
  }

  /** `reentered`: the service that is called back, if its code is running further up the stack. It may be new. */
  begin(reentered: object | undefined): void {
    this.#newObjects.begin(reentered);
    this.#log.begin(reentered);
    this.#open.push({
      reentryCount: this.#reentryCount,
      writeCount: this.#log.writeCount,
      unwatchedCount: this.#log.unwatchedCount,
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
    for (const object of objects) this.#newObjects.noteUpgraded(object);
  }

  /** Whether a write to the state was announced since the innermost savepoint began, and not rolled back. */
  get hasChanges(): boolean {
    return this.#log.writeCount > this.#innermost.writeCount;
  }

  /** Like `hasChanges`, but an object does not count if only its volatile fields were assigned. */
  get hasStoredChanges(): boolean {
    const { dirtyCount } = this.#innermost;
    return this.#log.writtenObjects.some((object) => !hasOnlyVolatileWrites(object, dirtyCount));
  }

  /** Returns whether `read` has written to the state, new objects included. All other code under the innermost savepoint must have returned. */
  noticeWrites(read: () => void): boolean {
    this.#newObjects.finishWrites();
    this.#continueWithInnermost();
    const { writeCount } = this.#log;
    read();
    return this.#log.writeCount > writeCount;
  }

  /** Ends the innermost savepoint, and keeps its changes. The savepoints around it can still undo them. */
  release(): void {
    this.#newObjects.release(this.#reentryCount > this.#innermost.reentryCount);
    this.#log.release();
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
    const undone = this.#log.rollBack();
    this.#rewindTurn(savepoint, undone);
    const undos = this.#undos.splice(savepoint.undoCount);
    this.#continueWithInnermost();
    for (const undo of undos.reverse()) undo();
    if (!undone.isComplete || sharedWriteCount() !== savepoint.sharedWriteCount) return false;
    if (undone.reordered.some((entry) => this.#mayBeIterated(entry, running))) return false;
    const isSuspect =
      this.#reentryCount > savepoint.reentryCount || this.#log.unwatchedCount > savepoint.unwatchedCount;
    return !this.#newObjects.findMissed(isSuspect);
  }

  get #innermost(): Savepoint {
    const savepoint = this.#open.at(-1);
    assert(savepoint !== undefined, "a savepoint is open");
    return savepoint;
  }

  #continueWithInnermost(): void {
    if (this.#open.length === 0) this.#undos = [];
    forgetLast();
  }

  /** Makes the rest of the heap forget the changes that were undone. */
  #rewindTurn(savepoint: Savepoint, { entries, reordered }: Undone): void {
    const { dirty, constants, logged } = this.#heap;
    assert(dirty.count >= savepoint.dirtyCount, "an object that was dirty before a savepoint stays dirty");
    for (const entry of entries) entry.rewind?.();
    dirty.truncate(savepoint.dirtyCount);
    constants.undo(savepoint.releasedConstantCount);
    const moved = new Set<object>();
    for (const { object } of reordered) {
      if (virtualOrderOf(object) === undefined) moved.add(object);
      else {
        this.#virtual ??= new Set();
        if (isStored(object)) this.#virtual.add(object);
      }
    }
    for (const { object } of entries) logged.snapshot?.seeRolledBack(object, moved.has(object));
    // After this, each durable loop walks up to its position again, so it is avoided where no position has changed.
    if (reordered.length > 0 || entries.some(({ object }) => isLoopCursor(object))) noteUndo();
  }

  /** Makes an open snapshot and the durable loops find their positions in the tables that were just reordered. */
  #finish(): void {
    if (this.#virtual === undefined) return;
    for (const collection of this.#virtual) this.#heap.logged.snapshot?.seeRolledBack(collection, true);
    this.#virtual = undefined;
    noteUndo();
  }

  /** A key returns to its position by being inserted again with all keys behind it. An open iterator would meet these twice. */
  #mayBeIterated({ object, reentered }: UndoEntry, running: readonly object[]): boolean {
    if (running.some((service) => reentered?.has(service))) return true;
    this.#reachable ??= new ReachableCollections();
    return this.#reachable.includes(object, running);
  }
}

/** See async/collection-cursor.ts. */
function isLoopCursor(object: object): boolean {
  return classOfInstance(object)?.name === "maceken#CollectionCursor";
}
