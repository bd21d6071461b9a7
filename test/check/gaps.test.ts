/**
 * Goal: "holds" stands only where nothing was left out. Method: each kind of gap is planted, at lines that end with a comment
 * which names it. What the search covers instead is planted as a mistake that it has to find.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { always, call, check, eventually, sometimes, world } from "#maceken/check/check.js";
import type { CheckOptions, GapKind, WorldDefinition } from "#maceken/check/check.js";
import { gapKinds, turnCoverage } from "#maceken/check/verdict/gaps.js";
import { app, ref, Rejection, Service, volatile, type Timer } from "#maceken/index.js";
import { TurnFacade } from "#maceken/turn/running/turn-facade.js";
import { script, Scripted } from "../lib/services.ts";
import { at, type effects, it, worldOf } from "./one-service.ts";

const lines = readFileSync(new URL(import.meta.url), "utf8").split("\n");
const marked = (mark: string) => `gaps.test.ts:${lines.findIndex((line) => line.endsWith(`// ${mark}`)) + 1}`;

let served = 0;

class Uses extends Service<typeof effects> {
  static readonly messages = Object.fromEntries(
    "turnClock dateNow newDate jitter mathRandom nightly pay notify absent restored grow put again"
      .split(" ")
      .map((name) => [name, true as const]),
  );
  value: unknown = 0;
  size = 0;
  readonly bids: Record<string, number> = {};
  turnClock() {
    this.value = this.turn.now() > 0; // turnClock
  }
  dateNow() {
    this.value = Date.now() > 0; // dateNow
  }
  newDate() {
    this.value = new Date().getUTCHours() < 24; // newDate
  }
  jitter() {
    this.value = Math.round(this.turn.random() * 1000) === 417; // jitter
  }
  mathRandom() {
    this.value = Math.abs(Math.random() - 0.4) < 0.0001; // mathRandom
  }
  nightly() {
    this.turn.every(this.nothing, { cron: "0 2 * * *" }); // nightly
  }
  async pay() {
    await this.turn.outside("pay", 5); // pay
  }
  notify() {
    this.turn.outside("pay", 5);
  }
  absent() {
    ref<any>("nowhere/it").put("x"); // absent
  }
  restored() {
    this.value = this.turn.restoredAt; // restored
  }
  grow() {
    this.size++;
    this.turn.send(this.grow);
  }
  put(key: string) {
    this.bids[key] = 1; // put
  }
  again() {
    this.turn.schedule(this.again, "1 min");
  }
  private nothing() {}
}

const count = script(() => {
  served++; // count
});

class Lease extends Service {
  static readonly messages = { grant: true as const, peek: true as const };
  held: Timer | undefined;
  until = 0;
  grant() {
    this.held = this.turn.schedule(this.end, "10 s");
  }
  peek() {
    this.until = Math.sign(endOf(this.held!));
  }
  private end() {}
}
const endOf = ({ dueAt }: Timer) => dueAt; // dueAt

class Reports extends Service {
  static readonly messages = {};
  count = 0;
  born() {
    this.turn.every(this.write, "1 d"); // reports
  }
  private write() {
    this.count++;
  }
}

class Starts extends Service {
  static readonly messages = {};
  #starts = 0;
  restarted() {
    this.#starts++; // restarted
  }
  get starts() {
    return this.#starts;
  }
}

class Formats extends Service {
  static readonly messages = { show: true as const };
  readonly format = volatile(() => new Intl.NumberFormat("en")); // volatile
  show() {
    return this.format.format(1);
  }
}

const uses = (method: string, options = {}) =>
  worldOf(() => new Uses(), { clients: { ann: [at[method]!()] }, ...options });
const counts = worldOf(() => new Scripted(), { clients: { ann: [at["run"]!(count)] } });
const puts = worldOf(() => new Uses(), {
  clients: { ann: [at["put"]!("x")], bob: [at["put"]!("y")], cy: [at["put"]!("z")] },
});

const planted: readonly [GapKind, mark: string, WorldDefinition, CheckOptions?][] = [
  ["clock", "turnClock", uses("turnClock")],
  ["clock", "turnClock", uses("turnClock"), { closely: true }],
  ["clock", "dateNow", uses("dateNow")],
  ["clock", "newDate", uses("newDate")],
  ["clock", "dueAt", worldOf(() => new Lease(), { clients: { ann: [at["grant"]!(), at["peek"]!()] } })],
  ["chance", "jitter", uses("jitter")],
  ["chance", "jitter", uses("jitter"), { closely: true }],
  ["chance", "mathRandom", uses("mathRandom")],
  ["calendar", "nightly", uses("nightly")],
  ["effect", "pay", uses("pay")],
  ["effect", "pay", uses("pay", { effects: { pay: () => [{ ok: true, value: 5 }] } })],
  ["absent", "absent", uses("absent")],
  ["restore", "restored", uses("restored")],
  ["module", "count", counts],
  // The second search of a process is not told again.
  ["module", "count", counts],
  // The closer search gets no further than the first.
  ["order", "put", puts, { maxStates: 9 }],
  ["firings", "reports", worldOf(() => new Reports())],
  ["restart", "restarted", worldOf(() => new Starts())],
  ["volatile", "volatile", worldOf(() => new Formats(), { clients: { ann: [at["show"]!()] } })],
  [
    "quiet",
    "isQuiet",
    uses("again", {
      properties: [
        always("the end", (view) => !view.isQuiet), // isQuiet
      ],
    }),
  ],
  [
    "constraint",
    "constraint",
    uses("grow", {
      constraint: (view: any) => it(view).size < 4 || view.nodes.length > 1,
    }),
  ],
];

for (const [kind, mark, definition, options] of planted)
  test(`${kind} is named with its line: ${mark} ${JSON.stringify(options ?? {})}`, async () => {
    const { verdict, gaps } = await check(definition, options);
    assert.equal(verdict, "holds with gaps");
    assert.deepEqual(
      gaps.map((gap) => gap.kind),
      [kind],
    );
    if (kind === "constraint") assert.match(gaps[0]!.places.join(), /^one-service\.ts:\d+$/);
    else assert.deepEqual(gaps[0]!.places, [marked(mark)]);
  });

test("each kind of gap is planted, and each member of this.turn has its row", () => {
  // These have tests of their own: symmetry.test.ts, all-code.test.ts, circles.long.test.ts, parts.long.test.ts,
  // postponed.long.test.ts, restored-backup.test.ts.
  const others = ["symmetry", "failed", "circles", "parts", "backup", "postponed", "kept"];
  // So have those of a deployment, in deployed/.
  others.push("unchanged", "idle", "mixed", "runs", "sleeping", "added", "borrowed", "files", "packages");
  assert.deepEqual(new Set([...planted.map(([kind]) => kind), ...others]), new Set(gapKinds));
  const members = Object.getOwnPropertyNames(TurnFacade.prototype).filter(
    (name) => name !== "constructor" && name !== "deferReply",
  );
  assert.deepEqual(members.sort(), Object.keys(turnCoverage).sort());
});

test("a member of this.turn without a row ends the search", async (t) => {
  const use = script(({ turn }) => turn.restoredAt);
  const { restoredAt } = turnCoverage;
  Object.assign(turnCoverage, { restoredAt: undefined });
  t.after(() => Object.assign(turnCoverage, { restoredAt }));
  const found = await check(worldOf(() => new Scripted(), { clients: { ann: [at["run"]!(use)] } })).then(
    ({ violation }) => violation?.what,
    (error) => error.message,
  );
  assert.match(found, /how a search covers this\.turn\.restoredAt/);
});

class Idempotent extends Service {
  static readonly messages = {};
  born() {
    this.restarted();
  }
  restarted() {
    this.turn.every(this.sweep, { periodMs: "1 min", name: "sweep" });
  }
  private sweep() {}
}

class Index extends Service {
  static readonly messages = { add: true as const, has: true as const };
  readonly words: string[] = [];
  readonly index = volatile(() => new Set<string>());
  restarted() {
    for (const word of this.words) this.index.add(word);
  }
  add(word: string) {
    this.words.push(word);
    this.index.add(word);
  }
  has(word: string) {
    if (!this.index.has(word)) throw new Error("the index has lost it");
  }
}

const whole: Record<string, WorldDefinition> = {
  "an effect that nobody waits for": uses("notify"),
  "an effect that fails too": worldOf(() => new Uses(), {
    clients: { ann: [at["pay"]!()] },
    effects: {
      pay: () => [
        { ok: true, value: 5 },
        { ok: false, error: new Rejection("no") },
      ],
    },
  }),
  "a timer that is only kept": worldOf(() => new Lease(), { clients: { ann: [at["grant"]!()] } }),
  "keys in each order": puts,
  "a constraint that cuts nothing": uses("notify", { constraint: () => true }),
  "a restarted() that may run again": worldOf(() => new Idempotent()),
  "an index that restarted() fills": worldOf(() => new Index(), {
    clients: { ann: [at["add"]!("x"), at["has"]!("x")] },
  }),
};
for (const [name, definition] of Object.entries(whole))
  test(`nothing is left out: ${name}`, async () => {
    const { verdict, gaps, violation } = await check(definition);
    assert.deepEqual([verdict, gaps, violation], ["holds", [], undefined]);
  });

class Wrong extends Service {
  static readonly messages = Object.fromEntries(
    "rare often third night keys collide get set memo remember stale".split(" ").map((name) => [name, true as const]),
  );
  isWrong = false;
  price = 1;
  bids: Record<string, number> = {};
  old: Timer | undefined;
  readonly cache = volatile(() => new Map<string, number>());
  #memo: number | undefined = volatile(() => undefined);
  rare() {
    if (this.turn.random() < 0.001) this.isWrong = true;
  }
  often() {
    this.isWrong = Math.random() > 0.9999;
  }
  third() {
    this.isWrong = Math.floor(this.turn.random() * 3) === 1;
  }
  night() {
    this.isWrong = new Date(this.turn.now()).getUTCHours() < 6;
  }
  keys(key: string) {
    this.bids = { ...this.bids, [key]: 1 };
    this.isWrong = JSON.stringify(this.bids) === '{"y":1,"x":1,"z":1}';
  }
  collide() {
    if (Object.keys(this.bids).length > 0) this.isWrong = "a" in this.bids;
    else this.bids = this.turn.choose([{ "a:1 b": 2 }, { a: 1, b: 2 }]) as Record<string, number>;
  }
  set(price: number) {
    this.price = price;
  }
  get() {
    if (!this.cache.has("price")) this.cache.set("price", this.price);
    this.isWrong = this.cache.get("price") !== this.price;
  }
  memo() {
    this.isWrong = (this.#memo ??= this.price) !== this.price;
  }
  remember(isSecond: boolean) {
    this.isWrong = isSecond && this.#memo === undefined;
    this.#memo = 1;
  }
}

const mistakes: Record<string, Record<string, unknown[]>> = {
  "a chance of one in a thousand": { ann: [at["rare"]!()] },
  "a chance of one in ten thousand, at the other end": { ann: [at["often"]!()] },
  "the middle of three": { ann: [at["third"]!()] },
  "wrong only at night": { ann: [at["night"]!()] },
  "the order of keys in a new object": { ann: [at["keys"]!("x")], bob: [at["keys"]!("y")], cy: [at["keys"]!("z")] },
  "a key that looks like two": { ann: [at["collide"]!(), at["collide"]!()] },
  "a stale cache": { ann: [at["get"]!(), at["set"]!(2), at["get"]!()] },
  "a stale private value": { ann: [at["memo"]!(), at["set"]!(2), at["memo"]!()] },
  "a volatile field that should be stored": { ann: [at["remember"]!(false), at["remember"]!(true)] },
};
for (const [name, clients] of Object.entries(mistakes))
  test(`found: ${name}`, async () => {
    const properties = [always("right", (view) => !it(view).isWrong)];
    const { violation } = await check(worldOf(() => new Wrong(), { clients: clients as never, properties }));
    assert.equal(violation?.property, "right");
  });

test("restarted() runs as often as is asked for", async () => {
  const definition = worldOf(() => new Starts(), { properties: [always("twice", (view) => it(view).starts < 3)] });
  assert.equal((await check(definition, { crashes: 2 })).verdict, "holds with gaps");
  assert.deepEqual(
    (await check(definition, { crashes: 3 })).violation?.trace.slice(1).map(({ what }) => what),
    ["restarts", "restarts", "restarts"],
  );
});

test("a keyed service is restarted only after a restart", async () => {
  class Cart extends Service {
    static readonly messages = { add: true as const };
    items = 0;
    restarts = 0;
    restarted() {
      this.restarts++;
    }
    add() {
      this.items++;
    }
  }
  const { add } = call<Cart>("carts/ann");
  const { violation } = await check(
    world({
      nodes: {
        carts: app({ version: 1 }).keyed("carts/:key", Cart as new (key: string) => Cart, { wasUnnamed: true }),
      },
      clients: { ann: [add(), add()] },
      properties: [always("never", (view) => !view.service<Cart>("carts/ann")?.restarts)],
    }),
  );
  assert.deepEqual(
    violation?.trace.slice(1).map(({ what }) => what),
    ["ann.add() from client ann", "restarts", "ann.add() from client ann"],
  );
});

test("a fault that may come does not hide that nothing else can", async () => {
  const properties = [eventually("restarted", (view) => it(view).starts > 0), sometimes("born", () => true)];
  const { violation } = await check(
    worldOf(() => new Starts(), { properties }),
    { closely: true },
  );
  assert.equal(violation?.property, "restarted");
});

test("a property that is async is refused", async () => {
  const properties = [always("later", (async () => true) as never)];
  await assert.rejects(check(worldOf(() => new Lease(), { properties })), {
    code: "MK_WORLD_INVALID",
    message: /promise/,
  });
});
