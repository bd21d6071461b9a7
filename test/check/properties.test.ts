/**
 * Goal: what a world can ask besides `always` and liveness is answered by `check` and `simulate` alike. Method: one small shop, with a
 * property that holds and one that does not.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  always,
  CallHistory,
  call,
  check,
  everyStep,
  linearizable,
  sometimes,
  world,
  type AnyProperty,
  type Property,
  type SequentialModel,
} from "#maceken/check/check.js";
import { app, direct, ref, Service, type Messages, type Ref } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";
import { appOf, Clock, Counter, declaring, Recorder, Relay, script, Scripted } from "../lib/services.ts";

const Orders = declaring(Relay, { messages: { ask: true } });
const Refunds = declaring(Clock, { messages: { schedule: true } });
const nodes = { shop: appOf({ orders: Orders, refunds: Refunds }), office: appOf({ sales: Counter }) };
const order = call<Relay>("shop/orders").ask("office/sales.add");
const refund = call<Clock>("shop/refunds").schedule("1 s");
const sales = call<Counter>("office/sales");
const shipped = (count: number): Property =>
  sometimes(
    `${count} shipped`,
    (view) => view.service<Relay>("shop/orders")?.outcomes.filter(({ ok }) => ok).length === count,
  );

const shopWorld = (...properties: AnyProperty[]) =>
  world({
    nodes,
    clients: { ann: [order], ben: [order] },
    properties,
  });

test("what must be reachable is reported when nothing leads there, with the handlers that never ran", async () => {
  const never = ["refunds.schedule", "refunds.fire", "sales.addLater"];
  const reached = await check(shopWorld(shipped(1), shipped(2)));
  assert.deepEqual([reached.end, reached.unreached, reached.neverRan], ["complete", [], never]);
  const { end, violation, ...missed } = await check(shopWorld(shipped(2), shipped(3)));
  assert.deepEqual([end, violation!.property, violation!.trace], ["violated", "3 shipped", []]);
  assert.deepEqual([missed.unreached, missed.neverRan], [["3 shipped"], never]);
  const cut = await check(shopWorld(shipped(2)), { maxDepth: 1 });
  assert.deepEqual([cut.end, cut.violation, cut.unreached], ["depth", undefined, ["2 shipped"]]);

  const simulated = await simulate(shopWorld(shipped(2), shipped(3)), { seeds: 2 });
  assert.deepEqual([simulated.violation, simulated.unreached, simulated.neverRan], [undefined, ["3 shipped"], never]);
});

test("a handler that was only called directly has run", async () => {
  class Locker extends Service {
    static readonly messages: Messages<Locker> = { rent: { creates: true }, peek: { readOnly: true }, clear: true };
    constructor(_station: string, _id: string) {
      super();
    }
    rent(): void {}
    peek(): void {}
    clear(): void {}
  }
  class Station extends Service {
    static readonly messages: Messages<Station> = { open: { creates: true } };
    constructor(_id: string) {
      super();
    }
    open(): void {
      direct(Locker, "north", "1").rent();
      direct(Locker, "north", "1").peek();
    }
  }
  const rail = app({ version: 1 }).keyed("stations/:station", Station).keyed("stations/:station/lockers/:id", Locker);
  const stations = world({
    nodes: { rail },
    clients: { ann: [call<typeof Station>("rail/stations")("north").open()] },
  });
  assert.deepEqual((await check(stations)).neverRan, ["lockers.clear"]);
  assert.deepEqual((await simulate(stations, { seeds: 1 })).neverRan, ["lockers.clear"]);
});

test("a client's calls can depend on the answers that it got", async () => {
  const made: string[] = [];
  const shops = world({
    nodes,
    clients: {
      *ann() {
        const sold = yield sales.add();
        made.push(String(sold.value));
        if (sold.value === 1) yield sales.add();
        else yield refund;
      },
      ben: [sales.add()],
    },
    properties: [sometimes("3 sold", (view) => view.service<Counter>("office/sales")?.count === 3)],
  });
  const never = ["orders.ask", "orders.onOutcome", "sales.addLater"];
  const { end, neverRan, unreached } = await check(shops);
  assert.deepEqual([end, neverRan, unreached], ["complete", never, []]);
  assert.deepEqual(new Set(made), new Set(["1", "2"]));
  const simulated = await simulate(shops, { seeds: 10 });
  assert.deepEqual([simulated.violation, simulated.neverRan, simulated.unreached], [undefined, never, []]);
});

test("what each step does is compared with what was before", async () => {
  const atMost = (most: number): AnyProperty =>
    everyStep(
      "sales rise slowly",
      (view) => view.service<Counter>("office/sales")?.count ?? 0,
      (before, after) => after - before <= most,
    );
  assert.equal((await check(shopWorld(atMost(1)))).end, "complete");
  const { violation } = await check(shopWorld(atMost(0)));
  assert.equal(violation!.what, "it does not hold: 0 -> 1");
  assert.equal(violation!.trace.at(-1)!.what, "sales.add() from shop");
  const walked = await check(shopWorld(atMost(0)), { walk: { steps: 100, seed: 1 } });
  assert.equal(walked.violation!.property, "sales rise slowly");
  assert.equal(walked.violation!.trace.length, violation!.trace.length, "a walk's trace is made shorter");
  assert.equal((await simulate(shopWorld(atMost(1)), { seeds: 20 })).violation, undefined);
  assert.match((await simulate(shopWorld(atMost(0)), { seeds: 1, shrink: false })).violation!.what, /0 -> 1/);
});

/** A register with a copy on another node. */
class Register extends Service {
  static readonly messages: Messages<Register> = { put: true, get: true, copy: true };
  value = 0;
  readonly backup: Ref<Register> = ref<Register>("backup/register");

