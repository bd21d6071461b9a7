/**
 * Goal: a dry run names gone awaits, changed schedules and changed parameters of effects, also when no such work waits. Method: a node runs
 * on a real directory in this process, and other versions are tried on its data.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { tryUpgrade, type UpgradeTrial } from "#maceken/cli/upgrade/try-upgrade.js";
import { startNode } from "#maceken/index.js";
import { programVersion } from "../lib/program-version.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const source = `const { durable } = require("maceken");
  const hour = 2;
  const effects = { charge: effect(async (_, customer, euros) => {}), mail: async ([to]) => {} };
  const pause = durable(async (shop) => { await shop.turn.sleep(7); });
  class Client { async fetch() { await Promise.resolve(1); } }
  class Shop extends Service {
    static messages = { order: true, watch: true };
    restarted() { this.turn.every(this.tick, { cron: "0 " + hour + " * * *", name: "night" }); }
    born() { this.restarted(); }
    watch() { this.turn.every(() => { this.tick(); }, "5 min"); }
    tick() {}
    async order(who) {
      const items = [{ who }];
      await this.turn.outside("mail", who);
      await this.turn.sleep("1 d");
      await this.turn.outside("charge", who, 19);
    }
    async unused() { await this.turn.sleep(1); }
  }
  exports.default = app({ version: 1 }).service("shop", () => new Shop()).outside(effects);`;

const data = scratchDirectory("code-changes");
await (await startNode({ app: programVersion(source), name: "shop", data, onNote() {} } as never)).stop();

function tried(...edits: readonly (readonly [string | RegExp, string])[]): UpgradeTrial {
  const text = edits.reduce((each, [from, to]) => each.replace(from, to), source);
  assert.equal(text === source, edits.length === 0);
  const trial = tryUpgrade(data, programVersion(text), { onProgress() {} });
  assert.equal(trial.error, null);
  return trial;
}

const kindsOf = ({ warnings }: UpgradeTrial): string[] => warnings.map(({ kind }) => kind);
const noSleep = ['await this.turn.sleep("1 d");', ""] as const;

test("the same code and harmless edits have no findings", () => {
  for (const trial of [
    tried(),
    tried(['"1 d"', '"2 d"']),
    tried([/\bunused\b/, "spare"]),
    tried(
      ['this.turn.outside("mail", who)', "this.mail(who)"],
      ["tick() {}", 'tick() {} mail(to) { return this.turn.outside("mail", to); }'],
    ),
    tried(["customer, euros", "customer, euros, note = ''"]),
    tried(["await Promise.resolve(1);", ""]),
  ])
    assert.deepEqual([trial.goneAwaits, trial.changedSchedules, trial.changedTimers, trial.warnings], [[], [], [], []]);
});

test("each await at which a call could not go on is named and warned of, although none waits", () => {
  for (const [edit, expected] of [
    [noSleep, /^Shop\.order, waiting at its await 2: `await this\.turn\.sleep\("1 d"\)` is gone/],
    [
      [/const items.*([^]*)who, 19/, "const at = this.turn.now(); $1 at, 19"],
      /await 1: .* needs `at`[^]*await 2: .* needs `at`/,
    ],
    [["shop.turn.sleep(7)", "shop.turn.event()"], /waiting at its await 1: `await shop\.turn\.sleep\(7\)` is gone/],
    [[/(await this.turn.outside\("mail", who\);)\s*(await .*)/, "$2 $1"], /await 1: .* changed places[^]*await 2: /],
  ] as const) {
    const trial = tried(edit);
    assert.match(trial.goneAwaits.join("\n"), expected);
    assert.deepEqual(
      kindsOf(trial),
      trial.goneAwaits.map(() => "await-gone"),
    );
  }
});

test("a take-back goes on over steps that have changed places, so they are not named", () => {
  const swapped = source.replace(/(await this.turn.outside\("mail", who\);)\s*(await .*)/, "$2 $1");
  const count = (takesBack?: number): number =>
    tryUpgrade(data, programVersion(swapped), { takesBack, onProgress() {} }).goneAwaits.length;
  assert.deepEqual([count(), count(1)], [2, 0]);
});

test("an entry of `resume` removes the finding", () => {
  assert.deepEqual(tried(noSleep, ["tick() {}", 'tick() {} static resume = { "order#2": "tick" };']).goneAwaits, []);
});

test("a deleted function is named without a warning, and so is an await whose calls the app gives up", () => {
  for (const trial of [
    tried([/async unused.*/, ""]),
    tried(noSleep, ["version: 1", 'version: 1, missingMethods: "dead-letters"']),
  ])
    assert.deepEqual([trial.goneAwaits.length, trial.warnings], [1, []]);
});

test("a new name for a parameter of an effect is warned of until it is declared, although no such effect waits", () => {
  const cents = ["customer, euros", "customer, cents"] as const;
  const [warning, other] = tried(cents).warnings;
  assert.match(warning!.message, /the effect charge, .* from \(customer, euros\) to \(customer, cents\)/);
  const line = /`(renamedParameters.*?)`/.exec(warning!.remedy)![1]!;
  assert.deepEqual([other, tried(cents, ["version: 1", `version: 1, ${line}`]).warnings], [undefined, []]);
});

test("a schedule is named if its text has changed, or if a timer gets another one", () => {
  const written = tried(['"5 min"', '"1 h"']);
  assert.deepEqual([written.changedSchedules, written.changedTimers], [['Shop  "5 min" -> "1 h"'], []]);
  const computed = tried(["hour = 2", "hour = 3"]);
  const timers = [{ target: "Shop.tick", example: "0 2 * * * in UTC -> 0 3 * * * in UTC", count: 1 }];
  assert.deepEqual([computed.changedSchedules, computed.changedTimers, computed.warnings], [[], timers, []]);
});
