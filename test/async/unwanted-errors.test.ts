/**
 * Goal: an error that no code wants any more undoes its turn and leaves a dead letter, while a clean-up is held and sent again, and
 * an error that a program catches still reaches it. Method: methods lose their joins and time limits in each way, and then fail in
 * each way. Simulated nodes, with a restart before the failure.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { z } from "zod";
import { app, effect, MaceKenError, ref, Rejection, Service } from "#maceken/index.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { waitingCalls } from "#maceken/turn/state/waiting-calls.js";
import { canRetry } from "#maceken/turn/work/letter-view.js";
import { TestWorld } from "../lib/test-world.ts";

let isRepaired = false;

class Desk extends Service {
  static readonly messages: any = {
    refund: { args: [z.string().refine(() => isRepaired)] },
    breaks: { failure: "answer" },
    slow: true,
  };
  readonly refunds: string[] = [];

  refund(what: string): void {
    this.refunds.push(what);
  }
  async breaks(): Promise<void> {
    await this.turn.sleep(500);
    throw new TypeError("a bug of the desk");
  }
  async slow(): Promise<void> {
    await this.turn.sleep("1 d");
  }
}

const desk = (): any => ref<Desk>("a/desk");
const effects = { pay: effect(async () => {}, { tries: 1 }) };

class Trip extends Service<typeof effects> {
  static readonly messages: any = { start: true, stop: true, resolve: true, collect: true, passOn: true };
  readonly seen: string[] = [];
  readonly signal = this.turn.event<void>();
  cents = 100;
  job: any;
  loser: any;

  start(method: string, ...args: unknown[]): void {
    this.job = (this as any)[method](...args);
  }
  stop(): void {
    this.turn.cancel(this.job);
  }
  resolve(): void {
    this.signal.resolve();
  }
  async collect(): Promise<void> {
    await this.loser;
  }
  async fails(how: string): Promise<void> {
    if (how === "refusal") await desk().refund("hotel");
    if (how === "effect") await this.turn.outside("pay");
    this.cents -= 30;
    if (isRepaired) return;
    throw how === "rejection" ? new Rejection("sold out") : new TypeError("a bug");
  }
  async failsLater(how: string): Promise<void> {
    await this.turn.sleep(1_000);
    await this.fails(how);
  }
  async refuses(ms: number): Promise<void> {
    await this.turn.sleep(ms);
    throw new Rejection("first");
  }
  async sibling(): Promise<void> {
    await this.turn.sleep(2_000);
    this.seen.push("sibling");
  }

  async loses(way: string, how: string): Promise<void> {
    const loser = how === "callee" ? desk().breaks() : this.failsLater(how);
    this.loser = loser;
    try {
      if (way === "within") await this.turn.within(10, loser);
      if (way === "race") await Promise.race([loser, this.turn.sleep(10)]);
      if (way === "any") await Promise.any([loser, this.turn.sleep(10)]);
      if (way === "all") await Promise.all([loser, this.refuses(10)]);
      if (way === "all within") await this.turn.within(10, Promise.all([loser, this.sibling()]));
      if (way === "allSettled within") await this.turn.within(10, Promise.allSettled([loser, this.sibling()]));
      if (way === "within race") await Promise.race([this.turn.within("1 d", loser), this.turn.sleep(10)]);
    } catch {}
  }

  async leg(how: string, ms: number): Promise<void> {
    try {
      await this.turn.sleep("1 d");
    } catch (error) {
      await this.turn.sleep(ms);
      if (how !== "clean") await this.fails(how);
      throw error;
    }
  }
  async legs(kind: "all" | "nested", how: string, order: string): Promise<void> {
    const legs = [this.leg("clean", 500), this.leg(how, order === "first" ? 100 : 1_000)];
    await (kind === "nested" ? Promise.allSettled([Promise.all(legs.reverse())]) : Promise[kind](legs));
  }
  async catchesLegs(how: string): Promise<void> {
    try {
      await this.legs("all", how, "first");
    } catch (error) {
      this.seen.push((error as MaceKenError).code ?? (error as Error).message);
    }
  }
  async refusesAfterLeg(): Promise<void> {
    try {
      await Promise.allSettled([this.leg("refusal", 100)]);
    } catch {
      throw new Rejection("cancelled");
    }
  }
  async ride(): Promise<void> {
    const ride = this.leg("refusal", 100);
    try {
      await this.turn.within(10, ride);
    } catch {
    } finally {
      this.turn.cancel(ride);
    }
  }

  async failTogether(hasWaited: boolean): Promise<void> {
    const refuse = async (): Promise<void> => {
      if (hasWaited) await this.signal;
      await null;
      await null;
      throw new Rejection("first");
    };
    const fail = async (): Promise<void> => {
      if (hasWaited) await this.signal;
      for (let job = 0; job < 5; job++) await null;
      await this.fails("bug");
    };
    await this.turn.sleep(1);
    try {
      await Promise.all([refuse(), fail()]);
    } catch (error) {
      this.seen.push((error as Error).message);
    }
  }
  async refusesTwice(): Promise<void> {
    await this.turn.sleep(1);
    try {
      await Promise.all([this.fails("rejection"), this.fails("rejection")]);
    } catch (error) {
      this.seen.push((error as Error).message);
    }
  }
  async failsBehindAny(): Promise<void> {
    await Promise.any([this.turn.within("1 h", this.sibling()), this.turn.sleep("1 d")]);
    await this.fails("bug");
  }
  async paysInTime(): Promise<void> {
    try {
      await this.turn.within("1 min", this.turn.outside("pay"));
      this.seen.push("paid");
    } catch (error) {
      void this.undo();
      throw error;
    }
  }
  async undo(): Promise<void> {
    this.seen.push("undone");
  }
  async offers(): Promise<void> {
    await Promise.any([desk().refund("north"), desk().refund("south")]);
    this.seen.push("done");
  }
  async awaitsMessages(kind: string): Promise<void> {
    if (kind === "returned") await this.refundLater();
    else await (Promise as any)[kind]([desk().refund("a"), desk().refund("b")]);
  }
  async cancelsAtOnce(kind: string): Promise<void> {
    const call = this.awaitsMessages(kind);
    for (let job = 0; job < 5; job++) await null;
    this.turn.cancel(call);
  }
  async refundLater(): Promise<void> {
    return desk().refund("returned");
  }
  async awaitsCallee(): Promise<void> {
    try {
      await desk().slow();
    } catch (error) {
      this.seen.push(JSON.stringify([(error as MaceKenError).code, (error as MaceKenError).details ?? "own"]));
      throw error;
    }
  }
  passOn(what: string): unknown {
    return what === "effect" ? this.turn.outside("pay") : desk().refund(what);
  }
  sendsOneWay(what: string): void {
    (ref<Desk>("a/trip") as any).passOn(what);
  }
  sendsToItself(what: string): void {
    (this.turn as any).send(this.passOn, what);
  }
}

const started = (...args: unknown[]) => startedWith("hold", ...args);

function startedWith(failure: "hold" | "answer", ...args: unknown[]) {
  isRepaired = false;
  const definition = app({ version: 1, failure })
    .service("desk", () => new Desk())
    .service("trip", () => new Trip())
    .outside(effects);
  const test = new TestWorld();
  const outage = { ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "the provider is down") } as const;
  test.world.perform = () => (isRepaired ? { ok: true, value: undefined } : outage);
  const a = test.node("a", definition);
  a.ask("trip.start", args);
  return {
    a,
    trip: () => a.service<Trip>("trip"),
    refunds: () => a.service<Desk>("desk").refunds,
    /** For each dead letter, whether it can be retried. */
    letters: () => Array.from(a.kernel.state.dead.values(), (letter) => canRetry(a.kernel.state, letter)),
    pass(ms: number) {
      test.pass(ms);
      return this;
    },
    stop() {
      a.value("trip.stop");
      return this;
    },
    operate(kind: "retryDeadLetter" | "dropDeadLetter") {
      for (const id of [...a.kernel.state.dead.keys()]) test.world.operate(a.node, { kind, id });
      test.pass(10_000);
    },
    repair() {
      isRepaired = true;
      a.restart();
      this.operate("retryDeadLetter");
    },
  };
}

