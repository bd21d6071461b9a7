/**
 * Goal: no join hides the cancellation of the call that awaits it, and all else about cancelling is as without a join. Method: a key
 * joins helpers that clean up with a message, an effect, a sleep and an event, and writes a journal. Also a sample of the random plans.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, type DurableEvent, effect, type MaceKenError, type Messages, Service } from "#maceken/index.js";
import { suspendedCallReports } from "#maceken/observe/state/suspended.js";
import { callsOfKey } from "#maceken/keys/sleep/sleeper-operations.js";
import { seed } from "../../lib/seed.ts";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import { compareCancelledPlan } from "./compare-plan.ts";
import { joinKinds } from "./plan.ts";
import type { Unchecked } from "../../lib/unchecked.ts";

type Kind = (typeof joinKinds)[number];
const key = "crews.--1";
const hour = 3_600_000;
const effects = { print: effect(async () => {}) };

class Lease {
  readonly crew: Crew;

  constructor(crew: Crew) {
    this.crew = crew;
  }
  async [Symbol.asyncDispose](): Promise<void> {
    await this.crew.rest("slow", 2_000);
  }
}

class Crew extends Service<typeof effects> {
  static readonly messages = {
    start: true,
    startAndStop: true,
    locked: true,
    stop: true,
    stopOperand: true,
    answer: true,
    read: true,
    leave: true,
  } as Messages<Crew>;
  static readonly exclusive = { messages: ["locked"], maxMs: 1_000 };
  readonly journal: string[] = [];
  readonly replies: DurableEvent<unknown>[] = [];
  job: Promise<unknown> | undefined;
  operand: Promise<unknown> | undefined;
  stored: Promise<unknown> | undefined;

  constructor(_id: string) {
    super();
  }
  start(job: Unchecked<"direct">, kind: Unchecked<Kind>): void {
    this.job = this[job](kind);
    void this.watch("job", this.job);
  }
  startAndStop(job: Unchecked<"direct">, kind: Kind): void {
    this.start(job, kind);
    this.stop();
  }
  async locked(kind: Kind): Promise<void> {
    await this.watch("job", this.direct(kind));
  }
  stop(): void {
    this.turn.cancel(this.job!);
  }
  stopOperand(): void {
    this.turn.cancel(this.operand!);
  }
  answer() {
    const reply = this.turn.event<unknown>();
    this.replies.push(reply);
    return reply;
  }
  read(): string[] {
    return this.journal;
  }
  leave(how: "end" | "erase"): void {
    if (how === "end") this.turn.end();
    else this.turn.erase();
  }

  private async watch(name: string, promise: unknown): Promise<void> {
    try {
      await promise;
      this.journal.push(`${name} goes on`);
    } catch (error) {
      this.journal.push(`${name} ${(error as MaceKenError).code ?? (error as Error).message}`);
    }
  }
  async rest(name: string, ms: number): Promise<void> {
    if (ms > 0) await this.turn.sleep(ms);
    this.journal.push(`${name} is clean`);
  }
  private async work(name: string, cleanUpMs: number): Promise<void> {
    try {
      await this.turn.sleep(hour);
    } finally {
      await this.rest(name, cleanUpMs);
    }
  }
  private pair(): Promise<void>[] {
    return [this.work("slow", 2_000), this.work("fast", 0)];
  }
  private async recovers(moreMs: number): Promise<void> {
    try {
      await this.turn.sleep(hour);
    } catch {
      await this.turn.sleep(500);
    }
    if (moreMs > 0) await this.turn.sleep(moreMs);
  }

  // ---- jobs that end with the cancellation, after "fast" and "slow" have cleaned up

  async direct(kind: Kind) {
    await Promise[kind as "all"](this.pair());
  }
  async nested(kind: Kind) {
    const [slow, fast] = this.pair();
    await Promise[kind as "all"]([Promise.allSettled([slow]), Promise.any([Promise.race([fast])])]);
  }
  async inHelpers(kind: Kind) {
    await Promise.allSettled([this.direct(kind), this.turn.sleep(hour)]);
  }
  async inField(kind: Kind) {
    this.stored = Promise[kind as "all"](this.pair());
    await this.turn.sleep(0);
    await this.stored;
  }
  async returned(kind: Kind) {
    return Promise[kind as "all"](this.pair());
  }
  async inTimeLimit(kind: Kind) {
    await this.turn.within(2 * hour, Promise[kind as "all"](this.pair()));
  }
  async mixed(kind: Kind) {
    const { turn } = this;
    const others = [turn.send(this.answer), turn.outside("print"), turn.sleep(hour), turn.event()];
    await Promise[kind as "all"]([...others, ...this.pair()]);
  }
  async decidedDuringCleanUp(kind: Kind) {
    await Promise[kind as "all"]([...this.pair(), this.turn.sleep(1_000)]);
  }
  async besideSurvivor(kind: Kind) {
    await Promise[kind as "all"]([this.recovers(3_000), ...this.pair()]);
  }
  async withResource(kind: Kind) {
    const useLease = async (): Promise<void> => {
      await using _ = new Lease(this);
      await this.turn.sleep(hour);
    };
    await Promise[kind as "all"]([useLease(), this.work("fast", 0)]);
  }
  async inLoop(kind: Kind) {
    for await (const _ of [1, 2]) await Promise[kind as "all"](this.pair());
  }

  // ---- other jobs

  async stopsItself(kind: Kind) {
    const stopSoon = async (): Promise<void> => {
      await this.turn.sleep(100);
      this.stop();
    };
    await Promise[kind as "all"]([stopSoon(), ...this.pair()]);
  }
  async keepsJoin(kind: Kind) {
    this.operand = Promise[kind as "all"](this.pair());
    await this.watch("join", this.operand);
  }
  async keepsOperand() {
    this.operand = this.work("fast", 0);
    const results = await Promise.allSettled([this.operand, this.turn.sleep(1_000)]);
    this.journal.push(results.map(({ status }) => status).join());
  }
  async sharesJoin() {
    const join = Promise.allSettled(this.pair());
    void this.watch("other", join);
    await join;
  }
  async allRecover(kind: Kind) {
    await Promise[kind as "all"]([this.recovers(0), this.recovers(1_000)]);
  }
  async recoversOutside(kind: Kind) {
    await this.watch("join", Promise[kind as "all"](this.pair()));
    await this.turn.sleep(100);
  }
  async outlastsLimit() {
    await this.turn.within(1_000, this.work("slow", 2_000));
  }
  async failsInCleanUp(kind: Kind) {
    const broken = async (): Promise<void> => {
      try {
        await this.turn.sleep(hour);
      } catch {
        throw new Error("another error");
      }
    };
    await Promise[kind as "all"]([broken()]);
  }
  async spoilsCleanUp(kind: Kind) {
    const spoil = async (): Promise<void> => {
      try {
        await this.turn.sleep(hour);
      } finally {
        await this.turn.sleep(1_000);
        this.journal.push(new WeakMap() as never);
      }
    };
    await Promise[kind as "all"]([spoil(), ...this.pair()]);
  }
  async many() {
    await Promise.allSettled(Array.from({ length: 500 }, () => this.recovers(0)).concat(this.work("slow", 2_000)));
  }
}

const shop = app({ version: 1, failure: "answer" }).keyed("crews/:id", Crew, { sleep: true }).outside(effects);

function started(job: string, kind?: Kind, message = "start") {
  const setting = { sleeps: false };
  const node = new KernelOnFiles(shop, { sleepsNow: () => setting.sleeps });
  node.call(`${key}.${message}`, [job, kind]);
  node.pass(10);
  return Object.assign(node, { setting });
}

function journalAfter(node: KernelOnFiles, ms: number): unknown {
  node.pass(ms);
  return node.call(`${key}.read`);
}

function stopped(job: string, kind?: Kind) {
  const node = started(job, kind);
  node.call(`${key}.stop`);
  return node;
}

function assertNothingIsLeft({ kernel, notes }: KernelOnFiles): void {
  const failures = notes.map(({ message }) => message).filter((text) => /failed/.test(text));
  assert.deepEqual([kernel.keys.totals().timers, kernel.state.effects.size, kernel.state.dead.size], [0, 0, 0]);
  assert.deepEqual(failures, []);
}

const cleanedUp = ["fast is clean", "slow is clean", "job MK_CANCELLED"];
const jobs = [
  "direct",
  "nested",
  "inHelpers",
  "inField",
  "returned",
  "inTimeLimit",
  "mixed",
  "decidedDuringCleanUp",
  "withResource",
  "inLoop",
];

for (const kind of joinKinds)
  describe(`a cancelled call that awaits Promise.${kind}`, () => {
    for (const job of jobs)
      it(`throws after its functions have cleaned up: ${job}`, () => {
        const node = stopped(job, kind);
        assert.deepEqual(journalAfter(node, 1_500), ["fast is clean"]);
        node.restart();
        assert.deepEqual(journalAfter(node, 1_000), cleanedUp);
        assertNothingIsLeft(node);
      });

    it("throws if an operator cancels it, and its key sleeps during the clean-up", () => {
      const node = started("inHelpers", kind);
      const [{ token }] = callsOfKey(node.kernel.state, key) as [never];
      node.setting.sleeps = true;
      node.operate({ kind: "cancelCallOfKey", name: key, token });
      node.pass(1_000);
      assert.equal(node.kernel.state.keyed!.size, 0);
      assert.deepEqual(journalAfter(node, 1_500), cleanedUp);
      assertNothingIsLeft(node);
    });

    it("throws at the time limit of its exclusive group", () => {
      const node = new KernelOnFiles(shop);
      node.ask(`${key}.locked`, [kind]);
      assert.deepEqual(journalAfter(node, 3_500), cleanedUp);
    });

    it("throws if an operand cancels it and returns", () => {
      assert.deepEqual(journalAfter(started("stopsItself", kind), 2_500), cleanedUp);
    });

    it("throws if it has returned the join in the same turn", () => {
      assert.deepEqual(journalAfter(started("returned", kind, "startAndStop"), 2_500), cleanedUp);
    });

    it("throws if the promise of the join is cancelled", () => {
      const node = started("keepsJoin", kind);
      node.call(`${key}.stopOperand`);
      assert.deepEqual(journalAfter(node, 2_500), [
        "fast is clean",
        "slow is clean",
        "join MK_CANCELLED",
        "job goes on",
      ]);
    });

    it("does not wait for a function that has caught the error and goes on", () => {
      assert.deepEqual(journalAfter(stopped("besideSurvivor", kind), 2_500), cleanedUp);
    });

    it("finishes the clean-up after a second cancellation", () => {
      const node = stopped("direct", kind);
      node.call(`${key}.stop`);
      assert.deepEqual(journalAfter(node, 0), ["fast is clean"]);
      assert.deepEqual(journalAfter(node, 2_500), cleanedUp);
      assertNothingIsLeft(node);
    });

    it("goes on if all its functions catch the error", () => {
      assert.deepEqual(journalAfter(stopped("allRecover", kind), 2_000), ["job goes on"]);
    });

    it("goes on if it catches the error itself", () => {
      const journal = journalAfter(stopped("recoversOutside", kind), 2_500);
      assert.deepEqual(journal, ["fast is clean", "slow is clean", "join MK_CANCELLED", "job goes on"]);
    });

    it("ends with a dead letter, and runs no more code, if a clean-up cannot be committed", () => {
      const node = stopped("spoilsCleanUp", kind);
      assert.deepEqual(journalAfter(node, 2_500), ["fast is clean"]);
      assert.equal(node.kernel.state.dead.size, 1);
    });

    it("throws if a function replaces the error", () => {
      const error = kind === "all" || kind === "race" ? "another error" : "MK_CANCELLED";
      assert.deepEqual(journalAfter(stopped("failsInCleanUp", kind), 0), [`job ${error}`]);
    });
  });

it("a cancelled operand is one rejected result of Promise.allSettled", () => {
  const node = started("keepsOperand");
  node.call(`${key}.stopOperand`);
  assert.deepEqual(journalAfter(node, 1_500), ["fast is clean", "rejected,fulfilled", "job goes on"]);
});

it("another call that awaits the same join gets its results", () => {
  const journal = journalAfter(stopped("sharesJoin"), 2_500) as string[];
  assert.deepEqual(journal.toSorted(), [...cleanedUp, "other goes on"].sort());
});

it("a time limit that expires during the clean-up ends the wait with MK_CANCELLED", () => {
  const node = stopped("outlastsLimit");
  assert.deepEqual(journalAfter(node, 1_500), ["job MK_CANCELLED"]);
  assert.deepEqual(journalAfter(node, 1_000), ["job MK_CANCELLED", "slow is clean"]);
  assertNothingIsLeft(node);
});

it("a call is listed once while its functions clean up", () => {
  for (const kind of joinKinds) {
    const { calls } = suspendedCallReports(stopped("direct", kind).kernel.state, 10);
    const functions = calls.map((call) => call.functions.map((each) => each.function));
    assert.deepEqual(functions, [["Crew.watch", "Crew.direct", "Crew.work", "Crew.rest"]]);
  }
});

it("a key that ends during the clean-up finishes it, and one that is erased drops it", () => {
  for (const kind of joinKinds)
    for (const how of ["end", "erase"]) {
      const node = new KernelOnFiles(shop);
      const answer = node.ask(`${key}.locked`, [kind]);
      node.pass(1_500);
      node.call(`${key}.leave`, [how]);
      assert.equal(answer()?.error?.code, how === "erase" ? "MK_ERASED" : undefined);
      node.pass(2_000);
      assert.equal(answer()?.ok, how === "end");
      assert.deepEqual([node.kernel.state.timers.size, node.kernel.state.ended?.size ?? 0], [0, 0]);
    }
});

it("one function that lets the error out is enough among hundreds that catch it", () => {
  assert.deepEqual(journalAfter(stopped("many"), 2_500), ["slow is clean", "job MK_CANCELLED"]);
});

it("random plans follow the model", () => {
  for (let number = 0; number < 25; number++) assert.equal(compareCancelledPlan(seed + number), undefined);
});
