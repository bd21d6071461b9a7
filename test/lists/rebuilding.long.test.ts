/** Goal: a list that is new or has changed is rebuilt, and no reader sees it half done. Method: upgrades of simulated nodes, with crashes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type List, list, type Messages, ref, Service } from "#maceken/index.js";
import { type System, startSystem } from "#maceken/testing/testing.js";

/** Stands for a helper function, whose change the text of a list's function does not show. */
const helpers = { parity: (n: number) => n % 2 };

class Shop extends Service {
  static readonly messages: Messages<Shop> = { fill: true, count: { readOnly: true } };
  readonly name: string;
  constructor(name: string) {
    super();
    this.name = name;
  }
  fill(count: number) {
    for (let n = 0; n < count; n++) void ref(Good, this.name, `${n}`).set(n);
  }
  count(group: number) {
    try {
      return Good.lists.own(group).count();
    } catch {
      return -1;
    }
  }
}

class Good extends Service {
  static readonly messages: Messages<Good> = { set: true };
  static lists: Record<string, List<[number], never, number>> = {};
  n = -1;
  constructor(_shop: string, _id: string) {
    super();
  }
  set(n: number) {
    this.n = n;
  }
}

class Stats extends Service {
  static readonly messages: Messages<Stats> = { count: { readOnly: true } };
  atUpgrade = -1;
  upgraded() {
    if (Good.lists.all !== undefined) this.atUpgrade = Good.lists.all(0).count();
  }
  count(group: number) {
    return Good.lists.all(group).count();
  }
}

type Entry = (good: Good) => { group?: [number]; row: number };
const byParity: Entry = (good) => ({ group: [helpers.parity(good.n)], row: good.n });
const byThirds: Entry = (good) => ({ group: [good.n % 3], row: good.n });

function version(number: number, entry?: Entry) {
  Good.lists = entry === undefined ? {} : { own: list(entry), all: list(entry, { global: true }) };
  return app({ version: number })
    .service("stats", () => new Stats())
    .keyed("shops/:shop", Shop)
    .keyed("shops/:shop/goods/:id", Good);
}

const sizes = { a: 450, b: 6, z: 240 };

async function filled(parts: number, entry?: Entry) {
  const system = await startSystem({ mall: version(1, entry) }, { parts: { mall: parts } });
  for (const [name, size] of Object.entries(sizes)) await system.client("mall/shops")(name).fill(size);
  await system.advance(1_000);
  return system;
}

async function assertCounts(system: System<{ mall: ReturnType<typeof version> }>, divisor: number) {
  const shop = system.client("mall/shops");
  const counts = await Promise.all([shop("z").count(0), shop("a").count(0), system.client("mall/stats").count(0)]);
  assert.deepEqual(counts, [240 / divisor, 450 / divisor, 696 / divisor]);
}

for (const parts of [1, 2]) {
  test(`a new list, a changed one and one that comes back are complete for every reader, in ${parts} part(s)`, async () => {
    await using system = await filled(parts);
    await system.upgrade("mall", version(2, byParity));
    await assertCounts(system, 2);
    if (parts === 1) assert.equal(system.read("mall/stats").atUpgrade, 348);
    await system.upgrade("mall", version(3, byThirds));
    await assertCounts(system, 3);
    await system.upgrade("mall", version(4));
    await system.upgrade("mall", version(5, byParity));
    await assertCounts(system, 2);
  });

  test(`a changed helper is noticed at a start; readers wait for the rebuild, and crashes only delay it, in ${parts} part(s)`, async (t) => {
    await using system = await filled(parts, byParity);
    const { parity } = helpers;
    t.after(() => Object.assign(helpers, { parity }));
    let calls = 0;
    helpers.parity = (n) => {
      calls++;
      return n % 3;
    };
    system.crash("mall", { downMs: 0 });
    for (const progress of [1_700, 3_400]) {
      await Promise.race([system.waitUntil(() => calls > progress), system.advance(50)]);
      system.crash("mall", { downMs: 0 });
    }
    await assertCounts(system, 3);
  });
}

test("a new function that throws for a stored key refuses the upgrade", async () => {
  await using system = await filled(1, byParity);
  const broken = version(2, (good) => ({ row: (good as any).missing.field }));
  await assert.rejects(system.upgrade("mall", broken), { code: "MK_LIST_FAILED", message: /shops\/a\/goods\/0/ });
});
