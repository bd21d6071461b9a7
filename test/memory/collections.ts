/** A program with one large collection of each sort. Run by collections.long.test.ts. */
import { app, type Messages, Service } from "maceken";

export type Sort = "map" | "set" | "array" | "names" | "numbers" | "cache";

class Warehouse extends Service {
  static readonly messages: Messages<Warehouse> = { add: true, addQuietly: true, change: true, count: true };
  readonly map = new Map<number, number>();
  readonly set = new Set<number>();
  readonly array: number[] = [];
  readonly object: Record<string, number> = {};
  added = 0;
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
    else this.object[sort === "names" ? `item${id}` : id] = 0;
  }
  /** Changes the collection without making it larger. */
  change(sort: Sort) {
    const id = this.added - ++this.changes;
    if (sort === "set") this.set.delete(id);
    else if (sort === "array") this.array[id] = 1;
    else if (sort === "map" || sort === "cache") this.map.set(id, 1);
    else this.object[sort === "names" ? `item${id}` : id] = 1;
  }
  count() {
    return this.added;
  }
}

export default app({ version: 1 }).service("warehouse", () => new Warehouse());
