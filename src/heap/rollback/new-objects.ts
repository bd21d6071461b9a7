/**
 * Finds the objects that the turn has added to the state. They have no marks yet, so the barrier would let writes to
 * them pass. Before a savepoint begins, the slots that were written are searched for such objects, which are *watched*
 * from then on. Objects that only volatile fields or variables hold are not found, and so are not rolled back.
 *
 * The barrier announces `a.b = f()` before `f` runs, and nothing reports the write itself. If `f` makes savepoints, this
 * is a *late write*: it fills a slot that was searched already. So the slots of a call are searched again at each of its
 * savepoints, as far as a budget allows, and when the call ends.
 *
 * A loop may replace a large object at each call. So the watched objects that have left the state again are dropped
 * from time to time, by mark and sweep. Weak references would not do: the engine keeps their targets until the turn ends.
 */
import { assert } from "../../base/assert.ts";
import { builtInOf } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import type { DirtyList } from "../changes/dirty-list.ts";
import { type KeyedAccess, KeyedChanges } from "../changes/keyed-changes.ts";
import { isTracked, track } from "../changes/tracked-collections.ts";
import { isGenuine } from "../classes/genuine.ts";
import { isProxy } from "../classes/unusual-objects.ts";
import { shapeIn } from "../objects/mark.ts";
import { constantShape, type ReferencedConstants } from "../objects/referenced-constants.ts";
import { visitOwnValues } from "./own-image.ts";
import { visitEntries, WrittenSlots } from "./written-slots.ts";

/** How many values a turn may search again for late writes, and how many more for each savepoint. */
const initialBudget = 10_000;
const budgetPerSavepoint = 64;
/** Beyond the budget, a slot is searched at this many savepoints after its announcement. */
const recentSearches = 4;
/** When those searches have visited this many values in huge objects, they leave out such objects. */
const maxRecentValues = 200_000;
const minHugeSize = 1_000;
/** How many rollbacks of a turn complete the search without a sign of a miss. */
const maxPlainSearches = 50;
/** From this many values on, an object is worth keeping key by key. */
export const minLargeValues = 64;

/** A sweep is due when the objects that were found since the last one take this much, and more than the last one has visited. */
const minSweepBytes = 4 * 2 ** 20;
const bytesPerValue = 8;
/** With what it takes to watch it. */
const bytesPerObject = 256;

type SlotsByObject = Map<object, WrittenSlots>;

/** The writes of the turn's handler, or of the code under one savepoint, without those under further savepoints. */
class Call {
  /** How many objects had been found when the call began. */
  readonly foundCount: number;
  /** The slots that were announced since the last search. */
  fresh: SlotsByObject | undefined;
  /** The slots that were searched at least once. */
  searched: SlotsByObject | undefined;
  /** The fresh slots of the latest searches. */
  readonly recent: (SlotsByObject | undefined)[] = [];
  /** Whether the last search has left out slots. */
  mayHaveMissed = false;
  /** About how much memory the objects take that the call and its released calls have found: in all, and until its last sweep. */
  foundBytes = 0;
  sweptBytes = 0;

  constructor(foundCount: number) {
    this.foundCount = foundCount;
  }

  freshSlots(object: object): WrittenSlots {
    this.fresh ??= new Map();
    return slotsIn(this.fresh, object);
  }

  searchedSlots(object: object): WrittenSlots {
    this.searched ??= new Map();
    return slotsIn(this.searched, object);
  }
}

