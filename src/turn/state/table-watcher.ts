/**
 * Keeps indexes in memory in step with tables of the state. The heap knows which entries of a Map or Set a turn has changed, so
 * code that writes to a table needs to know of no index. An index changes only after a commit, so it needs no undo.
 */
import { assert } from "../../base/assert.ts";
import { KeyedChanges, type KeyedOperation, operation } from "../../heap/changes/keyed-changes.ts";
import type { Heap } from "../../heap/heap.ts";
import { isPersistent } from "../../heap/objects/mark.ts";

export type WatchedTable<K, V> = ReadonlyMap<K, V> | ReadonlySet<K & V>;

export interface TableIndex<K, V> {
  /** Gets an entry that the index already has only if `watch` has seen the changes of an open turn. */
  add(key: K, value: V): void;
  /** May be called for an entry that the index never had. */
  remove(key: K, value: V): void;
  /** Takes the place of `add` for the entries that a table has when it is first watched. */
  fill?(table: WatchedTable<K, V>): void;
  /**
   * For an index that only counts keys, and ignores their values. It never gets `add` for a key that it has, or `remove` for one
   * that it lacks, so it need not remember them. That saves 7 % of a write that moves three rows of a sleeping key.
   */
  readonly countsKeys?: true;
}

/** The changes of one table in one turn. */
interface Changed {
  readonly table: WatchedTable<unknown, unknown>;
  readonly index: TableIndex<unknown, unknown>;
  readonly operations: readonly KeyedOperation[];
  readonly keys: readonly unknown[];
  readonly oldValues: readonly unknown[];
}

/** The entries that a loaded turn has set or deleted. */
export class LoadedChanges {
  /** For each table, its changed keys with their values before the turn. A new key has undefined. */
  readonly byTable = new Map<WatchedTable<unknown, unknown>, Map<unknown, unknown>>();

  /** Call it before the entry changes. */
  note(table: WatchedTable<unknown, unknown>, key: unknown): void {
    const before = this.byTable.getOrInsertComputed(table, () => new Map());
    if (!before.has(key)) before.set(key, entryIn(table, key));
  }

  of<K, V>(table: WatchedTable<K, V> | undefined): Iterable<[key: K, before: V | undefined]> {
    return ((table && this.byTable.get(table)) ?? []) as Iterable<[K, V | undefined]>;
  }
}

/** The value under a key. In a Set, that is the key itself. */
export function entryIn<K, V>(table: WatchedTable<K, V> | undefined, key: K): V | undefined {
  if (table instanceof Set) return table.has(key) ? (key as K & V) : undefined;
  return (table as ReadonlyMap<K, V> | undefined)?.get(key);
}

export class TableWatcher {
  readonly #heap: Heap;
  readonly #indexes = new WeakMap<object, TableIndex<unknown, unknown>>();
  #changed: readonly Changed[] = [];

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  indexOf(table: object): TableIndex<unknown, unknown> | undefined {
    return this.#indexes.get(table);
  }

  /** Fills the index with the table's entries, and keeps it in step if the table is stored already. */
  watch<K, V>(table: WatchedTable<K, V>, index: TableIndex<K, V>): void {
    if (index.fill !== undefined) index.fill(table);
    else for (const [key, value] of table.entries()) index.add(key, value);
    if (!isPersistent(table)) return;
    this.#indexes.set(table, index as TableIndex<unknown, unknown>);
    const isUnchanged = (): boolean => this.#collect().every((changed) => changed.table !== table);
    assert(index.countsKeys !== true || isUnchanged(), "no change of an open turn is counted twice");
    // Readers use the index, so the order of the table does not matter, and undoing a delete is cheap.
    this.#heap.declareUnordered(table);
  }

  /** The keys that the open turn has set or deleted in the table. */
  changedKeys<K>(table: WatchedTable<K, unknown>): Iterable<K> {
    if (!isPersistent(table)) return table.keys();
    return (this.#collect().find((changed) => changed.table === table)?.keys ?? []) as readonly K[];
  }

  /** Call it right before a commit, which forgets the changes. */
  willCommit(): void {
    this.#changed = this.#collect();
  }

  didCommit(): void {
    for (const { table, index, operations, keys, oldValues } of this.#changed) {
      if (index.countsKeys === true) {
        countChanges(index, operations, keys);
        continue;
      }
      const isSet = table instanceof Set;
      // The heap has a symbol in place of the old value of a new key.
      for (let i = 0; i < keys.length; i++)
        if (typeof oldValues[i] !== "symbol") index.remove(keys[i], isSet ? keys[i] : oldValues[i]);
      for (const key of keys.length > 1 ? new Set(keys) : keys)
        if (table.has(key)) index.add(key, isSet ? key : (table as ReadonlyMap<unknown, unknown>).get(key));
    }
    this.#changed = [];
  }

  /** Like `didCommit`, for a turn of another process. */
  didLoad(changes: LoadedChanges): void {
    for (const [table, before] of changes.byTable) {
      const index = this.#indexes.get(table);
      if (index === undefined) continue;
      for (const [key, value] of before) if (value !== undefined) index.remove(key, value);
      for (const key of before.keys()) if (table.has(key)) index.add(key, entryIn(table, key));
    }
  }

  #collect(): Changed[] {
    const { count, objects, befores } = this.#heap.dirty;
    const found: Changed[] = [];
    for (let i = 0; i < count; i++) {
      const changes = befores[i];
      if (!(changes instanceof KeyedChanges)) continue;
      const index = this.#indexes.get(objects[i]!);
      if (index === undefined) continue;
      assert(changes.copy === undefined, "an indexed table changes entry by entry");
      found.push({
        table: objects[i] as WatchedTable<unknown, unknown>,
        index,
        operations: changes.operations,
        keys: changes.keys,
        oldValues: changes.undoValues,
      });
    }
    return found;
  }
}

function countChanges(index: Changed["index"], operations: Changed["operations"], keys: Changed["keys"]): void {
  for (let i = 0; i < keys.length; i++) {
    if (operations[i] === operation.insert) index.add(keys[i], undefined);
    else if (operations[i] === operation.delete) index.remove(keys[i], undefined);
  }
}
