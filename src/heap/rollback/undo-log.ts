/**
 * Receives the barrier's announcements in a turn that has savepoints. It keeps old content in entries (undo-entry.ts)
 * while a savepoint is open, and always notes the slots that may get new objects (new-objects.ts). A savepoint
 * has at most one entry for each object, however many calls were released into it. K1.
 */
import { assert } from "../../base/assert.ts";
import { forgetRolledBackCopies } from "../changes/array-changes.ts";
import { isDictionary, isReading, type WriteObserver } from "../changes/barrier.ts";
import { MapChanges, SetChanges } from "../changes/collection-changes.ts";
import type { KeyedAccess } from "../changes/keyed-changes.ts";
import { endVirtualOrders, virtualOrderOf } from "../changes/virtual-order.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import { isGenuine } from "../classes/genuine.ts";
import { isRedefined } from "../classes/unusual-objects.ts";
import { shapeIn } from "../objects/mark.ts";
import { isIndex } from "../objects/own-properties.ts";
import { constantShape, type ReferencedConstants } from "../objects/referenced-constants.ts";
import type { ShapeOwner } from "../objects/shapes.ts";
import { KeyOrders } from "./key-orders.ts";
import { minLargeValues, type NewObjects } from "./new-objects.ts";
import { SavedKeys } from "./saved-keys.ts";
import { UndoEntry } from "./undo-entry.ts";

/** If a call removes more elements than this, the array is copied. */
const maxRemovedElements = 256;
/** The array is also copied if its elements move while the running calls have announced more indexes than this. */
const maxAnnouncedIndexes = 256;

type LoggedHeap = ShapeOwner & { readonly constants: ReferencedConstants };

interface OpenSavepoint {
  readonly reentered: object | undefined;
  readonly writeCount: number;
  entries: Map<object, UndoEntry> | undefined;
}

export interface Undone {
  /** False if an object could not be restored. */
  readonly isComplete: boolean;
  /** The turn's records are not rewound yet. */
  readonly entries: readonly UndoEntry[];
  /** Those of them that have put a key back into a Map or Set whose order matters. */
  readonly reordered: readonly UndoEntry[];
}

export class UndoLog implements WriteObserver {
  readonly #heap: LoggedHeap;
  readonly #newObjects: NewObjects;
  readonly #orders: KeyOrders;
  readonly #onFinish: () => void;
  readonly #open: OpenSavepoint[] = [];
  #writeCount = 0;
  /** Grows with the announcements for objects that are neither stored nor watched. Every failed call makes an error, so those do not count. */
  unwatchedCount = 0;

  /** `onFinish` is called at the end of the turn, when all collections are in their true order. */
  constructor(heap: LoggedHeap, newObjects: NewObjects, onFinish: () => void) {
    this.#heap = heap;
    this.#newObjects = newObjects;
    this.#orders = new KeyOrders(heap, newObjects);
    this.#onFinish = onFinish;
  }

  /** Grows with the announcements under savepoints, and goes back with a rollback. */
  get writeCount(): number {
    return this.#writeCount;
  }

