/** The keys in the heap that may sleep, in the order of their last use (LRU). The order is not stored, and a start begins with any. */
import { UseLink, UseOrder } from "./use-order.ts";

class Link extends UseLink {
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }
}

export class RecentKeys {
  readonly #links = new Map<string, Link>();
  readonly #order = new UseOrder<Link>();
  /** The keys that were used since a sweep began; undefined between sweeps. */
  #usedInSweep: Set<string> | undefined;
  /** Whether a key was used since the last sweep began. */
  hasNewUse = false;

  get size(): number {
    return this.#links.size;
  }

  /** The `turnCount` at the last use of the key that has been idle longest. */
  get oldestUse(): number {
    return this.#order.oldest?.usedAt ?? Infinity;
  }

  countUsedSince(turnCount: number): number {
    return this.#order.newestFirst().findLastIndex(({ usedAt }) => usedAt >= turnCount) + 1;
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
    this.#order.use(link);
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
    return this.#order.newestFirst().map(({ name }) => name);
  }

  isUsedInSweep(name: string): boolean {
    return this.#usedInSweep!.has(name);
  }

  endSweep(): void {
    this.#usedInSweep = undefined;
  }
}
