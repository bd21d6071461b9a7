/** The properties and elements of one object into which one call may have put new objects (new-objects.ts). */
import { ArrayChanges } from "../changes/array-changes.ts";
import { DictionaryChanges } from "../changes/dictionary-changes.ts";
import { KeyedChanges } from "../changes/keyed-changes.ts";
import { isGenuine } from "../classes/genuine.ts";
import { isRedefined } from "../classes/unusual-objects.ts";
import { visitOwnValues } from "./own-image.ts";

type Visit = (value: unknown) => void;

/** A longer end of an array may be mostly holes, so the array is visited by its keys. */
const maxTailLength = 2 ** 24;

export class WrittenSlots {
  readonly object: object;
  /** Whether any property, element or private field may have been written. */
  isWhole = false;
  /** Whether any entry of a Map or Set may have been written. */
  hasEntries = false;
  keys: Set<string | number> | undefined;
  /** The elements of an array from this index on may have been written. */
  tail = Infinity;

  constructor(object: object) {
    this.object = object;
  }

  addAll(): void {
    this.isWhole = true;
    this.hasEntries = this.object instanceof Map || this.object instanceof Set;
  }

  addKey(key: string | number): void {
    this.keys ??= new Set();
    this.keys.add(key);
  }

  addTail(start: number): void {
    this.tail = Math.min(this.tail, Math.max(0, start));
  }

  add({ isWhole, hasEntries, keys, tail }: WrittenSlots): void {
    this.isWhole ||= isWhole;
    this.hasEntries ||= hasEntries;
    this.addTail(tail);
    if (keys !== undefined) for (const key of keys) this.addKey(key);
  }

  /** Adds the slots that the turn's record of the object shows as written, except single entries of a Map or Set. */
  addRecorded(record: object): void {
    if (record instanceof ArrayChanges && record.whole === undefined) {
      for (const index of record.oldIndexes) this.addKey(index - record.front.length);
      this.addTail(Math.min(record.array.length, record.length - record.front.length));
    } else if (record instanceof DictionaryChanges) {
      this.isWhole = record.whole !== undefined;
      for (const key of record.keys) this.addKey(key as string);
    } else if (record instanceof KeyedChanges) {
      this.isWhole = record.own !== undefined;
      this.hasEntries = record.isIncomplete;
    } else this.isWhole = true;
  }

  visit(visit: Visit): void {
    const { object, keys, tail } = this;
    if (this.hasEntries) visitEntries(object, visit);
    const length = Array.isArray(object) ? object.length : 0;
    if (this.isWhole || length - tail > maxTailLength) return visitOwnValues(object, visit);
    if (keys !== undefined) for (const key of keys) visit(Object.getOwnPropertyDescriptor(object, key)?.value);
    if (tail < length && isRedefined(object)) return visitOwnValues(object, visit);
    for (let i = tail; i < length; i++) visit((object as unknown[])[i]);
  }
}

/** Calls `visit` with the keys and values of a Map or Set. Does nothing for other objects. */
export function visitEntries(object: object, visit: Visit): void {
  if (object instanceof Set && isGenuine(object, "set", undefined)) Set.prototype.forEach.call(object, visit);
  if (!(object instanceof Map) || !isGenuine(object, "map", undefined)) return;
  Map.prototype.forEach.call(object, (value, key) => {
    visit(key);
    visit(value);
  });
}