export class NewObjects {
  readonly #constants: ReferencedConstants;
  readonly #dirty: DirtyList;
  readonly #onDrop: (object: object) => void;
  /** The watched objects with their indexes in `#found`, or -1 for those in `#roots`. */
  readonly #watched = new Map<object, number>();
  /** The watched objects in the order in which they were found. */
  readonly #found: object[] = [];
  /** The objects of new services and upgraded keys. They may hold new objects without being dirty. */
  readonly #roots: object[] = [];
  /** The running calls, the outermost first. */
  readonly #calls: Call[] = [new Call(0)];
  /** The keys of Maps and Sets that were set since the last search. These writes are never late. */
  #setKeys: [KeyedAccess, unknown][] = [];
  /** The elements that were inserted into arrays, or moved out of their slots, since the last search. */
  #movedValues: unknown[] = [];
  /** How many values the large objects had when they were last searched or copied whole. */
  #sizes: WeakMap<object, number> | undefined;
  #budget = initialBudget;
  #recentBudget = maxRecentValues;
  #plainSearches = 0;
  #visitedCount = 0;
  #visitedChars = 0;
  #bytesPerSweep = minSweepBytes;

  /** `onDrop` is called with each object that is no longer watched. */
  constructor(dirty: DirtyList, constants: ReferencedConstants, onDrop: (object: object) => void) {
    this.#constants = constants;
    this.#dirty = dirty;
    this.#onDrop = onDrop;
    for (let i = 0; i < dirty.count; i++) {
      const record = dirty.befores[i]!;
      this.slotsOf(dirty.objects[i]!).addRecorded(record);
      if (isOfEntries(record)) for (const key of record.keys) this.noteEntry(record, key);
    }
  }

  has(object: object): boolean {
    return this.#watched.has(object);
  }

