/**
 * Copies a *plain* value, which is a tree of plain objects, arrays and dates, without making bytes of it. The copy is the one that the
 * message codec would make. Everything else is left to the codec, so it alone handles shared references, cycles and refusals.
 * In `bench tpcc`, copies took 14 % of a transaction through the codec, and take 4 % this way.
 */
import { refAddress } from "../codec/ref-value.ts";
import { isRedefined } from "./classes/unusual-objects.ts";

export const notPlain: unique symbol = Symbol("not plain");

/** The copy is recursive, and the codec is not. */
const maxDepth = 16;
/** Up to this many objects are found faster in an array than in a Set. */
const maxLinearSearch = 32;
/** A longer string is shared, because a second copy of it may not fit into a heap that is nearly full. */
export const maxCopiedLength = 1024 * 1024;
/** From this length on, the engine makes a slice of a string as a view, which keeps the whole string in memory. */
const minSliceLength = 13;
const bytesPerValue = 4;

type Properties = Record<string, unknown>;

/** Make one for each value. Its methods return `notPlain` where the codec has to make the copy. */
export class PlainCopy {
  /** About how many bytes the codec would have written. */
  length = 0;
  #seen: object[] | Set<object> | undefined;

  copy(value: unknown, depth = 0): unknown {
    this.length += bytesPerValue + (typeof value === "string" ? value.length : 0);
    if (typeof value === "string") return copyText(value);
    if (typeof value === "function" || typeof value === "symbol") return notPlain;
    if (typeof value !== "object" || value === null) return value;
    // Reading a proxy or a getter would run code of the program, which the codec would then run again.
    if (isRedefined(value)) return refAddress(value) === undefined ? notPlain : value;
    if (depth === maxDepth || !this.#isFirstSight(value)) return notPlain;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Object.prototype) return this.#copyProperties(value as Properties, depth + 1);
    if (prototype === Array.prototype && hasOnlyElements(value)) return this.copyElements(value, depth + 1);
    return prototype === Date.prototype ? new Date((value as Date).getTime()) : notPlain;
  }

  /** The array must have no named properties, like the list of a rest parameter. */
  copyElements(array: readonly unknown[], depth = 0): unknown[] | typeof notPlain {
    const copy = [...array];
    for (let i = 0; i < copy.length; i++) {
      if (copy[i] === undefined && !(i in array)) return notPlain;
      const element = this.copy(copy[i], depth);
      if (element === notPlain) return notPlain;
      copy[i] = element;
    }
    return copy;
  }

  #copyProperties(object: Properties, depth: number): Properties | typeof notPlain {
    if (Object.getOwnPropertySymbols(object).length > 0) return notPlain;
    const copy: Properties = {};
    for (const name of Object.keys(object)) {
      const value = name === "__proto__" ? notPlain : this.copy(object[name], depth);
      if (value === notPlain) return notPlain;
      copy[name] = value;
      this.length += name.length;
    }
    return copy;
  }

  #isFirstSight(object: object): boolean {
    const seen = this.#seen;
    if (seen === undefined) this.#seen = [object];
    else if (Array.isArray(seen) ? seen.includes(object) : seen.has(object)) return false;
    else if (!Array.isArray(seen)) seen.add(object);
    else if (seen.push(object) > maxLinearSearch) this.#seen = new Set(seen);
    return true;
  }
}

/** A hole can make up for a named property, so the caller has to look for holes. The frozen strings of a template have a hidden property. */
function hasOnlyElements(value: object): value is unknown[] {
  return Array.isArray(value) && Object.isExtensible(value) && Object.values(value).length === value.length;
}

/** Joining makes a flat string, so a key that stores a word of a large document does not keep the document. */
function copyText(text: string): string {
  return text.length < minSliceLength || text.length > maxCopiedLength ? text : [text[0], text.slice(1)].join("");
}
