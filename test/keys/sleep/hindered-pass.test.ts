/** Goal: whatever hinders the upgrade of some keys closes no list for good, and costs other keys nothing. Method: one hindrance in each test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { enoughMemory } from "#maceken/kernel/contract/kernel-options.js";
import { countDueKeys } from "#maceken/turn/sorted/code-tags.js";
import { bill, type Edit, sleepingFirms, upgraded } from "./firms.ts";
import { shown } from "../../lib/kernel-on-files.ts";

test("after a failed upgrade, other keys are still written without waking, and so is that key once it is repaired", (t) => {
  const { node, deploy, call } = sleepingFirms(t, { a: 9 }, ["{ unique: true }", "{}"]);
  const awake = (): string[] => [...node.kernel.state.keyed!.keys()];
  const dropsOne: Edit = [
    "list((bill) => ({ group: [0], order: bill.rank, row: bill.rank }))",
    "list((bill) => (bill.rank === 0 ? [] : { group: [0], order: bill.rank, row: bill.rank }))",
  ];
  deploy(...upgraded("if (this.code === 101) throw new Error('a bug'); this.rank += 0;"), dropsOne);
  node.pass(1_000);
  call(`${bill(105)}.set`, 5);
  assert.deepEqual([awake(), call("lowest", 0)], [[], [5]]);
  deploy(...upgraded("this.rank = 0;"), dropsOne);
  node.pass(1_000);
  call(`${bill(101)}.set`, 101);
  call(`${bill(101)}.set`, 1);
  assert.deepEqual([awake(), call("lowest", 0)], [[], [1]]);
  assert.deepEqual(
    Array.from(node.kernel.state.lists!.values(), ({ rowsOnDisk }) => rowsOnDisk),
    [9, 9, 9],
  );
});

/** The only list has the field that the upgrade writes in its group, so it is rebuilt at once, without a sample. */
const onlyRebuilt: Edit[] = [
  ["byCode:", "// byCode:"],
  ["inOrder:", "// inOrder:"],
  ["group: [0]", "group: [0 * bill.rank]"],
];

for (const [during, edits, shortageMs, meanwhile] of [
  ["a rebuild", onlyRebuilt, 2_000, "no answer"],
  ["a rebuild", onlyRebuilt, 60_000, [101]],
  ["a sample", [], 2_000, "no answer"],
  ["a sample", [], 60_000, [101]],
] as const)
  test(`a key whose upgrade in ${during} meets a shortage of memory for ${shortageMs} ms is in its lists afterwards`, (t) => {
    const { node, setting, deploy, call } = sleepingFirms(
      t,
      { a: 9 },
      ...edits,
      ["let codeOf", "const office = { log: [] }; let codeOf"],
      ["this.rank = code;", "this.rank = code; this.office = office;"],
      ['.keyed("firms/:firm"', '.service("desk", () => new Desk()).keyed("firms/:firm"'],
      [
        "class Firm",
        "class Desk extends Service { office = office; born() { office.log = Array(50_000).fill(0); } } class Firm",
      ],
    );
    let hasRoom = false;
    setting.memory = { checkEveryBytes: Infinity, check: () => enoughMemory, hasRoomFor: () => hasRoom, loaded() {} };
    deploy(...upgraded("this.rank += 0; if (this.code === 100) this.office.log.push(...Array(2_000).fill(1));"));
    node.pass(shortageMs);
    const outcome = node.ask("firms.--a.lowest", [0]);
    node.settle();
    const early = shown(outcome());
    hasRoom = true;
    node.pass(6_000);
    assert.deepEqual([call("lowest", 0), countDueKeys(node.kernel.state), early], [[100], 0, meanwhile]);
    if (early === "no answer") assert.deepEqual(shown(outcome()), [100]);
  });

/** The group of `inOrder` names the field that the upgrade writes, so the list is rebuilt. */
const namesSpare: Edit = ["({ order: codeOf(bill)", "({ group: [].slice(bill.spare), order: codeOf(bill)"];

for (const [what, edits] of [
  ["a rebuild", [namesSpare]],
  ["a comparison", []],
  [
    "keys with suspended calls",
    [
      namesSpare,
      ["this.rank = code; }", "this.rank = code; void this.wait(); } async wait() { await this.turn.sleep(1e9); }"],
    ],
  ],
] as [string, Edit[]][])
  test(`a full outbox stops the upgrades in the background, but no reader, with ${what}`, (t) => {
    const { node, setting, deploy, restart, states } = sleepingFirms(t, { a: 20, b: 20, c: 20 }, ...edits);
    const sentCount = (): number => node.kernel.channels.get("crm")!.outbox.length;
    const step = upgraded('this.spare++; void ref("crm/desk").note("x".repeat(1_000));');
    setting.limits = { ...setting.limits, outboxQuotaBytes: 8_000 };
    deploy(...step);
    assert.equal(states()[1], edits.includes(namesSpare) ? "rebuilt" : "compared");
    node.pass(5_000);
    const outcome = node.ask("firms.--b.decide");
    node.pass(100);
    assert.deepEqual((shown(outcome()) as { rows?: number[] }).rows, [100]);
    node.pass(5_000);
    assert.ok(sentCount() < 35, `the outbox has ${sentCount()} messages`);
    setting.limits = { turnsPerStep: 1 };
    restart(...step);
    node.pass(5_000);
    assert.deepEqual([sentCount(), countDueKeys(node.kernel.state)], [60, 0]);
  });
