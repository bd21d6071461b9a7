/**
 * Goal: keys with held calls, deferred messages and `exclusive` locks sleep, and their work goes on as if they had stayed awake.
 * Method: versions of a program follow each other on one kernel, whose keys sleep at every chance.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { deadLetterReport } from "#maceken/node/operators/dead-letters.js";
import { deferredReport } from "#maceken/observe/state/deferred.js";
import { effectReport, effectsByStep } from "#maceken/observe/state/effects.js";
import { shown } from "../../lib/kernel-on-files.ts";
import { appOf, orderName, type Version, VersionedNode } from "./versions.ts";

function shopOf(first: string | Version, sleeps = true) {
  const shop = new VersionedNode(first, sleeps);
  shop.call("1", "make");
  const ask = (method: string, key: string, ...args: unknown[]) => {
    const outcome = shop.node.ask(`${orderName("1")}.${method}`, args, { key });
    shop.node.settle();
    return () => shown(outcome());
  };
  const reports = () => Array.from(shop.state.dead.keys(), (id) => deadLetterReport(id, shop.node.kernel.view, true)!);
  const operate = (kind: "retryDeadLetter" | "dropDeadLetter") => {
    for (const id of [...shop.state.dead.keys()]) shop.node.operate({ kind, id });
  };
  const assertAsleep = () => assert.equal(shop.state.keyed!.size, 0);
  return { shop, ask, reports, operate, assertAsleep, log: () => shop.call("1", "show").log };
}

const holding = (body: string, more: Version = {}): Version => ({
  options: `failure: "hold"`,
  order: `static messages = { ...Base.messages, pay: true, erase: true };
    erase() { this.turn.erase(); }
    ${body}`,
  ...more,
});
const pays = (price: string, wait = "await this.turn.sleep(10);") =>
  holding(`async pay(text) {
    const { log } = this;
    try { ${wait} log.push(text + ${price}); } catch (error) { if (error instanceof TypeError) throw error; log.push(error.code); throw error; }
    return log.length;
  }`);
const broken = pays("this.price.net");

function withHeldCall(sleeps = true, version = broken) {
  const test = shopOf(version, sleeps);
  const answer = test.ask("pay", "a", "paid ");
  test.shop.node.pass(5_000);
  assert.equal(answer(), "MK_HELD_BACK");
  return test;
}

describe("A held call", () => {
  it("that has not begun keeps no key awake", () => {
    const { shop, ask, operate, assertAsleep } = withHeldCall(true, holding("pay() { return this.price.net; }"));
    assertAsleep();
    shop.deploy(holding("pay() { return 7; }"));
    operate("retryDeadLetter");
    assert.equal(ask("pay", "a", "paid ")(), 7);
  });

  it("sleeps after an await, and is shown as if it were awake", () => {
    const { shop, reports, assertAsleep } = withHeldCall();
    assertAsleep();
    assert.equal(shop.state.sleep!.shared, undefined);
    const withoutStack = (all: ReturnType<typeof reports>) => all.map(({ stack, input, ...rest }) => rest);
    assert.deepEqual(withoutStack(reports()), withoutStack(withHeldCall(false).reports()));
    assert.deepEqual([reports()[0]!.args, reports()[0]!.canRetry], ['"paid "', true]);
    assertAsleep();
  });

  it("answers a repeated request after the repair, and runs once", () => {
    const { shop, ask, operate, assertAsleep, log } = withHeldCall();
    shop.deploy(broken);
    assert.equal(ask("pay", "a", "paid ")(), "MK_HELD_BACK");
    assert.equal(shop.deploy(pays("7")), undefined);
    assertAsleep();
    operate("retryDeadLetter");
    assert.deepEqual([ask("pay", "a", "paid ")(), log()], [1, ["paid 7"]]);
    assert.deepEqual([shop.state.dead.size, shop.state.letterBytes], [0, 0]);
  });

  it("runs its catch block when it is dropped", () => {
    const { shop, ask, operate, log } = withHeldCall();
    operate("dropDeadLetter");
    assert.deepEqual([ask("pay", "a", "paid ")(), shop.state.dead.size], ["MK_PARKED", 0]);
    const awake = withHeldCall(false);
    awake.operate("dropDeadLetter");
    assert.deepEqual(log(), awake.log());
  });

  it("whose code is gone refuses no start, wakes no key, and can only be dropped", () => {
    const { shop, ask, reports, operate } = withHeldCall();
    assert.equal(shop.deploy(holding("pay() {}")), undefined);
    assert.deepEqual([shop.node.kernel.sleep!.wokenCount, reports()[0]!.canRetry], [0, false]);
    shop.deploy(holding("pay() {} upgraded() { this.log.push(2); }", { version: 2 }));
    assert.deepEqual([shop.call("1", "use").log, shop.state.dead.size], [[2], 1]);
    operate("dropDeadLetter");
    assert.deepEqual([ask("pay", "a", "paid ")(), shop.state.dead.size], ["MK_PARKED", 0]);
  });

  it("is erased with its owner", () => {
    const declares = `.keyed("shops/:shop", Shop).keyed("shops/:shop/orders/:id", Order, { needsOwner: false })`;
    const before = "class Shop extends Service { static messages = { erase: true }; erase() { this.turn.erase(); } }";
    const { node, state } = new VersionedNode({ ...broken, before, declares }, true);
    const pay = () => node.call("shops.--a.--orders.--1.pay", ["secret"], { key: "a" });
    node.call("shops.--a.--orders.--1.make");
    pay();
    node.pass(5_000);
    assert.deepEqual([state.keyed!.size, state.dead.size], [0, 1]);
    node.call("shops.--a.erase");
    node.operate({ kind: "compact" });
    assert.deepEqual([state.dead.size, state.letterBytes, state.sleep!.counts.size], [0, 0, 0]);
    assert.deepEqual([pay(), node.filesContain("secret")], ["MK_ERASED", false]);
  });

  it("that has not begun is erased with its key, also while an operator retries it", () => {
    const { shop, ask, operate } = withHeldCall(true, holding("pay() { return this.price.net; }"));
    operate("retryDeadLetter");
    assert.equal(shop.state.local.size, 1);
    shop.call("1", "erase");
    assert.equal(shop.state.local.size, 0);
    shop.node.pass(5_000);
    assert.deepEqual([ask("pay", "a", "paid ")(), shop.state.dead.size], ["MK_ERASED", 0]);
  });

  it("whose effect has failed is listed with that effect, which runs again", () => {
    const declares = `.keyed("orders/:id", Order).outside({ charge: async () => {} })`;
    const version = holding(`async pay(text) { await this.turn.outside("charge", text); return "done"; }`, {
      declares,
    });
    const { shop, ask, operate, assertAsleep } = shopOf(version, false);
    ask("pay", "a", "card");
    shop.sleeps = true;
    shop.node.finishEffects({ ok: false, error: new Error("declined") as never });
    shop.node.pass(5_000);
    assertAsleep();
    const found = [...effectsByStep(shop.state)].filter((each) => each !== undefined);
    const shownEffects = found.map((each) => effectReport(each, shop.node.kernel));
    assert.deepEqual(
      shownEffects.map(({ what, state, error }) => [what, state, error]),
      [['charge("card")', "failed", "Error: declined"]],
    );
    operate("retryDeadLetter");
    shop.node.finishEffects();
    assert.equal(ask("pay", "a", "card")(), "done");
  });
});

it("A dead letter that refers to its key's state sleeps with it, and keeps that identity", () => {
  const rings = (body: string) =>
    `go() { this.turn.schedule(this.ring, 10, this.log, this); } ring(log, self) { ${body} }`;
  const { shop, operate, assertAsleep, log } = shopOf(rings("throw new TypeError('bug');"));
  shop.node.pass(5_000);
  assertAsleep();
  assert.deepEqual([shop.state.dead.size, shop.state.sleep!.shared], [1, undefined]);
  shop.deploy(rings("log.push(self === this);"));
  operate("retryDeadLetter");
  shop.node.pass(10);
  assert.deepEqual([log(), shop.state.dead.size], [[true], 0]);
});

describe("Deferred messages", () => {
  const guarded = (guard: string, more = "") => `isOpen = false; ${more}
    static messages = { ...Base.messages, open: true, enter: { guard: (order) => ${guard}, otherwise: "defer" } };
    open() { this.isOpen = true; }
    enter(who) { return this.log.push(who); }`;

  function withQueue() {
    const test = shopOf(guarded("order.isOpen"));
    for (const who of ["ann", "bob"]) assert.equal(test.ask("enter", who, who)(), "no answer");
    test.assertAsleep();
    return test;
  }

  it("wake no key at a start, and run in order when their guard holds", () => {
    const { shop, ask, log } = withQueue();
    shop.deploy(guarded("order.isOpen"));
    assert.equal(shop.node.kernel.sleep!.wokenCount, 0);
    const repeated = ask("enter", "bob", "bob");
    shop.node.ask(`${orderName("1")}.open`);
    ask("enter", "cy", "cy");
    assert.deepEqual([repeated(), log()], [2, ["ann", "bob", "cy"]]);
  });

  it("run when a new version has another guard", () => {
    const { shop, log } = withQueue();
    shop.deploy(guarded("true"));
    assert.deepEqual(log(), ["ann", "bob"]);
  });

  it("go before the request that wakes their key for an upgrade", () => {
    const { shop, log } = withQueue();
    const order = guarded("order.isOpen", "upgraded() { this.isOpen = true; }");
    shop.node.restart(appOf({ version: 2, order }), { settles: false });
    shop.call("1", "enter", "cy");
    assert.deepEqual(log(), ["ann", "bob", "cy"]);
  });

  it("wait on if restarted() closes their guard", () => {
    const { shop, log } = withQueue();
    shop.deploy(guarded("!order.isOpen", "restarted() { this.isOpen = true; }"));
    assert.deepEqual([log(), shop.state.deferred.size], [[], 2]);
  });
});

describe("An exclusive group", () => {
  const exclusive = `static messages = { ...Base.messages, work: true, peek: { readOnly: true } };
    static exclusive = { messages: ["work", "peek"], maxMs: 60_000 };
    async work(who, ms) { this.log.push(who); await this.turn.sleep(ms); this.log.push(who + " done"); }
    peek() { return this.log.length; }`;

  it("stays locked and in order while its key sleeps, also for a message that only reads", () => {
    const { shop, ask, assertAsleep, log } = shopOf(exclusive);
    ask("work", "a", "ann", 30_000);
    assertAsleep();
    ask("work", "b", "bob", 30_000);
    ask("peek", "c");
    shop.deploy(exclusive);
    assert.deepEqual([log(), shop.node.kernel.sleep!.wokenCount], [["ann"], 0]);
    const [id] = shop.state.deferred.keys();
    assert.match(deferredReport(id!, shop.node.kernel.view).waitsFor, /^call orders\.--1@\w+ .* has locked/);
    const peeked = ask("peek", "c");
    shop.node.pass(70_000);
    assert.deepEqual([log(), peeked()], [["ann", "ann done", "bob", "bob done"], 4]);
  });

  it("keeps its time limit", () => {
    const { shop, ask, assertAsleep, log } = shopOf(exclusive);
    const answers = [ask("work", "a", "ann", 1e9), ask("work", "b", "bob", 1)];
    shop.node.pass(59_000);
    assert.deepEqual(log(), ["ann"]);
    shop.node.pass(2_000);
    assert.deepEqual([answers[0]!(), log()], ["MK_CANCELLED", ["ann", "bob", "bob done"]]);
    assertAsleep();
  });
});
