/**
 * Receives the barrier's announcements in a turn that has savepoints. It keeps old content in entries (undo-entry.ts)
 * while a savepoint is open, and always notes the slots that may get new objects (new-objects.ts). K1.
 */
import { isReading, type WriteObserver } from "../changes/barrier.ts";
import { MapChanges, SetChanges } from "../changes/collection-changes.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import type { KeyedAccess } from "../changes/keyed-changes.ts";
import { isGenuine } from "../classes/genuine.ts";
import { isRedefined } from "../classes/unusual-objects.ts";
import { shapeIn } from "../objects/mark.ts";
import { isIndex } from "../objects/own-properties.ts";
import { constantShape, type ReferencedConstants } from "../objects/referenced-constants.ts";
import type { ShapeOwner } from "../objects/shapes.ts";
import { KeyOrders } from "./key-orders.ts";
import type { NewObjects } from "./new-objects.ts";
import { SavedKeys } from "./saved-keys.ts";
import { UndoEntry } from "./undo-entry.ts";

/** If a call moves more elements than this, the array is copied. */
const maxMovedElements = 64;

type LoggedHeap = ShapeOwner & { readonly constants: ReferencedConstants };

/** What the log needs to know about the innermost savepoint. */
interface OpenSavepoint {
  readonly reentered: object | undefined;
}

export interface Undone {
  /** False if an object could not be restored. */
  readonly isComplete: boolean;
  /** The entries, the newest first. The turn's records are not rewound yet. */
  readonly entries: readonly UndoEntry[];
  /** Those of them that have put a key back into a Map or Set whose order matters. */
  readonly reordered: readonly UndoEntry[];
}

export class UndoLog implements WriteObserver {
  readonly #heap: LoggedHeap;
  readonly #newObjects: NewObjects;
  readonly #orders = new KeyOrders();
  #entries: UndoEntry[] = [];
  /** The entries that were made since the last savepoint began or ended. */
  #latest: Map<object, UndoEntry> | undefined;
  #savepoint: OpenSavepoint | undefined;

  constructor(heap: LoggedHeap, newObjects: NewObjects) {
    this.#heap = heap;
    this.#newObjects = newObjects;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** The objects of the entries from this one on. */
  objectsFrom(first: number): object[] {
    return this.#entries.slice(first).map(({ object }) => object);
  }

  /** Further writes belong to this savepoint, and get new entries. Without a savepoint, nothing is kept. */
  continueWith(savepoint: OpenSavepoint | undefined): void {
    this.#savepoint = savepoint;
    this.#latest = undefined;
    if (savepoint === undefined) this.#entries = [];
  }

  /** Undoes and removes the entries from this index on. */
  undoFrom(first: number): Undone {
    const entries = this.#entries
      .splice(first)
      .filter(({ object }) => shapeIn(object) !== undefined || this.#newObjects.has(object))
      .reverse();
    const failed = new Set<object>();
    for (const entry of entries) {
      if (!failed.has(entry.object) && !entry.undo()) failed.add(entry.object);
      if (entry.entries === undefined) this.#orders.forget(entry.object);
    }
    const reordered = entries.filter((entry) => entry.entries?.order !== undefined && entry.entries.hasReinserted);
    // Only the oldest order of each collection is restored, because each costs the collection's size.
    const oldest = new Map(reordered.map((entry) => [entry.object, entry.entries!]));
    for (const [collection, { access, order }] of oldest) {
      access.putInOrder(order!());
      this.#orders.forget(collection);
    }
    const isComplete = failed.size === 0 && !entries.some((entry) => entry.hasLostRefusal);
    return { isComplete, entries, reordered };
  }

  observes(object: object): boolean {
    const shape = shapeIn(object);
    if (shape === undefined) return this.#newObjects.has(object);
    // The barrier refuses the write.
    if (isReading()) return false;
    if (shape !== constantShape) return shape.heap === this.#heap;
    return this.#newObjects.has(object) || this.#heap.constants.get(object) !== undefined;
  }

  beforeAnything(object: object): void {
    if (!this.observes(object)) return;
    this.#newObjects.slotsOf(object).isWhole = true;
    this.#entryOf(object)?.beforeAnything();
    this.#orders.forget(object);
    if (Array.isArray(object)) this.#noteMoves(object, 0);
    else if (object instanceof ArrayBuffer && isGenuine(object, "arrayBuffer", undefined))
      this.beforeBytes(object, 0, Infinity);
  }

  beforeKey(object: object, key: unknown, deletes: boolean): void {
    const name = typeof key === "number" ? String(key) : key;
    if (typeof name !== "string" || name === "__proto__") return this.beforeAnything(object);
    if (isPlainArray(object) && isIndex(name)) this.#entryOf(object)?.elements()?.beforeElement(Number(name));
    else if (isPlainObject(object)) this.#beforeProperty(object, name, deletes);
    else return this.beforeAnything(object);
    if (!deletes) this.#newObjects.slotsOf(object).addKey(name);
  }

  #beforeProperty(object: object, name: string, deletes: boolean): void {
    const saved = this.#entryOf(object)?.properties();
    saved?.beforeSet(name);
    if (deletes && saved?.access.has(name) === true && !isIndex(name))
      saved.order ??= this.#orders.capture(saved.access);
    if (!this.#orders.has(object)) return;
    const deleted = deletes ? name : undefined;
    if (this.#newObjects.allSlotsOf(object).some((slots) => slots.mayInsertLater(deleted))) this.#orders.forget(object);
    else if (!deletes) this.#orders.beforeSet(saved?.access ?? new DictionaryChanges(object, true), name);
  }

  beforeCall(array: unknown[], name: string | undefined, first: unknown): void {
    if (name === undefined || !isPlainArray(array)) return this.beforeAnything(array);
    const { length } = array;
    this.#newObjects.slotsOf(array).addTail(length);
    // The saved elements begin with the length, which is all that undoing a push needs.
    if (name === "push") this.#entryOf(array)?.elements();
    else if (name === "shift") this.#beforeShift(array);
    else if (name === "pop") this.#beforeTail(array, Math.max(0, length - 1));
    else if (name !== "splice" || typeof first !== "number" || !Number.isInteger(first)) this.#beforeAllElements(array);
    else this.#beforeTail(array, first < 0 ? Math.max(0, length + first) : first);
  }

  #beforeShift(array: unknown[]): void {
    const announced = this.#newObjects.allSlotsOf(array);
    // An index that was announced, but is not written yet, would mean another element after the shift.
    if (announced.some(({ keys }) => keys !== undefined)) return this.#beforeAllElements(array);
    for (const slots of announced) slots.addTail(slots.tail - 1);
    this.#entryOf(array)?.elements()?.beforeShift();
  }

  #beforeTail(array: unknown[], start: number): void {
    if (array.length - start > maxMovedElements) return this.#beforeAllElements(array);
    this.#noteMoves(array, start);
    const elements = this.#entryOf(array)?.elements();
    for (let i = start; i < array.length; i++) elements?.beforeElement(i);
  }

  #beforeAllElements(array: unknown[]): void {
    this.#noteMoves(array, 0);
    const entry = this.#entryOf(array);
    if (entry?.elements()?.keepAll() === false) entry.beforeAnything();
  }

