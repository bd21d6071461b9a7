/**
 * Goal: async handlers are turns like any other: they run to their first await, go on in the turn that brings what they wait for, answer when they end,
 * and leave no trace of a turn whose error nobody caught. Method: simulated nodes, one corner a test, restarts between the awaits.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  app,
  durable,
  type Exclusive,
  MaceKenError,
  ref,
  Rejection,
  Service,
  type Messages,
  type Ref,
  type Reply,
  type Sender,
} from "#maceken/index.js";
import type { Outcome } from "#maceken/base/rejection.js";
import { Writer } from "#maceken/codec/writer.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { appOf, Counter, declaring, Idle, script, Scripted } from "../lib/services.ts";

// What the bank does. It keeps a log.
const hold = script(({ kept }, who, amount) => {
  if (amount > 100) throw new Rejection("too much", { have: 100 });
  kept.push(`hold ${who} ${amount}`);
  return `${who}:${amount}`;
});
const note = script(({ kept }, text) => void kept.push(text));
const never = script(({ turn }) => turn.event());

/** Checks, waits, acts: what nobody must come between. */
class Seats extends Service {
  static readonly messages: Messages<Seats> = { take: true, takeSlowly: true, left: true, forget: true, never: true };
  static readonly exclusive: Exclusive<Seats> = { messages: ["take", "takeSlowly", "forget", "never"], maxMs: 5000 };
  free = 2;
  readonly order: string[] = [];

  async take(who: string): Promise<boolean> {
    if (this.free === 0) return false;
    await this.turn.sleep(10);
    this.free--;
    this.order.push(who);
    return true;
  }
  async takeSlowly(who: string): Promise<boolean> {
    await this.turn.sleep(100);
    return await this.take(who);
  }
  forget(): void {
    this.order.push("forget");
  }
  left(): number {
    return this.free;
  }
  async never(): Promise<void> {
    try {
      await this.turn.sleep(1e9);
    } finally {
      this.order.push("finally");
    }
  }
}

const later = durable(async (shop: Shop, ms: number) => {
  await shop.rest(ms);
  return "rested";
});

class Shop extends Service {
  static readonly messages: Messages<Shop> = {
    buy: true,
    ready: true,
    forward: true,
    sleepy: true,
    tooLate: true,
    inTime: true,
    failAfter: true,
    catches: true,
    senders: true,
    both: true,
    gate: true,
    open: true,
    through: true,
    endless: true,
    dropped: true,
    start: true,
    keeps: true,
    viaSelf: true,
    viaModule: true,
    sendsBad: true,
    times: true,
    storeReply: true,
    useReply: true,
    endlessSoon: true,
    delayed: true,
    twice: true,
    innerSender: true,
    background: true,
    rest: true,
    returnsCall: true,
    gives: true,
  };
  readonly bank: Ref<Scripted> = ref<Scripted>("b/bank");
  readonly seen: unknown[] = [];
  stored: Reply<string> | null = null;
  opened: Promise<void> | null = null;
  answer: { resolve(value: string): void } | null = null;

