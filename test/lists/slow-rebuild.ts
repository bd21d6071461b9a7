/** A program whose lists have several versions, on a node whose rebuilds go on only when the test says so. */
import type { TestContext } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, direct, list, type Messages, Rejection, Service } from "#maceken/index.js";
import { ListPass } from "#maceken/keys/pass/list-pass.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { waitFor } from "#maceken/turn/running/needs.js";
import { limitBatches } from "../lib/batch-size.ts";
import { KernelOnFiles, type RequestOptions } from "../lib/kernel-on-files.ts";
import type { Unchecked } from "../lib/unchecked.ts";

export interface Fields {
  readonly tags: readonly string[];
  readonly rank: number;
  readonly title: string;
  readonly code: string;
}

export interface Query {
  readonly tags: readonly string[];
  readonly bounds?: {
    readonly limit?: number;
    readonly offset?: number;
    readonly reverse?: boolean;
    readonly from?: number;
    readonly below?: number;
    readonly after?: string | undefined;
    readonly until?: string;
  };
}

/** A step of a transaction. A write that is `undone` is a direct call that returns, inside one that then fails. */
export type Step = Query | { readonly id: string; readonly fields: Fields | null; readonly undone?: boolean };

/** What the program reads and writes outside of its state. */
export const outside = {
  version: 1,
  restarts: 0,
  brokenTitle: "",
  oddRank: 0,
};

/** The rows of the tag "still" have the same order in all versions. */
function signOf(tag: string): number {
  return tag === "still" ? 1 : -1;
}

function rankOf(rank: number): number {
  return rank === outside.oddRank ? 0 : rank;
}

function loud(title: string): string {
  if (title === outside.brokenTitle) throw new Error("no such row");
  return `${title}!`;
}

const plainCode = list((c: Card) => ({ group: [c.code], row: c.title }), { unique: true });
const loudCode = list((c: Card) => ({ group: [c.code], order: c.rank, row: loud(c.title) }), { unique: true });

const editions = {
  plain: {
    own: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: rankOf(c.rank), row: c.title }))),
    all: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: rankOf(c.rank), row: c.title })), {
      global: true,
    }),
    byCode: plainCode,
  },
  loud: {
    own: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: rankOf(c.rank), row: loud(c.title) }))),
    all: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: rankOf(c.rank), row: loud(c.title) })), {
      global: true,
    }),
    byCode: loudCode,
  },
  reversed: {
    own: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: signOf(tag) * c.rank, row: c.title }))),
    all: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: signOf(tag) * c.rank, row: c.title })), {
      global: true,
    }),
    byCode: plainCode,
  },
  "reversed and loud": {
    own: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: signOf(tag) * c.rank, row: loud(c.title) }))),
    all: list((c: Card) => c.tags.map((tag) => ({ group: [tag], order: signOf(tag) * c.rank, row: loud(c.title) })), {
      global: true,
    }),
    byCode: loudCode,
  },
  regrouped: {
    own: list((c: Card) =>
      c.tags.map((tag) => ({ group: [tag === "y" ? "x" : tag], order: rankOf(c.rank), row: c.title })),
    ),
    all: list(
      (c: Card) => c.tags.map((tag) => ({ group: [tag === "y" ? "x" : tag], order: rankOf(c.rank), row: c.title })),
      { global: true },
    ),
    byCode: plainCode,
  },
};

export type Edition = keyof typeof editions;
export const allEditions = Object.keys(editions) as Edition[];

function read(name: "own" | "all", { tags, bounds }: Query): object {
  const rows = Card.lists[name];
  const group = tags.length === 1 ? rows(tags[0]!) : rows.anyOf(tags.map((tag): [string] => [tag]));
  return { ...group.page(bounds), count: rows(tags[0]!).count() };
}

class Card extends Service {
  static readonly messages: Messages<Card> = {
    set: { creates: true },
    setAndRead: true,
    remove: true,
    peek: { readOnly: true },
  };
  static lists: typeof editions.plain;
  tags: readonly string[] = [];
  rank = 0;
  title = "";
  code = "";
  constructor(_deck: string, _id: string) {
    super();
  }
  set(fields: Unchecked<Fields>) {
    Object.assign(this, fields);
    return "done";
  }
  setAndRead(fields: Unchecked<Fields>, query: Query): object {
    this.set(fields);
    return read("own", query);
  }
  remove() {
    this.turn.erase();
    return "done";
  }
  peek() {
    return this.title;
  }
  restarted() {
    outside.restarts++;
  }
  upgraded(from: number) {
    if (this.title === outside.brokenTitle) throw new Error("no such upgrade");
    this.title += "'".repeat(outside.version - from);
  }
}

