/** Goal: `defaults` holds in tests, the simulator and the checker, for its own app only. Method: apps with and without it, side by side. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "maceken/check";
import { always, call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { newestDefaults, noDefaults } from "../../lib/defaults.ts";
import { type Item, shopWith, type Till } from "./shop.ts";

const apps = { old: shopWith(noDefaults), now: shopWith(newestDefaults), explicit: shopWith(newestDefaults, false) };
const fakesOf = (fake: () => string | Promise<string>) => ({ mail: fake, strict: fake, plain: fake });

test("a key needs its owner, unless its kind says otherwise", async () => {
  await using system = await startSystem(apps, { parts: { now: 2 } });
  await system.client("old/items")("acme", "1").place();
  await system.client("explicit/items")("acme", "1").place();
  await assert.rejects(system.client("now/items")("acme", "1").place(), { code: "MK_NO_SUCH_KEY" });
  await system.client("now/orgs")("acme").open();
  await system.client("now/items")("acme", "1").place();
});

test("a loop over pages has a fixed end, unless it says otherwise", async () => {
  await using system = await startSystem(apps);
  const rowsSeen = async (node: "old" | "now", fixedEnd?: boolean): Promise<number> => {
    const org = `${fixedEnd}`;
    const add = (count: number) => system.client(`${node}/items`)(org, `${count}`).place(count);
    await system.client(`${node}/orgs`)(org).open();
    await Promise.all([add(1), add(2)]);
    const walked = system.client(`${node}/orgs`)(org).walk(fixedEnd);
    await system.advance(50);
    await add(3);
    await system.advance("1 s");
    return walked;
  };
  assert.deepEqual([await rowsSeen("old"), await rowsSeen("now"), await rowsSeen("now", false)], [3, 2, 3]);
});

test("effects are tried for an hour, unless they have their own tries", async () => {
  const fakes = fakesOf(() => Promise.reject(new Error("down")));
  await using system = await startSystem(apps, { effects: { old: fakes, now: fakes } });
  for (const name of ["mail", "strict", "plain"] as const)
    for (const node of ["old", "now"] as const) await system.client(`${node}/till`).start(name);
  const failed = (node: "old" | "now") => Object.keys(system.read(`${node}/till`).outcomes).sort();
  await system.advance("14 s");
  assert.deepEqual([failed("old"), failed("now")], [["mail", "plain", "strict"], ["strict"]]);
  await system.advance("59 min");
  assert.deepEqual(failed("now"), ["strict"]);
  await system.advance("2 min");
  assert.deepEqual(failed("now"), failed("old"));
});

test("a try that hangs is repeated after five minutes, unless the effect has its own limit", async () => {
  let hangs = true;
  const fakes = fakesOf(() => (hangs ? new Promise(() => {}) : "sent"));
  await using system = await startSystem(apps, { effects: { old: fakes, now: fakes } });
  await system.client("old/till").start("mail");
  for (const name of ["mail", "strict", "plain"] as const) await system.client("now/till").start(name);
  await system.advance("299 s");
  hangs = false;
  assert.deepEqual({ ...system.read("now/till").outcomes }, {});
  await system.advance("2 s");
  assert.deepEqual({ ...system.read("now/till").outcomes }, { mail: "sent", plain: "sent" });
  assert.deepEqual({ ...system.read("old/till").outcomes }, {});
});

test("data and waiting work go on when the setting is added, and when it is taken back", async () => {
  let isDown = true;
  const fakes = fakesOf(() => (isDown ? Promise.reject(new Error("down")) : "sent"));
  await using system = await startSystem({ shop: apps.old }, { effects: { shop: fakes } });
  const [orphan, cart] = [system.client("shop/items")("acme", "1"), system.client("shop/ann")];
  await orphan.place();
  await cart.start("plain");
  const deferred = cart.later();
  await system.upgrade("shop", apps.now);
  await orphan.place();
  await system.client("shop/bob").place(7);
  await system.advance("10 min");
  isDown = false;
  await system.upgrade("shop", apps.old);
  await cart.place(3);
  await system.advance("10 min");
  assert.deepEqual(
    [await deferred, await orphan.secret(), await system.client("shop/bob").secret()],
    ["total is 3", "total is 2", "total is 7"],
  );
  assert.equal(system.read("shop/ann").outcomes["plain"], "sent");
});

test("the simulator lets a read run again, and the checker knows that a key needs its owner", async () => {
  const callsTo = (address: `shop/${string}`) => {
    const till = call<Till>(address);
    return Array.from({ length: 4 }, () => [till.secret(), till.place(), till.later(), till.refuse()]).flat();
  };
  const clients = { a: callsTo("shop/till"), b: callsTo("shop/till"), c: callsTo("shop/ann"), d: callsTo("shop/ann") };
  const { violation } = await simulate(world({ nodes: { shop: apps.now }, clients }), { seeds: 8 });
  assert.equal(violation, undefined);

  const hasOrphan = async (shop: typeof apps.now): Promise<boolean> => {
    const late = [call<new (org: string, id: string) => Item>("shop/items")("acme", "1").place()];
    const properties = [always("no orphan", (view) => view.service("shop/items", "acme", "1") === undefined)];
    return (await check(world({ nodes: { shop }, clients: { late }, properties }))).violation !== undefined;
  };
  assert.deepEqual([await hasOrphan(apps.old), await hasOrphan(apps.now)], [true, false]);
});
