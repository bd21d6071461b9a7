/**
 * Goal: a node in parts is one node to a test. Method: the same tests with one, two and four parts, on keys that call each other,
 * a named service and another node; then what only parts have, and mistakes.
 */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { app, partOf, ref, Service, type Messages } from "maceken";
import { always, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { scratchDirectory } from "../lib/scratch.ts";
import { Store } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

const effects = { mail: async ([_to]: [string]): Promise<void> => {} };

class Cart extends Service<typeof effects> {
  static readonly messages: Messages<Cart> = {
    add: true,
    give: true,
    order: true,
    mail: true,
    later: true,
    spoil: true,
    count: { readOnly: true },
  };
  readonly items: string[] = [];
  restarts = 0;
  upgrades = 0;
  add(item: string): number {
    if (this.items.length === 0) ref<Store>("carts/list").put(this.turn.self.service, true);
    return this.items.push(item);
  }
  count(): number {
    return this.items.length;
  }
  async give(to: string, item: string): Promise<number> {
    return await ref<Cart>("carts", to).add(item);
  }
  async order(): Promise<string | undefined> {
    return await ref<Shop>("shop/shop").deliver(this.turn.self.service);
  }
  async mail(): Promise<void> {
    await this.turn.outside("mail", this.turn.self.address);
  }
  async later(to: string): Promise<number> {
    await this.turn.sleep("1 min");
    return await this.give(to, "late");
  }
  spoil(): void {
    this.turn.schedule(this.rot, "1 min");
  }
  private rot(): void {
    throw new Error(`${this.turn.self.service} is rotten`);
  }
  restarted(): void {
    this.restarts++;
  }
  upgraded(): void {
    if (this.items.includes("poison")) throw new Error("cannot be upgraded");
    this.upgrades++;
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { deliver: true };
  async deliver(to: string): Promise<string | undefined> {
    const { name } = this.turn.sender;
    await ref<Cart>("carts", to).add("parcel");
    return name;
  }
}

const cartsOf = (version: number, options: { sleep?: boolean } = {}) =>
  app({ version })
    .keyed("carts/:key", Cart as new (key: string) => Cart, { wasUnnamed: true, ...options })
    .http({ exactPaths: false })
    .service("list", () => new Store())
    .outside(effects);
const carts = cartsOf(1);
const awakeCartsOf = (version: number) => cartsOf(version, { sleep: false });
const shop = app({ version: 1 }).service("shop", () => new Shop());

/** With two parts as with four, `near` is in the first and `far` in the second. */
const names = Array.from({ length: 50 }, (_, at) => `k${at}`);
const [near, far] = [0, 1].map((part) => names.find((key) => partOf(key, 4) === part)!) as [string, string];
const post = (path: string, ...args: unknown[]) =>
  new Request(`http://carts/${path}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(args),
  });

const folder = scratchDirectory("testing-parts");

for (const parts of [1, 2, 4])
  describe(`parts: ${parts}`, () => {
    const options = { parts: { carts: parts } };

    test("keys, a named service and another node call each other, and each message is listed once", async () => {
      await using system = await startSystem({ carts, shop }, options);
      assert.equal(await system.client("carts/carts")(near).give(far, "apples"), 1);
      assert.equal(await system.client("carts/carts")(far).order(), "carts");
      await system.client("carts/carts")("ann@example.org").add("pears");
      assert.deepEqual(system.read("carts/carts")(far)!.items, ["apples", "parcel"]);
      assert.match(system.inspect("carts/carts")("ann@example.org"), /pears/);
      assert.equal(system.read("carts/list").values.size, 2);
      assert.deepEqual(system.sent("carts/carts")(far), [
        { from: "carts", method: "add", args: ["apples"] },
        { from: "client", method: "order", args: [] },
        { from: "shop", method: "add", args: ["parcel"] },
      ]);
      assert.deepEqual(system.sent("shop/shop"), [{ from: "carts", method: "deliver", args: [far] }]);
      assert.equal(system.sent("carts/list").length, 2);
    });

    test("idle years pass without events, also after a crash, and the parts still reach each other", async () => {
      await using system = await startSystem({ carts, shop }, options);
      for (const count of [1, 2]) {
        assert.equal(await system.client("carts/carts")(near).give(far, "apples"), count);
        await system.advance("3650 d");
        system.crash("carts", { key: far, downMs: "30 d" });
        await system.advance("3650 d");
      }
    });

    test("HTTP reaches every key and the named service", async () => {
      await using system = await startSystem({ carts }, options);
      for (const key of [far, near]) {
        assert.equal((await system.fetch("carts", post(`${key}/add`, "apples"))).status, 200);
        const read = await system.fetch("carts", new Request(`http://carts/${key}/count`));
        assert.match(await read.text(), /\b1\b/);
      }
      assert.ok((await system.fetch("carts", post("list/put", "x", true))).ok);
      assert.equal((await system.fetch("carts", post(`${far}/nothing`))).status, 404);
      system.crash("carts");
      await assert.rejects(system.fetch("carts", post(`${far}/add`, "x")), { code: "MK_CLIENT_UNREACHABLE" });
    });

    test("fakes and dead letters are those of the whole node", async () => {
      const mails: string[] = [];
      const mail = (to: string) => void mails.push(to);
      await using system = await startSystem({ carts }, { ...options, effects: { carts: { mail } } });
      for (const key of [far, near]) {
        await system.client("carts/carts")(key).mail();
        await system.client("carts/carts")(key).spoil();
        await system.advance("1 s");
      }
      await system.advance("1 min");
      assert.deepEqual(mails, [`carts/${far}`, `carts/${near}`]);
      assert.deepEqual(
        system.deadLetters("carts").map(({ what }) => what),
        [`${far}.rot`, `${near}.rot`],
      );
    });

    test("mistakes name the node", async () => {
      const system = await startSystem({ carts }, options);
      await system.client("carts/carts")(far).spoil();
      await assert.rejects(
        system.waitUntil(() => false),
        { message: /a timer of carts, / },
      );
      await system.advance("1 min");
      await assert.rejects(system.stop(), { code: "MK_PARKED", message: /\n {2}carts: / });
      await using other = await startSystem({ carts }, options);
      await assert.rejects(other.client("carts/carts")(far).mail(), { remedy: /effects: { carts: { mail/ });
    });

    test("a call outlasts a crash, a move and a partition", async () => {
      await using system = await startSystem({ carts, shop }, options);
      const late = system.client("carts/carts")(far).later(near);
      await system.advance("10 s");
      system.crash("carts");
      await system.advance("10 s");
      await Promise.all([system.move("carts", far), system.move("carts", near), system.move("carts", far)]);
      const heal = system.partition("carts", "shop");
      const ordered = system.client("carts/carts")(far).order();
      await system.advance("1 min");
      assert.equal(await late, 1);
      assert.deepEqual(system.read("carts/carts")(far)!.items, []);
      heal();
      await system.advance("1 min");
      assert.equal(await ordered, "carts");
    });

    test("a move after any turn loses and doubles nothing, and takes no time", async () => {
      for (const key of [near, far])
        for (let steps = 0; steps < 60; steps += 9) {
          await using system = await startSystem({ carts, shop }, options);
          const begun = system.now();
          const ordered = system.client("carts/carts")(far).order();
          let left = steps;
          await system.waitUntil(() => left-- === 0).catch(() => {});
          const posted = system.fetch("carts", post(`${key}/give`, "other", "apples"));
          await system.move("carts", key);
          assert.equal(await ordered, "carts");
          assert.equal((await posted).status, 200);
          assert.deepEqual(system.read("carts/carts")(far)!.items, ["parcel"]);
          assert.deepEqual(system.read("carts/carts")("other")!.items, ["apples"]);
          assert.equal(system.sent("shop/shop").length, 1);
          assert.equal(system.now(), begun);
        }
    });

    test("an upgrade that fails for a sleeping key stops only that key", async () => {
      await using system = await startSystem({ carts }, options);
      await system.client("carts/carts")(near).add("apples");
      await system.client("carts/carts")(far).add("poison");
      await system.upgrade("carts", cartsOf(2));
      assert.equal(await system.client("carts/carts")(near).add("pears"), 2);
      assert.equal(system.read("carts/carts")(near)!.upgrades, 1);
      await assert.rejects(system.client("carts/carts")(far).add("pears"), /cannot be upgraded/);
    });

    test("an upgrade takes all awake keys or none", async () => {
      await using system = await startSystem({ carts: awakeCartsOf(1) }, options);
      const upgrades = () => [near, far].map((key) => system.read("carts/carts")(key)!.upgrades);
      for (const key of [near, far]) await system.client("carts/carts")(key).add("apples");
      await system.upgrade("carts", awakeCartsOf(2));
      assert.deepEqual(upgrades(), [1, 1]);
      await system.client("carts/carts")(far).add("poison");
      await assert.rejects(system.upgrade("carts", awakeCartsOf(3)), { code: "MK_UPGRADE_FAILED" });
      assert.deepEqual(upgrades(), [1, 1]);
      assert.equal(await system.client("carts/carts")(near).give(far, "pears"), 3);
    });

    test("a backup has all keys", async () => {
      await using system = await startSystem({ carts, shop }, options);
      const give = (item: string) => system.client("carts/carts")(near).give(far, item);
      await give("apples");
      const late = system.client("carts/carts")(far).later(near);
      await system.advance("1 s");
      const backup = system.backup("carts");
      await give("pears");
      await system.client("carts/carts")(near).order();
      await system.restore("carts", backup);
      await give("plums");
      assert.deepEqual(system.read("carts/carts")(far)!.items, ["apples", "plums"]);
      await system.advance("1 min");
      assert.equal(await late, 1);
      assert.equal(await system.client("carts/carts")(far).order(), "carts");
    });

    test("the properties of a world see all keys", async () => {
      const few = always("few", (view) => view.nodes.length === 1 && view.service<Cart>(`carts/${far}`)?.count() !== 1);
      const declared = [{ app: carts, parts }, carts].map((node) =>
        world({ nodes: { carts: node }, properties: [few] }),
      );
      for (const [at, each] of declared.entries()) {
        await using system = await startSystem<{ carts: typeof carts }>(each, at === 0 ? {} : options);
        await system.client("carts/carts")(near).add("apples");
        await assert.rejects(system.client("carts/carts")(near).give(far, "apples"), { name: "RuleBroken" });
      }
    });
  });

