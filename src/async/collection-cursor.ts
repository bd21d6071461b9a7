/**
 * The position of a loop over a Map or Set: behind the key that it visited last. When that key is deleted, the cursor
 * moves back to the key before it. Keys that are deleted before the loop reaches them are not visited; added keys come
 * last, also one that was deleted and added again. Between turns of one process the engine's own iterator continues.
 * After a restart or an undone turn, the position is found by walking up to it.
 */
import { touch, undoCount } from "../heap/changes/barrier.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import { isSameKey } from "../heap/changes/keyed-changes.ts";
import { onDelete, track } from "../heap/changes/tracked-collections.ts";

type Collection = Map<unknown, unknown> | Set<unknown>;

/** The loops over each collection. This table keeps neither loops nor collections alive. */
const cursors = new WeakMap<Collection, Set<WeakRef<CollectionCursor>>>();

export class CollectionCursor {
  collection: Collection | null;
  readonly method: "entries" | "keys" | "values";
  /** Whether `last` is valid. False before the first key, and when all visited keys are deleted. */
  isBehind = false;
  last: unknown = undefined;
  /** The engine's iterator at this position. The field is volatile, and is recreated when it is missing. */
  place: { readonly keys: Iterator<unknown>; readonly undone: number } | null = null;

  constructor(collection: Collection, method: "entries" | "keys" | "values") {
    this.collection = collection;
    this.method = method;
    // Deletions are noticed by tracking methods, which a new collection does not have yet.
    track(collection, collection instanceof Map ? "map" : "set");
    watch(this);
  }

  next(): IteratorResult<unknown, undefined> {
    const { collection } = this;
    if (collection === null) return { done: true, value: undefined };
    if (this.place === null || this.place.undone !== undoCount())
      this.place = { keys: keysBehind(this, collection), undone: undoCount() };
    const { done, value: key } = this.place.keys.next();
    const written = touch(this);
    if (done === true) {
      written.collection = null;
      written.last = undefined;
      return { done: true, value: undefined };
    }
    written.isBehind = true;
    written.last = key;
    if (this.method === "keys" || (this.method === "values" && collection instanceof Set))
      return { done: false, value: key };
    const value = collection instanceof Map ? collection.get(key) : key;
    return { done: false, value: this.method === "entries" ? [key, value] : value };
  }

  /** Called before `key` is deleted, or before everything is deleted (`isOne` is false). */
  beforeDelete(collection: Collection, isOne: boolean, key: unknown): void {
    if (this.collection !== collection || !this.isBehind || (isOne && !isSameKey(key, this.last))) return;
    let before: unknown;
    let isBehind = false;
    if (isOne) {
      for (const each of collection.keys()) {
        if (isSameKey(each, key)) break;
        before = each;
        isBehind = true;
      }
    }
    const written = touch(this);
    written.last = before;
    written.isBehind = isBehind;
  }
}

function keysBehind({ isBehind, last }: CollectionCursor, collection: Collection): Iterator<unknown> {
  const keys = collection.keys();
  if (isBehind)
    for (let { done, value } = keys.next(); done !== true && !isSameKey(value, last);) ({ done, value } = keys.next());
  return keys;
}

function watch(cursor: CollectionCursor): null {
  const { collection } = cursor;
  if (collection === null) return null;
  cursors.getOrInsertComputed(collection, () => new Set()).add(new WeakRef(cursor));
  return null;
}

/** For the model checker, which puts a collection into other states: no loop is over it until one is loaded again. */
export function forgetLoops(collection: object): void {
  cursors.delete(collection as Collection);
}

onDelete((collection, isOne, key) => {
  const known = cursors.get(collection);
  if (known === undefined) return;
  for (const reference of known) {
    const cursor = reference.deref();
    if (cursor === undefined || cursor.collection === null) known.delete(reference);
    else cursor.beforeDelete(collection, isOne, key);
  }
});

// The volatile field is initialised at each start. That is when a loop that was loaded is registered with its
// collection.
registerClass(CollectionCursor, "maceken#CollectionCursor", {
  literalVolatiles: true,
  volatiles: {
    place(this: object) {
      return watch(this as CollectionCursor);
    },
  },
});
