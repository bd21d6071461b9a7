/**
 * Goal: during a rebuild, every answer is that of the new function, nobody waits unless the groups have changed, and a cursor ends exactly
 * where it must. Method: drawn reads, transactions, crashes and deployments between the batches of a slow rebuild, against a plain model.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { mix } from "#maceken/base/hash.js";
import { firstSeedOf } from "../lib/seed.ts";
import { allEditions, card, deck, type Edition, type Fields, type Query, SlowNode, type Step } from "./slow-rebuild.ts";

const histories = 10 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const decks = ["a", "b"];
const ids = [..."123456"];
const tags = ["x", "y", "still"];

interface Row {
  readonly fields: Fields;
  readonly order: number;
  /** Sorts as the rows do. */
  readonly position: string;
  readonly value: string;
}

interface Cursor {
  /** Empty for the global list. */
  readonly owner: string;
  readonly query: Query;
  readonly position: string;
  readonly edition: Edition;
  /** The cards that its groups had. */
  readonly cards: ReadonlySet<Fields>;
  mayEnd: boolean;
}

class History {
  readonly #slow: SlowNode;
  /** By deck and ID, as in "a1". A write replaces the object. */
  readonly #cards = new Map<string, Fields>();
  readonly #cursors: Cursor[] = [];
  #edition: Edition = "plain";
  #mayWait = false;
  #draws: number;
  answersInRebuild = 0;

  constructor(t: TestContext, seed: number) {
    this.#draws = mix(seed);
    this.#slow = new SlowNode(t);
  }