  async buy(who: string, amount: number): Promise<{ parcel: string }> {
    this.seen.push(`begin ${who}`);
    const held = await this.bank.run(hold, who, amount);
    this.seen.push(`held ${held}`);
    try {
      await this.turn.sleep(1000);
      if (who === "thief") throw new Rejection("no thieves");
      await this.bank.run(note, `settle ${held}`);
      return { parcel: held };
    } catch (error) {
      await this.bank.run(note, `release ${held}`);
      throw error;
    }
  }
  async ready(): Promise<number> {
    return await this.twice(await 4);
  }
  async twice(n: number): Promise<number> {
    return n * 2;
  }
  async forward(): Promise<string> {
    return this.bank.run(hold, "forward", 1);
  }
  async sleepy(ms: number): Promise<number> {
    const from = this.turn.now();
    await this.turn.sleep(ms);
    return this.turn.now() - from;
  }
  async tooLate(): Promise<string> {
    try {
      await this.turn.within(500, this.bank.run(never));
      return "came";
    } catch (error) {
      return (error as MaceKenError).code;
    }
  }
  async inTime(): Promise<string> {
    return await this.turn.within(5000, this.bank.run(hold, "soon", 1));
  }
  async failAfter(kind: string): Promise<void> {
    this.seen.push("kept");
    await this.bank.run(hold, "x", 1);
    this.seen.push("undone");
    this.turn.send(this.note, "undone too");
    if (kind === "rejection") throw new Rejection("no", { why: "because" });
    throw new RangeError("broken");
  }
  private note(text: string): void {
    this.seen.push(text);
  }
  async catches(): Promise<string> {
    try {
      await this.bank.run(hold, "x", 1000);
    } catch (error) {
      const { message, details } = error as Rejection<{ have: number }>;
      return `${message}, ${details.have}`;
    }
    return "held";
  }
  async senders(): Promise<Sender[]> {
    const first = this.turn.sender;
    await this.bank.run(hold, "x", 1);
    const second = this.turn.sender;
    await this.turn.sleep(5);
    return [first, second, await this.innerSender()];
  }
  async innerSender(): Promise<Sender> {
    await this.turn.sleep(5);
    return this.turn.sender;
  }
  async both(): Promise<string[]> {
    return await Promise.all([
      this.bank.run(hold, "one", 1),
      this.bank.run(hold, "two", 2),
      this.twice(3).then === undefined ? "never" : this.bank.run(hold, "three", 3),
    ]);
  }
  /** Several handlers wait for the same. */
  gate(): void {
    this.opened = this.turn.sleep(1000);
  }
  async through(who: string): Promise<string> {
    await this.opened;
    this.seen.push(who);
    if (who.startsWith("bad")) throw new Error(who);
    return who;
  }
  open(): void {
    this.answer!.resolve("open");
  }
  async endless(): Promise<void> {
    for (;;) await null;
  }
  async endlessSoon(): Promise<void> {
    await this.turn.sleep(5);
    for (;;) await null;
  }
  dropped(): string {
    void this.background();
    return "answered";
  }
  async background(): Promise<void> {
    this.seen.push("begins");
    await this.turn.sleep(5);
    this.seen.push("goes on");
    throw new Error("nobody hears");
  }
  start(): void {
    this.turn.schedule(this.onTimer, 10, "timer");
  }
  private async onTimer(what: string): Promise<void> {
    await this.bank.run(hold, what, 1);
    this.seen.push(`${what} held`);
  }
  async keeps(): Promise<void> {
    await this.turn.sleep(5);
    const callback = () => {};
    const list = [callback];
    await this.turn.sleep(5);
    list[0]!();
  }
  async viaSelf(): Promise<number> {
    return await this.turn.send(this.twice, 21);
  }
  async viaModule(): Promise<string> {
    return await later(this, 5);
  }
  async rest(ms: number): Promise<void> {
    await this.turn.sleep(ms);
  }
  async gives(amount: number): Promise<void> {
    this.seen.push("taken");
    try {
      await this.bank.run(hold, "x", amount);
    } finally {
      this.seen.push("given back");
    }
  }
  async returnsCall(): Promise<unknown> {
    return this.buy("cancelled", 1);
  }
  async sendsBad(): Promise<unknown> {
    await this.turn.sleep(5);
    this.seen.push("undone");
    return new Idle();
  }
  async times(): Promise<string> {
    let text = "";
    for (const who of ["a", "b", "c"]) text += await this.bank.run(hold, who, 1);
    return text;
  }
  storeReply(): void {
    this.stored = this.bank.run(hold, "stored", 1);
  }
  async useReply(): Promise<string> {
    return `${await this.stored!}${await this.stored!}`;
  }
  async delayed(): Promise<string> {
    const { promise } = { promise: this.turn.event<string>() };
    this.answer = promise;
    return promise as never;
  }
}

const shopApp = app({ version: 1, failure: "answer" }).service("shop", () => new Shop());
const bankApp = app({ version: 1 }).service("bank", () => new Scripted([]));

