/**
 * Iterators that persist across an await: heap objects with the position of a loop. They exist for arrays, strings,
 * typed arrays, Map, Set and the keys of an object, and for `for await` over any of these. They visit what the
 * language's own iterators would visit, also when the collection changes during the loop. Iterators of the program's
 * own classes are used as they are; the heap refuses one that cannot persist (a generator).
 */
import { touch } from "../heap/changes/barrier.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import { CollectionCursor } from "./collection-cursor.ts";
import { DurablePromise, promiseOf, settle, subscribe, takeError } from "./durable-promise.ts";
import { enqueue, type Waiter } from "./ready-jobs.ts";
import { PromiseInDurableCode } from "./promise-joins.ts";

type Method = "entries" | "keys" | "values";

/** The iterator for arrays and typed arrays. */
class ListCursor {
  readonly list: ArrayLike<unknown> | null;
  readonly method: Method;
  at = 0;

  constructor(list: ArrayLike<unknown>, method: Method) {
    this.list = list;
    this.method = method;
  }

  next(): IteratorResult<unknown, undefined> {
    const { list, at } = this;
    if (list === null || at >= list.length) {
      // A finished iterator stays finished, even if elements are added.
      if (list !== null) (touch(this) as { list: null }).list = null;
      return { done: true, value: undefined };
    }
    touch(this).at = at + 1;
    return { done: false, value: this.method === "values" ? list[at] : this.method === "keys" ? at : [at, list[at]] };
  }
}

/** The iterator for the characters of a string. */
class TextCursor {
  readonly text: string;
  at = 0;

  constructor(text: string) {
    this.text = text;
  }

  next(): IteratorResult<string, undefined> {
    const point = this.text.codePointAt(this.at);
    if (point === undefined) return { done: true, value: undefined };
    const value = this.text.slice(this.at, this.at + (point > 0xffff ? 2 : 1));
    touch(this).at += value.length;
    return { done: false, value };
  }
}

/** The iterator for `for … in`. Keys that are deleted before the loop reaches them are skipped. */
class KeyCursor {
  readonly object: object;
  readonly keys: readonly string[];
  at = 0;

  constructor(object: object, keys: readonly string[]) {
    this.object = object;
    this.keys = keys;
  }

  next(): IteratorResult<string, undefined> {
    let { at } = this;
    while (at < this.keys.length && !(this.keys[at]! in this.object)) at++;
    touch(this).at = at + 1;
    return at < this.keys.length ? { done: false, value: this.keys[at]! } : { done: true, value: undefined };
  }
}

for (const [name, type] of Object.entries({ ListCursor, TextCursor, KeyCursor }))
  registerClass(type, `maceken#${name}`);

const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as Record<Method, unknown>;
const natives: readonly (readonly [prototype: Record<Method, unknown>, isCollection: boolean])[] = [
  [Array.prototype as never, false],
  [typedArray, false],
  [Map.prototype as never, true],
  [Set.prototype as never, true],
];

/**
 * Returns the iterator of a loop. `method`: the loop goes over `iterable.entries()` and the like; "in": over the keys
 * of an object.
 */
export function iterate(iterable: unknown, method?: Method | "in"): Iterator<unknown> {
  if (method === "in") {
    const keys: string[] = [];
    for (const key in iterable as object) keys.push(key);
    return new KeyCursor(Object(iterable) as object, keys);
  }
  if (typeof iterable === "string" && method === undefined) return new TextCursor(iterable);
  if (typeof iterable === "object" && iterable !== null) {
    const make =
      method === undefined
        ? (iterable as Iterable<unknown>)[Symbol.iterator]
        : (iterable as Record<Method, unknown>)[method];
    for (const [prototype, isCollection] of natives) {
      const name = (["values", "entries", "keys"] as const).find((each) => prototype[each] === make);
      if (name === undefined || !Object.prototype.isPrototypeOf.call(prototype, iterable)) continue;
      if (!isCollection) return new ListCursor(iterable as ArrayLike<unknown>, name);
      // The `keys` of a Set is its `values`, which is found first.
      return new CollectionCursor(iterable as Map<unknown, unknown>, name);
    }
  }
  const source = method === undefined ? iterable : (iterable as Record<Method, () => unknown>)[method]();
  const make = (source as Iterable<unknown> | undefined | null)?.[Symbol.iterator];
  if (typeof make !== "function")
    throw new TypeError(
      `${source === null || typeof source !== "object" ? String(source) : "the object"} is not iterable`,
    );
  return make.call(source);
}

/**
 * To be called when a loop is left early. `failed`: it is left because of an error, and a second error from here is
 * ignored.
 */
export function closeIterator(iterator: Iterator<unknown>, failed: boolean): unknown {
  try {
    return iterator.return?.();
  } catch (error) {
    if (failed) return undefined;
    throw error;
  }
}

/** Makes an ordinary iterator usable in `for await`: each value is awaited. */
class AwaitingCursor {
  readonly iterator: Iterator<unknown>;

  constructor(iterator: Iterator<unknown>) {
    this.iterator = iterator;
  }

  next(): DurablePromise {
    return settledBy(() => this.iterator.next());
  }

  return(): DurablePromise {
    if (this.iterator.return !== undefined) return settledBy(() => this.iterator.return!());
    return PromiseInDurableCode.resolve({ done: true, value: undefined });
  }
}

function settledBy(step: () => IteratorResult<unknown>): DurablePromise {
  const result = new DurablePromise(null);
  try {
    const { done = false, value } = step();
    const unwrap = new Unwrap(result, done);
    const promise = promiseOf(value);
    if (promise === undefined) enqueue(unwrap, true, value, null);
    else subscribe(promise, unwrap);
  } catch (error) {
    settle(result, false, error);
  }
  return result;
}

class Unwrap implements Waiter {
  readonly result: DurablePromise;
  readonly done: boolean;

  constructor(result: DurablePromise, done: boolean) {
    this.result = result;
    this.done = done;
  }

  get passesTo(): DurablePromise {
    return this.result;
  }

  settled(ok: boolean, value: unknown, promise: DurablePromise | null): void {
    if (!ok) takeError(promise, this.result);
    settle(this.result, ok, ok ? { done: this.done, value } : value);
  }
}

registerClass(AwaitingCursor, "maceken#AwaitingCursor");
registerClass(Unwrap, "maceken#Unwrap");

export function iterateAsync(iterable: unknown, method?: Method): object {
  if (method !== undefined) return new AwaitingCursor(iterate(iterable, method));
  const make = (iterable as { [Symbol.asyncIterator]?: () => object } | undefined | null)?.[Symbol.asyncIterator];
  return make === undefined || make === null ? new AwaitingCursor(iterate(iterable)) : make.call(iterable);
}
