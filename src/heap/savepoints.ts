/**
 * The savepoints of one turn. There are three kinds of objects.
 *
 * - An object that the turn first touches after a savepoint has its before-image in the dirty list. A rollback cuts that list off.
 * - An object that was dirty before gets an entry in the *undo log* (saved-content.ts).
 * - The barrier ignores an object that the turn has made. So each savepoint finds the new objects in what has changed since the last one,
 *   and *watches* them: from then on they get entries too.
 */
import { builtInOf } from "../codec/built-in.ts";
import { refAddress } from "../codec/ref-value.ts";
import { codecOf } from "../codec/value-codec.ts";
import { classOfInstance } from "./classes/class-registry.ts";
import { unusualness } from "./classes/unusual-objects.ts";
import type { Heap } from "./heap.ts";
import { shapeIn, stateOf } from "./objects/mark.ts";
import { ArrayChanges } from "./changes/array-changes.ts";
import { forgetLast, type UndoLog, noteUndo, setUndoLog, whileWriting } from "./changes/barrier.ts";
import { DictionaryChanges } from "./changes/dictionary-changes.ts";
import { KeyedChanges } from "./changes/keyed-changes.ts";
import { kindOf, Saved, SavedArray, SavedBytes, SavedEntries, SavedProperties, visitValues } from "./changes/saved-content.ts";
import { isTracked, track } from "./changes/tracked-collections.ts";

export interface Undo {
  undo(): void;
}

/** The code between a savepoint and its end, without the savepoints inside it. */
interface Level {
  readonly dirtyCount: number;
  readonly entryCount: number;
  readonly releasedCount: number;
  /** What this code has changed: pairs of an object and its record. */
  readonly changes: (object | undefined)[];
  /** How many of `changes` were searched for new objects. */
  searched: number;
  readonly isReentry?: boolean;
}

export class Savepoints implements UndoLog {
  readonly #heap: Heap;
  readonly #levels: Level[] = [];
  #level: Level = { dirtyCount: 0, entryCount: 0, releasedCount: 0, changes: [], searched: 0 };
  readonly #entries: Undo[] = [];
  /** The dirty objects below this index were touched before the last savepoint began or ended. */
  #floor = 0;
  /** The entries that were made since then. */
  #saved: Map<object, Saved> | undefined;
  #watched: Set<object> | undefined;
  /** The changes of the levels that have ended since the last search. */
  readonly #ended: Level[] = [];
  readonly #found: object[] = [];

  constructor(heap: Heap) {
    this.#heap = heap;
    setUndoLog(this);
  }

  /**
   * `returnsTo`: a service whose code is running further up, and will run again now. The barrier announces `a.b = f()` before `f` runs, so
   * that code may have stored new objects since its changes were searched.
   */
  begin(returnsTo: object | undefined): void {
    this.#cut();
    for (const level of this.#ended) this.#search(level, 0);
    this.#ended.length = 0;
    this.#levels.push(this.#level);
    if (returnsTo === undefined) this.#search(this.#level, this.#level.searched);
    else {
      this.#see(returnsTo);
      for (const level of this.#levels) this.#search(level, 0);
    }
    const { dirty, constants } = this.#heap;
    const entryCount = this.#entries.length;
    this.#level = {
      dirtyCount: dirty.count,
      entryCount,
      releasedCount: constants.releasedCount,
      changes: [],
      searched: 0,
      isReentry: returnsTo !== undefined,
    };
  }

  /** Adds a change outside of the heap to the innermost savepoint. */
  onRollback(undo: () => void): void {
    if (this.#levels.length > 0) this.#entries.push({ undo });
  }

  get hasChanges(): boolean {
    const { dirtyCount, entryCount } = this.#level;
    return this.#heap.dirty.count > dirtyCount || this.#entries.slice(entryCount).some((entry) => entry instanceof Saved);
  }

  /** Whether the code of the innermost savepoint has deleted from a Map or Set. Undoing that moves keys, which a running loop would meet again. */
  get #hasDeleted(): boolean {
    this.#cut();
    return this.#level.changes.some((record) =>
      record instanceof KeyedChanges
        ? record.movesOthers && !(record instanceof DictionaryChanges)
        : record instanceof SavedEntries && record.hasDeleted,
    );
  }