function begin(): { readonly test: TestWorld; readonly a: TestNode; readonly b: TestNode; seen(): unknown[] } {
  const test = new TestWorld();
  const a = test.node("a", shopApp, ["b"]);
  const b = test.node("b", bankApp);
  test.pass(50);
  return { test, a, b, seen: () => a.service<Shop>("shop").seen };
}

/** Asks, lets time pass, and answers the outcome; undefined when there is none yet. */
function ask(
  { test, a }: ReturnType<typeof begin>,
  method: string,
  args: unknown[] = [],
  ms = 3000,
): Outcome<unknown> | undefined {
  const request = a.ask(`shop.${method}`, args);
  test.pass(ms);
  return a.answerOf(request);
}

const valueOf = (outcome: Outcome<unknown> | undefined): unknown => (outcome?.ok ? outcome.value : outcome);

describe("an async handler", () => {
  it("is answered when it ends, after several turns", () => {
    const world = begin();
    const request = world.a.ask("shop.buy", ["alice", 5]);
    world.test.pass(500);
    assert.equal(world.a.answerOf(request), undefined);
    assert.equal(world.a.kernel.state.suspended?.size, 1);
    world.test.pass(2000);
    assert.deepEqual(world.a.answerOf(request), { ok: true, value: { parcel: "alice:5" } });
    assert.deepEqual(world.b.service<Scripted<string[]>>("bank").kept, ["hold alice 5", "settle alice:5"]);
    assert.equal(world.a.kernel.state.suspended?.size, 0);
    assert.equal(world.a.kernel.state.calls.size, 0);
    assert.equal(world.a.kernel.state.timers.size, 0);
  });

  it("catches, compensates and throws, across turns", () => {
    const world = begin();
    const outcome = ask(world, "buy", ["thief", 5]);
    assert.equal(outcome?.error?.message, "no thieves");
    assert.deepEqual(world.b.service<Scripted<string[]>>("bank").kept, ["hold thief 5", "release thief:5"]);
    assert.equal(valueOf(ask(world, "catches")), "too much, 100");
  });

  it("that has nothing to wait for is one turn", () => {
    const world = begin();
    const { turns } = world.a.kernel.counters;
    assert.equal(valueOf(ask(world, "ready")), 8);
    assert.equal(world.a.kernel.counters.turns, turns + 1);
    assert.equal(world.a.kernel.state.suspended, undefined);
  });

  it("waits for replies, forwarded and stored ones, messages to itself, timers, other functions, and several at once", () => {
    const world = begin();
    assert.equal(valueOf(ask(world, "forward")), "forward:1");
    assert.equal(valueOf(ask(world, "viaSelf")), 42);
    assert.equal(valueOf(ask(world, "viaModule")), "rested");
    assert.equal(valueOf(ask(world, "times")), "a:1b:1c:1");
    assert.ok((valueOf(ask(world, "sleepy", [700])) as number) >= 700);
    ask(world, "storeReply");
    assert.equal(valueOf(ask(world, "useReply")), "stored:1stored:1");
    assert.equal(world.a.kernel.state.calls.size, 0);
  });

  it("waits for as long as it says", () => {
    const world = begin();
    assert.equal(valueOf(ask(world, "tooLate")), "MK_TIMED_OUT");
    assert.equal(valueOf(ask(world, "inTime")), "soon:1");
    assert.equal(world.a.kernel.state.timers.size, 0);
  });

  it("knows who called it, whoever brings what it waits for", () => {
    const world = begin();
    assert.deepEqual(
      (valueOf(ask(world, "senders")) as Sender[]).map(({ kind }) => kind),
      ["client", "client", "client"],
    );
  });

  it("is one for timers, too", () => {
    const world = begin();
    ask(world, "start");
    assert.deepEqual(world.seen(), ["timer held"]);
    assert.equal(world.a.kernel.state.suspended?.size, 0);
  });
});

