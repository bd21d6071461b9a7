/** A small world for tests of `maceken simulate`: a bank on one node, a client, and a test that runs the world. */
export const bankWorld: Readonly<Record<string, string>> = {
  "bank.ts": `import { app, Rejection, Service, type Messages } from "maceken";

export class Bank extends Service {
  static readonly messages: Messages<Bank> = { open: true, transfer: true };
  accounts = new Map<string, number>();

  open(name: string, cents: number): void {
    if (!this.accounts.has(name)) this.accounts.set(name, cents);
  }
  transfer(from: string, to: string, cents: number): number {
    const have = this.accounts.get(from) ?? 0;
    if (have < cents) throw new Rejection("insufficient funds");
    this.accounts.set(from, have - cents);
    this.accounts.set(to, (this.accounts.get(to) ?? 0) + cents);
    return have - cents;
  }
}

export default app({ version: 1 }).service("bank", () => new Bank());
`,
  "world.ts": `import { always, call, eventuallyAlways, world } from "maceken/sim";
import bank, { type Bank } from "./bank.ts";

const theBank = call<Bank>("bank/bank");
const total = (bank: Bank | undefined) => [...(bank?.accounts.values() ?? [])].reduce((sum, cents) => sum + cents, 0);

export default world({
  nodes: { bank },
  clients: {
    ann: [theBank.open("ann", 100), theBank.transfer("ann", "bob", 30), theBank.transfer("ann", "bob", 90)],
  },
  properties: [
    always("no money is made or lost", (view) => [0, 100].includes(total(view.service<Bank>("bank/bank")))),
    eventuallyAlways("ann has paid once", (view) => view.service<Bank>("bank/bank")?.accounts.get("ann") === 70),
  ],
});
`,
  "world.test.ts": `import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "maceken/sim";
import world from "./world.ts";

test("no fault makes or loses money", async () => {
  const { violation } = await simulate(world, { seeds: 50 });
  assert.equal(violation, undefined, violation?.what);
});
`,
};
