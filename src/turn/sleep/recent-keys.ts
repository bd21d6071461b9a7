/** The awake keys that may sleep, in the order of their last use (LRU). The order is not stored, and a start begins with any. */

/** A place in a ring. Keeping the order in a Set would make each use of a busy key slower than the last (state/churn-map.ts). */
class Link {
  readonly name: string;
  older: Link = this;
  newer: Link = this;

  constructor(name: string) {
    this.name = name;
  }

  unlink(): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
  }

  /** Moves this link to the place just before the other. */
  precede(newer: Link): void {
    this.unlink();
    this.older = newer.older;
    this.newer = newer;
    this.older.newer = this;
    newer.older = this;
  }
}

export class RecentKeys {
  readonly #links = new Map<string, Link>();
  /** Stands between the newest key and the oldest. */
  readonly #end = new Link("");
  /** The keys that were used since a sweep began; undefined between sweeps. */
  #usedInSweep: Set<string> | undefined;
  /** Whether a key was used since the last sweep began. */
  hasNewUse = false;

  get size(): number {
    return this.#links.size;
  }

  has(name: string): boolean {
    return this.#links.has(name);
  }

  use(name: string): void {
    let link = this.#links.get(name);
    if (link === undefined) {
      link = new Link(name);
      this.#links.set(name, link);
    }
    link.precede(this.#end);
    this.#usedInSweep?.add(name);
    this.hasNewUse = true;
  }

  forget(name: string): void {
    this.#links.get(name)?.unlink();
    this.#links.delete(name);
  }

  /** Returns the names, the most recently used first. */
  beginSweep(): string[] {
    this.#usedInSweep = new Set();
    this.hasNewUse = false;
    const names: string[] = [];
    for (let link = this.#end.older; link !== this.#end; link = link.older) names.push(link.name);
    return names;
  }

  isUsedInSweep(name: string): boolean {
    return this.#usedInSweep!.has(name);
  }

  endSweep(): void {
    this.#usedInSweep = undefined;
  }
}
