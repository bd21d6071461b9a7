/** A secondary index over one table of the state: its entries by the name of the key that they belong to. */
import { topOfName } from "../../base/service-key.ts";
import { SortedTexts } from "../state/sorted-texts.ts";
import { entryIn, type TableIndex, type TableWatcher, type WatchedTable } from "../state/table-watcher.ts";
import { ChurnMap } from "../../base/collections/churn-map.ts";
import { IndexBuffer } from "../state/index-buffer.ts";

export class WorkTable<K, V> implements TableIndex<K, V> {
  /** The committed entries. Most keys have one, which needs no Set. No table has Sets as its keys. */
  readonly #byName = new ChurnMap<string, K | Set<K>>();
  readonly #buffer = new IndexBuffer<K, string>((key, name) => this.#index(key, name));
  /** The entries of the open turn. They are kept apart, so that an undone turn leaves nothing in the index. */
  readonly #uncommitted = new Map<string, Set<K>>();
  readonly #paths: SortedTexts | undefined;
  readonly #table: () => WatchedTable<K, V> | undefined;
  readonly #nameOf: (value: V) => string | undefined;

  /** `isOrdered`: the table's names are needed by their prefix. */
  constructor(
    table: () => WatchedTable<K, V> | undefined,
    nameOf: (value: V) => string | undefined,
    { isOrdered = false } = {},
  ) {
    this.#table = table;
    this.#nameOf = nameOf;
    this.#paths = isOrdered ? new SortedTexts() : undefined;
  }

  add(key: K, value: V): void {
    const name = this.#nameOf(value);
    if (name !== undefined) this.#buffer.add(key, name);
  }

  #index(key: K, name: string): void {
    const known = this.#byName.get(name);
    if (known === undefined) {
      this.#byName.set(name, key);
      if (this.#paths !== undefined && topOfName(name) !== name) this.#paths.add(name);
    } else if (known instanceof Set) known.add(key);
    else if (known !== key) this.#byName.set(name, new Set([known, key]));
  }

  remove(key: K, value: V): void {
    // An entry that was added twice may be both in the buffer and in the index.
    const name = this.#buffer.take(key) ?? this.#nameOf(value);
    if (name === undefined) return;
    const known = this.#byName.get(name);
    if (known instanceof Set) known.delete(key);
    if (known instanceof Set ? known.size > 0 : known !== key) return;
    this.#byName.delete(name);
    this.#paths?.delete(name);
  }

  /** Whether the key had entries after the last commit. */
  has(name: string): boolean {
    this.#buffer.flush();
    return this.#byName.has(name);
  }

  /** The entries of a key that are in the table now. Those of the open turn are found after `addUncommitted`. */
  of(name: string): [key: K, value: V][] {
    this.#buffer.flush();
    const known = this.#byName.get(name);
    const uncommitted = this.#uncommitted.get(name);
    if (known === undefined && uncommitted === undefined) return [];
    const committed = known instanceof Set ? known : known === undefined ? [] : [known];
    const entries: [K, V][] = [];
    for (const key of uncommitted === undefined ? committed : new Set([...committed, ...uncommitted])) {
      const value = entryIn(this.#table(), key);
      if (value !== undefined && this.#nameOf(value) === name) entries.push([key, value]);
    }
    return entries;
  }

  /** The paths below an owner with this prefix that had committed entries, in order. None unless the table is ordered. */
  namesWith(prefix: string): Iterable<string> {
    this.#buffer.flush();
    return this.#paths?.withPrefix(prefix) ?? [];
  }

  watch(watcher: TableWatcher): void {
    const table = this.#table();
    if (table !== undefined && watcher.indexOf(table) === undefined) watcher.watch(table, this);
  }

  addUncommitted(watcher: TableWatcher): void {
    const table = this.#table();
    for (const key of table === undefined ? [] : watcher.changedKeys(table)) {
      const value = entryIn(table, key);
      const name = value === undefined ? undefined : this.#nameOf(value);
      if (name !== undefined) this.#uncommitted.set(name, (this.#uncommitted.get(name) ?? new Set<K>()).add(key));
    }
  }

  forgetUncommitted(): void {
    if (this.#uncommitted.size > 0) this.#uncommitted.clear();
  }
}
