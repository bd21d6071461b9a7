/** A small world for tests of `maceken simulate`: the bank of harness.ts on one node, a client, and a test that runs the world. */
export const bankWorld: Readonly<Record<string, string>> = {
  "world.ts": `import { always, call, eventuallyAlways, world, type WorldView } from "maceken/sim";
import bank, { type Bank } from "./bank.ts";

const theBank = call<Bank>("bank/bank");
const balance = (view: WorldView) => view.service<Bank>("bank/bank")?.accounts.get("ann")?.balance;

export default world({
  nodes: { bank },
  clients: { ann: [theBank.open("ann"), theBank.take("ann", 30), theBank.take("ann", 90)] },
  properties: [
    always("no money is made or lost", (view) => [undefined, 100, 70].includes(balance(view))),
    eventuallyAlways("ann has paid once", (view) => balance(view) === 70),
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
