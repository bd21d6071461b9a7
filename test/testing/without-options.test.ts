/** Goal: tests, the simulator and the checker apply the defaults of options as a node does. Method: apps with and without options. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "maceken/check";
import { always, call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { type Item, shopWith, type Till } from "./tills.ts";

const apps = { shop: shopWith(), explicit: shopWith(false) };
const fakesOf = (fake: () => string | Promise<string>) => ({ mail: fake, strict: fake, plain: fake });

test("a key needs its owner, unless its kind says otherwise", async () => {
  await using system = await startSystem(apps, { parts: { shop: 2 } });
  await system.client("explicit/items")("acme", "1").place();
  await assert.rejects(system.client("shop/items")("acme", "1").place(), { code: "MK_NO_SUCH_KEY" });
  await system.client("shop/orgs")("acme").open();
  await system.client("shop/items")("acme", "1").place();
});

test("a loop over pages has a fixed end, unless it says otherwise", async () => {
  await using system = await startSystem(apps);
  const rowsSeen = async (fixedEnd?: boolean): Promise<number> => {
    const org = `${fixedEnd}`;
    const add = (count: number) => system.client("shop/items")(org, `${count}`).place(count);
    await system.client("shop/orgs")(org).open();
    await Promise.all([add(1), add(2)]);
    const walked = system.client("shop/orgs")(org).walk(fixedEnd);
    await system.advance(50);
    await add(3);
    await system.advance("1 s");
    return walked;
  };
  assert.deepEqual([await rowsSeen(), await rowsSeen(false)], [2, 3]);
});

test("effects are tried for an hour, unless they have their own tries", async () => {
  const fakes = fakesOf(() => Promise.reject(new Error("down")));
  await using system = await startSystem({ shop: apps.shop }, { effects: { shop: fakes } });
  for (const name of ["mail", "strict", "plain"] as const) await system.client("shop/till").start(name);
  const failed = () => Object.keys(system.read("shop/till").outcomes).sort();
  await system.advance("14 s");
  assert.deepEqual(failed(), ["strict"]);
  await system.advance("59 min");
  assert.deepEqual(failed(), ["strict"]);
  await system.advance("2 min");
  assert.deepEqual(failed(), ["mail", "plain", "strict"]);
});

test("a try that hangs is repeated after five minutes, unless the effect has its own limit", async () => {
  let hangs = true;
  const fakes = fakesOf(() => (hangs ? new Promise(() => {}) : "sent"));
  await using system = await startSystem({ shop: apps.shop }, { effects: { shop: fakes } });
  for (const name of ["mail", "strict", "plain"] as const) await system.client("shop/till").start(name);
  await system.advance("299 s");
  hangs = false;
  assert.deepEqual({ ...system.read("shop/till").outcomes }, {});
  await system.advance("2 s");
  assert.deepEqual({ ...system.read("shop/till").outcomes }, { mail: "sent", plain: "sent" });
});

test("the simulator lets a read run again, and the checker knows that a key needs its owner", async () => {
  const callsTo = (address: `shop/${string}`) => {
    const till = call<Till>(address);
    return Array.from({ length: 4 }, () => [till.secret(), till.place(), till.later(), till.refuse()]).flat();
  };
  const clients = { a: callsTo("shop/till"), b: callsTo("shop/till"), c: callsTo("shop/ann"), d: callsTo("shop/ann") };
  const { violation } = await simulate(world({ nodes: { shop: apps.shop }, clients }), { seeds: 8 });
  assert.equal(violation, undefined);

  const hasOrphan = async (shop: typeof apps.shop): Promise<boolean> => {
    const late = [call<new (org: string, id: string) => Item>("shop/items")("acme", "1").place()];
    const properties = [always("no orphan", (view) => view.service("shop/items", "acme", "1") === undefined)];
    return (await check(world({ nodes: { shop }, clients: { late }, properties }))).violation !== undefined;
  };
  assert.deepEqual([await hasOrphan(apps.explicit), await hasOrphan(apps.shop)], [true, false]);
});
