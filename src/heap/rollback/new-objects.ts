/**
 * Finds the objects that the turn has added to the state. They have no marks yet, so the barrier would let writes to
 * them pass. Before a savepoint begins, the slots that were written are searched for such objects, which are *watched*
 * from then on. Objects that only volatile fields or variables hold are not found, and so are not rolled back.
 *
 * The barrier announces `a.b = f()` before `f` runs, and nothing reports the write itself. If `f` makes savepoints, this
 * is a *late write*: it fills a slot that was searched already. So the slots of a call are searched again at each of its
 * savepoints, as far as a budget allows, and when the call ends.
 */
import { builtInOf } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { ArrayChanges } from "../changes/array-changes.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import type { DirtyList } from "../changes/dirty-list.ts";
import { type KeyedAccess, KeyedChanges } from "../changes/keyed-changes.ts";
import { isTracked, track } from "../changes/tracked-collections.ts";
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
  readonly #watched = new Set<object>();
  /** The watched objects in the order in which they were found. */
  readonly #found: object[] = [];
  /** The running calls, the outermost first. */
  readonly #calls: Call[] = [new Call(0)];
  /** The keys of Maps and Sets that were set since the last search. These writes are never late. */
  #setKeys: [KeyedAccess, unknown][] = [];
  #budget = initialBudget;
  #visitedCount = 0;

  constructor(dirty: DirtyList, constants: ReferencedConstants) {
    this.#constants = constants;
    for (let i = 0; i < dirty.count; i++) this.#noteEarlierWrites(dirty.objects[i]!, dirty.befores[i]!);
  }

  /** Takes the writes before the turn's first savepoint from the turn's record of the object. */
  #noteEarlierWrites(object: object, record: object): void {
    const slots = this.slotsOf(object);
    if (record instanceof ArrayChanges && record.whole === undefined) {
      for (const index of record.oldIndexes) slots.addKey(index - record.front.length);
      slots.addTail(Math.min(record.array.length, record.length - record.front.length));
    } else if (record instanceof DictionaryChanges) {
      slots.isWhole = record.whole !== undefined;
      for (const key of record.keys) slots.addKey(key as string);
    } else if (record instanceof KeyedChanges) {
      slots.isWhole = record.own !== undefined;
      slots.hasEntries = record.isIncomplete;
      for (const key of record.keys) this.noteEntry(record, key);
    } else slots.isWhole = true;
  }

  has(object: object): boolean {
    return this.#watched.has(object);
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
    this.#calls.push(new Call(this.#found.length));
  }

  /** A new service is in no table yet. It is older than the savepoints that led back to it, so their rollback leaves it watched. */
  #watchService(service: object): void {
    const first = this.#found.length;
    this.#see(service);
    this.#searchFound(first);
    for (const object of this.#found.splice(first)) for (const call of this.#calls) call.searchedSlots(object).addAll();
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
    const call = this.#calls.pop()!;
    if (!hasReentered) return;
    // The call may have found objects of a caller that has missed them, and whose writes to them are not over.
    const caller = this.#calls.at(-1)!;
    if (!caller.mayHaveMissed) return;
    for (let i = call.foundCount; i < this.#found.length; i++) caller.searchedSlots(this.#found[i]!).addAll();
  }

  /** Call it before a rollback. The objects that were added under the savepoint leave the state, and stay as they are. */
  rollBack(): void {
    for (const object of this.#found.splice(this.#calls.pop()!.foundCount)) this.#watched.delete(object);
    this.#setKeys = [];
  }

  /** Call it after a rollback. Returns whether the state has an object that was not watched when the savepoint began. */
  findMissed(): boolean {
    const first = this.#found.length;
    for (const call of this.#calls) if (call.mayHaveMissed) this.#search(call.searched);
    return this.#found.length > first;
  }

  #searchFresh(call: Call): void {
    this.#search(call.fresh);
    for (const [collection, key] of this.#setKeys) {
      if (!collection.has(key)) continue;
      this.#see(key);
      this.#see(collection.get(key));
    }
    this.#setKeys = [];
  }

  #searchAgain(call: Call): void {
    this.#budget += budgetPerSavepoint;
    call.mayHaveMissed = this.#budget < 0 && call.searched !== undefined;
    if (call.mayHaveMissed) {
      for (const slots of call.recent) this.#search(slots);
      return;
    }
    const before = this.#visitedCount;
    this.#search(call.searched);
    this.#budget -= this.#visitedCount - before + (call.searched?.size ?? 0);
  }

  #search(slotsByObject: SlotsByObject | undefined): void {
    if (slotsByObject !== undefined) for (const slots of slotsByObject.values()) slots.visit(this.#see);
  }

  /** Searches the found objects from this index on, including those that it adds. */
  #searchFound(first: number): void {
    for (let i = first; i < this.#found.length; i++) {
      const object = this.#found[i]!;
      visitOwnValues(object, this.#see);
      visitEntries(object, this.#see);
      const kind = builtInOf(object);
      if (kind !== undefined && isTracked(kind)) track(object, kind);
    }
  }

  readonly #see = (value: unknown): void => {
    this.#visitedCount++;
    if (typeof value !== "object" || value === null || this.#watched.has(value)) return;
    const shape = shapeIn(value);
    if (shape !== undefined && shape !== constantShape) return;
    if (isLeaf(value) || this.#constants.get(value) !== undefined) return;
    this.#watched.add(value);
    this.#found.push(value);
  };
}

/** Whether the heap never looks into the object: a proxy, a ref, or a value of a `persistent` class. */
export function isLeaf(object: object): boolean {
  return isProxy(object) || refAddress(object) !== undefined || codecOf(object) !== undefined;
}

function slotsIn(slotsByObject: SlotsByObject, object: object): WrittenSlots {
  let slots = slotsByObject.get(object);
  if (slots === undefined) {
    slots = new WrittenSlots(object);
    slotsByObject.set(object, slots);
  }
  return slots;
}
