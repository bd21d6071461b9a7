/**
 * Goal: before an app is upgraded or taken back, its operator sees what either would change and lose, and what waits. Method: both versions run on a
 * real directory in this process, and each is tried on the data of the other.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { test } from "node:test";
import { tryUpgrade } from "#maceken/cli/upgrade/try-upgrade.js";
import { startNode } from "#maceken/index.js";
import { programVersion } from "../lib/program-version.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const data = scratchDirectory("way-back");

const accounts = `accounts = new Map([["ann", { sum: 5 }], ["bob", { sum: 8 }]]); limit = 1; static messages = { read: true };
  read() { return [...this.accounts.values()].map(({ sum }) => sum); }`;
const euros = `class Bank extends Service { ${accounts} }
  exports.default = app({ version: 1 }).service("bank", () => new Bank());`;
const cents = `class Bank extends Service { ${accounts} note = "new";
    upgraded() { for (const account of this.accounts.values()) account.sum *= 100; } }
  class Audit extends Service { timer = this.turn.every(this.look, 1_000); look() {} }
  exports.default = app({ version: 2 }).service("bank", () => new Bank()).service("audit", () => new Audit());`;

async function run(program: string, options: object = {}): Promise<unknown> {
  const node = await startNode({ app: programVersion(program), name: "bank", data, onNote() {}, ...options } as never);
  const sums = await (node as any).client("bank").read();
  await node.stop();
  return sums;
}

test("an upgrade and the way back are told beforehand, with the values that the upgrade changes", async () => {
  const changed = [
    {
      service: "bank",
      values: 2,
      isPart: false,
      first: [`bank.accounts["ann"].sum: 5 -> 500`, `bank.accounts["bob"].sum: 8 -> 800`],
    },
  ];
  await run(euros);
  const up = tryUpgrade(data, programVersion(cents) as never, {});
  assert.deepEqual([up.error, up.changed, up.services.born], [null, changed, ["audit"]]);
  assert.deepEqual(up.changedObjects, [
    {
      class: "object",
      objects: 2,
      first: [
        { path: `bank.accounts["ann"].sum`, what: "set", text: changed[0]!.first[0], before: 5, after: 500 },
        { path: `bank.accounts["bob"].sum`, what: "set", text: changed[0]!.first[1], before: 8, after: 800 },
      ],
    },
    {
      class: "Bank",
      objects: 1,
      first: [{ path: "bank.note", what: "new", text: `bank.note = "new"`, after: "new" }],
    },
  ]);
  await run(cents);

  assert.equal(tryUpgrade(data, programVersion(euros) as never, {}).error?.code, "MK_VERSION_LOWER");
  const back = tryUpgrade(data, programVersion(euros) as never, { takesBack: 2 });
  assert.deepEqual([back.error, back.changed, back.changedBefore], [null, [], changed]);
  assert.deepEqual(back.services, { born: [], removed: ["audit"], upgraded: [] });
  assert.deepEqual([back.waiting.timers.count, back.deadLetters], [1, ["timer audit.look (the service is removed)"]]);
  assert.deepEqual(await run(euros, { takeBackFrom: 2 }), [500, 800], "older code cannot undo what the newer one did");

  const again = (): number | undefined => tryUpgrade(data, programVersion(cents) as never, {}).upgradedBefore;
  assert.deepEqual([up.upgradedBefore, back.upgradedBefore, again()], [undefined, undefined, 2]);
  const refusal: any = await run(cents).catch((error) => error);
  assert.equal(refusal.code, "MK_UPGRADE_REPEATED");
  await run(cents, { repeatUpgrade: refusal.details.repeatUpgrade });
  assert.equal(again(), undefined);
});

test("of many changed objects all count, and a few are shown", async () => {
  const many = scratchDirectory("many");
  const program = (version: number, upgraded: string): string => `class Seat { price = 1; }
    class Hall extends Service { static messages = {}; seats = new Map(Array.from({ length: 3_000 }, (_, i) => [i, new Seat()]));
      ${upgraded} }
    exports.default = app({ version: ${version} }).service("hall", () => new Hall());`;
  const node = await startNode({ app: programVersion(program(1, "")), name: "hall", data: many, onNote() {} } as never);
  await node.stop();
  const raised = `upgraded() { for (const [key, seat] of this.seats) { seat.price++; this.seats.set(key, seat); } }`;
  const { changedObjects } = tryUpgrade(many, programVersion(program(2, raised)) as never, {});
  assert.deepEqual(
    changedObjects!.map(({ class: name, objects, first }) => [name, objects, first.length]),
    [
      ["Seat", 3_000, 3],
      ["Map", 1, 3],
    ],
  );
});

test("a trial says how long requests will wait, once many objects are in memory", async () => {
  for (const count of [1, 20_000]) {
    rmSync(data, { recursive: true });
    const program = euros.replace("limit = 1;", `many = Array.from({ length: ${count} }, () => ({}));`);
    await run(program);
    const { pauseMs = 0 } = tryUpgrade(data, programVersion(program) as never, {});
    assert.equal(pauseMs > 0, count > 1);
  }
});
