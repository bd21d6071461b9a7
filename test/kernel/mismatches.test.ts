/**
 * Goal: a message that does not fit its receiver only delays a held call, and is sent again exactly while that is safe and wanted.
 * Method: a shop and a billing in simulated time, which are deployed in the wrong order.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, finalCall, MaceKenError, peerKeys, ref, Service } from "maceken";
import { startSystem } from "maceken/testing";
import { z } from "zod";
import type { AppDefinition } from "#maceken/service/app.js";
import { KernelWorld } from "../lib/kernel-world/world.ts";

/** Stands for the code of billing. Like a deployment, a change of it is followed by a start. */
const release = { fits: false, hasBug: false, refusals: 0, reason: "needs a currency" };
const amount = z.number().refine(() => release.fits || ++release.refusals < 0, { error: () => release.reason });

class Till extends Service {
  static readonly messages: any = {
    charge: { args: [amount] },
    passOn: true,
    buggy: true,
    closed: { guard: () => false },
  };
  charges: number[] = [];
  charge(cents: number) {
    return this.charges.push(cents);
  }
  passOn(cents: number) {
    return till().charge(cents);
  }
  buggy(cents: number) {
    if (release.hasBug) throw new Error("a bug");
    return this.charge(cents);
  }
  closed() {}
}
const till = (): any => ref<Till>("billing/till");

class Order extends Service {
  static readonly messages: any = {
    place: { creates: true },
    pay: { creates: true },
    payHeld: { creates: true, failure: "hold" },
    own: { args: [amount] },
    cancel: true,
    erase: true,
  };
  status = "new";
  job: any;
  id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  place(how: string) {
    this.job = this.pay(how);
  }
  cancel(_how?: string) {
    this.turn.cancel(this.job);
  }
  erase() {
    this.turn.erase();
  }
  own(cents: number) {
    this.status = "own";
    return till().buggy(cents);
  }
  payHeld(how: string) {
    return this.pay(how);
  }
  async pay(how: string) {
    this.status = "charging";
    try {
      if (how === "plain") await till().charge(5);
      if (how === "all") await Promise.all([till().charge(5), this.turn.sleep(10)]);
      if (how === "many") await Promise.all(Array.from({ length: 150 }, () => till().charge(5)));
      if (how === "within") await this.turn.within("1 h", till().charge(5));
      if (how === "helper") await this.turn.within("1 h", this.helper());
      if (how === "race") await Promise.race([till().charge(5), this.timeOut()]);
      if (how === "clean-up") await Promise.all([till().charge(5), this.cleanUpSlowly()]);
      if (how === "final") await finalCall(till().charge(5));
      if (how === "passed on") await till().passOn(5);
      if (how === "itself") await this.turn.send(this.own, 5);
      if (how === "key") await (peerKeys("billing") as any).bills(this.id).charge(5);
      if (how === "bug") await till().buggy(5);
      if (how === "final bug") await finalCall(till().buggy(5));
      if (how === "guard") await till().closed();
      if (how === "one-way") till().charge(5);
      if (how.startsWith("stored")) {
        const reply = how === "stored" ? till().charge(5) : Promise.all([till().charge(5)]);
        await this.turn.sleep("1 min");
        await reply;
      }
      this.status = "paid";
    } catch (error) {
      if (!(error instanceof MaceKenError) || !["MK_TIMED_OUT", "MK_CANCELLED"].includes(error.code)) throw error;
      this.status = "given up";
    }
  }
  async helper() {
    await till().charge(5);
  }
  async timeOut() {
    await this.turn.sleep("1 h");
    throw new MaceKenError("MK_TIMED_OUT", "too late");
  }
  async cleanUpSlowly() {
    try {
      await this.turn.sleep("1 d");
    } finally {
      await this.turn.sleep("8 min");
    }
  }
}

const holding = (options: object) => app({ version: 1, failure: "hold", ...options });
const shopWith = (options: object = {}) => holding(options).keyed("orders/:id", Order);
const billingWith = (options: object = {}) => holding(options).service("till", () => new Till());

