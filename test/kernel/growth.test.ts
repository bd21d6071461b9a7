/**
 * Goal: when a class with many stored objects gains fields, all have them as if each object had been written, but the first turn writes almost
 * nothing. Method: as in upgrade.test.ts, with a thousand objects; a random program whose state is compared after each crash.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { acceptingLoss } from "../lib/accepted-loss.ts";
import { seed } from "../lib/seed.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { type Modules, programVersion } from "../lib/program-version.ts";
import { Random } from "../lib/random.ts";

const objects = 1_000;
const rounds = 8 * Number(process.env["MACEKEN_EFFORT"] ?? 1);

const methods = `
  static messages = { tag: true, push: true, lend: true, keep: true, note: true, drop: true, fail: true };
  tag(at, tag) { this.items[at].tags.add(tag); }
  push(at, value) { const { list, extra, index } = this.items[at]; list.push(value); extra[value] = at; index.set(value, list); }
  lend(from, to) { this.items[to].tags = this.items[from].tags; }
  keep(at) { this.kept.push(at % 2 === 0 ? { tags: this.items[at].tags } : this.items[at].index); }
  note(at, note) { this.items[at].note = note; this.items[at].mark?.(note); }
  drop(at) { this.kept.push(this.items[at].list); this.items[at] = new Item(); }
  fail(at) { this.tag(at, "failed"); this.keep(at); this.push(at, "failed"); throw new Rejection("as planned"); }`;

const program = (fields: string, rest = "", options = "{ version: 1 }"): string => `
  class Item { n = 0; #secret = 1; secret() { return this.#secret; } ${fields} }
  class Bank extends Service {
    items = Array.from({ length: ${objects} }, (_, n) => Object.assign(new Item(), { n }));
    kept = [];
    ${methods} ${rest}
  }
  exports.default = app({ ...${options} }).service("bank", () => new Bank());`;

const v1 = program("");
const all = `note = ""; size = 2 * 3; later; tags = new Set(); list = []; index = new Map(); extra = {};`;
const v2 = program(all);

function begin(...versions: (string | Modules)[]): TestNode {
  const test = new TestWorld();
  const a = test.node("a", programVersion(versions[0]!));
  test.pass(10);
  for (const version of versions.slice(1)) a.restart({ app: programVersion(version) });
  return a;
}

const items = (a: TestNode): any[] => a.service<any>("bank").items;
const bytes = (a: TestNode): number => a.node.durable.reduce((sum, record) => sum + record.bytes.length, 0);

/** The state as text, in which an object that is there twice has one number. */
function view(a: TestNode): string {
  const numbers = new Map<object, number>();
  const show = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value === undefined ? "undefined" : value;
    if (numbers.has(value)) return `#${numbers.get(value)}`;
    numbers.set(value, numbers.size);
    const content =
      value instanceof Map || value instanceof Set
        ? [...value].map(show)
        : Object.entries(value).map(([key, each]) => [key, show(each)]);
    return [value.constructor.name, (value as { readonly marked?: string }).marked, ...content];
  };
  const { items, kept } = a.service<any>("bank");
  return JSON.stringify([show(items), show(kept)]);
}