describe("an error that nobody catches", () => {
  it("undoes the turn it was thrown in, and no other, and reaches the caller", () => {
    const world = begin();
    assert.deepEqual((ask(world, "failAfter", ["rejection"])?.error as Rejection).details, { why: "because" });
    assert.equal(codeOf(ask(world, "failAfter", ["error"])!), "MK_HANDLER_FAILED");
    assert.deepEqual(world.seen(), ["kept", "kept"]);
    assert.equal(world.a.kernel.state.suspended?.size, 0);
    assert.equal(world.a.kernel.state.dead.size, 0);
  });

  it("harms nobody else who waited for the same", () => {
    const world = begin();
    ask(world, "gate", [], 10);
    const requests = ["good1", "bad1", "good2", "bad2", "good3"].map((who) => world.a.ask("shop.through", [who]));
    world.test.pass(3000);
    assert.deepEqual(
      requests.map((request) => valueOf(world.a.answerOf(request))).filter((value) => typeof value === "string"),
      ["good1", "good2", "good3"],
    );
    assert.deepEqual(
      requests.map((request) => codeOf(world.a.answerOf(request)!)),
      ["ok", "MK_HANDLER_FAILED", "ok", "MK_HANDLER_FAILED", "ok"],
    );
    assert.deepEqual(world.seen(), ["good1", "good2", "good3"]);
  });

  it("of a call that nobody waits for undoes its turn and is noted", () => {
    const world = begin();
    assert.equal(valueOf(ask(world, "dropped")), "answered");
    assert.deepEqual(world.seen(), ["begins"]);
    assert.ok(world.a.node.notes.some(({ message }) => message.includes("nobody hears")));
  });

  it("may be that a value cannot be kept or sent", () => {
    const world = begin();
    assert.equal(codeOf(ask(world, "keeps")!), "MK_VALUE_NOT_PERSISTENT");
    assert.equal(codeOf(ask(world, "sendsBad")!), "MK_VALUE_NOT_SENDABLE");
    assert.deepEqual(world.seen(), []);
  });

  it("may be that a turn has no end", () => {
    const world = begin();
    assert.equal(codeOf(ask(world, "endless")!), "MK_TURN_TOO_LONG");
    assert.equal(codeOf(ask(world, "endlessSoon")!), "MK_TURN_TOO_LONG");
  });
});

it("an error that a reply brings does not undo what finally and catch blocks do", () => {
  const world = begin();
  assert.equal(ask(world, "gives", [1000])?.error?.message, "too much");
  assert.deepEqual(world.seen(), ["taken", "given back"]);
});

describe("exclusive", () => {
  function seats(): {
    readonly test: TestWorld;
    readonly a: TestNode;
    seats(): Seats;
    ask(method: string, ...args: unknown[]): number;
  } {
    const test = new TestWorld();
    const a = test.node("a", appOf({ seats: Seats }), []);
    test.pass(50);
    return {
      test,
      a,
      seats: () => a.service<Seats>("seats"),
      ask: (method, ...args) => a.ask(`seats.${method}`, args, { key: `${method} ${args.join()}` }),
    };
  }

  it("puts the others of the group off, in order, over a restart", () => {
    const { test, a, seats: service, ask } = seats();
    ask("takeSlowly", "ann");
    test.pass(10);
    ask("forget");
    const late = ["bob", "cid"].map((who) => ask("take", who));
    test.pass(10);
    assert.equal(a.value("seats.left"), 2, "others are not put off");
    assert.equal(a.kernel.state.deferred.size, 3);
    a.restart();
    const again = ["bob", "cid"].map((who) => ask("take", who));
    test.pass(1000);
    assert.deepEqual(service().order, ["ann", "forget", "bob"]);
    assert.deepEqual(
      again.map((request) => a.answerOf(request)?.value),
      [true, false],
    );
    assert.equal(service().free, 0);
    assert.equal(a.kernel.state.deferred.size + a.kernel.state.holds!.size + a.kernel.state.timers.size, 0);
    void late;
  });

  it("for no longer than it may: then finally blocks run, and the next is next", () => {
    const { test, a, seats: service, ask } = seats();
    const endless = ask("never");
    test.pass(10);
    const next = ask("take", "bob");
    test.pass(4000);
    assert.equal(a.answerOf(next), undefined);
    test.pass(2000);
    assert.equal(codeOf(a.answerOf(endless)!), "MK_CANCELLED");
    assert.deepEqual(a.answerOf(next), { ok: true, value: true });
    assert.deepEqual(service().order, ["finally", "bob"]);
  });

  it("must name messages", () => {
    const Typo = declaring(Counter, { exclusive: ["ad" as "add"] });
    assert.throws(() => new TestWorld().node("a", appOf({ typo: Typo })), {
      code: "MK_SERVICE_INVALID",
      message: /\bad\b/,
    });
  });
});