const ways = ["within", "race", "any", "all", "all within", "allSettled within", "within race"];

describe("an operand that has lost", () => {
  const lost = (way: string, how: string) => {
    const run = started("loses", way, how).pass(100);
    run.a.restart();
    return run.pass(10_000);
  };
  for (const way of ways) {
    const seen = way.endsWith(" within") ? ["sibling"] : [];
    it(`is undone, and is neither held nor sent again: ${way}`, () => {
      for (const how of ["bug", "refusal", "effect"]) {
        const run = lost(way, how);
        assert.deepEqual([run.trip().cents, run.letters(), run.trip().seen], [100, [false], seen], how);
        run.repair();
        assert.deepEqual([run.trip().cents, run.refunds()], [100, []], how);
      }
    });
    it(`leaves no letter after a Rejection: ${way}`, () => {
      const run = lost(way, "rejection");
      assert.deepEqual([run.trip().cents, run.letters(), run.trip().seen], [100, [], seen]);
      assert.ok(run.a.node.notes.every(({ level }) => level !== "error"));
    });
    it(`is a message whose handler fails later: ${way}`, () =>
      assert.deepEqual(lost(way, "callee").letters(), [false]));
  }
  it("gives its error to whoever awaits it later", () =>
    assert.match(lost("within", "bug").a.call("trip.collect").error!.message, /a bug/));
  it("in the same turn does not replace the error that the program catches", () => {
    const run = startedWith("answer", "failTogether", true).pass(100);
    run.a.value("trip.resolve");
    assert.deepEqual([run.trip().cents, run.trip().seen, run.letters()], [100, ["first"], [false]]);
  });
  it("before it has waited", () => {
    const run = started("failTogether", false).pass(5_000);
    assert.deepEqual([run.trip().cents, run.trip().seen, run.letters()], [100, [], [true]]);
  });
  it("does not fail its caller with a second Rejection", () => {
    const run = started("refusesTwice").pass(100);
    assert.deepEqual([run.trip().seen, run.letters()], [["sold out"], []]);
  });
});

