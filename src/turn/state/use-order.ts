/**
 * The order of last use (LRU), as a doubly linked ring. Keeping the order in a Map would make each use of a busy key slower than the last
 * (churn-map.ts).
 */
import { turnCount } from "../../heap/changes/barrier.ts";

export class UseLink {
  older: UseLink = this;
  newer: UseLink = this;
  /** The `turnCount` at the last use, by which the members of different rings can be compared. */
  usedAt = 0;

  get isLinked(): boolean {
    return this.older !== this;
  }

  unlink(): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
    this.older = this;
    this.newer = this;
  }
}

export class UseOrder<Link extends UseLink> {
  /** Stands between the newest link and the oldest. */
  readonly #end = new UseLink();

  get oldest(): Link | undefined {
    return this.#end.newer === this.#end ? undefined : (this.#end.newer as Link);
  }

  /** Makes the link the newest. It leaves the ring that it was in. */
  use(link: Link): void {
    link.unlink();
    link.older = this.#end.older;
    link.newer = this.#end;
    link.older.newer = link;
    this.#end.older = link;
    link.usedAt = turnCount();
  }

  newestFirst(): Link[] {
    const links: Link[] = [];
    for (let link = this.#end.older; link !== this.#end; link = link.older) links.push(link as Link);
    return links;
  }
}