  /** The objects that a rollback of the innermost savepoint would restore. */
  get writtenObjects(): object[] {
    return [...(this.#open.at(-1)?.entries?.keys() ?? [])];
  }

  begin(reentered: object | undefined): void {
    this.#open.push({ reentered, writeCount: this.#writeCount, entries: undefined });
  }

  /** Merges the entries of the innermost savepoint into the one around it. Call it after `NewObjects.release`. */
  release(): void {
    const { entries } = this.#endInnermost();
    const outer = this.#open.at(-1);
    if (outer === undefined || entries === undefined) return;
    outer.entries ??= new Map();
    for (const [object, entry] of entries) {
      const earlier = outer.entries.get(object);
      if (earlier !== undefined) earlier.absorb(entry);
      else if (!this.#newObjects.isOfInnermost(object)) outer.entries.set(object, entry);
    }
  }

  /** Undoes the entries of the innermost savepoint. Call it after `NewObjects.rollBack`. */
  rollBack(): Undone {
    const savepoint = this.#endInnermost();
    this.#writeCount = savepoint.writeCount;
    const entries = [...(savepoint.entries?.values() ?? [])].reverse();
    const reordered: UndoEntry[] = [];
    let isComplete = true;
    for (const entry of entries) {
      const isOlder = shapeIn(entry.object) !== undefined || this.#newObjects.has(entry.object);
      assert(isOlder, "a rollback restores only objects that are older than its savepoint");
      if (!entry.undo(this.#orders)) isComplete = false;
      else if (entry.entries !== undefined && this.#orders.restore(entry.entries)) reordered.push(entry);
      if (entry.hasLostRefusal) isComplete = false;
    }
    return { isComplete, entries, reordered };
  }

  #endInnermost(): OpenSavepoint {
    const savepoint = this.#open.pop();
    assert(savepoint !== undefined, "only an open savepoint ends");
    return savepoint;
  }

  /** Lets go of an object that is no longer watched. */
  forget(object: object): void {
    this.#orders.forget(object);
    virtualOrderOf(object)?.applyToTable();
  }

  finish(): void {
    endVirtualOrders();
    forgetRolledBackCopies();
    this.#onFinish();
  }

  isLarge(object: object): boolean {
    if (!this.observes(object)) return false;
    if (Array.isArray(object)) return object.length >= minLargeValues && isPlainArray(object);
    return isDictionary(shapeIn(object)) || (this.#newObjects.sizeOf(object) > 0 && isAssignable(object));
  }

  observes(object: object): boolean {
    const shape = shapeIn(object);
    if (shape === undefined) {
      const isWatched = this.#newObjects.has(object);
      if (!isWatched && !(object instanceof Error)) this.unwatchedCount++;
      return isWatched;
    }
    // The barrier refuses the write.
    if (isReading()) return false;
    if (shape !== constantShape) return shape.heap === this.#heap;
    return this.#newObjects.has(object) || this.#heap.constants.get(object) !== undefined;
  }

  beforeAnything(object: object): void {
    if (!this.observes(object)) return;
    this.#newObjects.slotsOf(object).isWhole = true;
    const image = this.#entryOf(object)?.beforeAnything();
    if (image !== undefined) this.#newObjects.noteSize(object, image.keyCount);
    this.#orders.forgetProperties(object);
    if (Array.isArray(object)) this.#noteMoves(object, 0);
    else if (object instanceof ArrayBuffer && isGenuine(object, "arrayBuffer", undefined))
      this.beforeBytes(object, 0, Infinity);
  }

  beforeKey(object: object, key: unknown, deletes: boolean): void {
    const name = typeof key === "number" ? String(key) : key;
    if (typeof name !== "string" || name === "__proto__") return this.beforeAnything(object);
    if (isPlainArray(object) && isIndex(name)) this.#entryOf(object)?.elements()?.beforeElement(Number(name));
    else if (isPlainObject(object)) this.#beforeProperty(object, name, deletes);
    else if (!deletes && this.isLarge(object) && isStoredField(object, name))
      this.#entryOf(object)?.properties()?.beforeSet(name);
    else return this.beforeAnything(object);
    if (!deletes) this.#newObjects.slotsOf(object).addKey(name);
  }

  #beforeProperty(object: object, name: string, deletes: boolean): void {
    this.#orders.catchUp(object);
    const saved = this.#entryOf(object)?.properties();
    if (deletes && saved?.access.has(name) === true && !isIndex(name)) {
      saved.order ??= this.#orders.capture(saved.access);
      saved.beforeDelete(name);
    } else saved?.beforeSet(name);
    this.#orders.beforeProperty(object, name, deletes);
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

  beforeExactCall(array: unknown[], name: string, args: readonly unknown[]): void {
    // An own method may do anything, and `splice` calls the array's `constructor`.
    if (!isPlainArray(array) || Object.hasOwn(array, name) || Object.hasOwn(array, "constructor"))
      return this.beforeAnything(array);
    this.#newObjects.slotsOf(array).addTail(array.length);
    if (name === "unshift") return this.#beforeSplice(array, 0, 0, args);
    const [first, count] = args as readonly [number, number];
    if (name !== "splice" || !Number.isInteger(first) || !Number.isInteger(count))
      return this.beforeCall(array, name, first);
    const { length } = array;
    const start = first < 0 ? Math.max(0, length + first) : Math.min(first, length);
    this.#beforeSplice(array, start, Math.max(0, Math.min(count, length - start)), args.slice(2));
  }

  #beforeSplice(array: unknown[], start: number, removedCount: number, inserted: readonly unknown[]): void {
    if (removedCount > maxRemovedElements) return this.#beforeAllElements(array);
    const entry = this.#entryOf(array);
    if (entry?.elements()?.isFull === true) entry.beforeAllElements();
    const growth = inserted.length - removedCount;
    for (const value of inserted) this.#newObjects.noteMoved(value);
    this.#beforeMove(array, start, growth);
    entry?.elements()?.beforeSplice(start, removedCount, growth);
  }

  #beforeShift(array: unknown[]): void {
    this.#beforeMove(array, 0, -1);
    this.#entryOf(array)?.elements()?.beforeShift();
  }

  /** Call it before the elements behind `start` move by `distance`. */
  #beforeMove(array: unknown[], start: number, distance: number): void {
    const elements = this.#entryOf(array)?.elements();
    for (const slots of this.#newObjects.allSlotsOf(array)) {
      if ((slots.keys?.size ?? 0) > maxAnnouncedIndexes) return this.#beforeAllElements(array);
      slots.addTail(Math.max(start, slots.tail + distance));
      for (const key of slots.keys ?? []) {
        const index = Number(key);
        // The write may have happened, and its value moves. Or it is late, and hits the element that moves here.
        this.#newObjects.noteMoved(array[index]);
        elements?.beforeElement(index < start ? index : Math.max(start, index - distance));
      }
    }
  }

  #beforeTail(array: unknown[], start: number): void {
    if (array.length - start > maxRemovedElements) return this.#beforeAllElements(array);
    this.#noteMoves(array, start);
    const elements = this.#entryOf(array)?.elements();
    for (let i = start; i < array.length; i++) elements?.beforeElement(i);
  }

  #beforeAllElements(array: unknown[]): void {
    this.#noteMoves(array, 0);
    this.#entryOf(array)?.beforeAllElements();
  }

  #noteMoves(array: unknown[], start: number): void {
    for (const slots of this.#newObjects.allSlotsOf(array)) slots.addTail(start);
  }

  beforeBytes(buffer: object, start: number, end: number): void {
    if (this.observes(buffer)) this.#entryOf(buffer)?.beforeBytes(start, end);
  }

  beforeSet(collection: object, key: unknown): void {
    const virtual = virtualOrderOf(collection);
    if (virtual?.table.has(key) === false) virtual.append(key);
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
    if (this.observes(collection)) {
      this.#savedKeysWithOrder(collection)?.keepAll();
      this.#orders.forget(collection);
      this.#newObjects.slotsOf(collection).hasEntries = true;
    }
    virtualOrderOf(collection)?.beforeUnannouncedInsert();
  }

  #savedKeysWithOrder(collection: object): SavedKeys | undefined {
    const saved = this.#savedKeysOf(collection);
    if (saved === undefined || this.#heap.isUnordered(collection)) return saved;
    saved.order ??= this.#orders.capture(saved.access);
    const { reentered } = this.#open.at(-1)!;
    if (reentered !== undefined) this.#entryOf(collection)!.noteReentered(reentered);
    return saved;
  }

  #savedKeysOf(collection: object): SavedKeys | undefined {
    const entry = this.#entryOf(collection);
    if (entry !== undefined) entry.entries ??= new SavedKeys(accessTo(collection));
    return entry?.entries;
  }

  /** Undefined if no rollback would restore the object. */
  #entryOf(object: object): UndoEntry | undefined {
    const savepoint = this.#open.at(-1);
    if (savepoint === undefined) return undefined;
    this.#writeCount++;
    let entry = savepoint.entries?.get(object);
    if (entry === undefined && !this.#newObjects.isOfInnermost(object)) {
      entry = new UndoEntry(object);
      savepoint.entries ??= new Map();
      savepoint.entries.set(object, entry);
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

/** Whether a write to this name changes only an own property of an instance, which is not volatile. */
function isStoredField(object: object, name: string): boolean {
  const record = classOfInstance(object);
  if (record?.base.kind !== "object" || record.omitted.has(name) || !isAssignable(object)) return false;
  return Object.hasOwn(object, name) || !(name in object);
}

/** Whether assignments and deletes are enough to restore the object's properties. */
function isAssignable(object: object): boolean {
  return Object.isExtensible(object) && !isRedefined(object);
}