async function mismatched(options: object = {}, billing: any = billingWith()) {
  Object.assign(release, { fits: false, hasBug: false, refusals: 0 });
  const system: any = await startSystem({ shop: shopWith(), billing }, options);
  return {
    system,
    order: (id = "1") => system.client("shop/orders")(id),
    status: (id = "1") => system.read("shop/orders")(id)?.status,
    charges: () => system.read("billing/till").charges,
    async repair(node = "billing") {
      release.fits = true;
      system.crash(node, { downMs: "1 s" });
      await system.advance("5 s");
    },
    [Symbol.asyncDispose]: () => system.stop(),
  };
}

for (const how of ["plain", "all", "within", "helper", "race", "final", "passed on", "itself", "stored", "stored join"])
  test(`a refused call goes on within seconds of the repair, and runs once: ${how}`, async () => {
    await using run = await mismatched();
    await run.order().place(how);
    await run.system.advance("10 min");
    assert.deepEqual([run.status(), run.system.deadLetters("shop").length], ["charging", 1]);
    await run.repair(how === "itself" ? "shop" : "billing");
    assert.equal(run.status(), "paid");
    await run.system.advance("10 min");
    assert.deepEqual([run.charges(), run.system.deadLetters("shop"), run.system.deadLetters("billing")], [[5], [], []]);
  });

test("the pause doubles from a second to five minutes", async () => {
  await using run = await mismatched();
  await run.order().place("plain");
  await run.system.advance("20 s");
  assert.equal(release.refusals, 5);
  await run.system.advance("1 h");
  assert.deepEqual([release.refusals, run.system.deadLetters("shop")[0].attempts], [20, 20]);
});

test("all parts of a caller learn of the callee's start", async () => {
  await using run = await mismatched({ parts: { shop: 2 } });
  const ids = [..."abcdefgh"];
  for (const id of ids) await run.order(id).place("plain");
  await run.system.advance("11 min");
  await run.repair();
  assert.deepEqual(new Set(ids.map(run.status)), new Set(["paid"]));
  assert.equal(run.charges().length, ids.length);
});

class Bill extends Till {
  constructor(_id: string) {
    super();
  }
}
for (const former of [{ was: "invoices/:id" }, { wasUnnamed: true }] as const)
  test(`a refusal by a renamed kind of an older app in parts is a mismatch: ${Object.keys(former)}`, async () => {
    const billing = app({ version: 1 }).keyed("bills/:id", Bill, former);
    await using run = await mismatched({ parts: { billing: 2 } }, billing);
    const ids = ["1", "2", "3", "ann@example.org", "a b"];
    for (const id of ids) await run.order(id).place("key");
    await run.system.advance("10 s");
    await run.repair();
    assert.deepEqual(new Set(ids.map(run.status)), new Set(["paid"]));
  });

const endings = {
  "a time limit": ["within", "helper", "race"],
  cancel: ["plain", "all", "within", "helper", "race", "clean-up", "stored join"],
  erase: ["plain"],
};
for (const [ending, ways] of Object.entries(endings))
  for (const how of ways)
    test(`nothing is sent again after ${ending}: ${how}`, async () => {
      await using run = await mismatched();
      await run.order().place(how);
      await run.system.advance(ending === "a time limit" ? "3601 s" : "100 s");
      if (ending !== "a time limit") await run.order()[ending]();
      await run.repair();
      await run.system.advance("10 min");
      // The method that has outlived its time limit ends with the refusal.
      const letterCount = ending === "a time limit" && how === "helper" ? 1 : 0;
      assert.deepEqual([run.charges(), run.system.deadLetters("shop").length], [[], letterCount]);
      assert.equal(run.status(), ending === "erase" ? undefined : "given up");
    });

for (const node of ["shop", "billing"])
  test(`a time limit that expires while ${node} is down stops the sending`, async () => {
    await using run = await mismatched();
    await run.order().place("within");
    await run.system.advance("10 s");
    release.fits = true;
    run.system.crash(node, { downMs: "2 h" });
    await run.system.advance("3 h");
    assert.deepEqual([run.status(), run.charges(), run.system.deadLetters("shop")], ["given up", [], []]);
  });

