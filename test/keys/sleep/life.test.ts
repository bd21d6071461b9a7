/** Goal: a key that sleeps behaves like one that is awake, and only its restart shows. Method: `startSystem` puts keys to sleep whenever a node is idle. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import {
  app,
  type DurableEvent,
  type MaceKenError,
  type Messages,
  type Outcome,
  peer,
  persistent,
  ref,
  type Reply,
  Service,
  type Timer,
  volatile,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { watchKernels } from "./watched-kernels.ts";

persistent(URL, { encode: (url) => url.href, decode: (href) => new URL(href) });

const frozenPlan = Object.freeze({ name: "free" });
const home = new URL("https://shop.test/");
let leaked: { count: number } | undefined;

class Part {
  #secret = 7;
  whole: object | undefined;
  reveal() {
    return this.#secret++;
  }
}

class Thing extends Service {
  static readonly messages: Messages<Thing> = {
    fill: true,
    describe: true,
    add: true,
    count: { readOnly: true },
    self: { readOnly: true },
    cheat: { readOnly: true },
    ring: true,
    repeat: true,
    stop: true,
    nap: true,
    ask: true,
    askLater: true,
    store: true,
    collect: true,
    wait: true,
    defer: true,
    forward: true,
    release: true,
    leak: true,
    touchLeaked: true,
    end: true,
    erase: true,
  };
  readonly id: string;
  own = { count: 0 };
  seen: unknown[] = [];
  data: Record<string, any> = {};
  timer: Timer | undefined;
  waiting: DurableEvent<string> | undefined;
  reply: Reply<string> | undefined;
  uses: { count: number } = volatile(() => ({ count: 0 }));

  constructor(id: string) {
    super();
    this.id = id;
  }
  fill() {
    const part = new Part();
    part.whole = this;
    const bytes = new Uint8Array([1, 2, 3, 4]);
    const map = new Map([[part, new Set([part])]]);
    this.data = { part, map, bytes, tail: bytes.subarray(2), at: new Date(5), frozenPlan, home, big: 2n ** 70n };
    this.data["other"] = ref(Thing, "other");
    this.data["sealed"] = Object.freeze([part]);
  }
  describe() {
    const { part, map, bytes, tail, at, big, sealed } = this.data;
    tail[0]++;
    map.get(part).add(at.getTime() + bytes[2]);
    const identities = [part.whole === this, sealed[0] === part, this.data["frozenPlan"] === frozenPlan];
    return [
      part.reveal(),
      bytes[2],
      map.get(part).size,
      big,
      this.data["home"].href,
      Object.isFrozen(sealed),
      identities,
    ];
  }
  add() {
    this.uses.count++;
    return [++this.own.count, this.uses.count];
  }
  count() {
    return this.own.count;
  }
  self() {
    return this.turn.self.key;
  }
  cheat() {
    this.seen.push("cheated");
  }
  ring(ms: number, label: string) {
    this.timer = this.turn.schedule(this.rung, ms, label);
  }
  repeat(ms: number) {
    this.timer = this.turn.every(this.rung, ms, "again");
  }
  private rung(label: string) {
    void peer<typeof shop>("shop").journal.note(`${this.id} ${label}`);
  }
  stop() {
    this.timer!.cancel();
  }
  async nap() {
    const before = this.turn.now();
    await this.turn.sleep("1 h");
    return this.turn.now() - before;
  }
  async ask(node: string) {
    try {
      return await peer<typeof shop>(node).journal.slow();
    } catch (error) {
      return (error as MaceKenError).code;
    }
  }
  askLater(node: string) {
    this.turn.when(peer<typeof shop>(node).journal.slow(), this.answered);
  }
  private answered(outcome: Outcome<string>) {
    this.seen.push(outcome.value);
  }
  store(node: string) {
    this.reply = peer<typeof shop>(node).journal.slow();
  }
  async collect() {
    return await this.reply!;
  }
  async wait() {
    const event = this.turn.event<string>();
    this.waiting = event;
    return await event;
  }
  defer() {
    this.waiting = this.turn.event<string>();
    return this.waiting;
  }
  forward() {
    const event = this.turn.event<string>();
    this.waiting = event;
    return event;
  }
  release() {
    this.waiting!.resolve("released");
  }
  leak() {
    leaked = this.own;
    this.own.count++;
  }
  touchLeaked() {
    leaked!.count++;
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
}

class Journal extends Service {
  static readonly messages: Messages<Journal> = { note: true, slow: true };
  readonly notes: string[] = [];
  note(text: string) {
    this.notes.push(text);
  }
  async slow() {
    await this.turn.sleep("1 min");
    return "slow";
  }
}

class Child extends Thing {
  constructor(_thing: string, id: string) {
    super(id);
  }
}

class Awake extends Thing {}

const shop = app({ version: 1 })
  .service("journal", () => new Journal())
  .keyed("things/:id", Thing)
  .keyed("things/:id/children/:child", Child, { needsOwner: false })
  .keyed("awake/:id", Awake, { sleep: false });

async function start(t: TestContext) {
  const kernels = watchKernels(t);
  const system = await startSystem({ shop, other: shop });
  t.after(() => system.stop());
  const kernel = () => kernels.get("shop")!;
  return {
    system,
    kernel,
    thing: system.client("shop/things"),
    notes: () => system.read("shop/journal").notes,
    /** The keys in the heap when all is done that can be done now. */
    async awake() {
      await system.advance(0);
      return [...kernel().state.keyed!.keys()];
    },
  };
}

