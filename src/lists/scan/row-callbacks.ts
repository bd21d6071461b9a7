/**
 * The callbacks of one call of a selection. Where the compiler has found that they depend only on the row and on values that they capture
 * (compile/lists/callback-stamps.ts), they have a *key*, under which the index keeps their results.
 */
import { refAddress } from "../../codec/ref-value.ts";

export interface RowOutcome {
  /** The result of `by`. */
  readonly label: unknown;
  readonly summand: number;
}

/** Each function reads one thing from outside of the callback. */
interface CallbackStamp {
  readonly helpers: readonly (() => unknown)[];
  readonly values: readonly (() => unknown)[];
}

/** This bounds the time that a call spends on its key. */
const maxKeyLength = 100_000;
const collections: readonly unknown[] = [Set.prototype, Map.prototype];

export class RowCallbacks {
  /** Undefined for a row that `where` rejects. */
  readonly evaluate: (value: unknown) => RowOutcome | undefined;
  readonly #given: readonly unknown[];
  #key: string | undefined | null = null;

  /** `given`: the functions that `evaluate` calls, with undefined for each that the program has left out. */
  constructor(given: readonly unknown[], evaluate: RowCallbacks["evaluate"]) {
    this.#given = given;
    this.evaluate = evaluate;
  }

  /** Callbacks with equal keys have equal results for every row. Undefined if that is unknown. */
  get key(): string | undefined {
    if (this.#key === null) this.#key = keyOf(this.#given);
    return this.#key;
  }
}

function keyOf(callbacks: readonly unknown[]): string | undefined {
  const key = new Description();
  for (const callback of callbacks) {
    if (!key.add(String(callback))) return undefined;
    if (callback === undefined) continue;
    const stamp = Reflect.get(callback as object, "__macekenReads") as CallbackStamp | undefined;
    if (stamp === undefined) return undefined;
    if (!stamp.helpers.every((helper) => key.add(String(helper())))) return undefined;
    if (!stamp.values.every((read) => key.add(tryRead(read)))) return undefined;
  }
  return key.text;
}

const unreadable = Symbol("unreadable");

/** A callback may read `filter.min` only if there is a filter. */
function tryRead(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return unreadable;
  }
}

/** A text that differs for all different plain data. */
class Description {
  text = "";
  readonly #numbers = new Map<object, number>();

  /** Returns false for a value that is no plain data, and when the text gets too long. */
  add(value: unknown): boolean {
    if (typeof value === "function" || (typeof value === "symbol" && value !== unreadable)) return false;
    if (typeof value === "object" && value !== null) return this.#addObject(value);
    const text = Object.is(value, -0) ? "-0" : String(value);
    return this.#append(`${typeof value}${text.length}:${text}`);
  }

  #addObject(value: object): boolean {
    const number = this.#numbers.get(value);
    if (number !== undefined) return this.#append(`#${number};`);
    this.#numbers.set(value, this.#numbers.size);
    if (refAddress(value) !== undefined) return false;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Date.prototype) return this.#append(`Date${(value as Date).getTime()};`);
    // The flags g and y give an expression a state.
    if (value instanceof RegExp) return !value.global && !value.sticky && this.#append("/") && this.add(String(value));
    if (prototype === Array.prototype || collections.includes(prototype)) {
      this.#append(`${collections.indexOf(prototype)}[`);
      for (const member of value as Iterable<unknown>) if (!this.add(member)) return false;
      return this.#append("]");
    }
    if (prototype !== Object.prototype && prototype !== null) return false;
    this.#append("{");
    for (const name in value) if (!this.add(name) || !this.add(Reflect.get(value, name))) return false;
    return this.#append("}");
  }

  #append(text: string): boolean {
    this.text += text;
    return this.text.length <= maxKeyLength && this.#numbers.size <= 1_000;
  }
}