  /** Whether the object has entered the state under the innermost savepoint, whose rollback so leaves it as it is. */
  isOfInnermost(object: object): boolean {
    return shapeIn(object) === undefined && (this.#watched.get(object) ?? Infinity) >= this.#calls.at(-1)!.foundCount;
  }

  /** Returns 0 unless the object is known to be large. */
  sizeOf(object: object): number {
    return this.#sizes?.get(object) ?? 0;
  }

  noteSize(object: object, valueCount: number): void {
    if (valueCount < minLargeValues) return;
    this.#sizes ??= new WeakMap();
    this.#sizes.set(object, valueCount);
  }

  noteUpgraded(object: object): void {
    this.slotsOf(object).addAll();
    this.#roots.push(object);
  }

  noteMoved(value: unknown): void {
    if (typeof value === "object") this.#movedValues.push(value);
  }

  /** The caller adds the slots that the innermost call announces. */
  slotsOf(object: object): WrittenSlots {
    return this.#calls.at(-1)!.freshSlots(object);
  }

  noteEntry(collection: KeyedAccess, key: unknown): void {
    this.#setKeys.push([collection, key]);
  }

  /** The slots that any running call has announced in the object. Writes to them may be still to come. */
  allSlotsOf(object: object): WrittenSlots[] {
    const all: WrittenSlots[] = [];
    for (const { fresh, searched } of this.#calls)
      for (const slots of [fresh?.get(object), searched?.get(object)]) if (slots !== undefined) all.push(slots);
    return all;
  }

  /** Call it when a savepoint begins. */
  begin(reentered: object | undefined): void {
    const call = this.#calls.at(-1)!;
    const first = this.#found.length;
    this.#searchFresh(call);
    this.#searchAgain(call);
    this.#searchFound(first);
    // A write to these objects may have begun while they were not watched. In `set.add(f())`, it is never announced.
    for (let i = first; i < this.#found.length; i++) call.freshSlots(this.#found[i]!).addAll();
    for (const slots of call.fresh?.values() ?? []) call.searchedSlots(slots.object).add(slots);
    call.recent.push(call.fresh);
    if (call.recent.length === recentSearches) call.recent.shift();
    call.fresh = undefined;
    if (reentered !== undefined) this.#watchService(reentered);
    if (call.foundBytes - call.sweptBytes > this.#bytesPerSweep) this.#sweep(call);
    this.#calls.push(new Call(this.#found.length));
  }

  /** A new service is in no table yet. It is older than the savepoints that led back to it, so their rollback leaves it watched. */
  #watchService(service: object): void {
    const first = this.#found.length;
    this.#see(service);
    this.#searchFound(first);
    for (const object of this.#found.splice(first)) {
      this.#watched.set(object, -1);
      this.#roots.push(object);
      for (const call of this.#calls) call.searchedSlots(object).addAll();
    }
  }

  /** Drops the unreachable objects of the innermost call. No rollback can bring these back, unlike those of its callers. */
  #sweep(call: Call): void {
    call.sweptBytes = call.foundBytes;
    const reached = this.#mark(call.foundCount);
    for (const object of this.#found.splice(call.foundCount)) {
      if (reached.has(object)) this.#watch(object);
      else {
        this.#drop(object);
        for (const slots of [call.searched, ...call.recent]) slots?.delete(object);
      }
    }
  }

  /** Returns the watched objects that the state reaches, or one of the first `keptCount` found objects. */
  #mark(keptCount: number): ReadonlySet<object> {
    const kept = this.#found.filter((object, index) => index < keptCount || shapeIn(object) !== undefined);
    const reached = new Set([...this.#roots, ...kept]);
    let valueCount = 0;
    const reach = (value: unknown): void => {
      valueCount++;
      if (typeof value === "object" && value !== null && this.#watched.has(value)) reached.add(value);
    };
    const { count, objects, befores } = this.#dirty;
    for (let i = 0; i < count; i++) {
      const record = befores[i]!;
      const slots = new WrittenSlots(objects[i]!);
      slots.addRecorded(record);
      slots.visit(reach);
      if (isOfEntries(record)) for (const key of record.keys) visitEntry(record, key, reach);
    }
    // The loop also visits the objects that it adds.
    for (const object of reached) {
      visitOwnValues(object, reach);
      visitEntries(object, reach);
    }
    this.#bytesPerSweep = Math.max(minSweepBytes, valueCount * bytesPerValue + (reached.size + count) * bytesPerObject);
    return reached;
  }

  #watch(object: object): void {
    this.#watched.set(object, this.#found.length);
    this.#found.push(object);
  }

  #drop(object: object): void {
    this.#watched.delete(object);
    this.#onDrop(object);
  }

  #endCall(): Call {
    assert(this.#calls.length > 1, "the turn's handler outlives every savepoint");
    const call = this.#calls.pop()!;
    assert(
      call.foundCount <= this.#found.length,
      "objects that are older than a savepoint stay watched while it is open",
    );
    return call;
  }

  /** Finds the remaining objects of the innermost call, when no late write of it can follow. */
  finishWrites(): void {
    const call = this.#calls.at(-1)!;
    const first = this.#found.length;
    this.#searchFresh(call);
    this.#search(call.searched);
    this.#searchFound(first);
    call.fresh = undefined;
    call.searched = undefined;
  }

  /** Call it when a savepoint is released. `hasReentered`: whether it has called back into a running key. */
  release(hasReentered: boolean): void {
    this.finishWrites();
    const call = this.#endCall();
    const caller = this.#calls.at(-1)!;
    caller.foundBytes += call.foundBytes;
    // The call may have found objects of a caller that has missed them, and whose writes to them are not over.
    if (!hasReentered || !caller.mayHaveMissed) return;
    for (let i = call.foundCount; i < this.#found.length; i++) caller.searchedSlots(this.#found[i]!).addAll();
  }

  /** Call it before a rollback. The objects that were added under the savepoint leave the state, and stay as they are. */
  rollBack(): void {
    for (const object of this.#found.splice(this.#endCall().foundCount)) this.#drop(object);
    this.#movedValues = [];
    this.#setKeys = [];
  }

  /**
   * Call it after a rollback. Returns whether the state has an object that was not watched when the savepoint began.
   * `isSuspect`: the call has written to an unwatched object, or called back. Other calls can only have changed an
   * unwatched Map or Set, which announces nothing, and share a budget.
   */
  findMissed(isSuspect: boolean): boolean {
    const calls = this.#calls.filter(({ mayHaveMissed }) => mayHaveMissed);
    if (calls.length === 0 || (!isSuspect && ++this.#plainSearches > maxPlainSearches)) return false;
    const first = this.#found.length;
    for (const call of calls) this.#search(call.searched);
    return this.#found.length > first;
  }

  #searchFresh(call: Call): void {
    this.#search(call.fresh);
    for (const [collection, key] of this.#setKeys) visitEntry(collection, key, this.#see);
    for (const value of this.#movedValues) this.#see(value);
    this.#movedValues = [];
    this.#setKeys = [];
  }

  #searchAgain(call: Call): void {
    this.#budget += budgetPerSavepoint;
    call.mayHaveMissed = this.#budget < 0 && call.searched !== undefined;
    if (call.mayHaveMissed) {
      for (const recent of call.recent) for (const slots of recent?.values() ?? []) this.#searchRecent(slots);
      return;
    }
    const before = this.#visitedCount;
    this.#search(call.searched);
    this.#budget -= this.#visitedCount - before + (call.searched?.size ?? 0);
  }

  #searchRecent(slots: WrittenSlots): void {
    const size = slots.isWhole ? this.sizeOf(slots.object) : 0;
    if (size >= minHugeSize) {
      if (this.#recentBudget < 0) return;
      this.#recentBudget -= size;
    }
    slots.visit(this.#see);
  }

  #search(slotsByObject: SlotsByObject | undefined): void {
    if (slotsByObject === undefined) return;
    for (const slots of slotsByObject.values()) {
      const before = this.#visitedCount;
      slots.visit(this.#see);
      if (slots.isWhole) this.noteSize(slots.object, this.#visitedCount - before);
    }
  }

  /** Searches the found objects from this index on, including those that it adds. */
  #searchFound(first: number): void {
    for (let i = first; i < this.#found.length; i++) {
      const object = this.#found[i]!;
      const before = this.#visitedCount;
      this.#visitedChars = 0;
      visitOwnValues(object, this.#see);
      visitEntries(object, this.#see);
      const size = this.#visitedCount - before;
      this.noteSize(object, size);
      this.#calls.at(-1)!.foundBytes +=
        bytesPerObject + size * bytesPerValue + this.#visitedChars + bufferBytes(object);
      const kind = builtInOf(object);
      if (kind !== undefined && isTracked(kind)) track(object, kind);
    }
  }

  readonly #see = (value: unknown): void => {
    this.#visitedCount++;
    if (typeof value === "string") this.#visitedChars += value.length;
    if (typeof value !== "object" || value === null || this.#watched.has(value)) return;
    const shape = shapeIn(value);
    if (shape !== undefined && shape !== constantShape) return;
    if (isLeaf(value) || this.#constants.get(value) !== undefined) return;
    this.#watch(value);
  };
}

/** Whether the heap never looks into the object: a proxy, a ref, or a value of a `persistent` class. */
export function isLeaf(object: object): boolean {
  return isProxy(object) || refAddress(object) !== undefined || codecOf(object) !== undefined;
}

/** Whether this is the turn's record of a Map or Set. */
function isOfEntries(record: object): record is KeyedChanges {
  return record instanceof KeyedChanges && !(record instanceof DictionaryChanges);
}

function visitEntry(collection: KeyedAccess, key: unknown, visit: (value: unknown) => void): void {
  if (!collection.has(key)) return;
  visit(key);
  visit(collection.get(key));
}

function bufferBytes(object: object): number {
  return object instanceof ArrayBuffer && isGenuine(object, "arrayBuffer", undefined) ? object.byteLength : 0;
}

function slotsIn(slotsByObject: SlotsByObject, object: object): WrittenSlots {
  let slots = slotsByObject.get(object);
  if (slots === undefined) {
    slots = new WrittenSlots(object);
    slotsByObject.set(object, slots);
  }
  return slots;
}
