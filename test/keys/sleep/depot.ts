/** An app with lists whose function, set and scope a test chooses for each version, on one kernel with real sorted files. */
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, type Bounds, type List, list, type Messages, Service } from "#maceken/index.js";
import { sleeperTag } from "#maceken/turn/sorted/sleeper-format.js";
import { KernelOnFiles, type KernelSetting } from "../../lib/kernel-on-files.ts";
import type { Unchecked } from "../../lib/unchecked.ts";

export type Order = null | boolean | number | string;
export interface Fields {
  readonly tags: readonly string[];
  readonly rank: Order;
}
export type ItemData = Fields & { readonly owner: string; readonly id: string };
export type Entry = (item: ItemData) => { group: [string]; order: Order; row: string }[];

export const byRank: Entry = ({ tags, rank, owner, id }) =>
  tags.map((tag, at) => ({ group: [tag], order: rank, row: `${owner} ${id} ${at}` }));
export const byPlace: Entry = ({ tags, owner, id }) =>
  tags.map((tag, at) => ({ group: [tag], order: -at, row: `${id} ${owner}` }));

export interface ReadPage {
  readonly rows: string[];
  readonly next?: string;
  readonly count: number;
}

class Reader extends Service {
  static readonly messages: Messages<Reader> = {
    read: { readOnly: true },
    page: { readOnly: true },
    take: true,
    all: true,
    erase: true,
  };
  read(name: string, tag: string, bounds: Bounds<Order>): ReadPage {
    const group = Item.lists[name]!(tag);
    return { ...group.page(bounds), count: group.count() };
  }
  page(name: string, tag: string, bounds: Bounds<Order>) {
    return Item.lists[name]!(tag).page(bounds);
  }
  /** Changes its argument before it reads. */
  take(query: { readonly tags: string[]; limit: number }) {
    query.limit++;
    return Item.lists["own"]!(query.tags.pop()!).page({ limit: query.limit }).rows;
  }
  async all(tag: string) {
    const pages: string[][] = [];
    try {
      for await (const rows of Item.lists["own"]!(tag).pages({ limit: 2 })) pages.push(rows);
    } catch {
      pages.push(["caught"]);
    }
    return pages;
  }
  erase() {
    this.turn.erase();
  }
}

class Owner extends Reader {
  constructor(_owner: string) {
    super();
  }
}

export class Reports extends Reader {
  atUpgrade: unknown;
  upgraded() {
    if (readsAtUpgrade) this.atUpgrade = this.read("all", "open", { limit: 2 });
  }
}

let readsAtUpgrade = false;

export class Item extends Service {
  static readonly messages: Messages<Item> = { set: { creates: true }, end: true, erase: true };
  static lists: Record<string, List<[string], Order, string>>;
  readonly owner: string;
  readonly id: string;
  tags: readonly string[] = [];
  rank: Order = null;
  constructor(owner: string, id: string) {
    super();
    this.owner = owner;
    this.id = id;
  }
  set({ tags, rank }: Unchecked<Fields>) {
    this.tags = tags;
    this.rank = rank;
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
}

export interface Edition {
  readonly entry?: Entry;
  /** Whether the list `extra` exists, and for whom. */
  readonly extra?: "own" | "global" | undefined;
  upgraded?(this: Item): void;
  readonly readsAtUpgrade?: boolean;
}

export function depot(version: number, edition: Edition = {}) {
  const { entry = byRank, extra, upgraded } = edition;
  Item.lists = {
    own: list(entry),
    all: list(entry, { global: true }),
    ...(extra !== undefined && { extra: extra === "own" ? list(entry) : list(entry, { global: true }) }),
  };
  Reflect.deleteProperty(Item.prototype, "upgraded");
  if (upgraded !== undefined)
    Object.defineProperty(Item.prototype, "upgraded", { value: upgraded, configurable: true });
  readsAtUpgrade = edition.readsAtUpgrade === true;
  return app({ version })
    .service("reports", () => new Reports())
    .keyed("owners/:owner", Owner)
    .keyed("owners/:owner/items/:id", Item, { needsOwner: false });
}

export const ownerName = (owner: string): string => nameOfPath(["owners", owner]);
export const itemName = (owner: string, id: string): string => nameOfPath(["owners", owner, "items", id]);

export class Depot extends KernelOnFiles {
  /** By default, keys sleep at every chance. */
  constructor(edition: Edition = {}, setting: KernelSetting = {}) {
    super(depot(1, edition), { sleepsNow: () => true, ...setting });
  }

  /** Sets the items with the numbers from `from` up to `below`, each with its number as its ID and rank. */
  fill(owner: string, from: number, below: number, tag: string): void {
    for (let rank = from; rank < below; rank++) {
      this.ask(`${itemName(owner, `${rank}`)}.set`, [{ tags: [tag], rank }]);
      if (rank % 500 === 499) this.settle();
    }
    this.settle();
  }

  /** Without an owner, the named service reads. */
  read(owner: string | undefined, name: string, tag: string, bounds: Bounds<Order> = {}): ReadPage {
    return this.#answer(owner, "read", [name, tag, bounds]);
  }

  /** Like `read`, without the count. */
  page(owner: string | undefined, name: string, tag: string, bounds: Bounds<Order> = {}): Omit<ReadPage, "count"> {
    return this.#answer(owner, "page", [name, tag, bounds]);
  }

  #answer(owner: string | undefined, method: string, args: unknown[]): ReadPage {
    const outcome = this.ask(`${owner === undefined ? "reports" : ownerName(owner)}.${method}`, args);
    this.settle();
    for (let waits = 0; outcome() === undefined && waits < 8; waits++) this.pass(1_000);
    if (outcome()?.ok !== true) throw outcome()?.error ?? new Error("no answer");
    return outcome()!.value as ReadPage;
  }

  get sleepingItems(): number {
    return this.kernel.state.sleep?.counts.get(sleeperTag.space("items")) ?? 0;
  }

  get errors(): string[] {
    return this.notes.filter(({ level }) => level === "error").map(({ message }) => message);
  }
}
