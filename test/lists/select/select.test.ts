/**
 * Goal: `select` follows its reference on words, ranking, sums, cursors and bad input. Method: examples on one kernel. The twins of
 * test/programs/ combine selections with transactions, crashes, rebuilds and parts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, ref, select, Service } from "maceken";
import { nameOfPath } from "#maceken/base/service-key.js";
import { foldedWords } from "#maceken/service/words.js";
import { ExactSum } from "#maceken/lists/scan/exact-sum.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { Random } from "../../lib/random.ts";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import { byTag, type Entry, Note, note, noteName, type Owner, Shelf } from "./shelf.ts";

const shelfOf = (texts: readonly Entry["text"][]): Shelf => new Shelf().fill(texts.map((text) => ({ text })));

test("a search finds the beginnings of words in any case, accent and script, and has no operators", () => {
  const shelf = shelfOf([
    "Bahnhofstraße 7, Straße in Zürich",
    ["red apple", null, "pie"],
    "INV-2024-17 apple pie",
    "東京タワー 한국어",
    "ΟΔΟΣ Łódź İstanbul Æsir ﬁne Acme™ co\u00adoperate",
    undefined,
  ]);
  const expected: Record<string, number[]> = {
    "STRASSE zurich": [0],
    "Zu\u0308r": [0],
    hof: [],
    "pie app": [1, 2],
    '"apple pie"': [2],
    "„apple pie“": [2],
    '"app"': [],
    '"pie app': [1, 2],
    "inv-2024-1": [2],
    "inv-17": [],
    京タ: [3],
    京東: [],
    국어: [3],
    'οδοσ lodz istanbul aesir fine "acme" cooperate': [4],
    "-red": [1],
    "red OR inv": [],
    ".* \\ \0 \ud800": [],
    " \t": [0, 1, 2, 3, 4, 5],
  };
  // The second round uses the signatures that the first one has made.
  for (const [search, ids] of [...Object.entries(expected), ...Object.entries(expected)])
    assert.deepEqual(shelf.run(() => select(byTag("t"), { search }).page()).rows, ids, search);
  assert.deepEqual(shelf.run(() => select(byTag("t"), { search: "red inv", anyTerm: true }).page()).rows, [1, 2]);
});

test("a text in ASCII has the same words as with a further separator beyond ASCII", () => {
  const ascii = String.fromCharCode(...new Array(128).keys());
  for (const text of [ascii, [...ascii].join("x"), "", " ", "A"])
    assert.equal(foldedWords(text), foldedWords(`${text}…`));
});

test("a field `text` inside `row` is an ordinary field, and is not searched", () => {
  const shelf = new Shelf().fill([{ row: { text: " inside " }, text: "beside" }, { row: { text: 5 } }]);
  assert.deepEqual(shelf.run(() => byTag("t").page()).rows, [{ text: " inside " }, { text: 5 }]);
  assert.deepEqual(shelf.run(() => select(byTag("t"), { search: "inside", below: 1 }).page()).rows, []);
  const error = shelf.errorOf(() => select(byTag("t"), { search: "beside" }).count());
  assert.match(error, /^MK_USAGE: .* no field `text`/);
});

test("`best` prefers rare terms, repeated and whole words, and short texts", () => {
  const shelf = shelfOf(["cats ab", "cat and a long tail", "cat abc", "cat cat", "cat xyz", "dog abc"]);
  const best = (search: string, limit?: number): number[] =>
    shelf.run(() => select(byTag("t"), { search, anyTerm: true }).best(limit));
  assert.deepEqual([best("cat dog"), best("cat", 2), best("", 2)].map(String), ["5,3,2,4,1,0", "3,2", "0,1"]);
});

test("a sum equals that of integer arithmetic, rounded once", () => {
  const random = new Random(1);
  const scale = 2 ** 200;
  const nearTies = (): number => (random.below(7) - 3) * 2 ** (53 * random.below(4) - 106 + random.below(3));
  for (let round = 0; round < 5_000; round++) {
    const numbers = Array.from({ length: random.below(12) }, round % 2 ? nearTies : () => random.below(1e6) / 100);
    const sum = new ExactSum();
    for (const number of numbers) sum.add(number);
    assert.equal(
      sum.value,
      Number(numbers.reduce((all, each) => all + BigInt(each * scale), 0n)) / scale,
      `${numbers}`,
    );
  }
});

test("`sumBy` sorts as a list does, and takes undefined for null", () => {
  const shelf = new Shelf().fill(["10", 10, undefined, true, 9, null, -0, 0].map((row) => ({ row })));
  const totals = shelf.run(() => select(byTag("t")).sumBy((row) => row));
  assert.deepEqual(
    totals,
    [null, true, 0, 9, 10, "10"].map((by) => ({ by, count: by ? 1 : 2, sum: 0 })),
  );
});

test("a cursor is the list's cursor of the last row that was returned", () => {
  const shelf = shelfOf(["a", "b", "a", "b", "a", "b"]);
  const page = (bounds: object) => shelf.run(() => select(byTag("t"), { search: "a" }).page(bounds));
  const { next } = shelf.run(() => byTag("t").page({ limit: 3 }));
  assert.deepEqual(page({ limit: 2 }), { rows: [0, 2], next });
  assert.deepEqual(page({ limit: 1, after: next }), { rows: [4] });
  assert.deepEqual(page({ until: next, reverse: true }), { rows: [4, 2] });
});

test("a live query follows the rows that it has rejected, and not those behind its page", () => {
  const shelf = shelfOf(["b", "a", "a", "b"]);
  let changes = 0;
  shelf.run(() => select(byTag("t"), { search: "a" }).page({ limit: 1 }), { mustRead: new LiveRead(() => changes++) });
  const set = (id: number): unknown =>
    shelf.call(`${noteName(id)}.set`, [[{ group: ["t"], order: id, text: "a", row: id }]]);
  set(3);
  assert.equal(changes, 0);
  set(0);
  assert.equal(changes, 1);
});

class Sale extends Service {
  static readonly persistentName = "SelectedSale";
  static readonly messages: Messages<Sale> = { book: { creates: true }, total: { readOnly: true } };
  static lists = { all: list((sale: Sale) => ({ row: sale.cents })) };
  cents = 1;
  constructor(_id: string) {
    super();
  }
  book(): void {}
  total(): number {
    return select(Sale.lists.all()).sum((cents) => cents);
  }
}

test("after a deployment that changes only `row`, a selection sees no old value", () => {
  const shop = () => app({ version: 1, parts: false }).keyed("sales/:id", Sale);
  const name = (id: number): string => nameOfPath(["sales", `${id}`]);
  const node = new KernelOnFiles(shop(), { audit: "off", limits: { turnsPerStep: 1 } });
  for (let id = 0; id < 500; id++) node.call(`${name(id)}.book`);
  Sale.lists = { all: list((sale: Sale) => ({ row: 2 * sale.cents })) };
  node.restart(shop(), { settles: false });
  assert.equal(node.call(`${name(0)}.total`), 1_000);
});

test("bad input gets its error", () => {
  const shelf = shelfOf(["a"]);
  const found = (filter?: unknown): any => select(byTag("t"), filter as never);
  const terms = (count: number): string => Array.from({ length: count }, (_, at) => at).join(" ");
  const setTexts = (...texts: unknown[]): void => note(1).set(texts.map((text) => ({ row: 1, text }) as Entry));
  const expected: Record<string, ((owner: Owner) => unknown)[]> = {
    "no error": [
      () => found({ search: null, where: null, from: null, anyTerm: null }).best(null),
      () => found({ search: terms(32).padEnd(1_000) }).count(),
      () => select(byTag.anyOf([])).count(),
      () => setTexts("x".repeat(65_536), null, []),
    ],
    MK_USAGE: [
      () => select(byTag as never),
      ...["a", { limit: 1 }, { search: 5 }, { where: true }, { from: {} }].map((filter) => () => found(filter).count()),
      ...[Number.NaN, 1e301, "1", 1n, undefined].map((value) => () => found().sum(() => value)),
      ...[Number.NaN, [], new Date(0)].map((by) => () => found().sumBy(() => by)),
      ...[{ from: 0 }, { search: "a" }, { limit: 0 }].map((bounds) => () => found().page(bounds)),
      () => found().sum(),
      () => found({ search: "a" }).best(1_001),
    ],
    MK_ARGUMENTS_INVALID: [() => found({ search: terms(33) }), () => found({ search: "a".repeat(1_001) })],
    MK_CURSOR_INVALID: [() => found().page({ after: "x" })],
    MK_LIST_FAILED: [() => setTexts(5), () => setTexts([["a"]]), () => setTexts("x".repeat(65_536), "x")],
    "MK_READ_ONLY: a callback of a selection may only read": [
      (owner) => found({ where: () => Object.assign(owner, { kept: 1 }) }).count(),
      () => found().sum(() => ref(Note, "a", "0").erase()),
    ],
    MK_DIRECT_REFUSED: [() => found().sumBy(() => note(0).erase())],
    MK_LIST_REFUSED: [() => found().sum(() => byTag("t").count()), () => found().sum(() => found().count())],
    MK_TURN_ASYNC: [() => found({ where: () => Promise.resolve(true) }).count()],
  };
  for (const [error, handlers] of Object.entries(expected))
    for (const handler of handlers) {
      const actual = shelf.errorOf(handler);
      assert.ok(actual.startsWith(error), `${handler}: ${actual}`);
    }
  assert.throws(() => shelf.run((owner) => void Object.assign(owner, { kept: found() })), /a selection of a list/);
});