  #pick<T>(values: readonly T[]): T {
    return values[(mix(++this.#draws) >>> 0) % values.length]!;
  }

  run(): void {
    const slow = this.#slow;
    const steps = [
      () => this.#deploy(),
      () => this.#pick([() => slow.node.restart(), () => slow.rebuild(), () => this.#toggleSleep()])(),
      () => slow.rebuild(this.#pick([1, 1, 3])),
      () => this.#read(this.#pick(["", ...decks]), this.#drawQuery()),
      () => this.#read(this.#pick(["", ...decks]), this.#drawQuery()),
      () => this.#goOn(),
      () => this.#goOn(),
      () => this.#transact(),
      () => this.#writeAndRead(),
    ];
    slow.sleeps = this.#pick([false, true, true]);
    for (let count = 0; count < 8; count++) this.#transact();
    for (let count = 0; count < 70; count++) this.#pick(steps)();
    slow.rebuild();
    assert.equal(slow.isRebuilding, false);
    for (const owner of ["", ...decks]) for (const tag of tags) this.#read(owner, { tags: [tag] });
  }

  #toggleSleep(): void {
    this.#slow.sleeps = !this.#slow.sleeps;
  }

  #deploy(): void {
    const [before, edition] = [this.#edition, this.#pick(allEditions)];
    const upgrades = this.#pick([false, true]);
    const changes = (word: string): boolean => before.includes(word) !== edition.includes(word);
    this.#mayWait = (this.#mayWait && this.#slow.isRebuilding) || changes("regrouped");
    if (changes("regrouped") || changes("reversed"))
      for (const cursor of this.#cursors) cursor.mayEnd = cursor.query.tags.some((tag) => tag !== "still");
    if (upgrades) for (const fields of this.#cards.values()) Object.assign(fields, { title: `${fields.title}'` });
    this.#edition = edition;
    this.#slow.deploy(edition, upgrades);
  }

  #call(target: string, ...args: unknown[]): any {
    const answer = this.#slow.ask(target, structuredClone(args));
    if (answer() === "waits" && this.#mayWait) this.#slow.rebuild();
    if (this.#slow.isRebuilding) this.answersInRebuild++;
    assert.notEqual(answer(), "waits", target);
    return answer();
  }

  #drawFields(): Fields {
    const own = Array.from({ length: this.#pick([0, 1, 2, 2, 3]) }, () => this.#pick(tags));
    const title = this.#pick(["p", "p!", "q", "r", "s", "t"]);
    return { tags: own, rank: this.#pick([-2, -1, 1, 2, 3]), title, code: this.#pick([..."ABCDEFGHIJ"]) };
  }

  #drawQuery(): Query {
    const range = this.#pick([{}, {}, {}, { from: -1 }, { below: 2 }, { offset: 1 }]);
    const bounds = { ...range, limit: this.#pick([1, 1, 2, 20]), reverse: this.#pick([false, true]) };
    return { tags: this.#pick([["x"], ["x"], ["y"], ["still"], ["x", "y"], ["still", "y"]]), bounds };
  }

  #rows(owner: string, groups: readonly string[]): Row[] {
    const edition = this.#edition;
    const rows = new Map<string, Row>();
    for (const [name, fields] of this.#cards)
      for (const group of name.startsWith(owner) ? groups : []) {
        const own = fields.tags.filter((tag) => (edition === "regrouped" && tag === "y" ? "x" : tag) === group);
        const order = edition.includes("reversed") && group !== "still" ? -fields.rank : fields.rank;
        const value = fields.title + (edition.includes("loud") ? "!" : "");
        for (const position of own.map((_, at) => `${order + 5} ${name} ${at}`))
          rows.set(position, { fields, order, position, value });
      }
    return [...rows.keys()].sort().map((position) => rows.get(position)!);
  }

  #checkPage(answer: any, owner: string, query: Query, after?: string): void {
    const { from = -9, below = 9, offset = 0, limit = 100, reverse } = query.bounds ?? {};
    const all = this.#rows(owner, query.tags);
    const rest = (reverse ? all.reverse() : all)
      .filter(({ order }) => order >= from && order < below)
      .filter(({ position }) => after === undefined || (reverse ? position < after : position > after))
      .slice(offset);
    const rows = rest.slice(0, limit).map(({ value }) => value);
    const count = this.#rows(owner, query.tags.slice(0, 1)).length;
    assert.deepEqual(
      [answer.rows ?? answer, answer.count, answer.next !== undefined],
      [rows, count, rest.length > limit],
    );
    if (answer.next === undefined) return;
    this.#cursors.push({
      owner,
      query: { ...query, bounds: { ...query.bounds, after: answer.next } },
      position: rest[limit - 1]!.position,
      edition: this.#edition,
      cards: new Set(
        this.#rows(
          owner,
          query.tags.filter((tag) => tag !== "still"),
        ).map(({ fields }) => fields),
      ),
      mayEnd: false,
    });
  }

  #askPage(owner: string, query: Query): any {
    return this.#call(`${owner === "" ? "table" : deck(owner)}.read`, query);
  }

  #read(owner: string, query: Query): void {
    this.#checkPage(this.#askPage(owner, query), owner, query);
  }

  #goOn(): void {
    if (this.#cursors.length === 0) return;
    const { owner, query, position, edition, cards, mayEnd } = this.#pick(this.#cursors.slice(-6));
    const answer = this.#askPage(owner, query);
    const isOtherOrder = edition.includes("reversed") !== this.#edition.includes("reversed");
    if (isOtherOrder && [...this.#cards.values()].some((fields) => cards.has(fields)))
      assert.equal(answer, "MK_CURSOR_INVALID");
    if (answer !== "MK_CURSOR_INVALID" || !mayEnd) this.#checkPage(answer, owner, query, position);
  }

  #isTaken(name: string, { code }: Fields): boolean {
    return [...this.#cards].some(([other, fields]) => other !== name && other[0] === name[0] && fields.code === code);
  }

  /** A handler does not see its own changes in a list. */
  #writeAndRead(): void {
    if (this.#cards.size === 0) return;
    const [name, fields, query] = [this.#pick([...this.#cards.keys()]), this.#drawFields(), this.#drawQuery()];
    const answer = this.#call(`${card(name[0]!, name[1]!)}.setAndRead`, fields, query);
    if (this.#isTaken(name, fields)) return assert.equal(answer, "MK_NOT_UNIQUE");
    this.#checkPage(answer, name[0]!, query);
    this.#cards.set(name, fields);
  }

  #transact(): void {
    const owner = this.#pick(decks);
    const steps = Array.from({ length: 5 }, (): Step => {
      if (this.#pick([false, true])) return this.#drawQuery();
      const fields = this.#pick([0, 1, 2, 3, 4, 5]) === 0 ? null : this.#drawFields();
      return { id: this.#pick(ids), fields, undone: this.#pick([false, false, true]) };
    });
    const answers = this.#call(`${deck(owner)}.run`, steps);
    const erased = new Set<string>();
    for (const [at, step] of steps.entries()) {
      if ("tags" in step) this.#checkPage(answers[at], owner, step);
      else assert.equal(answers[at], this.#write(owner + step.id, step, erased));
    }
  }

  #write(name: string, { fields, undone }: Exclude<Step, Query>, erased: Set<string>): string {
    if (erased.has(name) || (fields === null && !this.#cards.has(name))) return "MK_NO_SUCH_KEY";
    if (fields !== null && this.#isTaken(name, fields)) return "MK_NOT_UNIQUE";
    if (undone) return "undone";
    if (fields !== null) this.#cards.set(name, fields);
    else {
      this.#cards.delete(name);
      erased.add(name);
    }
    return "done";
  }
}

test("lists answer like the model while they are rebuilt", async (t) => {
  let answersInRebuild = 0;
  for (let seed = firstSeedOf(histories); seed < firstSeedOf(histories) + histories; seed++)
    await t.test(`history ${seed}`, (each) => {
      const history = new History(each, seed);
      history.run();
      answersInRebuild += history.answersInRebuild;
    });
  assert.ok(answersInRebuild > 10 * histories, `${answersInRebuild} answers came during a rebuild`);
});