test("a sleeper keeps its objects, their identities and private fields, also over a crash", async (t) => {
  const { system, thing, awake } = await start(t);
  await thing("a").fill();
  await thing("b").fill();
  assert.deepEqual(await awake(), []);
  const expected = (n: number) => [6 + n, 3 + n, 1 + n, 2n ** 70n, home.href, true, [true, true, true]];
  assert.deepEqual(await thing("a").describe(), expected(1));
  system.crash("shop", { downMs: 0 });
  assert.deepEqual(await thing("a").describe(), expected(2));
  assert.deepEqual(await thing("b").describe(), expected(1));
  assert.deepEqual(await awake(), []);
});

test("volatile fields are made anew, and a kind with `sleep: false` stays awake", async (t) => {
  const { system, thing, awake } = await start(t);
  for (const each of [thing("a"), system.client("shop/awake")("a")]) await each.add();
  assert.deepEqual(await thing("a").add(), [2, 1]);
  assert.deepEqual(await system.client("shop/awake")("a").add(), [2, 2]);
  assert.deepEqual(await awake(), ["awake.--a"]);
});

test("a message that only reads wakes nobody, and sees each change", async (t) => {
  const { thing, kernel } = await start(t);
  for (let count = 1; count <= 3; count++) {
    await thing("a").add();
    const { wokenCount } = kernel().sleep!;
    assert.deepEqual(
      [await thing("a").count(), await thing("a").count(), await thing("a").self()],
      [count, count, "a"],
    );
    assert.equal(kernel().sleep!.wokenCount, wokenCount);
  }
  await assert.rejects(thing("a").cheat(), /readOnly/);
  await thing("a").erase();
  assert.equal(await thing("a").count(), 0);
});

test("the timers of sleeping and awake keys fire in their order, once, also after a long stop", async (t) => {
  const { system, thing, notes, awake } = await start(t);
  await thing("a").ring(3_000, "third");
  await thing("b").ring(1_000, "first");
  await system.client("shop/awake")("c").ring(1_000, "second");
  await thing("b").ring(3_000, "fourth");
  await thing("d").ring(2_000, "cancelled");
  await thing("d").stop();
  assert.deepEqual(await awake(), ["awake.--c"]);
  system.crash("shop", { downMs: 10_000 });
  await system.advance("1 min");
  assert.deepEqual(notes(), ["b first", "c second", "a third", "b fourth"]);
  await thing("e").repeat(1_000);
  await system.advance(3_500);
  assert.deepEqual(notes().slice(4), ["e again", "e again", "e again"]);
  assert.deepEqual(await awake(), ["awake.--c"]);
});

test("a key sleeps in an await, and its caller gets the answer", async (t) => {
  const { system, thing, awake } = await start(t);
  const answers = [thing("nap").nap(), thing("wait").wait(), thing("defer").defer(), thing("forward").forward()];
  assert.deepEqual(await awake(), []);
  system.crash("shop", { downMs: 0 });
  await system.advance("1 h");
  for (const id of ["wait", "defer", "forward"]) await thing(id).release();
  assert.deepEqual(await Promise.all(answers), [3_600_000, "released", "released", "released"]);
});

for (const node of ["shop", "other"])
  test(`a key sleeps while it waits for a service of ${node}`, async (t) => {
    const { system, thing, awake } = await start(t);
    const asked = thing("a").ask(node);
    await thing("b").askLater(node);
    await thing("c").store(node);
    assert.deepEqual(await awake(), []);
    system.crash("shop", { downMs: 0 });
    await system.advance("2 min");
    assert.deepEqual([await asked, system.read("shop/things")("b")!.seen], ["slow", ["slow"]]);
    assert.equal(await thing("c").collect(), "slow");
  });

test("a sleeper learns that the peer it waits for is lost", async (t) => {
  const { system, thing, awake } = await start(t);
  await thing("greeting").store("other");
  await system.advance("2 min");
  const backup = system.backup("other");
  const asked = thing("a").ask("other");
  assert.deepEqual(await awake(), []);
  await system.restore("other", backup);
  await system.advance("1 s");
  assert.equal(await asked, "MK_PEER_LOST");
});

test("erasing reaches sleepers, their timers and their callers", async (t) => {
  const { system, thing, notes, awake, kernel } = await start(t);
  const child = system.client("shop/children");
  await thing("a").add();
  await child("a", "timer").ring(1_000, "never");
  await child("b", "stays").add();
  const codes = [
    child("a", "1").wait(),
    child("a", "2").defer(),
    child("a", "3").forward(),
    child("a", "4").ask("other"),
  ].map((call) => call.catch((error: MaceKenError) => error.code));
  assert.deepEqual(await awake(), []);
  await thing("a").erase();
  assert.deepEqual(await Promise.all(codes), Array(4).fill("MK_ERASED"));
  await system.advance("2 min");
  assert.deepEqual([notes(), await child("a", "timer").count(), await child("b", "stays").count()], [[], 0, 1]);
  assert.equal(kernel().state.sleep!.counts.get("keys children"), 1);
});

test("a key that has ended does not come back from an older file", async (t) => {
  const { system, thing } = await start(t);
  await thing("a").add();
  await thing("a").end();
  system.crash("shop", { downMs: 0 });
  assert.deepEqual(await thing("a").add(), [1, 1]);
});

test("a write to an object of a sleeper is refused", async (t) => {
  const { thing } = await start(t);
  await thing("a").leak();
  await assert.rejects(thing("b").touchLeaked(), /after its key had gone to sleep/);
  assert.equal(await thing("a").count(), 1);
});

test("hundreds of keys that are used one after the other leave few files", async (t) => {
  const { system, thing, kernel } = await start(t);
  for (let id = 0; id < 300; id++) await thing(`${id}`).add();
  await system.advance(0);
  assert.ok(kernel().state.sorted!.files.length < 30, `${kernel().state.sorted!.files.length} files`);
  assert.equal(kernel().state.sleep!.counts.get("keys things"), 300);
});