class Deck extends Service {
  static readonly messages: Messages<Deck> = {
    read: { readOnly: true },
    count: { readOnly: true },
    join: { readOnly: true },
    run: true,
    writeAndFail: true,
    loop: true,
  };
  readonly name: string;
  constructor(name: string) {
    super();
    this.name = name;
  }
  read(query: Query): object {
    return read("own", query);
  }
  count(tag: string): number {
    return Card.lists.own(tag).count();
  }
  join(query: Query, ids: string[]): number {
    read("own", query);
    return ids.map((id) => direct(Card, this.name, id).peek()).length;
  }
  run(steps: Step[]): unknown[] {
    return steps.map((step) => {
      try {
        if ("tags" in step) return read("own", step);
        return step.undone
          ? direct(Deck, this.name).writeAndFail(step.id, step.fields)
          : this.write(step.id, step.fields);
      } catch (error) {
        return (error as Rejection).code;
      }
    });
  }
  writeAndFail(id: string, fields: Fields | null): string {
    this.write(id, fields);
    read("own", { tags: ["x"] });
    throw new Rejection("undone", { code: "undone" });
  }
  private write(id: string, fields: Fields | null): string {
    const card = direct(Card, this.name, id);
    return fields === null ? card.remove() : card.set(fields);
  }
  async loop(tag: string, fixedEnd = false): Promise<string> {
    const seen: string[] = [];
    try {
      for await (const rows of Card.lists.own(tag).pages({ limit: 2, fixedEnd })) {
        seen.push(...rows);
        await this.turn.sleep(60_000);
      }
    } catch (error) {
      seen.push((error as { code: string }).code);
    }
    return seen.join();
  }
}

class Table extends Service {
  static readonly messages: Messages<Table> = { read: { readOnly: true } };
  read(query: Query): object {
    return read("all", query);
  }
}

export function cardsApp(edition: Edition) {
  Card.lists = editions[edition] as typeof editions.plain;
  return app({ version: outside.version })
    .service("table", () => new Table())
    .keyed("decks/:deck", Deck)
    .keyed("decks/:deck/cards/:id", Card, { needsOwner: false });
}

export const deck = (name: string): string => nameOfPath(["decks", name]);
export const card = (name: string, id: string): string => nameOfPath(["decks", name, "cards", id]);

const { step } = ListPass.prototype;

export class SlowNode {
  readonly node: KernelOnFiles;
  sleeps = false;
  #batches = 0;

  /** A batch that may not run waits as if for the disk. The upgrades of sleepers wait behind it. */
  constructor(t: TestContext, { program }: { program?: AppDefinition } = {}) {
    Object.assign(outside, { version: 1, restarts: 0, brokenTitle: "", oddRank: 0 });
    const mayRun = (): boolean => this.#batches-- > 0;
    ListPass.prototype.step = function (turn) {
      if (!mayRun()) throw waitFor(turn, { kind: "disk" }, "the test has paused the rebuild");
      step.call(this, turn);
    };
    t.after(() => {
      ListPass.prototype.step = step;
      limitBatches();
    });
    this.node = new KernelOnFiles(program ?? cardsApp("plain"), { sleepsNow: () => this.sleeps, audit: "off" });
  }

  get isRebuilding(): boolean {
    return [...this.node.kernel.state.lists!.values()].some(({ rebuild }) => rebuild !== undefined);
  }

  deploy(edition: Edition, upgrades = false): void {
    if (upgrades) outside.version++;
    this.node.restart(cardsApp(edition));
  }

  /** Runs some batches of two keys, or else all rebuilds to their ends. */
  rebuild(batches = Infinity): void {
    limitBatches(batches === Infinity ? undefined : 2);
    this.#batches = batches;
    this.node.pass(300);
    this.#batches = 0;
  }

  /** Returns what shows the value, the code of the error, or "waits". */
  ask(target: string, args: readonly unknown[], options?: RequestOptions): () => any {
    const outcome = this.node.ask(target, args, options);
    this.node.settle();
    return () => {
      const known = outcome();
      if (known === undefined) return "waits";
      return known.ok ? known.value : (known.error as Rejection).code;
    };
  }

  call(target: string, ...args: unknown[]): any {
    return this.ask(target, args)();
  }
}
