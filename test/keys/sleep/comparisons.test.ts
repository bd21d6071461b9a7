/**
 * Goal: every change of a program has its lists compared, and nobody waits for that without a known cause. Method: edits that change
 * the row of one key which no sample has.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bill, type Edit, newHelper, sleepingFirms, upgraded } from "./firms.ts";

const nextVersion: Edit = ["version: 1", "version: 2"];
const rare: Edit = ["/* rare */", "this.rank === 119 ? -1 : "];
const rank = "/* rare */ this.rank";

for (const [what, order, members, before = ""] of [
  ["toString", "Number(`${bill}`)", `toString() { return String(${rank}); }`],
  ["toJSON", "Number(JSON.stringify(bill))", `toJSON() { return ${rank}; }`],
  ["valueOf", "+bill", `valueOf() { return ${rank}; }`],
  ["Symbol.toPrimitive", "bill * 1", `[Symbol.toPrimitive]() { return ${rank}; }`],
  ["iterator", "[...bill][0]", `*[Symbol.iterator]() { yield ${rank}; }`],
  ["getter", "bill.level", `get level() { return ${rank}; }`],
  ["inherited valueOf", "+bill", "", `class Base extends Service { valueOf() { return ${rank}; } }`],
  [
    "valueOf of a nested object",
    "+bill.sum",
    "born() { this.sum = new Sum(); }",
    `class Sum { rank = ++Sum.last; static last = volatile(() => 99); valueOf() { return ${rank}; } }`,
  ],
] as const)
  test(`a changed ${what} corrects the list, also if only the version shows the change`, (t) => {
    const parent = before.includes("class Base") ? "Base" : "Service";
    const { node, deploy, restart, call } = sleepingFirms(
      t,
      { a: 20 },
      ["order: bill.rank", `order: ${order}`],
      ["/* members */", members],
      ["class Bill extends Service", `${before} class Bill extends ${parent}`],
    );
    deploy(rare);
    assert.deepEqual(call("lowest", 0), [100]);
    assert.deepEqual(call("decideOnLowest"), [119]);
    node.pass(1_000);
    assert.deepEqual(call("lowest", 0), [119]);
    restart(nextVersion);
    node.pass(1_000);
    assert.deepEqual(call("lowest", 0), [100]);
  });

/** The list `plain` calls a method without naming it, and that method announces each call. */
const counting: Edit[] = [
  ["order: bill.rank", "order: +bill"],
  ["/* members */", "valueOf() { process.emit('row'); return this.rank; } /* members */"],
];
const stampedHelper: Edit = ["let codeOf = (bill) => bill.code;", "const codeOf = (bill) => bill.code;"];

for (const converts of [true, false])
  test(`a change of a package or of unrelated code ${converts ? "does not enlarge the sample" : "makes no turn wait"}`, (t) => {
    const { node, setting, deploy, restart, call, states } = sleepingFirms(
      t,
      { a: 60 },
      ...(converts ? counting : []),
      stampedHelper,
    );
    const rows = t.mock.fn();
    process.on("row", rows);
    t.after(() => process.off("row", rows));
    const oldStep: Edit = ["/* members */", "upgraded(from) { if (from < 1) this.code = 0; }"];
    const updatePackage = (): void => {
      setting.helpersHash = "new";
      restart();
    };
    for (const [at, change] of [updatePackage, () => deploy(oldStep), () => deploy(oldStep, nextVersion)].entries()) {
      rows.mock.resetCalls();
      change();
      const awakeCount = node.kernel.state.keyed!.size;
      assert.ok(rows.mock.callCount() <= 2 + awakeCount, `the start has computed ${rows.mock.callCount()} rows`);
      assert.deepEqual([call(`${bill(200 + at)}.set`, 200 + at), call("decide").rows], [undefined, [100]]);
      // The key's `valueOf` may have changed, so those turns have waited.
      assert.deepEqual(states(), Array(3).fill(converts ? "complete" : "compared"));
      node.pass(1_000);
    }
  });

test("a sign-up does not wait for an `upgraded` that leaves its list alone", (t) => {
  const { deploy, call, states } = sleepingFirms(t, { a: 60 }, stampedHelper, [
    "group: [codeOf(bill)]",
    "group: [codeOf({ code: bill.code })]",
  ]);
  deploy(...upgraded("this.spare = 1;"));
  assert.deepEqual([call(`${bill(200)}.set`, 200), call(`${bill(201)}.set`, 159)], [undefined, "MK_NOT_UNIQUE"]);
  assert.equal(states()[0], "compared");
});

test("a helper that visibly changes beside `upgraded` admits no duplicate", (t) => {
  const { deploy, call, states } = sleepingFirms(t, { a: 60 }, stampedHelper);
  deploy(newHelper, ...upgraded(""));
  assert.deepEqual([states()[0], call(`${bill(200)}.set`, 1)], ["compared", "MK_NOT_UNIQUE"]);
});

test("a sign-up after a change of an imported helper and of the version admits no duplicate", (t) => {
  const { setting, deploy, call } = sleepingFirms(t);
  setting.helpersHash = "new";
  deploy(newHelper, ...upgraded(""));
  assert.equal(call(`${bill(200)}.set`, 1), "MK_NOT_UNIQUE");
});

test("after a change of a package that a list may call, an owner waits again for a comparison that has passed it", (t) => {
  const { node, setting, deploy, restart, call, states } = sleepingFirms(t, { a: 30, b: 90 });
  const step = upgraded("this.spare = 1;");
  deploy(...step);
  call("decide");
  setting.helpersHash = "new";
  for (let starts = 0; starts < 2; starts++) {
    restart(...step, ["=> bill.code;", "=> (bill.code === 129 ? 1 : bill.code);"]);
    assert.deepEqual(call("decide").rows, [1]);
  }
  node.pass(5_000);
  assert.deepEqual(states(), ["complete", "complete", "complete"]);
});

test("a restart takes the small sample, unless the program has no hash", (t) => {
  const statesAfterRestart = (programHash: string | undefined): string[] => {
    const { setting, restart, states } = sleepingFirms(t);
    setting.programHash = programHash;
    restart(["=> bill.code;", "=> (bill.code === 103 ? 1 : bill.code);"]);
    return states();
  };
  assert.deepEqual([statesAfterRestart("")[1], statesAfterRestart(undefined)[1]], ["complete", "rebuilt"]);
});
