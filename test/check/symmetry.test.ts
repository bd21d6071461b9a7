/** A world with `symmetric` has the verdict of the world without it, or says where the symmetry does not hold. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages, type Ref } from "maceken";
import { always, call, check, eventually, sometimes, world } from "maceken/check";
import type { CheckOptions, WorldOptions, WorldView } from "maceken/check";
import { Counter } from "../lib/services.ts";

const workerAt = (name: string): Ref<Worker> => ref<Worker>(`${name}/worker`);

class Worker extends Service {
  static readonly messages: Messages<Worker> = { work: true, vote: true, ask: true, askPeer: true, tick: true };
  jobs = 0;
  ticks = 0;
  work() {
    this.jobs++;
  }
  vote() {
    return this.turn.choose([true, false]);
  }
  ask() {
    ref<Boss>("office/boss").arrive();
  }
  async askPeer(peer: string) {
    await this.turn.sleep("1 s");
    try {
      await this.turn.within("1 s", workerAt(peer).vote());
    } catch {
      await workerAt(peer).work();
    }
  }
  tick() {
    this.turn.every(this.count, "1 min");
  }
  private count() {
    this.ticks++;
  }
}

/** What the boss does when he starts, and when all have arrived. */
const symmetricWays = ["choose", "text", "article", "all", "first to arrive", "call", "keys", "ticks"] as const;
const brokenWays = ["first of set", "smallest", "sorted", "in turn", "favourite", "timers"] as const;
type Way = (typeof symmetricWays)[number] | (typeof brokenWays)[number] | "dice";

class Boss extends Service {
  static readonly messages: Messages<Boss> = { start: true, arrive: true };
  readonly way: Way;
  readonly names: string[];
  readonly arrived = new Set<string>();
  readonly seen: Record<string, boolean> = {};
  sign = "";
  call = 0;
  constructor(way: Way, names: string[]) {
    super();
    this.way = way;
    this.names = [...names];
  }
  async start() {
    const { way, names } = this;
    if (way === "choose") workerAt(this.turn.choose(names)).work();
    else if (way === "dice") this.employ(names[Math.floor(this.turn.random() * names.length)]!);
    else if (way === "text") this.sign = `${this.turn.choose(names)} is at work`;
    else if (way === "article") this.sign = `${names[0]} coin`;
    else if (way === "first of set") workerAt([...new Set(names)][0]!).work();
    else if (way === "ticks") for (const name of names) workerAt(name).tick();
    else if (way === "timers") for (const name of names) this.turn.schedule(this.employ, "1 s", name);
    else if (way === "in turn") for (const name of names) await workerAt(name).work();
    else if (way === "all")
      this.sign = String((await Promise.all(names.map((name) => workerAt(name).vote()))).every(Boolean));
    else for (const name of names) workerAt(name).ask();
  }
  private employ(name: string) {
    workerAt(name).work();
  }
  arrive() {
    const name = this.turn.sender.name!;
    const { way, arrived } = this;
    arrived.add(name);
    if (way === "call") this.call++;
    if (way === "keys") this.seen[`seen_${name}`] = arrived.size === 1;
    if (way === "favourite" && name === "b") this.sign = "welcome";
    if (way === "smallest" && (this.sign === "" || name < this.sign)) this.sign = name;
    if (arrived.size < this.names.length) return;
    if (way === "first to arrive") this.employ([...arrived][0]!);
    if (way === "sorted") this.employ([...arrived].sort().at(-1)!);
  }
}

const worker = app({ version: 1 }).service("worker", () => new Worker());
const jobsOf = (view: WorldView, name: string): number => view.service<Worker>(`${name}/worker`)!.jobs;

function office(way: Way, names: string[]): WorldOptions {
  return {
    nodes: {
      ...Object.fromEntries(names.map((name) => [name, worker])),
      office: app({ version: 1 }).service("boss", () => new Boss(way, names)),
    },
    clients: { owner: [call<Boss>("office/boss").start()] },
  };
}

/** Searches with and without the groups, and demands that the same property is violated, if any. */
async function both(options: WorldOptions, symmetric: string[][], how: CheckOptions = {}) {
  const plain = await check(world(options), how);
  const result = await check(world({ ...options, symmetric }), how);
  assert.equal(result.violation?.property, plain.violation?.property);
  assert.equal(result.violation?.trace.length, plain.violation?.trace.length);
  return { plain, result, gap: result.gaps.find(({ kind }) => kind === "symmetry") };
}

async function assertHolds(options: WorldOptions, symmetric: string[][], how: CheckOptions = {}): Promise<void> {
  const { plain, result, gap } = await both(options, symmetric, how);
  assert.equal(gap?.what, undefined);
  assert.equal(result.verdict, plain.verdict);
  assert.equal(result.isSymmetric, true);
  assert.ok(result.states <= plain.states, `${result.states} of ${plain.states} states`);
}

async function assertBroken(options: WorldOptions, symmetric: string[][], why: RegExp): Promise<void> {
  const { result, gap } = await both(options, symmetric);
  assert.deepEqual([result.verdict, result.isSymmetric], ["incomplete", undefined]);
  assert.match(gap!.what, why);
  assert.match(gap!.places[0]!, /^symmetry\.test\.ts:\d+$/);
}

const three = ["a", "b", "c"];