describe("a call that waits", () => {
  it("keeps its idempotency key, over a restart too", () => {
    const { test, a, b } = begin();
    const ask_ = (who: string): number => a.ask("shop.buy", [who, 1], { key: "k" });
    const first = ask_("ann");
    test.pass(100);
    const joined = ask_("ann");
    assert.equal(codeOf(a.call("shop.buy", ["bob", 1], { key: "k" })), "MK_KEY_REUSED");
    a.restart();
    const again = ask_("ann");
    test.pass(3000);
    const answer = { ok: true, value: { parcel: "ann:1" } };
    assert.deepEqual([a.answerOf(again), a.answerOf(ask_("ann"))], [answer, undefined]);
    test.pass(10);
    assert.equal(b.service<Scripted<string[]>>("bank").kept.length, 2);
    void [first, joined];
  });

  it("that failed after its first turn is not run again under its key", () => {
    const { test, a } = begin();
    const request = (): number => a.ask("shop.failAfter", ["error"], { key: "k" });
    const first = request();
    test.pass(1000);
    const second = request();
    test.pass(1000);
    assert.deepEqual(
      [first, second].map((each) => codeOf(a.answerOf(each)!)),
      ["MK_HANDLER_FAILED", "MK_HANDLER_FAILED"],
    );
    assert.deepEqual(a.service<Shop>("shop").seen, ["kept"]);
  });

  it("is cancelled by an operator: finally blocks run, what it waited for comes too late", () => {
    const { test, a, b } = begin();
    const request = a.ask("shop.returnsCall");
    test.pass(100);
    const [call] = a.kernel.state.suspended!;
    test.world.operate(a.node, { kind: "cancelCall", id: idOf(call!.promise) });
    test.pass(3000);
    assert.equal(codeOf(a.answerOf(request)!), "MK_CANCELLED");
    assert.deepEqual(b.service<Scripted<string[]>>("bank").kept, ["hold cancelled 1", "release cancelled:1"]);
  });

  it("ends with the error when what it waits for is parked, and runs no more", () => {
    const { test, a } = begin();
    a.ask("shop.tooLate");
    test.pass(100);
    const [reply] = a.kernel.state.calls.values();
    assert.ok(reply !== undefined);
    const error = new MaceKenError("MK_PARKED" as never, "the process ended 5 times");
    const result = a.kernel.executor.park(
      { kind: "outcome", call: reply.call, node: reply.node, outcome: { ok: true, value: "x" } },
      { ok: false, error },
      new Writer(),
      { now: 1, turnNumber: 99, lastId: 99 },
      { mustRecord: true, letter: { error: "MK_PARKED", attempts: 5 } },
    );
    assert.equal(codeOf(result.outputs.answers[0]!.outcome), "MK_PARKED");
    assert.deepEqual(
      [a.kernel.state.suspended!.size, a.kernel.state.dead.size, a.service<Shop>("shop").seen],
      [0, 1, []],
    );
  });

  it("is one of so many at most", () => {
    const test = new TestWorld();
    const a = test.node("a", shopApp, [], { maxSuspended: 2 });
    test.pass(10);
    const requests = [1, 2, 3].map(() => a.ask("shop.sleepy", [100]));
    test.pass(1000);
    assert.deepEqual(
      requests.map((request) => codeOf(a.answerOf(request)!)),
      ["ok", "ok", "MK_SUSPENDED_FULL"],
    );
  });
});