  #noteMoves(array: unknown[], start: number): void {
    for (const slots of this.#newObjects.allSlotsOf(array)) slots.addTail(start);
  }

  beforeBytes(buffer: object, start: number, end: number): void {
    if (this.observes(buffer)) this.#entryOf(buffer)?.beforeBytes(start, end);
  }

  beforeSet(collection: object, key: unknown): void {
    if (!this.observes(collection)) return;
    const saved = this.#savedKeysOf(collection);
    const access = saved?.access ?? accessTo(collection);
    saved?.beforeSet(key);
    this.#orders.beforeSet(access, key);
    this.#newObjects.noteEntry(access, key);
  }

  beforeDelete(collection: object, key: unknown): void {
    if (this.observes(collection)) this.#savedKeysWithOrder(collection)?.beforeDelete(key);
  }

  beforeClear(collection: object): void {
    const saved = this.observes(collection) ? this.#savedKeysWithOrder(collection) : undefined;
    if (saved !== undefined) for (const key of saved.access.orderedKeys()) saved.beforeDelete(key);
  }

  beforeAnyEntry(collection: object): void {
    if (!this.observes(collection)) return;
    this.#savedKeysWithOrder(collection)?.keepAll();
    this.#orders.forget(collection);
    this.#newObjects.slotsOf(collection).hasEntries = true;
  }

  #savedKeysWithOrder(collection: object): SavedKeys | undefined {
    const saved = this.#savedKeysOf(collection);
    if (saved === undefined || saved.order !== undefined || this.#heap.isUnordered(collection)) return saved;
    saved.order = this.#orders.capture(saved.access);
    // A running call may still insert a key without announcing it.
    if (this.#newObjects.allSlotsOf(collection).some(({ hasEntries }) => hasEntries)) this.#orders.forget(collection);
    return saved;
  }

  #savedKeysOf(collection: object): SavedKeys | undefined {
    const entry = this.#entryOf(collection);
    if (entry !== undefined) entry.entries ??= new SavedKeys(accessTo(collection));
    return entry?.entries;
  }

  /** Undefined if no savepoint is open. */
  #entryOf(object: object): UndoEntry | undefined {
    if (this.#savepoint === undefined) return undefined;
    this.#latest ??= new Map();
    let entry = this.#latest.get(object);
    if (entry === undefined) {
      entry = new UndoEntry(object, this.#savepoint.reentered);
      this.#latest.set(object, entry);
      this.#entries.push(entry);
    }
    return entry;
  }
}

function accessTo(collection: object): KeyedAccess {
  return collection instanceof Map || (!(collection instanceof Set) && isGenuine(collection, "map", undefined))
    ? new MapChanges(collection as Map<unknown, unknown>, true)
    : new SetChanges(collection as Set<unknown>, true);
}

function isPlainArray(object: object): boolean {
  return Array.isArray(object) && Object.getPrototypeOf(object) === Array.prototype && isAssignable(object);
}

function isPlainObject(object: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  return (prototype === Object.prototype || prototype === null) && !Array.isArray(object) && isAssignable(object);
}

/** Whether assignments and deletes are enough to restore the object's properties. */
function isAssignable(object: object): boolean {
  return Object.isExtensible(object) && !isRedefined(object);
}
