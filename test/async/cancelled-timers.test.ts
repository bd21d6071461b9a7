/**
 * Goal: a cancellation removes the timers that nothing can await any more, keeps all others, and is no failure. Method: one job for
 * each way to wait and to keep a sleep, in a named service and in a key, on a simulated node.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, type DurableEvent, type Messages, Service } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";
import type { Unchecked } from "../lib/unchecked.ts";

const napMs = 5_000;
let inModule: PromiseLike<unknown>;

const outcomeOf = {
  sleep: undefined,
  race: undefined,
  all: [7, undefined],
  allSettled: [7, undefined].map((value) => ({ status: "fulfilled", value })),
  limit: "MK_TIMED_OUT",
  limitedSleep: undefined,
};
type Form = keyof typeof outcomeOf;

class Worker extends Service {
  static readonly messages = {
    start: true,
    stop: true,
    grow: true,
    useNap: true,
    useHidden: true,
    returnHidden: true,
    outcomes: true,
    fail: true,
    read: true,
  } as Messages<Worker>;
  job: PromiseLike<unknown> | undefined;
  nap: PromiseLike<unknown> | undefined;
  event: DurableEvent<void> | undefined;
  ballast: number[] = [];
  wakes = 0;
  results: unknown[] = [];

  start(job: Unchecked<"hides">, form: Form): void {
    this.job = this[job](form);
  }
  stop(): void {
    this.turn.cancel(this.job as Promise<void>);
  }
  grow(): void {
    this.ballast = Array.from({ length: 20_000 }, (_, at) => at);
  }
  useNap(): void {
    if (this.nap !== undefined) void this.wake(this.nap);
  }
  fail(): void {
    this.event?.reject(new Error("late"));
  }
  read(): number {
    return this.wakes;
  }
  private async wake(nap: PromiseLike<unknown>, delayMs = 0): Promise<void> {
    if (delayMs > 0) await this.turn.sleep(delayMs);
    await nap;
    this.wakes++;
  }
  private newEvent() {
    const event = this.turn.event<void>();
    this.event = event;
    return event;
  }

  async sleeps() {
    await this.turn.sleep(napMs);
  }
  async variable() {
    const nap = this.turn.sleep(napMs);
    await nap;
  }
  async returns() {
    return this.turn.sleep(napMs);
  }
  bareSleep() {
    return this.turn.sleep(napMs);
  }
  bareLimit() {
    return this.turn.within(napMs, this.newEvent());
  }
  async limit() {
    await this.turn.within(napMs, this.newEvent());
  }
  async limitedSleep() {
    await this.turn.within(napMs, this.turn.sleep(napMs));
  }
  async race() {
    await Promise.race([this.turn.sleep(napMs), this.newEvent()]);
  }
  async joinWithCall() {
    await Promise.all([this.sleeps(), this.turn.sleep(napMs)]);
  }
  async cancelsItself() {
    await this.turn.sleep(0);
    this.stop();
    await this.turn.sleep(napMs);
  }
  async cleansUp() {
    try {
      await this.turn.sleep(napMs);
    } finally {
      await this.turn.sleep(0);
    }
  }

  async field() {
    this.nap = this.turn.sleep(napMs);
    await this.nap;
  }
  async storedRace() {
    const nap = this.turn.sleep(napMs);
    this.nap = Promise.race([nap]);
    await nap;
  }
  async shared() {
    const nap = this.turn.sleep(napMs);
    void this.wake(nap);
    await nap;
  }
  async otherCall() {
    const nap = this.turn.sleep(napMs);
    void this.wake(nap, 1_000);
    await nap;
  }
  async awaitsAgain() {
    const nap = this.turn.sleep(napMs);
    try {
      await nap;
    } catch {
      await this.turn.sleep(1_000);
      await this.wake(nap);
    }
  }

  async hides(form: Form) {
    if (form === "limit") inModule = this.turn.within(napMs, this.newEvent());
    else inModule = this.turn.sleep(napMs);
    if (form === "race") inModule = Promise.race([inModule, this.newEvent()]);
    if (form === "all") inModule = Promise.all([7, inModule]);
    if (form === "allSettled") inModule = Promise.allSettled([7, inModule]);
    if (form === "limitedSleep") inModule = this.turn.within(2 * napMs, inModule as Promise<void>);
    await inModule;
  }
  useHidden(): void {
    this.job = this.noteOutcome(inModule);
  }
  returnHidden(): void {
    void this.noteOutcome(this.turn.send(this.hidden));
  }
  hidden() {
    return inModule;
  }
  outcomes(): unknown[] {
    return this.results;
  }
  private async noteOutcome(promise: unknown) {
    try {
      const value = await promise;
      this.results.push(value);
    } catch (error) {
      this.results.push((error as { code?: string }).code ?? (error as Error).message);
    }
  }

  async withFollower() {
    await this.turn.sleep(0);
    void this.wake(this.job!);
    await this.turn.sleep(napMs);
  }
}

const shop = app({ version: 1 })
  .service("named", () => new Worker())
  .keyed("workers/:key", Worker as new (key: string) => Worker, { wasUnnamed: true });

for (const name of ["named", "key"])
  describe(`in the service ${name}`, () => {
    function cancelled(job: string, isLarge = false) {
      const node = new TestWorld().node("a", shop);
      node.test.pass(50);
      if (isLarge) node.value(`${name}.grow`);
      node.value(`${name}.start`, job, "sleep");
      node.restart();
      node.value(`${name}.stop`);
      const failures = (): string[] =>
        node.node.notes.map(({ message }) => message).filter((text) => /failed/.test(text));
      return { node, failures };
    }

    const unheld = [
      "sleeps",
      "variable",
      "returns",
      "bareSleep",
      "bareLimit",
      "limit",
      "limitedSleep",
      "race",
      "joinWithCall",
      "cancelsItself",
      "cleansUp",
    ];
    for (const job of unheld)
      it(`the cancelled job ${job} leaves no timer and no warning`, () => {
        const { node, failures } = cancelled(job);
        assert.equal(node.kernel.keys.totals().timers, 0);
        node.value(`${name}.fail`);
        node.test.pass(2 * napMs);
        assert.deepEqual([failures(), node.kernel.state.dead.size], [[], 0]);
      });

    it("a service that is too large to search loses the timer of an awaited sleep all the same", () => {
      for (const job of ["sleeps", "limit"]) assert.equal(cancelled(job, true).node.kernel.keys.totals().timers, 0);
    });

    for (const job of ["field", "storedRace", "shared", "otherCall", "awaitsAgain"])
      it(`the sleep of the cancelled job ${job} can still be awaited`, () => {
        for (const isLarge of job === "field" ? [false, true] : [false]) {
          const { node } = cancelled(job, isLarge);
          node.value(`${name}.useNap`);
          node.test.pass(napMs / 2);
          assert.equal(node.value(`${name}.read`), 0);
          node.test.pass(napMs);
          assert.equal(node.value(`${name}.read`), 1);
        }
      });

    function hidden(form: string, ...messages: string[]) {
      const node = new TestWorld().node("a", shop);
      node.test.pass(50);
      node.value(`${name}.start`, "hides", form);
      node.value(`${name}.stop`);
      node.test.pass(napMs / 2);
      for (const message of messages) node.value(`${name}.${message}`);
      return node;
    }

    for (const [form, outcome] of Object.entries(outcomeOf))
      it(`a promise in a variable of the module settles on time: ${form}`, () => {
        for (const message of ["useHidden", "returnHidden"]) {
          const node = hidden(form, "useHidden", "stop", message);
          node.restart();
          assert.deepEqual(node.value(`${name}.outcomes`), ["MK_CANCELLED"]);
          node.test.pass(napMs * 0.6);
          assert.deepEqual(node.value(`${name}.outcomes`), ["MK_CANCELLED", outcome]);
          assert.equal(node.kernel.keys.totals().timers, 0);
        }
      });

    it("a promise in a variable of the module gets the outcome that came while nobody awaited it", () => {
      for (const form of ["race", "limit"])
        assert.deepEqual(hidden(form, "fail", "useHidden").value(`${name}.outcomes`), ["late"]);
    });

    it("another call that the cancellation ends is named in its warning", () => {
      assert.deepEqual(cancelled("withFollower").failures(), [
        `${name}.wake: a call that nobody waits for failed: MK_CANCELLED: the program has cancelled the call`,
      ]);
    });
  });
