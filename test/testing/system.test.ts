/**
 * Goal: tests of services are short with `startSystem`, and say what is wrong. Method: one shop of two nodes and a node of
 * carts; calls, time, crashes, partitions, upgrades and data of production, and mistakes that a test can make.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, mock, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, Service, startNode, type MaceKenError } from "maceken";
import { always, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { halls, hallWith } from "./hall.ts";
import hallBefore, { halls as hallsBefore } from "./hall.v1.ts";
import { ann as user, carts, orders, ordersOf, stock } from "./shop.ts";
import { appOf, Clock, type Counter, EffectUser, Relay, script, Scripted } from "../lib/services.ts";

const readTime = script(({ turn }) => [new Date(turn.now()).toISOString(), new Date().toISOString()]);
const breaks = script(() => {
  throw new TypeError("the spring is broken");
});
const clocksThat = (failure: "answer" | "hold") =>
  app({ version: 1, failure })
    .service("clock", () => new Clock())
    .service("watch", () => new Scripted());
const clocks = clocksThat("answer");

const folder = scratchDirectory("testing");

describe("a shop", () => {
  test("an order that nobody pays expires after 30 minutes", async () => {
    await using system = await startSystem({ orders, stock });
    await system.client("orders/orders", { user }).place("apples", 2);
    await system.advance("29 min");
    assert.equal(system.read("stock/stock").count, 2);
    await system.advance("1 min");
    assert.equal(system.read("orders/orders").state, "expired");
    assert.deepEqual(system.sent("orders/orders")[0]!.args, ["apples", 2]);
    assert.deepEqual(
      system.sent("stock/stock").map(({ method, args }) => [method, ...args]),
      [
        ["add", 2],
        ["add", -2],
      ],
    );
  });

  test("a mail that fails twice is sent at the third try", async () => {
    const sendMail = mock.fn(async (to: string) => ({ id: to }));
    for (const call of [0, 1]) sendMail.mock.mockImplementationOnce(() => Promise.reject(new Error("down")), call);
    await using system = await startSystem(
      { orders, stock },
      { effects: { orders: { sendMail, charge: () => "receipt" } } },
    );
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    assert.equal(await buyer.pay("7", 100), "receipt");
    assert.equal(sendMail.mock.callCount(), 1);
    await system.advance("1 s");
    assert.equal(sendMail.mock.callCount(), 2);
    await system.advance("2 s");
    assert.equal(sendMail.mock.callCount(), 3);
    assert.deepEqual(sendMail.mock.calls[2]!.arguments, ["ann@example.org", "Paid"]);
    assert.match(system.inspect("orders/orders"), /#mails: 1/);
  });

  test("a crash while the stock reserves loses and doubles nothing", async () => {
    await using system = await startSystem({ orders, stock });
    const placing = system.client("orders/orders", { user }).place("apples", 2);
    await system.waitUntil(() => system.read("stock/stock").count === 2);
    assert.equal(system.read("orders/orders").state, "new");
    system.crash("orders");
    system.crash("stock", { downMs: 60_000 });
    await system.advance("2 min");
    assert.equal(await placing, "orders");
    assert.equal(system.read("stock/stock").count, 2);
    assert.equal(system.sent("stock/stock").length, 1);
  });

  test("an order placed under version 1 expires under version 2, with stock of production", async () => {
    const data = join(folder, "monday");
    const { node } = await started(stock, { name: "stock", data });
    await node.client("stock").add(5);
    await node.stop();
    await using before = await startSystem({ orders, stock }, { from: { stock: data } });
    await before.client("orders/orders", { user }).place("apples", 2);
    assert.equal(before.read("stock/stock").count, 7);
    const system = await before.upgrade("orders", ordersOf(2));
    await system.advance("30 min");
    assert.equal(system.read("orders/orders").state, "expired");
    assert.equal(system.read("stock/stock").count, 5);
  });

  test("each cart is its own", async () => {
    await using system = await startSystem({ carts });
    await system.client("carts/carts")("ann").put("apples");
    assert.deepEqual(system.read("carts/carts")("ann")!.got, ["apples"]);
    assert.equal(system.read("carts/carts")("ben"), undefined);
  });
});

test("faked timers of the runner stop neither a node nor a system", async () => {
  mock.timers.enable();
  try {
    await using node = await startNode({ app: clocks, name: "clock", data: join(folder, "clock") });
    await node.client("clock").sleep("5 ms");
    await using system = await startSystem({ clock: clocks });
    const sleeping = system.client("clock/clock").sleep("3 min");
    await system.advance("3 min");
    await sleeping;
    assert.equal(Date.now(), 0, "the test's time stands still");
  } finally {
    mock.timers.reset();
  }
});

test("half an hour of three nodes takes less than a tenth of a second", async (t) => {
  const taken: number[] = [];
  for (let run = 0; run < 5; run++) {
    const before = process.cpuUsage();
    const system = await startSystem({ orders, stock, carts });
    await system.client("orders/orders", { user }).place("apples", 2);
    await system.advance("30 min");
    assert.equal(system.read("orders/orders").state, "expired");
    await system.stop();
    const { user: own, system: kernel } = process.cpuUsage(before);
    taken.push((own + kernel) / 1_000);
  }
  t.diagnostic(`${taken.map(Math.round).join(", ")} ms`);
  assert.ok(Math.min(...taken) < 100);
});

describe("what a test can ask for", () => {
  test("state can be read, with its methods, and not changed", async () => {
    await using system = await startSystem({ orders, stock });
    await system.client("stock/stock").add(1);
    const found = system.read("stock/stock");
    assert.throws(() => found.add(1), { code: "MK_WRITE_OUTSIDE_TURN" });
    assert.throws(() => (found.count = 5), { code: "MK_WRITE_OUTSIDE_TURN" });
    assert.equal(found.count, 1);
    assert.equal(system.inspect("orders/orders"), 'Orders { state: "new", stock: ref stock/stock, #mails: 0 }');
    assert.deepEqual(system.sent("stock/stock"), [{ from: "client", method: "add", args: [1] }]);
  });

  test("time is the system's: for the test, for services, and at the start", async () => {
    await using system = await startSystem({ clock: clocks }, { now: new Date("2026-12-24T18:00Z") });
    const read = () => system.client("clock/watch").run(readTime);
    assert.deepEqual(await read(), ["2026-12-24T18:00:00.000Z", "2026-12-24T18:00:00.000Z"]);
    await system.advance("1.5 h");
    assert.equal(system.now(), Date.UTC(2026, 11, 24, 19, 30));
    assert.deepEqual(await read(), ["2026-12-24T19:30:00.000Z", "2026-12-24T19:30:00.000Z"]);
    await system.advance(1);
    assert.equal(system.now() % 1_000, 1);
    assert.ok(Math.abs(Date.now() - system.now()) > 1_000_000, "outside of services, Date is the machine's");
  });

  test("the seed decides chance", async () => {
    const drawn = async (seed: number) => {
      await using system = await startSystem({ clock: clocks }, { seed });
      return system.client("clock/watch").run(script(({ turn }) => turn.random()));
    };
    assert.equal(await drawn(1), await drawn(1));
    assert.notEqual(await drawn(1), await drawn(2));
  });

  test("nodes that cannot reach each other wait, and go on at once when they can", async () => {
    await using system = await startSystem({ orders, stock });
    const placing = system.client("orders/orders", { user }).place("apples", 2);
    {
      using _ = system.partition("orders", "stock");
      await system.advance("1 h");
      assert.equal(system.read("stock/stock").count, 0);
    }
    assert.equal(await placing, "orders");
    assert.equal(system.read("stock/stock").count, 2);
  });

  test("a node that was killed answers as soon as it is back", async () => {
    await using system = await startSystem({ orders, stock });
    const buyer = system.client("orders/orders", { user });
    for (const count of [1, 2, 3]) {
      system.crash("stock");
      system.crash("orders", { downMs: "500 ms" });
      await system.advance("1 s");
      await buyer.place("apples", count);
    }
    assert.equal(system.read("stock/stock").count, 6);
  });

  test("a node that is restored has forgotten what came after the backup, and the others go on with it", async () => {
    await using system = await startSystem({ orders, stock });
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    const backup = system.backup("stock");
    await buyer.place("apples", 3);
    await system.restore("stock", backup);
    assert.equal(system.read("stock/stock").count, 2);
    await buyer.place("apples", 4);
    assert.equal(system.read("stock/stock").count, 6);
    await assert.rejects(system.restore("orders", backup), { code: "MK_DIRECTORY_OTHER_NODE" });
  });

  test("requests over HTTP are authenticated, and answered as in production", async () => {
    await using system = await startSystem({ orders, stock });
    const place = async (authorization?: string) => {
      const { status, text } = await post(authorization === undefined ? {} : { authorization });
      return [status, text] as const;
    };
    const post = async (headers: Record<string, string>) => {
      const request = new Request("http://shop/api/orders/place", {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body: '["apples", 2]',
      });
      const response = await system.fetch("orders", request);
      return { status: response.status, text: await response.text() };
    };
    assert.deepEqual(await place("ann"), [200, '"orders"']);
    assert.equal((await place())[0], 401);
    assert.deepEqual(await place("old"), [403, "renew your token"]);
    assert.equal(system.read("stock/stock").count, 2);
    assert.equal(system.sent("orders/orders")[0]!.from, "http");
    system.crash("orders");
    await assert.rejects(place("ann"), { code: "MK_CLIENT_UNREACHABLE" });
  });

  test("a request over HTTP that changes nothing is answered too", async () => {
    await using system = await startSystem({ clocks });
    const headers = { "content-type": "application/json" };
    const request = new Request("http://clocks/clock/look", { method: "POST", headers, body: "[]" });
    const response = await system.fetch("clocks", request);
    assert.equal(response.status, 200, await response.text());
  });

  test("a fake may call the system", async () => {
    await using system = await startSystem(
      { orders, stock },
      {
        effects: {
          orders: {
            sendMail: (to) => ({ id: to }),
            charge: async (cents): Promise<string> => `${await system.client("stock/stock").add(cents)}`,
          },
        },
      },
    );
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    assert.equal(await buyer.pay("7", 5), "7");
  });

  test("an upgrade that is refused leaves the old app running", async () => {
    await using system = await startSystem({ orders: ordersOf(2), stock });
    await assert.rejects(system.upgrade("orders", ordersOf(1)), { code: "MK_VERSION_LOWER" });
    assert.equal(await system.client("orders/orders", { user }).place("apples", 2), "orders");
  });
});

test("an upgrade from a copy of the old module is refused, until the new app lists it as retired", async () => {
  // This comes first, because a module stays retired for the rest of the process.
  await using keyed = await startSystem({ halls: hallsBefore });
  await keyed.client("halls/halls")("hall@bonn").sell();
  await assert.rejects(keyed.upgrade("halls", halls), { message: /: hall@bonn is a Hall of / });

  await using system = await startSystem({ hall: hallBefore });
  await system.client("hall/hall").sell();
  await assert.rejects(system.upgrade("hall", hallWith([])), {
    code: "MK_UPGRADE_FAILED",
    message: /not listed in `retired`: hall is a Hall of .*hall\.v1, and the new app has another Hall, of .*\/hall$/,
    remedy: /app\({ version: 2, retired: \["\.\/hall\.v1\.ts"\] }\).*startSystem\(apps, { from: { hall: /,
  });
  assert.equal(await system.client("hall/hall").sell(), 8);
  await system.client("hall/hall").hold();
  const upgraded = await system.upgrade("hall", hallWith(["./hall.v1.ts"]));
  assert.equal(await upgraded.client("hall/hall").income(), 10);
  // The suspended call finishes in the retired module, with the new `sell`.
  await upgraded.advance("2 h");
  assert.equal(await upgraded.client("hall/hall").income(), 15);
});

describe("a mistake is named", () => {
  test("an effect without a fake fails the test", async () => {
    const system = await startSystem({ orders, stock });
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    const error = { code: "MK_EFFECT_UNKNOWN", message: /orders runs the effect charge, and the test has no fake/ };
    await assert.rejects(buyer.pay("7", 5), error);
    await assert.rejects(system.advance("1 s"), error, "it is of no use any more");
    await system.stop();
  });

  test("and also if the test does not wait for it", async () => {
    const system = await startSystem({ orders, stock });
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    void buyer.pay("7", 5).catch(() => {});
    await assert.rejects(system.stop(), { code: "MK_EFFECT_UNKNOWN" });
  });

  test("a call that waits for a later time fails, and names the timer", async () => {
    await using system = await startSystem({ clock: clocks });
    await assert.rejects(system.client("clock/clock").sleep("3 min"), (error: MaceKenError) => {
      assert.equal(error.code, "MK_TIMED_OUT");
      assert.equal(
        error.message,
        "clock/clock.sleep has no answer while time stands still; next is a timer of clock, clock.sleep, in 3 min",
      );
      assert.match(error.stack!, /system\.test\.ts/, "the line of the test");
      return true;
    });
    const later = system.client("clock/clock").sleep("3 min");
    await system.advance("3 min");
    await later;
    await assert.rejects(
      system.waitUntil(() => false),
      {
        code: "MK_TIMED_OUT",
        message: /at rest, and what the test waits for does not hold; nothing/,
        remedy: /^No time that passes changes this/,
      },
    );
  });

  test("`waitUntil` sees the state after each turn, also in later calls", async () => {
    class Tally extends Service {
      static readonly messages = { send: true, schedule: true, chain: true, add: true } as const;
      count = 0;
      send() {
        for (let left = 4; left > 0; left--) void this.turn.send(this.add);
      }
      schedule() {
        for (let left = 4; left > 0; left--) this.turn.schedule(this.add, 0);
      }
      async chain() {
        for (let left = 4; left > 0; left--) await this.turn.send(this.add);
      }
      add() {
        this.count++;
      }
    }
    await using system = await startSystem({ node: appOf({ tally: Tally }) });
    for (const [round, method] of (["send", "send", "schedule", "chain"] as const).entries()) {
      const call = system.client("node/tally")[method]();
      for (const step of [1, 2, 3, 4])
        await system.waitUntil(() => system.read("node/tally").count === 4 * round + step);
      await call;
    }
  });

  test("a machine that stands still for a moment has not waited for the test", async () => {
    await using system = await startSystem({ clock: clocks });
    const sleeping = system.client("clock/clock").sleep("3 min");
    await delay(100);
    for (const end = performance.now() + 1_500; performance.now() < end;);
    await delay(1);
    await system.advance("3 min");
    await sleeping;
  });

  test("a node that waits for one that is not there, or out of reach, names it", async () => {
    const waitingIn = (system: Pick<typeof both, "client" | "waitUntil">) => {
      void system.client("orders/orders", { user }).place("apples", 2);
      return system.waitUntil(() => false);
    };
    await using both = await startSystem({ orders, stock });
    using _ = both.partition("orders", "stock");
    await assert.rejects(waitingIn(both), {
      message: /; orders waits for stock, which it cannot reach; next is/,
      remedy: /^Heal the partition/,
    });
    await using alone = await startSystem({ orders });
    await assert.rejects(waitingIn(alone), {
      message: /; orders waits for stock, which is not in this system; next is/,
      remedy: "Give startSystem the app of stock as well, or a small one in its place.",
    });
  });

  test("a call that waits for another try of an effect names the effect, the time and the error", async () => {
    const effects = { charge: effect(async () => "", { retryDelayMs: 60_000, maxRetryDelayMs: 60_000 }) };
    const charge = mock.fn(() => "paid");
    charge.mock.mockImplementationOnce(() => {
      throw new Error("the bank is closed\nfor today");
    });
    const till = appOf({ till: EffectUser }).outside(effects);
    const shop = appOf({ relay: Relay, clock: Clock });
    await using system = await startSystem({ shop, till }, { effects: { till: { charge } } });
    await system.client("shop/clock").schedule("1 h");
    await assert.rejects(system.client("shop/relay").forward("till/till.forward", "charge"), {
      message:
        "shop/relay.forward has no answer while time stands still; the effect charge of till is tried again in 1 min, after the error: the bank is closed; next is a timer of shop, clock.fire, in 1 h",
      remedy: /^Let time pass/,
    });
    await system.advance("20 s");
    await assert.rejects(
      system.waitUntil(() => false),
      { message: /; the effect charge of till is tried again in 40 s, .*; next is .* in 59\.7 min$/ },
    );
    await system.advance("40 s");
    assert.equal(charge.mock.callCount(), 2);
  });

  test("a fake that does not answer counts as slow, and its effect as failed in the end", async () => {
    let tries = 0;
    const never = () => new Promise<never>(() => void tries++);
    await using system = await startSystem(
      { orders, stock },
      { effects: { orders: { charge: () => "receipt", sendMail: never } } },
    );
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    await buyer.pay("7", 5);
    await system.advance("31 s");
    assert.equal(tries, 2);
  });

  test("a call may fail long before the test waits for it, and is not forgotten if it never does", async () => {
    const system = await startSystem({ clock: clocks });
    const broken = system.client("clock/watch").run(breaks);
    await system.advance("1 s");
    await assert.rejects(broken, /the spring is broken/);
    void system.client("clock/watch").run(breaks);
    await system.advance("1 s");
    await assert.rejects(system.stop(), /the spring is broken/);
  });

  test("dead letters fail the test, unless it asks for them", async () => {
    const start = async () => {
      const system = await startSystem({ clock: clocks });
      await system.client("clock/watch").runAfter(
        0,
        script(({ turn, run }) => void turn.schedule(run, "1 min", breaks)),
      );
      await system.advance("1 min");
      return system;
    };
    const forgotten = await start();
    await assert.rejects(forgotten.stop(), (error: Error) => {
      assert.match(
        error.message,
        /there is a dead letter that the test does not know of:\n {2}clock: watch\.run: TypeError: the spring is broken/,
      );
      assert.match((error.cause as Error).stack!, /is broken\n +at .*system\.test\.ts/);
      return true;
    });
    const known = await start();
    assert.deepEqual(known.deadLetters("clock"), [
      { what: "watch.run", error: "TypeError: the spring is broken", attempts: 4 },
    ]);
    await known.stop();
  });

  for (const failure of ["answer", "hold"] as const)
    test(`a handler that throws rejects the call, with the error and its line: failure ${failure}`, async () => {
      await using system = await startSystem({ clock: clocksThat(failure) });
      await assert.rejects(system.client("clock/watch").run(breaks), (error: Error) => {
        assert.match(error.message, /the spring is broken/);
        assert.match((error.cause as Error).stack!, /system\.test\.ts/);
        return true;
      });
    });

  test("what a world forbids fails its tests, too", async () => {
    const nodes = { orders, stock };
    const shop = world({
      nodes,
      properties: [always("never more than three", (view) => view.service<Counter>("stock/stock")?.count !== 4)],
      effects: { charge: () => [{ ok: true, value: "receipt" }] },
    });
    const system = await startSystem<typeof nodes>(shop);
    const buyer = system.client("orders/orders", { user });
    await buyer.place("apples", 2);
    assert.equal(await buyer.pay("7", 5), "receipt");
    await assert.rejects(buyer.place("apples", 2), { message: "never more than three: it does not hold" });
    await system.stop();
    await using clock = await startSystem(world({ nodes: { clock: clocks } }));
    await assert.rejects(clock.client("clock/watch").run!(breaks), { message: /no handler throws: clock: watch\.run/ });
  });

  test("names and times that there are not", async () => {
    await using system = await startSystem({ orders, stock });
    // @ts-expect-error: no such service
    assert.throws(() => system.client("orders/order"), { message: /did you mean orders\?/ });
    // @ts-expect-error: the node is missing
    assert.throws(() => system.client("orders"), { message: '"orders" is not an address', remedy: /node\/service/ });
    // @ts-expect-error: no such node
    assert.throws(() => system.crash("stocks"), { message: /did you mean stock\?/ });
    // @ts-expect-error: no such unit
    await assert.rejects(system.advance("5 months"), { code: "MK_USAGE", remedy: /"500ms", "30s", "29 min"/ });
    assert.throws(() => system.partition("stock", "stock"), { code: "MK_USAGE" });
    for (const now of ["2026-11-03", new Date("?")])
      await assert.rejects(startSystem({ stock }, { now: now as Date }), { code: "MK_USAGE" });
    await assert.rejects(
      system.waitUntil(() => Boolean(system.read("orders/none" as "orders/orders"))),
      {
        code: "MK_SERVICE_UNKNOWN",
      },
    );
    await assert.rejects(startSystem({ stock }, { from: { stock: "./nowhere" } }), { code: "MK_FILE_NOT_FOUND" });
    // @ts-expect-error: no such node
    await assert.rejects(startSystem({ stock }, { effects: { stocks: {} } }), { message: /did you mean stock/ });
    // @ts-expect-error: not an app
    await assert.rejects(startSystem({ orders: 5 }), { code: "MK_APP_INVALID" });
    // @ts-expect-error: the fake answers something else
    await using _ = await startSystem({ orders }, { effects: { orders: { charge: () => 7 } } });
    // @ts-expect-error: no such effect
    await using __ = await startSystem({ orders }, { effects: { orders: { mail: () => 7 } } });
  });
});