describe("new fields of many objects", () => {
  it("F21: have the values of their initialisers, and the first turn writes hardly anything", () => {
    const a = begin(v1);
    const before = bytes(a);
    a.restart({ app: programVersion(v2) });
    assert.ok(bytes(a) - before < 1_000, `${bytes(a) - before} bytes`);
    const [first, second] = items(a);
    assert.deepEqual(
      { ...second },
      { n: 1, note: "", size: 6, later: undefined, tags: new Set(), list: [], index: new Map(), extra: {} },
    );
    assert.deepEqual(Object.keys(second), ["n", "note", "size", "later", "tags", "list", "index", "extra"]);
    assert.notEqual(first.tags, second.tags);
    assert.equal(first.secret(), 1);
    assert.ok(
      a.node.notes.some(({ message }) =>
        message.includes(`new note, size, later, tags, list, index, extra (${objects} objects)`),
      ),
    );
  });

  it("are the same after crashes and snapshots, whatever the program does with them", () => {
    const random = new Random(seed);
    const marked = program(
      `${all} #mark = "none"; mark(mark) { this.#mark = mark; } get marked() { return this.#mark; }`,
    );
    const a = begin(v1, marked);
    for (let round = 0; round < rounds; round++) {
      // Mostly objects that nothing has changed yet.
      const at = (): number => Math.max(0, round - random.below(2)) * 3 + random.below(3);
      for (let call = random.below(6); call >= 0; call--) {
        const method = random.from(["tag", "push", "lend", "keep", "note", "drop", "fail"]);
        a.call(`bank.${method}`, [at(), method === "lend" ? at() : `v${random.below(3)}`]);
      }
      if (random.chance(20)) a.test.world.takeSnapshot(a.node);
      const before = view(a);
      a.restart(random.chance(10) ? { app: programVersion(marked) } : {});
      assert.equal(view(a), before, `seed ${seed}, round ${round}`);
    }
  });

  it("keep what they were when a later version has another default, has none, or is taken back", () => {
    const a = begin(v1, program(`note = "first"; tags = new Set();`));
    a.call("bank.note", [3, "mine"]);
    a.restart({ app: programVersion(program(`note = "second"; tags = new Set(["x"]); size = 1;`)) });
    assert.deepEqual(
      [{ ...items(a)[0] }, { ...items(a)[3] }],
      [
        { n: 0, note: "first", tags: new Set(), size: 1 },
        { n: 3, note: "mine", tags: new Set(), size: 1 },
      ],
    );
    a.restart({ app: programVersion(v1) });
    a.call("bank.drop", [5]);
    a.restart({ app: programVersion(program(`note = "third";`)) });
    a.restart();
    assert.deepEqual(
      [0, 3, 5].map((at) => items(a)[at].note),
      ["first", "mine", "third"],
    );
  });

  it("F21: may be private, if they hold the same primitive everywhere", () => {
    const secrets = (first: string): string => `
      #size = ${first}; #later; size() { return [this.#secret, this.#size, this.#later]; }`;
    const a = begin(v1);
    const before = bytes(a);
    a.restart({ app: programVersion(program(secrets("2 * 3"))) });
    assert.ok(bytes(a) - before < 1_000, `${bytes(a) - before} bytes`);
    const sizes = (): unknown[] => [1, 2].map((at) => items(a)[at].size());
    const restarts = [
      () => {},
      () => a.restart(),
      () => a.restart({ app: programVersion(program(secrets("7"))) }),
      () => a.test.world.takeSnapshot(a.node),
      () => a.restart(),
    ];
    for (const restart of restarts) {
      restart();
      assert.deepEqual(sizes(), [
        [1, 6, undefined],
        [1, 6, undefined],
      ]);
    }
    // Without them, they are gone, and the next version that has them begins anew.
    acceptingLoss((acceptLoss) => a.restart({ app: programVersion(v1), acceptLoss }));
    a.restart({ app: programVersion(program(secrets("9"))) });
    a.restart();
    assert.deepEqual(sizes()[0], [1, 9, undefined]);
  });

  it("are there for `upgraded`, which may change them in the same turn", () => {
    const upgraded = `upgraded() { for (const item of this.items.slice(0, 3)) { item.tags.add(item.n); item.note += "!"; item.more = 1; } this.note(9, "x"); this.keep(10); }`;
    const a = begin(v1, program(all, upgraded, "{ version: 2 }"));
    const before = view(a);
    a.restart();
    assert.equal(view(a), before);
    assert.deepEqual([...items(a)[2].tags, items(a)[2].note, items(a)[3].note], [2, "!", ""]);
  });

  for (const [what, fields, isWritten] of [
    ["without private fields, and the turn writes hardly anything", "", false],
    ["with their private fields, which are written", "#secret = this.n; secret() { return this.#secret; }", true],
  ] as const)
    it(`F21: also have the class that moved to another module, ${what}`, () => {
      const item = (more = "") => `class Item { n = 7; ${fields} ${more} } exports.Item = Item;`;
      const bank = `
        const items = () => Array.from({ length: ${objects} }, () => new Item());
        exports.default = app({ version: 1 }).service("bank", () => new Scripted(items()));`;
      const a = begin({ "shop/items": item(), "shop/bank": bank });
      const before = bytes(a);
      a.restart({ app: programVersion({ "shop/goods": item(), "shop/bank": bank }) });
      assert.equal(bytes(a) - before > 1_000, isWritten);
      a.restart();
      // The old name means another class, when the log still has it.
      const other = "class Item { weight = 1; #lost = 2; lost() { return this.#lost; } }";
      const more = "#later = 5; later() { return this.#later; }";
      a.restart({ app: programVersion({ "shop/items": other, "shop/goods": item(more), "shop/bank": bank }) });
      for (const restart of [() => {}, () => a.restart(), () => a.test.world.takeSnapshot(a.node), () => a.restart()]) {
        restart();
        const { [objects - 1]: last } = a.service<any>("bank").kept;
        assert.deepEqual({ ...last }, { n: 7 });
        assert.deepEqual([last.later(), last.lost, last.secret?.()], [5, undefined, isWritten ? 7 : undefined]);
      }
    });

  it("that differ from object to object are written, once", () => {
    const a = begin(v1, program("token = Math.random(); double = this.n * 2;"));
    const before = view(a);
    assert.notEqual(items(a)[1].token, items(a)[2].token);
    assert.equal(items(a)[7].double, 14);
    a.restart();
    assert.equal(view(a), before);
  });
});