for (const how of ["plain", "stored"])
  test(`a call from a restored backup waits for an operator: ${how}`, async () => {
    await using run = await mismatched();
    await run.order().place(how);
    await run.system.advance("10 s");
    const backup = run.system.backup("shop");
    await run.repair();
    await run.system.advance("2 min");
    await run.system.restore("shop", backup);
    await run.system.advance("20 min");
    assert.deepEqual([run.status(), run.charges(), run.system.deadLetters("shop").length], ["charging", [5], 1]);
  });

/** The same apps on bare kernels, which have operators, limits and notes. */
function kernels({ shopOptions = {}, billingOptions = {}, limits = {} } = {}) {
  Object.assign(release, { fits: false, hasBug: true, refusals: 0 });
  const world = new KernelWorld(() => 0);
  const billing = world.add("billing", {
    app: billingWith(billingOptions) as unknown as AppDefinition,
    dials: [],
    limits,
  });
  const shopApp = shopWith(shopOptions) as unknown as AppDefinition;
  const shop = world.add("shop", { app: shopApp, dials: ["billing"], limits });
  const nameOf = (id: string) => shopApp.kinds.nameOf({ kind: shopApp.kinds.ofClass(Order), params: [id] });
  return {
    world,
    shop,
    billing,
    ask: (method: string, how: string, id = "1", more: object = {}) =>
      world.request(shop, { service: nameOf(id), method, args: [how], via: "http", ...more } as never),
    status: () => (shop.kernel!.state.keyed!.get(nameOf("1")) as Order).status,
    charges: () => (billing.kernel!.state.services.get("till") as Till).charges.length,
    letters: (node = shop) => [...node.kernel!.state.dead.keys()],
    repair() {
      Object.assign(release, { fits: true, hasBug: false });
      world.crash(billing, "none");
      world.start(billing);
      world.run(600_000);
    },
    operate(kind: "retryDeadLetter" | "dropDeadLetter", node = shop) {
      for (const id of node.kernel!.state.dead.keys()) world.operate(node, { kind, id });
      world.run(10_000);
    },
  };
}

const failing = { failure: "answer" };
const outcomes = [
  ["a client that has got the error leaves the call to an operator", {}, "pay", "plain", 0, 1],
  ["a final call that was parked is never sent again", { billingOptions: failing }, "place", "final bug", 0, 0],
  ["a call that may have run is never sent again", { billingOptions: failing }, "place", "bug", 0, 0],
  ['"hold" for one message keeps its call', { shopOptions: failing }, "payHeld", "plain", 0, 1],
  ['with "answer", the call ends', { shopOptions: failing }, "place", "plain", 0, 0],
] as const;
for (const [title, options, method, how, afterRepair, afterRetry] of outcomes)
  test(title, () => {
    const run = kernels(options);
    run.ask(method, how);
    run.world.run(10_000);
    run.repair();
    assert.deepEqual([run.charges(), run.letters().length], [afterRepair, 1]);
    run.operate("retryDeadLetter");
    assert.deepEqual([run.charges(), run.letters().length], [afterRetry, 1 - afterRetry]);
  });

test("a bug of the callee holds the call, and its guard does not", () => {
  const run = kernels({ billingOptions: failing });
  run.ask("place", "guard", "1");
  run.ask("place", "bug", "2");
  run.world.run(10_000);
  assert.deepEqual(
    Array.from(run.shop.kernel!.state.dead.values(), ({ input }) => "promise" in input),
    [false, true],
  );
});

test("a letter keeps its number, is logged once, and ends with a drop; the callee logs once a minute", () => {
  const run = kernels();
  run.ask("place", "plain");
  run.world.run(500);
  const first = run.letters();
  run.world.run(70_000);
  assert.deepEqual(run.letters(), first);
  assert.equal(run.shop.notes.filter(({ message }) => /currency/.test(message)).length, 1);
  assert.equal(
    run.billing.notes.filter(({ message }) => /^a message from shop was refused: .*currency/.test(message)).length,
    2,
  );
  assert.equal(run.billing.kernel!.counters.refusedMessages, 7);
  run.operate("dropDeadLetter");
  run.repair();
  assert.deepEqual([run.status(), run.charges(), run.letters()], ["given up", 0, []]);
});

