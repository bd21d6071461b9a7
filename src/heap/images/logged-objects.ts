/**
 * Which objects of a heap a reader of the log knows, so that a patch can refer to them by their IDs. The log may begin
 * with a snapshot, which omits the objects that were unreachable then. The log also omits the empty collections that a
 * bulk migration has put into new fields (unwritten-collections.ts). Also connects the patches with the snapshot that
 * is being taken.
 */
import { assert } from "../../base/assert.ts";
import type { KnownIds, UnwrittenCollections } from "./unwritten-collections.ts";

/** A walk through the heap that takes place between turns, and must not miss the objects that turns move. */
export interface PatchWatcher {
  /** Call it for each object that a patch refers to or changes. `before` would undo the change. */
  see(object: object, id: number, before: object | undefined): void;
}

/** A snapshot that is being taken (heap-snapshot.ts). */
export interface OpenSnapshot extends PatchWatcher {
  /** Call it when a turn that changed the object was undone. */
  seeUndone(object: object, before: object): void;
  /** Call it when a savepoint that changed the object was rolled back. `isReordered`: keys were put back in order. */
  seeRolledBack(object: object, isReordered: boolean): void;
  /** Called before an undo or a rollback compacts the table of a Map or Set. */
  closeIterator(collection: object): void;
  /** Call it when an untracked write has left something in the object that no patch can log. */
  seeUnstorable(object: object): void;
}

export class LoggedObjects {
  snapshot: OpenSnapshot | undefined;
  /** The search for keys that can sleep (sharing.ts). */
  sharingCheck: PatchWatcher | undefined;
  /** Objects that the log has only when they are first changed. Undefined if there are none. */
  parts: UnwrittenCollections | undefined;
  /** Objects that a write has changed without the barrier: the next patch must have their whole content. */
  readonly stale = new Set<object>();
  /** The IDs in the last complete snapshot, and the first ID given out after it began. */
  #idsInSnapshot: KnownIds | undefined;
  #firstIdSince = 0;

  /** Forwards to the snapshot and the sharing check, as far as they are under way. */
  get watcher(): PatchWatcher | undefined {
    const { snapshot, sharingCheck } = this;
    return snapshot === undefined || sharingCheck === undefined ? (snapshot ?? sharingCheck) : this.#both;
  }

  readonly #both: PatchWatcher = {
    see: (object, id, before) => {
      this.snapshot!.see(object, id, before);
      this.sharingCheck!.see(object, id, before);
    },
  };

  /** Call it after recovery, with the first ID that was never used. */
  resume(nextId: number, collections: UnwrittenCollections | undefined): void {
    this.#firstIdSince = nextId;
    this.parts = this.#idsInSnapshot = collections;
  }

  /** False as long as `isKnown` is true for every object. */
  get mayHaveForgotten(): boolean {
    return this.#idsInSnapshot !== undefined;
  }

  /**
   * Whether a reader of the log knows the object. An object that was unreachable when the last snapshot was taken is in
   * neither the snapshot nor a later patch: if the program kept it and attaches it again, it must be written as new.
   */
  isKnown(id: number): boolean {
    return this.#idsInSnapshot === undefined || id >= this.#firstIdSince || this.#idsInSnapshot.has(id);
  }

  /** Call it when the patch of a turn is in the log. */
  settle(): void {
    this.parts?.settle();
    if (this.stale.size > 0) this.stale.clear();
  }

  beginSnapshot(snapshot: OpenSnapshot): void {
    assert(this.snapshot === undefined, "one snapshot at a time");
    this.snapshot = snapshot;
  }

  /**
   * `ids` is given if the snapshot is complete: the IDs of its objects, which are all that were reachable. The log may
   * then begin with it.
   */
  endSnapshot(ids: KnownIds | undefined, firstNewId: number): void {
    this.snapshot = undefined;
    if (ids === undefined) return;
    this.#idsInSnapshot = this.parts?.knowOnly(ids) ?? ids;
    this.#firstIdSince = firstNewId;
  }
}
