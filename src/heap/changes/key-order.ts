/**
 * The order of the keys of one large Map, Set or dictionary, kept beside it after a key was deleted from it. Undoing a
 * delete must put the key back in its old position (K1), and the engine does not say where that is. The order is a list
 * of keys as they were inserted. If a key occurs twice, its last position counts. Deleted keys stay in the list until
 * it is rebuilt. So an insert or a delete costs the same at any size; only an undone delete walks the list. Values are
 * not kept here.
 */

/** For collections up to this size, the order is listed when a turn deletes from them, and forgotten after the turn. */
export const maxSmallCollectionSize = 32;

export class KeyOrder {
  keys: unknown[];
  /** How many entries of `keys` are stale, because their key was deleted or inserted again. */
  stale = 0;

  constructor(keys: unknown[]) {
    this.keys = keys;
  }

  /** Returns the keys among the first `length` for which `has` returns true, in their order. */
  sequence(length: number, has: (key: unknown) => boolean): unknown[] {
    const seen = new Set<unknown>();
    const found: unknown[] = [];
    for (let i = length - 1; i >= 0; i--) {
      const key = this.keys[i];
      if (seen.has(key)) continue;
      seen.add(key);
      if (has(key)) found.push(key);
    }
    return found.reverse();
  }

  /** Returns where the shortest end of the first `length` keys begins that has all `wanted` ones. */
  startOfSuffix(wanted: readonly unknown[], length: number): number {
    const missing = new Set(wanted);
    let start = length;
    while (start > 0 && missing.size > 0) {
      start--;
      missing.delete(this.keys[start]);
    }
    return start;
  }
}

const retained = new WeakMap<object, KeyOrder>();
let anyRetained = false;

export function retainedOrder(collection: object): KeyOrder | undefined {
  return anyRetained ? retained.get(collection) : undefined;
}

export function retainOrder(collection: object, order: KeyOrder): void {
  anyRetained = true;
  retained.set(collection, order);
}

/**
 * Call it when the collection changed without being tracked or is small again. Its order is listed again when it is
 * needed.
 */
export function forgetOrder(collection: object): void {
  if (anyRetained) retained.delete(collection);
}