describe("a call that is held for an effect with a time limit", () => {
  it("continues if it is retried in time", () => {
    const run = started("paysInTime").pass(10_000);
    assert.deepEqual([run.trip().seen, run.letters()], [[], [true]]);
    run.repair();
    run.pass(60_000);
    assert.deepEqual([run.trip().seen, run.letters()], [["paid"], []]);
  });
  it("is compensated once when the time is up, and its letters cannot be retried", () => {
    const run = started("paysInTime").pass(10_000).pass(60_000);
    run.repair();
    assert.deepEqual([run.trip().seen, run.letters()], [["undone"], [false, false]]);
  });
});

describe("in an app that holds its failures", () => {
  for (const kind of ["all", "race", "any", "allSettled", "nested"])
    for (const order of ["first", "last"]) {
      const cancelled = (how: string) => started("legs", kind, how, order).pass(50).stop().pass(10_000);
      it(`a clean-up that fails ${order} in a cancelled ${kind} is held, and runs once`, () => {
        for (const how of ["refusal", "effect", "bug"]) {
          const run = cancelled(how);
          assert.deepEqual([run.trip().cents, run.letters()], [100, [true]], how);
          run.repair();
          const refunds = how === "refusal" ? ["hotel"] : [];
          assert.deepEqual([run.trip().cents, run.refunds(), run.letters()], [70, refunds, []], how);
          assert.deepEqual([...waitingCalls(run.a.kernel.state)], []);
        }
      });
      it(`a clean-up that fails ${order} in a cancelled ${kind} can be dropped`, () => {
        const run = cancelled("refusal");
        run.operate("dropDeadLetter");
        run.repair();
        assert.deepEqual([run.refunds(), run.letters(), [...waitingCalls(run.a.kernel.state)]], [[], [], []]);
      });
    }
  it("a clean-up is held although a catch block above the join may get its error", () => {
    const run = started("catchesLegs", "refusal").pass(50).stop().pass(10_000);
    assert.deepEqual([run.trip().seen, run.letters()], [[], [true]]);
  });
  for (const method of ["ride", "refusesAfterLeg"])
    it(`a clean-up is sent again although its caller has ended: ${method}`, () => {
      const run = started(method).pass(50).stop().pass(10_000);
      run.repair();
      assert.deepEqual([run.refunds(), run.letters()], [["hotel"], []]);
    });
  it("a Promise.any whose messages are all refused is held", () => {
    const run = started("offers").pass(10_000);
    run.repair();
    assert.deepEqual([run.trip().seen, run.refunds(), run.letters()], [["done"], ["south"], []]);
  });
  for (const what of ["message", "effect"])
    for (const method of ["sendsOneWay", "sendsToItself"])
      it(`the failed ${what} that a handler without a caller has returned is kept: ${method}`, () => {
        const run = started(method, what).pass(10_000);
        assert.deepEqual(run.letters(), [true]);
        run.repair();
        assert.deepEqual([run.refunds(), run.letters()], [what === "message" ? [what] : [], []]);
      });
  for (const whose of ["callee", "own"])
    it(`a call can tell its ${whose} cancellation, and only the callee's leaves a letter`, () => {
      const run = started("awaitsCallee").pass(50);
      const calls = [...waitingCalls(run.a.kernel.state)];
      const { promise } = calls.find(({ call }) => (call === undefined) === (whose === "own"))!;
      run.a.test.world.operate(run.a.node, { kind: "cancelCall", id: idOf(promise) });
      const details = whose === "own" ? "own" : { callee: "a/desk.slow" };
      assert.deepEqual(run.pass(50).trip().seen, [JSON.stringify(["MK_CANCELLED", details])]);
      assert.deepEqual(run.letters(), whose === "own" ? [] : [false]);
    });
});

for (const kind of ["all", "race", "any", "allSettled", "returned"])
  it(`a refusal leaves no letter if its call was cancelled: ${kind}`, () => {
    const run = started("cancelsAtOnce", kind).pass(10_000);
    assert.deepEqual(run.letters(), []);
  });

it("an error behind a Promise.any ends its call, although another operand still waits", () => {
  const run = startedWith("answer", "failsBehindAny").pass(5_000);
  assert.deepEqual([run.trip().cents, run.letters(), [...waitingCalls(run.a.kernel.state)]], [100, [false], []]);
});