test("the pauses begin again at a start of the caller, also for a call whose try is under way", () => {
  const { world, shop, billing, ...run } = kernels();
  run.ask("place", "plain");
  world.run(600_000);
  billing.staysDown = true;
  world.crash(billing, "all");
  run.operate("retryDeadLetter");
  world.crash(shop, "all");
  world.start(shop);
  assert.deepEqual(run.letters(), []);
  release.refusals = 0;
  world.start(billing);
  world.run(5_000);
  assert.ok(release.refusals > 0);
  release.fits = true;
  world.run(15_000);
  assert.deepEqual([run.status(), run.charges()], ["paid", 1]);
});

test("beyond the limit of dead letters, no call is lost, and other failures still find room", () => {
  const run = kernels({ limits: { maxDeadLetters: 4 } });
  for (let id = 0; id < 250; id++) run.ask("place", "plain", `${id}`);
  run.world.run(500);
  run.ask("place", "guard", "0");
  run.world.run(100);
  assert.equal(run.letters().length, 251);
  run.repair();
  assert.deepEqual([run.charges(), run.letters().length], [250, 1]);
});

test("an operator's retry sends nothing for a join that nobody awaits", () => {
  const run = kernels();
  run.ask("place", "stored join");
  run.world.run(10_000);
  run.ask("cancel", "");
  run.world.run(1_000);
  run.repair();
  run.operate("retryDeadLetter");
  assert.deepEqual([run.status(), run.charges()], ["given up", 0]);
});

test("while the callee refuses, 500 held calls are retried at 200 a second", () => {
  const run = kernels();
  for (let id = 0; id < 500; id++) run.ask("place", "plain");
  run.world.run(900);
  assert.equal(release.refusals, 500);
  run.world.run(2_000);
  assert.equal(release.refusals, 900);
});

test("one-way messages wait for an operator, in a quota as large as the general one", () => {
  const run = kernels({ limits: { maxDeadLetters: 1_100 } });
  for (let id = 0; id < 1_105; id++) run.ask("place", "one-way");
  run.world.run(1_000);
  assert.equal(run.shop.kernel!.channels.get("billing")!.outbox.length, 5);
  run.repair();
  assert.deepEqual([run.charges(), run.letters(run.billing).length], [5, 1_100]);
  run.operate("retryDeadLetter", run.billing);
  assert.equal(run.charges(), 1_105);
});

for (const isPaused of [false, true])
  test(`in a full heap, few refusals are held at a time, and all calls go on after the repair: pause ${isPaused}`, () => {
    const run = kernels();
    const { world, shop } = run;
    run.ask("place", "many");
    while (shop.kernel!.state.calls.size === 0) world.run(0, 1);
    world.send(shop, { kind: "memory", verdict: { shortage: "full", isPaused, mayFinish: isPaused } });
    for (let step = 0; step < 30; step++) {
      world.run(50);
      assert.ok(run.letters().length <= 75);
    }
    assert.ok(release.refusals > 150);
    run.repair();
    assert.deepEqual([run.charges(), run.status(), run.letters()], [150, "paid", []]);
  });

test("the letters of both nodes keep only the beginning of a long refusal", (t) => {
  const run = kernels();
  const { reason } = release;
  t.after(() => Object.assign(release, { reason }));
  release.reason = "no such product. ".repeat(10_000);
  run.ask("place", "plain");
  run.ask("place", "one-way", "2");
  run.world.run(500);
  const [held, kept] = [run.shop, run.billing].map(({ kernel }) => [...kernel!.state.dead.values()][0]!);
  const { message, details } = (held!.input as any).outcome.error;
  for (const text of [held!.error, kept!.error, message + JSON.stringify(details)]) {
    assert.match(text, /till.charge: no such product/);
    assert.ok(text.length < 1_100);
  }
  run.repair();
  assert.equal(run.status(), "paid");
});
