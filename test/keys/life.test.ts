/** Goal: the birth of a key is all or nothing, its work knows it, and `end()` leaves only calls that still run. Method: simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type DurableEvent, effect, type Messages, ref, Service, watch } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

const effects = { mail: effect(async (_, text: string) => text) };

class Deadline {
  status = "open";
  async run(due: Promise<void>) {
    await due;
    this.status = "late";
  }
}

class Cart extends Service<typeof effects> {
  static readonly messages: Messages<Cart> = {
    add: true,
    peek: true,
    list: { readOnly: true },
    sneak: { readOnly: true },
    remind: true,
    order: true,
    approval: true,
    approvalInLoop: true,
    askItselfInLoop: true,
    approveLater: true,
    later: true,
    watchDeadline: true,
    whenFull: { guard: (cart) => cart.items.length > 1, otherwise: "defer" },
    finish: true,
  };
  static readonly aspects = [
    watch(
      (cart: Cart) => cart.deadline.status,
      (cart) => cart.mail("late"),
    ),
  ];
  readonly items: string[] = [];
  readonly byHour = new Uint32Array(24);
  readonly deadline = new Deadline();
  answer: DurableEvent<string> | undefined;

  born() {
    if (this.turn.self.key!.startsWith("greeted")) void this.greet();
    if (this.turn.self.key === "listed") void ref<Cart>("shop", "list").add("listed");
  }
  upgraded() {
    if (this.items.includes("end")) this.turn.end();
    if (this.items.includes("erase")) this.turn.erase();
    if (this.items.includes("watch")) this.watchDeadline();
  }
  private async greet() {
    await this.turn.sleep(1_000);
    this.mail("hello");
  }
  private mail(text: string) {
    void this.turn.outside("mail", `${text} ${this.turn.self.key}`);
  }
  add(item: string) {
    return this.items.push(item);
  }
  peek() {
    return this.items.length;
  }
  list() {
    return this.items;
  }
  sneak() {
    this.byHour[1] = 1;
  }
  remind() {
    this.turn.schedule(this.mail, 1_000, "reminder");
  }
  async order() {
    this.turn.end();
    await this.turn.sleep(1_000);
    this.remind();
    return await this.turn.send(this.ship);
  }
  private ship() {
    return `${this.items} for ${this.turn.self.key}`;
  }
  async approval() {
    const approval = this.turn.event<string>();
    this.answer = approval;
    try {
      return await approval;
    } finally {
      this.mail("finally");
    }
  }
  async askItselfInLoop(): Promise<void> {
    for (;;)
      try {
        await this.turn.send(this.approval);
      } catch {}
  }
  async approvalInLoop() {
    for (;;) {
      try {
        return await this.turn.event<string>();
      } catch {
        this.mail("again");
      }
    }
  }
  async approveLater() {
    await this.turn.sleep(1_000);
    this.answer!.resolve("approved");
  }
  later() {
    this.answer = this.turn.event<string>();
    return this.answer;
  }
  watchDeadline() {
    void this.deadline.run(this.turn.sleep(1_000));
  }
  whenFull(mark: string) {
    return this.items.push(mark);
  }
  finish() {
    this.turn.end();
  }
}

const shop = (version = 1) =>
  app({ version })
    .keyed("carts/:key", Cart as new (key: string) => Cart, { wasUnnamed: true })
    .outside(effects);

async function startShop() {
  const mails: string[] = [];
  const system = await startSystem({ shop: shop() }, { effects: { shop: { mail: (text) => `${mails.push(text)}` } } });
  const cart = (key: string) => system.client("shop/carts")(key);
  return { system, mails, cart, [Symbol.asyncDispose]: () => system.stop() };
}

test("what born() starts is undone unless the key is kept", async () => {
  await using shop = await startShop();
  const { cart, system, mails } = shop;
  assert.deepEqual(
    [await cart("greeted1").list(), await cart("greeted2").peek(), await cart("listed").list()],
    [[], 0, []],
  );
  await cart("greeted3").add("tea");
  await cart("greeted4").remind();
  await system.advance(5_000);
  assert.deepEqual(mails, ["hello greeted3", "hello greeted4", "reminder greeted4"]);
  assert.deepEqual(await cart("list").list(), []);
  assert.equal(await outcomeOf(cart("new").sneak()), "MK_READ_ONLY");
});

test("self.key is the key as its caller wrote it, in any script and up to 512 characters", async () => {
  await using shop = await startShop();
  const keys = ["ann@example.org", "Преступление и наказание", "東".repeat(512), "x".repeat(129), "orgs.--acme"];
  for (const key of keys) await shop.cart(key).remind();
  shop.system.crash("shop", { downMs: 0 });
  await shop.system.advance(5_000);
  assert.deepEqual(
    shop.mails,
    keys.map((key) => `reminder ${key}`),
  );
  assert.throws(() => ref<object>("shop", "x".repeat(513)), { code: "MK_ADDRESS_INVALID", message: /512 characters/ });
});

test("a watch fires for a call that nobody awaits in an inner object, also one that an upgrade has started", async () => {
  await using shop = await startShop();
  await shop.cart("ann").watchDeadline();
  await shop.cart("bob").add("watch");
  await shop.system.upgrade(
    "shop",
    app({ version: 2 })
      .keyed("carts/:key", Cart as new (key: string) => Cart, { wasUnnamed: true })
      .outside(effects),
  );
  shop.system.crash("shop", { downMs: 0 });
  await shop.system.advance(5_000);
  assert.deepEqual(shop.mails, ["late ann", "late bob"]);
});

test("after end(), timers are dropped, and a call goes on with its name and its own service", async () => {
  await using shop = await startShop();
  const { cart, system } = shop;
  await cart("a@b").add("tea");
  await cart("a@b").remind();
  const ordering = cart("a@b").order();
  await system.advance(10);
  await cart("a@b").add("milk");
  system.crash("shop", { downMs: 0 });
  await system.advance(5_000);
  assert.deepEqual([await ordering, await cart("a@b").list(), shop.mails], ["tea for a@b", ["milk"], []]);
});

test("events and deferred replies that nobody can resolve after end() are rejected, once", async () => {
  await using shop = await startShop();
  const { cart, system, mails } = shop;
  const calls = [cart("a").approval(), cart("b").later(), cart("c").approvalInLoop()].map(outcomeOf);
  await system.advance(10);
  system.crash("shop", { downMs: 0 });
  for (const key of ["a", "b", "c"]) await cart(key).finish();
  assert.deepEqual(await Promise.all(calls), Array(3).fill("MK_CANCELLED"));
  await system.advance(10);
  assert.deepEqual([mails, system.deadLetters("shop")], [["finally a", "again c"], []]);
});

test("a call that waits for its own key does not keep that key going after end(), even if it tries again", async () => {
  await using shop = await startShop();
  const call = outcomeOf(shop.cart("a").askItselfInLoop());
  await shop.system.advance(10);
  await shop.cart("a").finish();
  await shop.system.advance(10);
  assert.deepEqual([await call, shop.mails], ["MK_CANCELLED", ["finally a"]]);
});

test("a call that goes on after end() can still resolve an event", async () => {
  await using shop = await startShop();
  const ann = shop.cart("ann");
  const calls = Promise.all([ann.approval(), ann.approveLater(), ann.finish()]);
  await shop.system.advance(2_000);
  assert.equal((await calls)[0], "approved");
});

test("deferred messages of an ended key wait for the new one, in order", async () => {
  await using shop = await startShop();
  const ann = shop.cart("ann");
  await ann.add("tea");
  const waiting = Promise.all([ann.whenFull("first"), ann.whenFull("second")]);
  await ann.finish();
  for (const item of ["a", "b"]) await ann.add(item);
  await waiting;
  assert.deepEqual(await ann.list(), ["a", "b", "first", "second"]);
});

test("upgraded() can end and erase any number of keys", async () => {
  await using running = await startShop();
  const { cart, system, mails } = running;
  const items = { a: "end", b: "end", c: "erase", d: "erase", e: "tea" };
  for (const [key, item] of Object.entries(items)) await Promise.all([cart(key).add(item), cart(key).remind()]);
  await system.upgrade("shop", shop(2));
  await system.advance(5_000);
  assert.deepEqual(await Promise.all(Object.keys(items).map((key) => cart(key).peek())), [0, 0, 0, 0, 1]);
  assert.deepEqual(mails, ["reminder e"]);
});
