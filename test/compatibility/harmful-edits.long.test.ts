/**
 * Goal: data that 0.9.0 has harmed with a warning still start, the same edits are refused on its unharmed data, and its waiting calls follow
 * their call into a helper. Method: the published package and this build run on the same directories.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { releases } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { forRelease, Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const first = forRelease(`import { app, Service } from "maceken";
export class Wallet extends Service {
  static readonly messages = { add: true, show: { readOnly: true } };
  amount = 0;
  #bonus = 1;
  tags = [];
  add() { this.amount++; this.turn.schedule(this.pay, "1 d", "a", "b"); void this.wait(); }
  pay(from, to) {}
  async wait() { await this.turn.sleep("1 d"); }
  show() { return this.amount; }
}
export default app({ version: 1 }).keyed("wallets/:id", Wallet);
`);
const harmful = first
  .replaceAll("amount", "balance")
  .replace("#bonus = 1;", "limit; constructor() { super(); this.limit = this.balance; }")
  .replace("tags = []", "tags = new Set()")
  .replace("from, to", "to, from");
const withHelper = first.replace(
  'this.turn.sleep("1 d"); }',
  'this.nap("1 d"); } nap(time) { return this.turn.sleep(time); }',
);

const older = new Installation(releases().find(({ version }) => version === "0.9.0")!, "0.1.0");
const newest = new Installation("newest", "0.1.0");
const scratch = scratchDirectory("harmful-edits");

for (const mode of ["production", "development"]) {
  const state = mode === "development" ? "asleep" : "awake";
  /** Runs the program, adds to the wallets `ids`, and returns the wallet `a`. */
  const run = async (build: Installation, data: string, text: string, ...ids: string[]): Promise<unknown> => {
    writeFiles(build.directory, { "wallet.ts": text });
    build.env["NODE_ENV"] = mode;
    const node = await build.node("wallet.ts", "bank", data);
    for (const id of ids) await node.post(`wallets/${id}/add`, []);
    const { body } = await node.post("wallets/a/show", []);
    const isAsleep = async (): Promise<boolean> =>
      /keys awake +0\b/.test((await build.start("status", data).ended).stdout);
    if (state === "asleep") await until("all keys sleep", isAsleep);
    await node.kill();
    return body;
  };

  test(`only the start that would do the harm is refused, with keys that are ${state}`, async () => {
    const data = join(scratch, `harm-${state}`);
    await run(older, data, first, "a", "b");
    await assert.rejects(run(newest, data, harmful), (error: Error) => {
      for (const harm of ["lost amount", "lost #bonus", "gained limit", "with a Set", "Wallet.pay"])
        assert.ok(error.message.includes(harm), `${harm} in ${error.message}`);
      return true;
    });
    assert.equal(await run(older, data, harmful), 0);
    for (const _ of [1, 2]) assert.equal(await run(newest, data, harmful), 0);
  });

  test(`a call of 0.9.0 that is ${state} follows its call into a helper, and 0.9.0 can go on from there`, async () => {
    const data = join(scratch, `helper-${state}`);
    await run(older, data, first, "a");
    assert.equal(await run(newest, data, withHelper, "a"), 2);
    assert.equal(await run(older, data, withHelper, "a"), 3);
  });
}