for (const way of symmetricWays)
  test(`a symmetry that holds is used: ${way}`, () => {
    const names = way === "ticks" ? ["a", "b"] : three;
    return assertHolds(office(way, names), [names]);
  });

for (const way of brokenWays)
  test(`a symmetry that does not hold is named, with a line: ${way}`, () =>
    assertBroken(office(way, three), [three], /office: boss\.\w+.* does something else when \w and \w are swapped/));

test("properties that name one member have the verdicts of the plain search", async () => {
  const names = ["a", "b"];
  for (const way of [...symmetricWays, ...brokenWays].filter((each) => each !== "ticks"))
    for (const name of names) {
      const sign = (view: WorldView): string => view.service<Boss>("office/boss")!.sign;
      const isNamed = (view: WorldView): boolean => jobsOf(view, name) > 0 || sign(view).startsWith(name);
      for (const property of [always("idle", (view) => !isNamed(view)), sometimes("named", isNamed)])
        await both({ ...office(way, names), properties: [property] }, [names]);
    }
});

test("a text that always names the same member breaks the symmetry, if that is clearly a name", async () => {
  const names = ["p1", "p2"];
  await assertHolds(office("text", names), [names]);
  await assertBroken(office("article", names), [names], /boss\.start/);
});

test("a constraint that names one member breaks the symmetry", () =>
  assertBroken(
    { ...office("choose", three), constraint: (view) => jobsOf(view, "c") === 0 },
    [three],
    /the constraint/,
  ));

test("a symmetry holds when nodes lose their disks, and when the order of keys counts", async () => {
  const options = { ...office("call", three), mayWaitForever: true };
  await assertHolds(options, [three], { faults: ["lost disk"] });
  await assertHolds(options, [three], { closely: true });
});

test("a few random numbers that favour one member do not break the symmetry", async () => {
  const { result, gap } = await both(office("dice", three), [three]);
  assert.deepEqual([result.verdict, gap], ["holds with gaps", undefined]);
});

test("a symmetry that cannot be used is not claimed", async () => {
  const properties = [eventually("quiet", (view) => view.isQuiet)];
  const { plain, result } = await both({ ...office("choose", three), properties }, [three]);
  assert.deepEqual([result.verdict, result.states, result.isSymmetric], ["holds", plain.states, undefined]);
});

class Voter extends Service {
  static readonly messages: Messages<Voter> = {};
  favourite = "";
  readonly names: string[];
  constructor(names: string[]) {
    super();
    this.names = [...names];
  }
  born() {
    this.favourite = this.turn.choose(this.names);
  }
}

test("nodes may draw a member by chance when they are born", async () => {
  const voter = app({ version: 1 }).service("voter", () => new Voter(three));
  const { plain, result } = await both({ nodes: { a: voter, b: voter, c: voter } }, [three]);
  assert.deepEqual([result.verdict, plain.states, result.states], ["holds", 27, 7]);
});

class Lock extends Service {
  static readonly messages: Messages<Lock> = { take: true, give: true };
  holder = "";
  take(name: string) {
    this.holder ||= name;
    return this.holder;
  }
  give() {
    this.holder = "";
  }
}

const shop = app({ version: 1 }).service("lock", () => new Lock());
const carts = app({ version: 1 }).keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true });
const lock = call<Lock>("shop/lock");
const customer = (name: string) =>
  function* (): Generator<ReturnType<typeof lock.give>, void, { value?: unknown }> {
    if ((yield lock.take(name)).value !== name) return;
    yield call<Counter>(`carts/${name}`).add();
    yield lock.give();
  };

test("clients that make the same calls but for their names are swapped", async () => {
  const names = ["ann", "bob", "carol"];
  const options = { nodes: { shop, carts }, clients: Object.fromEntries(names.map((name) => [name, customer(name)])) };
  const { plain, result } = await both(options, [names]);
  assert.equal(result.verdict, "holds");
  assert.ok(result.states * 3 < plain.states, `${result.states} of ${plain.states} states`);
  const clients = { ann: [lock.take("ann")], bob: [lock.take("bob"), lock.give()] };
  await assertBroken({ nodes: { shop }, clients }, [["ann", "bob"]], /call 2 of client \w+ is not like that of/);
});

test("nodes are swapped together with their clients, whichever of them are named", async () => {
  const ask = (node: string, peer: string) => [call<Worker>(`${node}/worker`).askPeer(peer)];
  const options = { nodes: { a: worker, b: worker }, clients: { ann: ask("a", "b"), bob: ask("b", "a") } };
  const [nodes, clients] = [
    ["a", "b"],
    ["ann", "bob"],
  ];
  for (const symmetric of [[nodes], [clients], [nodes, clients]]) await assertHolds(options, symmetric);
});

test("a program that calls one member breaks the symmetry", () => {
  const clients = {
    *ann() {
      yield call<Worker>("a/worker").work();
    },
  };
  return assertBroken({ nodes: { a: worker, b: worker }, clients }, [["a", "b"]], /call 1 of client ann/);
});

test("a group has only nodes or only clients", () => {
  const options = { nodes: { shop }, clients: { ann: [] } };
  assert.throws(() => world({ ...options, symmetric: [["shop", "ann"]] }), /both nodes and clients/);
  assert.throws(() => world({ ...options, symmetric: [["ann", "eve"]] }), /"eve", which is no node and no client/);
  assert.throws(() => world({ ...options, symmetric: ["ann"] as never }), /not a list of groups/);
});
