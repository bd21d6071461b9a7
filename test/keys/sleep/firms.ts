/** A node whose firms have sleeping bills in three lists, for tests that edit its program. Its batches are small, and its samples miss the last bill. */
import type { TestContext } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { keyFigures } from "#maceken/observe/state/key-figures.js";
import { sampleSizes } from "#maceken/lists/rebuild/list-samples.js";
import { limitBatches } from "../../lib/batch-size.ts";
import { programVersion } from "../../lib/program-version.ts";
import { KernelOnFiles, type KernelSetting, shown } from "../../lib/kernel-on-files.ts";

const base = `const { app, direct, list, Service, volatile } = require("maceken");
  let codeOf = (bill) => bill.code;
  class Bill extends Service {
    static messages = { set: { creates: true }, peek: { readOnly: true } };
    static lists = {
      byCode: list((bill) => ({ group: [codeOf(bill)], row: 0 }), { unique: true }),
      inOrder: list((bill) => ({ order: codeOf(bill), row: codeOf(bill) })),
      plain: list((bill) => ({ group: [0], order: bill.rank, row: bill.rank })),
    };
    code = 0; rank = 0; spare = 0;
    set(code) { this.code = code; this.rank = code; }
    peek() { return this.spare; }
    /* members */
  }
  class Firm extends Service {
    static messages = { fill: { creates: true }, first: { readOnly: true }, decide: true, decideOnLowest: true, lowest: { readOnly: true } };
    fill(name, size) { for (let code = 100; code < 100 + size; code++) direct(Bill, name, "" + code).set(code); }
    first(after) { return Bill.lists.inOrder().page({ limit: 1, after }); }
    decide() { return this.first(); }
    decideOnLowest() { return this.lowest(0); }
    lowest(group) { return Bill.lists.plain(group).page({ limit: 1 }).rows; }
  }
  exports.default = app({ version: 1 }).keyed("firms/:firm", Firm).keyed("firms/:firm/bills/:id", Bill);`;

export type Edit = readonly [from: string, to: string];

export const upgraded = (code: string): Edit[] => [
  ["version: 1", "version: 2"],
  ["/* members */", `upgraded() { ${code} }`],
];
export const newHelper: Edit = ["=> bill.code;", "=> (bill.code === 159 ? 1 : bill.code);"];
const usualSizes = { ...sampleSizes };
export const bill = (id: number): string => nameOfPath(["firms", "a", "bills", `${id}`]);

export function sleepingFirms(t: TestContext, sizes: Record<string, number> = { a: 60 }, ...always: Edit[]) {
  Object.assign(sampleSizes, { full: 4, routine: 2, upgraded: 4 });
  limitBatches(3);
  t.after(() => {
    Object.assign(sampleSizes, usualSizes);
    limitBatches();
  });
  let sleeps = true;
  const appWith = (edits: Edit[]) =>
    programVersion([...always, ...edits].reduce((text, edit) => text.replace(...edit), base));
  const setting: { -readonly [Name in keyof KernelSetting]: KernelSetting[Name] } = {
    sleepsNow: () => sleeps,
    programHash: "",
    helpersHash: "",
    limits: { turnsPerStep: 1 },
    audit: "off",
  };
  const node = new KernelOnFiles(appWith([]), setting);
  for (const [name, size] of Object.entries(sizes)) node.call(`firms.--${name}.fill`, [name, size]);
  node.pass(100);
  sleeps = false;
  const lists = () => keyFigures(node.kernel.view).lists!;
  return {
    node,
    /** Each start reads it again. */
    setting,
    lists,
    states: () =>
      lists().map(({ rebuilding, comparing }) => (rebuilding ? "rebuilt" : comparing ? "compared" : "complete")),
    deploy(...edits: Edit[]) {
      setting.programHash = edits.join();
      node.restart(appWith(edits), { settles: false });
    },
    /** Like `deploy`, for edits that stand for a change which the program's hash does not show. */
    restart(...edits: Edit[]) {
      node.restart(appWith(edits), { settles: false });
    },
    /** Runs no further than to the answer. */
    call(target: string, ...args: unknown[]): any {
      const outcome = node.ask(target.includes(".") ? target : `firms.--a.${target}`, args);
      for (let left = 2_000; left > 0 && outcome() === undefined; left--) node.step(1);
      return outcome()?.ok ? shown(outcome()) : (outcome()?.error as any)?.code;
    },
  };
}