  /** Keeps the changes since the innermost savepoint. The savepoints around it can still undo them. */
  release(): void {
    this.#cut();
    if (this.#level.changes.length > 0) this.#ended.push(this.#level);
    this.#level = this.#levels.pop()!;
    if (this.#levels.length === 0) this.#entries.length = 0;
  }

  /** Undoes the changes since the innermost savepoint, and ends it. Returns false if that is impossible: then the turn must be undone. */
  rollBack(): boolean {
    const heap = this.#heap;
    const { dirtyCount, entryCount, releasedCount } = this.#level;
    if (this.#level.isReentry === true && this.#hasDeleted) return false;
    const entries = this.#entries.splice(entryCount).reverse();
    this.#level = this.#levels.pop()!;
    if (entries.some((entry) => entry instanceof Saved && !entry.canUndo)) return false;
    const { room } = heap.growth;
    heap.growth.room = undefined;
    setUndoLog(undefined);
    noteUndo();
    whileWriting(() => {
      for (const entry of entries) entry.undo();
    });
    const { dirty, logged } = heap;
    for (let i = dirtyCount; i < dirty.count; i++) logged.snapshot?.seeUndone(dirty.objects[i]!, dirty.befores[i]!);
    dirty.undoFrom(dirtyCount);
    heap.constants.undo(releasedCount);
    heap.growth.room = room;
    this.#floor = dirtyCount;
    setUndoLog(this);
    this.#cut();
    return true;
  }

  /** From here on, a write to an object that is dirty or watched makes a new entry. */
  #cut(): void {
    const { count, objects, befores } = this.#heap.dirty;
    for (let i = this.#floor; i < count; i++) this.#level.changes.push(objects[i], befores[i]);
    this.#floor = count;
    this.#saved = undefined;
    forgetLast();
  }

  // ---- the barrier

  entryFor(object: object): Saved | undefined {
    const shape = shapeIn(object);
    if (
      shape === undefined
        ? this.#watched?.has(object) !== true
        : stateOf(object) >= 0 || ~stateOf(object) >= this.#floor
    )
      return undefined;
    let saved = this.#saved?.get(object);
    if (saved !== undefined) return saved;
    // The elements of a view belong to its buffer.
    if (ArrayBuffer.isView(object)) return undefined;
    const keeps = this.#levels.length > 0;
    const kind = shape?.kind ?? builtInOf(object);
    if (Array.isArray(object)) saved = new SavedArray(object, keeps);
    else if (object instanceof Map || object instanceof Set) saved = new SavedEntries(object, keeps);
    else if (kind === "arrayBuffer") saved = new SavedBytes(object, keeps);
    else if (shape === undefined ? kind === "object" || kind === "nullObject" : shape.isKeyed)
      saved = new SavedProperties(object, keeps);
    else saved = new Saved(object, keeps);
    (this.#saved ??= new Map()).set(object, saved);
    if (keeps) this.#entries.push(saved);
    this.#level.changes.push(object, saved);
    return saved;
  }

  // ---- finding new objects

  #search(level: Level, from: number): void {
    const { changes } = level;
    const end = changes.length;
    for (let i = from; i < end; i += 2) this.#visit(changes[i]!, changes[i + 1]);
    for (let object = this.#found.pop(); object !== undefined; object = this.#found.pop()) {
      changes.push(object, undefined);
      this.#visit(object, undefined);
    }
    level.searched = changes.length;
  }

  #visit(object: object, record: object | undefined): void {
    const see = this.#see;
    if (record instanceof Saved) record.visit(see);
    else if (record instanceof ArrayChanges && record.whole === undefined) {
      const { array, length, front, oldIndexes } = record;
      for (const index of oldIndexes) see(array[index - front.length]);
      for (let i = length - front.length; i < array.length; i++) see(array[i]);
    } else if (record instanceof KeyedChanges && namesAllChanges(record))
      for (const key of record.keys) {
        see(key);
        see(record.get(key));
      }
    else visitValues(object, see);
  }

  readonly #see = (value: unknown): void => {
    if (typeof value !== "object" || value === null || shapeIn(value) !== undefined) return;
    if (this.#watched?.has(value) === true || (unusualness(value) ?? "") !== "") return;
    const prototype: unknown = Object.getPrototypeOf(value);
    if ((prototype === Object.prototype || prototype === Array.prototype) && Object.isExtensible(value)) {
      (this.#watched ??= new Set()).add(value);
      return void this.#found.push(value);
    }
    if (
      refAddress(value) !== undefined ||
      codecOf(value) !== undefined ||
      this.#heap.constants.get(value) !== undefined
    )
      return;
    (this.#watched ??= new Set()).add(value);
    const kind = kindOf(value, classOfInstance(value));
    if (isTracked(kind)) track(value, kind);
    this.#found.push(value);
  };
}

function namesAllChanges(changes: KeyedChanges): boolean {
  const isWhole = changes instanceof DictionaryChanges && changes.whole !== undefined;
  return !isWhole && !changes.isIncomplete && changes.own === undefined;
}
