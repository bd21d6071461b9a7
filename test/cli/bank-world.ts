/** A small world for tests of `maceken simulate`: the bank that each `Folder` has, a client, and a test that runs the world. */
export const bankWorld: Readonly<Record<string, string>> = {
  "world.ts": `import { always, call, eventuallyAlways, world } from "maceken/sim";
import bank, { type Bank } from "./bank.ts";

const theBank = call<Bank>("bank/bank");
const balance = (bank: Bank | undefined) => bank?.accounts.get("ann")?.balance ?? 100;

export default world({
  nodes: { bank },
  clients: {
    ann: [theBank.open("ann"), theBank.take("ann", 30), theBank.take("ann", 90)],
  },
  properties: [
    always("no money is made or lost", (view) => [100, 70].includes(balance(view.service<Bank>("bank/bank")))),
    eventuallyAlways("ann has paid once", (view) => balance(view.service<Bank>("bank/bank")) === 70),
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
