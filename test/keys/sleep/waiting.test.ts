/**
 * Goal: every way of waiting gives the same results at the same times whether the key sleeps or not. Method: each scene runs in two keys of
 * an app whose kinds sleep, and of one whose kinds do not, on a node in two parts with a peer.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  app,
  type DurableEvent,
  effect,
  finalCall,
  list,
  type MaceKenError,
  type Messages,
  type Outcome,
  peerKeys,
  ref,
  Rejection,
  Service,
  watch,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { watchKernels } from "./watched-kernels.ts";

const effects = { works: effect(async () => 1), fails: effect(async () => 1, { tries: 1 }) };
const scenes = [
  "all",
  "race",
  "settled",
  "timeout",
  "events",
  "storedReplies",
  "callbacks",
  "mapLoop",
  "disposal",
  "cancellation",
  "schedules",
  "pages",
  "calledBack",
  "final",
] as const;

class Desk extends Service {
  static readonly messages: Messages<Desk> = { slow: true, refuse: true, callBack: true };
  async slow() {
    await this.turn.sleep("1 min");
    return { sizes: [1] };
  }
  async refuse() {
    await this.turn.sleep("1 s");
    throw new Rejection("sold out", { code: "SOLD_OUT" });
  }
  async callBack(id: string): Promise<unknown> {
    return await peerKeys<Shop>("shop").actors(id).sender();
  }
}

class Lease {
  readonly log: unknown[];
  constructor(log: unknown[]) {
    this.log = log;
  }
  [Symbol.dispose]() {
    this.log.push("disposed");
  }
}

class Item extends Service {
  static readonly messages: Messages<Item> = { make: { creates: true } };
  static readonly lists = { all: list((item: Item) => ({ row: item.id })) };
  readonly id: string;
  constructor(_actor: string, id: string) {
    super();
    this.id = id;
  }
  make() {}
}

const near = () => ref<Desk>("shop/desk");
const far = () => ref<Desk>("other/desk");

class Actor extends Service<typeof effects> {
  static readonly messages: Messages<Actor> = { play: true, poke: true, sender: true };
  static readonly aspects = [
    watch(
      (actor: Actor) => actor.ticks,
      (actor, before) => actor.log.push(`after ${before} ticks`),
    ),
  ];
  readonly id: string;
  readonly log: unknown[] = [];
  readonly waiting: DurableEvent<string>[] = [];
  ticks = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }
  async play(scene: (typeof scenes)[number]): Promise<unknown> {
    const began = this.turn.now();
    const result = await this[scene]();
    return { result, log: this.log, seconds: Math.round((this.turn.now() - began) / 1_000) };
  }
  poke() {
    for (const event of this.waiting.splice(0)) event.resolve("poked");
  }
  async sender() {
    const before = this.turn.sender;
    await this.turn.sleep("1 s");
    return [before, this.turn.sender];
  }

  private async all() {
    return await Promise.all([this.turn.sleep("1 s"), far().slow(), near().slow(), this.nested(3)]);
  }
  private async nested(depth: number): Promise<number> {
    if (depth === 0) return 0;
    await this.turn.sleep("1 s");
    return 1 + (await this.nested(depth - 1));
  }
  private async race() {
    await Promise.race([this.turn.sleep("1 s"), far().slow(), near().slow()]);
    return await Promise.any([far().refuse(), near().slow()]);
  }
  private async settled() {
    const { outside } = this.turn;
    const outcomes = await Promise.allSettled([far().refuse(), near().refuse(), outside("fails"), outside("works")]);
    await this.turn.sleep("1 s");
    return outcomes.map((each) => (each.status === "rejected" ? each.reason.code : each.value));
  }
  private async timeout() {
    try {
      return await this.turn.within("1 s", far().slow());
    } catch (error) {
      await this.turn.sleep("2 min");
      return [(error as MaceKenError).code, await this.turn.within("1 h", far().slow())];
    }
  }
  private async events() {
    const [awaited, stored, given] = [0, 1, 2].map(() => this.turn.event<string>());
    this.waiting.push(awaited!, stored!, given!);
    this.turn.when(given!, this.note, this.log);
    const first = await this.turn.within("1 d", awaited!);
    await this.turn.sleep("1 s");
    return [first, await stored!];
  }
  private async storedReplies() {
    const early = far().slow();
    const late = [far().slow(), near().slow(), this.turn.outside("works")];
    await this.turn.sleep("1 s");
    await early;
    await this.turn.sleep("1 min");
    return await Promise.all(late);
  }
  private async callbacks() {
    this.turn.when(far().slow(), this.note, this.log);
    this.turn.when(this.turn.outside("works"), this.note, this.log);
    await this.turn.sleep("2 min");
  }
  private note(outcome: Outcome<unknown>, log: unknown[]) {
    log.push(outcome.value);
  }
  private async mapLoop() {
    const numbers = new Map([1, 2, 3].map((number) => [number, number]));
    for (const [number] of numbers) {
      await this.turn.sleep("1 s");
      this.log.push(number);
      numbers.delete(2);
      numbers.set(4, 4);
    }
  }
  private async disposal() {
    using _lease = new Lease(this.log);
    await this.turn.sleep("1 s");
    this.log.push("used");
  }
  private async cancellation() {
    const counting = this.count();
    await this.turn.sleep(2_500);
    this.turn.cancel(counting);
    return (await Promise.allSettled([counting]))[0].status;
  }
  private async count() {
    try {
      for (;;) {
        await this.turn.sleep("1 s");
        this.tick();
      }
    } finally {
      await this.turn.sleep("1 s");
      this.log.push("cleaned up");
    }
  }
  private async schedules() {
    const first = this.turn.every(this.tick, { cron: "* * * * *", name: "tick" });
    const periodic = this.turn.every(this.tick, "50 s");
    await this.turn.sleep("130 s");
    const second = this.turn.every(this.tick, { cron: "* * * * *", name: "tick" });
    for (const timer of [second, periodic]) timer.cancel();
    await this.turn.sleep("2 min");
    return first === second;
  }
  private tick() {
    this.ticks++;
  }
  private async pages() {
    for (const id of ["1", "2"]) await ref(Item, this.id, id).make();
    for await (const rows of Item.lists.all().pages({ limit: 1 })) {
      await this.turn.sleep("1 s");
      this.log.push(rows);
    }
  }
  private async calledBack() {
    return await far().callBack(`${this.id} again`);
  }
  private async final() {
    return await finalCall(ref(Actor, `${this.id} again`).sender());
  }
}

const shopOf = (sleep: boolean) =>
  app({ version: 1 })
    .service("desk", () => new Desk())
    .keyed("actors/:id", Actor, { sleep })
    .keyed("actors/:id/items/:item", Item, { sleep })
    .outside(effects);
type Shop = ReturnType<typeof shopOf>;

async function playAll(t: TestContext, sleep: boolean) {
  const kernels = watchKernels(t);
  const fakes = { works: () => 1, fails: () => Promise.reject(new Error("down")) };
  await using system = await startSystem(
    { shop: shopOf(sleep), other: app({ version: 1 }).service("desk", () => new Desk()) },
    { parts: { shop: 2 }, effects: { shop: fakes }, now: new Date(0) },
  );
  const actor = system.client("shop/actors");
  const results = Promise.all(scenes.flatMap((scene) => [1, 2].map((copy) => actor(`${scene} ${copy}`).play(scene))));
  let maxAwake = 0;
  for (const step of ["500 ms", "10 s", "5 min"] as const) {
    await system.advance(step);
    for (const { state } of kernels.values()) maxAwake = Math.max(maxAwake, state.keyed?.size ?? 0);
  }
  for (const copy of [1, 2]) await actor(`events ${copy}`).poke();
  await system.advance("1 min");
  return { results: await results, maxAwake };
}

test("all ways of waiting give the same results in keys that sleep", async (t) => {
  const awake = await playAll(t, false);
  const asleep = await playAll(t, true);
  assert.deepEqual(asleep.results, awake.results);
  assert.deepEqual([awake.maxAwake >= scenes.length, asleep.maxAwake], [true, 0]);
});
