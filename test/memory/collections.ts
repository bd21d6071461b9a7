/** A program with one large collection of each sort. Run by the long tests of this folder. */
import { app, type Messages, Rejection, Service } from "maceken";

export type Sort = "map" | "set" | "array" | "names" | "numbers" | "ids" | "cache";

/** The engine keeps "numbers" in an array, and "ids" in a hash table. */
function keyOf(sort: Sort, id: number): string | number {
  if (sort === "names") return `item${id}`;
  return sort === "ids" ? id * 1_009 : id;
}

class Warehouse extends Service {
  static readonly messages: Messages<Warehouse> = {
    add: true,
    addQuietly: true,
    change: true,
    shorten: true,
    replace: true,
    removeAndFail: true,
    checkOrder: true,
    count: true,
    keepText: true,
    replaceDraft: true,
  };
  /** A start loads these before the collections. */
  readonly texts: string[] = [];
  draft: object[] = [];
  readonly map = new Map<number, number>();
  readonly set = new Set<number>();
  readonly array: number[] = [];
  readonly object: Record<string, number> = {};
  added = 0;
  removed = 0;
  changes = 0;

  add(sort: Sort, count: number) {
    for (let i = 0; i < count; i++) this.#put(sort, this.added++);
  }
  addQuietly(sort: Sort, count: number) {
    try {
      this.add(sort, count);
    } catch {
      // The turn must be refused all the same.
    }
  }
  #put(sort: Sort, id: number) {
    if (sort === "cache" && id >= 1_000_000) this.map.delete(id - 1_000_000);
    if (sort === "map" || sort === "cache") this.map.set(id, 0);
    else if (sort === "set") this.set.add(id);
    else if (sort === "array") this.array.push(0);
    else this.object[keyOf(sort, id)] = 0;
  }
  /** Deletes the oldest keys of the Map or the object, and adds new ones. */
  replace(sort: Sort, removedCount: number, addedCount: number) {
    for (let i = 0; i < removedCount; i++) {
      if (sort === "map") this.map.delete(this.removed++);
      else delete this.object[keyOf(sort, this.removed++)];
    }
    this.add(sort, addedCount);
  }
  removeAndFail(sort: Sort) {
    this.replace(sort, 1, 0);
    throw new Rejection("refused");
  }
  checkOrder(sort: Sort) {
    let id = this.removed;
    for (const key of sort === "map" ? this.map.keys() : Object.keys(this.object))
      if (`${key}` !== `${keyOf(sort, id++)}`) throw new Rejection(`${key} is out of order`);
    if (id !== this.added) throw new Rejection("keys are missing");
  }
  /** Changes the collection without making it larger. */
  change(sort: Sort) {
    const id = this.added - ++this.changes;
    if (sort === "set") this.set.delete(id);
    else if (sort === "array") this.array[id] = 1;
    else if (sort === "map" || sort === "cache") this.map.set(id, 1);
    else this.object[keyOf(sort, id)] = 1;
  }
  shorten(count: number) {
    this.array.length -= count;
    this.added -= count;
  }
  /** Adds a megabyte to the state. */
  keepText() {
    for (let i = 0; i < 1_000; i++) this.texts.push(Buffer.alloc(1_000, `${this.texts.length} `).toString());
  }
  /** Adds a megabyte to what a start loads, and nothing to the state. */
  replaceDraft() {
    this.draft = Array.from({ length: 12_000 }, (_, id) => ({ id }));
  }
  count() {
    return this.added;
  }
}

export default app({ version: 1 }).service("warehouse", () => new Warehouse());