  async put(value: number): Promise<void> {
    this.value = value;
    await this.backup.copy(value);
  }
  copy(value: number): void {
    this.value = value;
  }
  get(): number {
    return this.value;
  }
}

const register: SequentialModel<{ value: number }> = {
  start: () => ({ value: 0 }),
  calls: { put: (state, value) => void (state.value = value), get: (state) => state.value },
};

test("answers that no order of the calls explains are found, by both tools", async () => {
  const registers = (readsAt: string) => {
    const [puts, gets] = [call<Register>("primary/register"), call<Register>(`${readsAt}/register`)];
    const one = app({ version: 1 }).service("register", () => new Register());
    return world({
      nodes: { primary: one, backup: one },
      clients: { ann: [puts.put(1)], ben: [gets.get(), puts.get()], eve: [gets.get()] },
      properties: [linearizable("one register", register)],
    });
  };
  assert.equal((await check(registers("primary"))).end, "complete");
  const { violation } = await check(registers("backup"));
  assert.equal(violation?.property, "one register");
  assert.match(violation.what, /^no order of the calls explains that \w+ gets 0 from get\(\); possible: 1$/);
  assert.equal((await simulate(registers("primary"), { seeds: 20 })).violation, undefined);
  const simulated = await simulate(registers("backup"), { seed: 20, seeds: 10 });
  assert.equal(simulated.violation?.property, "one register");
});

test("calls without an answer may have happened at any time, or never", async () => {
  const history = new CallHistory();
  const answers = [undefined, 0, 1, undefined];
  const client = history.of(
    { put: async (value: number) => Promise.reject(new Error(`lost ${value}`)), get: async () => answers.shift() },
    "ann",
  );
  answers.shift();
  await assert.rejects(client.put(1), /lost 1/);
  assert.deepEqual([await client.get(), await client.get()], [0, 1]);
  assert.equal(history.unexplained(register), undefined);
  answers[0] = 0;
  await client.get();
  assert.match(history.unexplained(register)!, /ann gets 0 from get\(\); possible: 1$/);
});

test("a node that goes on from a backup, or from nothing, is explored where it is asked for", async () => {
  const buy = script((self) => self.turn.when(ref<Recorder>("bank/bank").put("shoes"), self.onOutcome, onPaid));
  const onPaid: number = script((self, { ok }) => ok || self.run(buy));
  const paying = world({
    nodes: { bank: appOf({ bank: Recorder }), shop: appOf({ shop: Scripted }) },
    clients: { ann: [call<Scripted>("shop/shop").run(buy)] },
    properties: [always("it is paid once", (view) => view.service<Recorder>("bank/bank")!.got.length < 2)],
  });
  assert.equal((await check(paying)).end, "complete");
  assert.equal((await check(paying, { faults: ["lost disk"] })).end, "complete");
  const { violation } = await check(paying, { faults: ["restored backup"] });
  assert.deepEqual(
    violation!.trace.slice(3).map(({ node, what }) => `${node}: ${what}`),
    [
      "bank: is backed up",
      "bank: is restored from its backup",
      "shop: shop.onOutcome by itself",
      'bank: bank.put("shoes") from shop',
    ],
  );
});

test("a trace shows what came into an array and what left it, and nothing of how MaceKen stores answers", async () => {
  /** The changes of each step, until something is late or somebody waits. */
  const changesOf = async (...steps: number[]) => {
    const queue = () => new Scripted({ items: ["a", "b", "c"], takers: [], late: new Map() });
    const isIdle = ({ kept }: ReturnType<typeof queue>) => kept.takers.length + kept.late.size === 0;
    const { violation } = await check(
      world({
        nodes: { a: app({ version: 1 }).service("queue", queue) },
        clients: { ann: steps.map((step) => call<Scripted>("a/queue").run(step)) },
        properties: [always("it is idle", (view) => isIdle(view.service("a/queue")!))],
      }),
    );
    return violation!.trace.map(({ changes }) => changes);
  };
  const put = script(({ kept }) => void kept.items.splice(1, 0, "x"));
  const take = script(({ kept, turn }) => {
    kept.items.splice(0, 1);
    kept.takers.push(turn.event());
    return kept.takers[0];
  });
  assert.deepEqual(await changesOf(put, take), [
    [],
    ['queue.kept.items[1]: "x", inserted'],
    ['queue.kept.items[0]: "a", removed', "queue.kept.takers[0]: the answer owed to a client, new"],
  ]);
  const remind = script(({ kept, turn, run }) => {
    kept.late.set("x", { item: "x", reminder: turn.every(run, "90 s", put) });
  });
  assert.deepEqual((await changesOf(remind))[1], [
    'queue.kept.late.get("x"): { item: "x", reminder: the timer for run }, new',
    "+ a timer for queue.run, every 90 s",
  ]);
});