describe("only with parts", () => {
  const options = { parts: { carts: 2 } };

  test("a crash or a move of one part leaves the other alone", async () => {
    await using system = await startSystem({ carts: awakeCartsOf(1) }, options);
    const addToBoth = () => Promise.all([near, far].map((key) => system.client("carts/carts")(key).add("apples")));
    await addToBoth();
    await system.move("carts", far);
    await addToBoth();
    assert.deepEqual(
      [near, far].map((key) => system.read("carts/carts")(key)!.restarts),
      [0, 1],
    );
    system.crash("carts", { key: near, downMs: "1 min" });
    const given = system.client("carts/carts")(far).give(near, "pears");
    assert.equal((await system.fetch("carts", post(`${far}/add`, "plums"))).status, 200);
    await assert.rejects(
      system.waitUntil(() => false),
      { message: /part 0 of carts is down/ },
    );
    await system.advance("1 min");
    assert.equal(await given, 3);
  });

  test("the data of production bring their parts", async () => {
    const data = join(folder, "carts");
    const { node } = await started(carts, { name: "carts", data, parts: 2 });
    await node.client("carts")(near).give(far, "apples");
    await node.stop();
    await using system = await startSystem({ carts }, { from: { carts: data } });
    assert.equal(await system.client("carts/carts")(near).give(far, "pears"), 2);
    await assert.rejects(startSystem({ carts }, { from: { carts: data }, parts: { carts: 4 } }), {
      code: "MK_PARTS_DIFFER",
      remedy: /parts: { carts: 2 }.*restore BACKUP TARGET --parts 4/,
    });
  });

  test("data whose parts end at different moments are refused", async () => {
    const [data, older] = [join(folder, "uneven"), join(folder, "older")];
    for (const item of ["apples", "pears"]) {
      const { node } = await started(carts, { name: "carts", data, parts: 2 });
      await node.client("carts")(near).give(far, item);
      await node.stop();
      if (item === "apples") cpSync(data, older, { recursive: true });
    }
    rmSync(join(data, "part-0"), { recursive: true });
    cpSync(join(older, "part-0"), join(data, "part-0"), { recursive: true });
    await assert.rejects(startSystem({ carts }, { from: { carts: data } }), {
      code: "MK_PARTS_DIFFER",
      remedy: /maceken restore BACKUP DIR/,
    });
  });

  test("what cannot have parts is refused", async () => {
    const refused = (message: RegExp) => ({ code: "MK_USAGE", message });
    // @ts-expect-error: it has no keys
    await assert.rejects(startSystem({ carts, shop }, { parts: { shop: 2 } }), refused(/no keyed services/));
    // @ts-expect-error: no such node
    await assert.rejects(startSystem({ carts }, { parts: { cart: 2 } }), { message: /did you mean carts/ });
    // @ts-expect-error: it does not say of which node
    await assert.rejects(startSystem({ carts }, { parts: 2 }), refused(/`parts` of the system must be an object/));
    for (const count of [0, 3, 128])
      await assert.rejects(startSystem({ carts }, { parts: { carts: count } }), refused(/`parts.carts` is 1, 2, 4/));
    await assert.rejects(startSystem({ carts, "carts.1": shop }, options), refused(/name of a node, and of a part/));
    await using system = await startSystem({ carts, shop }, options);
    // @ts-expect-error: it has no keys
    await assert.rejects(system.move("shop", "ann"), refused(/no keyed services/));
    assert.throws(() => system.crash("shop", { key: "ann" }), refused(/no keyed services/));
    // @ts-expect-error: a part is no node
    assert.throws(() => system.crash("carts.1"), { code: "MK_ADDRESS_INVALID" });
    await assert.rejects(system.upgrade("carts", shop), refused(/no keyed services/));
    await using whole = await startSystem({ carts });
    await assert.rejects(whole.restore("carts", system.backup("carts")), { code: "MK_PARTS_DIFFER" });
  });
});
