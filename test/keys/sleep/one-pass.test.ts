/**
 * Goal: one pass upgrades sleepers and corrects their lists at the cost of one decoding, and a comparison holds up only those whom the
 * guarantees name. Method: versions of a program follow each other on a node whose sample misses the last key.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatListState } from "#maceken/observe/format/list-state.js";
import { keyFigures } from "#maceken/observe/state/key-figures.js";
import { keyMetricsText } from "#maceken/observe/state/metrics.js";
import { sampleSleepers } from "#maceken/lists/rebuild/sleeper-sample.js";
import { countDueKeys } from "#maceken/turn/sorted/code-tags.js";
import { bill, type Edit, newHelper, sleepingFirms, upgraded } from "./firms.ts";
import { shown } from "../../lib/kernel-on-files.ts";

test("a key is decoded once and written once for its upgrade and three lists, and sleeps on", (t) => {
  const { node, deploy, call } = sleepingFirms(
    t,
    { a: 60 },
    ["[codeOf(bill)]", "[bill.code]"],
    ["order: codeOf(bill)", "order: bill.code"],
  );
  deploy(...upgraded("this.code *= -1; this.rank *= -1;"));
  const { sleepers } = node.kernel.executor;
  const [loads, writes] = [t.mock.method(sleepers, "load"), t.mock.method(sleepers, "rewrite")];
  node.pass(1_000);
  assert.deepEqual(call("first").rows, [-159]);
  const billLoads = loads.mock.calls.filter(({ arguments: [{ name }] }) => name.includes("bills"));
  assert.deepEqual([billLoads.length, writes.mock.callCount(), node.kernel.state.keyed!.size], [60, 60, 0]);
});

test("a key with a timer, an encoded value and a frozen object is upgraded without waking", (t) => {
  const { node, deploy, call } = sleepingFirms(
    t,
    { a: 9 },
    [
      "let codeOf",
      "class Day { constructor(n) { this.n = n; } } persistent(Day, { encode: ({ n }) => [n], decode: ([n]) => new Day(n) }); let codeOf",
    ],
    [
      "this.rank = code;",
      "this.day = this.same = new Day(code); this.tags = Object.freeze([code]); this.turn.schedule(this.raise, 9_000);",
    ],
    [
      "return this.spare; }",
      "return [this.spare, this.day.n, this.day === this.same, this.day instanceof Day, Object.isFrozen(this.tags)]; } raise() { this.spare += 10; }",
    ],
  );
  deploy(...upgraded("this.spare++;"));
  node.pass(1_000);
  assert.deepEqual([node.kernel.state.keyed!.size, node.kernel.state.sleep!.pass], [0, undefined]);
  node.restart();
  node.pass(10_000);
  assert.deepEqual(call(`${bill(108)}.peek`), [11, 108, true, true, true]);
});

const values = `class Day { constructor(n) { this.n = n; } }
  persistent(Day, { encode: ({ n }) => [n], decode: ([n]) => new Day(n) });
  class Stage { static open = new Stage(1); static paid = new Stage(2); constructor(n) { this.n = n; } }
  class Sum { constructor(n) { this.n = n; Object.freeze(this); } }
  class Overdue extends Error { days = 3; }
  const terms = Object.freeze({ steps: Object.freeze([14, 30]) });
  const epoch = new Day(0);
  const office = { rate: 5 };
  let codeOf`;
const holding = (made: string, check: string): Edit[] => [
  ["let codeOf", values],
  ["this.rank = code;", `this.rank = code; this.held = ${made};`],
  ["return this.spare;", `const { held } = this; return [this.spare, ${check}];`],
];

for (const [what, made, upgrade, check] of [
  ["a static constant", "Stage.open", "", "held === Stage.open"],
  ["a new static constant", "Stage.open", "this.held = Stage.paid;", "held === Stage.paid"],
  ["a frozen constant", "[terms, terms.steps]", "", "held[0] === terms && held[1] === terms.steps"],
  ["a new frozen constant", "null", "this.held = terms;", "held === terms"],
  ["an error", "new Overdue('late')", "", "held instanceof Overdue && held.message + held.days === 'late3'"],
  ["a frozen instance", "new Sum(1)", "this.held = new Sum(this.held.n + 1);", "Object.isFrozen(held) && held.n === 2"],
  ["new encoded values", "7", "this.held = [new Day(7), epoch, epoch];", "held[0].n === 7 && held[1] === held[2]"],
  ["a new encoded constant", "new Day(1)", "this.held = epoch;", "held === epoch"],
  ["a shared object", "office", "", "held.rate === 5"],
  ["300 KB", "String(code).repeat(100_000)", "", "held.length === 300_000"],
] as const)
  test(`keys with ${what} sleep through an upgrade and a rebuild`, (t) => {
    const { node, deploy, call } = sleepingFirms(t, { a: 9 }, ...holding(made, check));
    const edits = upgraded(`this.spare++; ${upgrade}`);
    deploy(...edits);
    node.pass(1_000);
    deploy(...edits, ["order: bill.rank", "order: -bill.rank"]);
    node.pass(1_000);
    // The first key may have to bring a shape or a constant into the log.
    assert.ok([...node.kernel.state.keyed!.keys()].every((name) => name === bill(100)));
    assert.deepEqual([node.kernel.state.sleep!.pass, call("lowest", 0)], [undefined, [108]]);
    node.restart();
    for (const id of [100, 101, 108]) assert.deepEqual(call(`${bill(id)}.peek`), [1, true]);
  });

test("upgraded sleepers see changes of the object that they share, which goes with its last holder", (t) => {
  const { node, deploy, call } = sleepingFirms(t, { a: 9 }, ...holding("office", "held?.rate"));
  const holders = () => [...node.kernel.state.sleep!.shared!.holders.values()];
  deploy(...upgraded("if (this.code === 101) this.held = null; if (this.code === 107) this.held.rate++;"));
  node.pass(1_000);
  node.restart();
  assert.deepEqual([holders(), [...node.kernel.state.keyed!.keys()]], [[7], [bill(107)]]);
  assert.deepEqual(
    [100, 101, 107, 108].map((id) => call(`${bill(id)}.peek`)[1]),
    [6, undefined, 6, 6],
  );
  deploy(...upgraded("this.held = null;"), ["version: 2", "version: 3"]);
  node.pass(1_000);
  assert.deepEqual([holders(), node.kernel.state.sleep!.shared!.objects.size], [[], 0]);
});

test("a comparison is paced and visible, holds up no reader, keeps the cache, and ends the cursors of what it moves", (t) => {
  const { node, deploy, call, states, lists } = sleepingFirms(t);
  deploy(newHelper);
  assert.deepEqual(states(), ["compared", "compared", "compared"]);
  const page = call("first");
  assert.deepEqual([page.rows, call(`${bill(159)}.peek`)], [[100], 0]);
  node.pass(100);
  assert.match(formatListState(lists()[1]!)!, /^being compared, because .* \(\d+ of 60 keys, about 1 s left\)$/);
  assert.match(keyMetricsText(keyFigures(node.kernel.view), 0), /^maceken_list_comparing\{list="bills.inOrder"\} 1$/m);
  const writes = t.mock.method(node.kernel.executor.sleepers, "rewrite");
  node.pass(1_000);
  assert.deepEqual(
    [call("first").rows, call("first", page.next), writes.mock.callCount()],
    [[1], "MK_CURSOR_INVALID", 1],
  );
  assert.equal(node.notes.filter(({ message }) => message.includes("has found outdated rows")).length, 2);
  assert.ok(node.kernel.executor.keyIndexes!.cache.peek(bill(159)));
  call(`${bill(159)}.set`, 300);
  assert.deepEqual(call("first").rows, [100]);
  deploy(newHelper);
  assert.deepEqual(states(), ["complete", "complete", "complete"]);
});

test("under suspicion, a read may get an old row, but a turn that may write waits for its owner", (t) => {
  const { node, deploy, call, states } = sleepingFirms(t, { a: 60, b: 60 });
  deploy(...upgraded("if (this.code === 159) this.code = 1;"));
  assert.deepEqual([call("first").rows, states()], [[100], ["compared", "compared", "compared"]]);
  assert.deepEqual([call("decide").rows, states()], [[1], ["rebuilt", "rebuilt", "compared"]]);
  assert.deepEqual(call("firms.--b.first").rows, [1]);
  node.pass(1_000);
  assert.deepEqual(states(), ["complete", "complete", "complete"]);
});

test("nobody gets an old row if the upgrade of a sampled key changes one", (t) => {
  const { deploy, call } = sleepingFirms(t);
  deploy(...upgraded("this.code *= -1;"));
  assert.deepEqual(call("first").rows, [-159]);
});

test("a confirmed suspicion outdates no more than was suspected, whether an awake key or a sleeper shows it", (t) => {
  for (const isAwake of [false, true]) {
    const { node, deploy, call } = sleepingFirms(t);
    if (isAwake) call(`${bill(200)}.set`, 200);
    deploy(...upgraded("this.code *= -1;"));
    const rebuild = () => node.kernel.state.lists!.get("bills.inOrder")!.rebuild;
    assert.equal(rebuild() !== undefined, isAwake);
    node.settleUntil(() => rebuild() !== undefined);
    assert.deepEqual([rebuild()!.outdated, rebuild()!.isForUpgrade], ["order", true]);
  }
});

test("an upgrade that throws or stores a function costs only its key", (t) => {
  const { node, deploy, call } = sleepingFirms(t);
  deploy(
    ...upgraded(
      "this.spare++; if (this.code === 101) throw new Error('a bug'); if (this.code === 131) this.spare = () => 1;",
    ),
  );
  node.pass(1_000);
  const answers = Array.from({ length: 60 }, (_, at) => call(`${bill(100 + at)}.peek`));
  assert.deepEqual(
    answers.flatMap((answer, at) => (answer === 1 ? [] : 100 + at)),
    [101, 131],
  );
  assert.deepEqual([call("first").rows, node.kernel.state.sleep!.pass!.failed], [[100], 2]);
});

test("during a rebuild for a new order, a group is rebuilt when it is first read", (t) => {
  const { node, deploy, call, states } = sleepingFirms(t, { a: 200 }, ["[0]", "[bill.code >= 250]"]);
  deploy(["order: bill.rank", "order: -bill.rank"]);
  assert.deepEqual(call("lowest", true), [299]);
  const { wantedGroups } = node.kernel.executor.keyIndexes!.lists.passes;
  node.settleUntil(() => wantedGroups.first() === undefined);
  const loads = t.mock.method(node.kernel.executor.sleepers, "load");
  assert.deepEqual([call("lowest", true), states()[2]], [[299], "rebuilt"]);
  assert.ok(loads.mock.calls.every(({ arguments: [{ name }] }) => name < bill(250)));
});

test("the upgrades of another kind pause while a reader waits for a rebuild", (t) => {
  const emptyFirms = Object.fromEntries(Array.from({ length: 40 }, (_, index) => [`f${index}`, 0]));
  const { node, deploy, states } = sleepingFirms(t, { a: 60, ...emptyFirms });
  deploy(["version: 1", "version: 2"], ["decide() {", "upgraded() { this.plan = 1; } decide() {"], ["[0]", "[1]"]);
  const outcome = node.ask("firms.--a.lowest", [1]);
  while (states().includes("rebuilt")) node.step(1);
  const dueCount = countDueKeys(node.kernel.state);
  assert.ok(dueCount >= 30, `only ${dueCount} firms are left`);
  node.pass(1_000);
  assert.deepEqual([shown(outcome()), countDueKeys(node.kernel.state)], [[100], 0]);
});

test("a sample has keys of the owners in the middle, and all keys of a small kind", (t) => {
  const { node } = sleepingFirms(t, { a: 200, m: 30, z: 200 });
  const { kinds, sleepers } = node.kernel.executor.keyIndexes!;
  const namesOf = (max: number) => sampleSleepers(sleepers, kinds.keyOf(bill(1))!.kind, max).map(({ name }) => name);
  assert.equal(new Set(namesOf(140).map((name) => kinds.ownerOf(name))).size, 3);
  assert.deepEqual([namesOf(1_000).length, new Set(namesOf(1_000)).size], [430, 430]);
});
