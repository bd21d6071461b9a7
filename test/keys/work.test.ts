/**
 * Goal: no sort of work that a key can own outlives its erasure, and no caller is left waiting after `erase()` or `end()`.
 * Method: one key starts each sort of work in a simulated node, and goes in each way.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, type DurableEvent, effect, list, type Messages, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { TurnExecutor } from "#maceken/executor/executor.js";
import { findService } from "#maceken/turn/state/service-table.js";
import { outcomeOf } from "./desk.ts";
import { findAnyService } from "#maceken/sim/world/whole-state.js";

const effects = {
  ran: effect(async (_, what: string) => what),
  broken: effect(async (): Promise<void> => {}, { tries: Infinity, retryDelayMs: "1 h", maxRetryDelayMs: "1 h" }),
};

class Team extends Service {
  static readonly messages: Messages<Team> = { eraseIn: true, erase: true };
  constructor(_team: string) {
    super();
  }
  eraseIn(delayMs: number) {
    this.turn.schedule(this.erase, delayMs);
  }
  erase() {
    this.turn.erase();
  }
}

class Clock extends Service {
  static readonly messages: Messages<Clock> = { later: true };
  async later() {
    await this.turn.sleep("1 h");
  }
}

type Sort = keyof typeof sorts;
/** What the caller gets if the key ends: "ok" where the work goes on, or needs no answer. */
const sorts = {
  timer: "ok",
  cron: "ok",
  sleep: "ok",
  within: "MK_TIMED_OUT",
  call: "ok",
  callback: "ok",
  returnedEvent: "MK_CANCELLED",
  replyInTimer: "MK_CANCELLED",
  replyInCall: "ok",
  replyThenSleep: "ok",
} as const;

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = {
    open: { creates: true },
    start: true,
    locked: true,
    returnedEffect: true,
    awaitedEffect: true,
    failAlone: true,
    failHeld: { failure: "hold" },
    isOpen: { readOnly: true },
    end: true,
    erase: true,
  };
  static readonly exclusive = ["locked"] as const;
  static readonly lists = { all: list((job: Job) => Array.from({ length: job.rows }, () => ({ row: 0 }))) };
  rows = 0;
  event: DurableEvent<void> | undefined;

  constructor(_team: string, _id: string) {
    super();
  }
  open(rows = 0) {
    this.rows = rows;
  }
  isOpen() {
    return true;
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
  start(sort: Sort, delayMs = 3_600_000): unknown {
    const { turn } = this;
    const clock = ref<Clock>("other/clock");
    if (sort === "timer") turn.schedule(this.ran, delayMs);
    else if (sort === "cron") turn.every(this.ran, { cron: "0 * * * *", name: "hourly" });
    else if (sort === "sleep") return this.await(turn.sleep(delayMs));
    else if (sort === "within") return this.await(turn.within(delayMs, turn.event()));
    else if (sort === "call") return this.await(clock.later());
    else if (sort === "callback") turn.when(clock.later(), this.ran);
    else if (sort === "returnedEvent") {
      this.event = turn.event();
      return this.event;
    } else {
      const reply = turn.event<void>();
      if (sort === "replyThenSleep") return this.answerLater(reply, delayMs, true);
      if (sort === "replyInTimer") turn.schedule(this.answer, delayMs, reply);
      else void this.answerLater(reply, delayMs);
      return reply;
    }
    return undefined;
  }
  async locked() {
    await this.await(this.turn.sleep("1 h"));
  }
  returnedEffect() {
    return this.turn.outside("broken");
  }
  async awaitedEffect() {
    await this.await(this.turn.outside("broken"));
  }
  failAlone() {
    void this.failHeld();
  }
  async failHeld() {
    await this.turn.sleep(1);
    throw new Error("a bug");
  }
  private async await(promise: PromiseLike<unknown>) {
    try {
      await promise;
    } finally {
      this.ran();
    }
  }
  private async answerLater(reply: DurableEvent<void>, delayMs: number, returnsIt = false) {
    await this.await(this.turn.sleep(delayMs));
    reply.resolve();
    return returnsIt ? reply : undefined;
  }
  private answer(reply: DurableEvent<void>) {
    reply.resolve();
  }
  private ran() {
    void this.turn.outside("ran", this.turn.self.params!["id"]!);
  }
}

class Caller extends Service {
  static readonly messages: Messages<Caller> = { call: true };
  call(id: string) {
    return ref(Job, "team", id).failHeld();
  }
}

async function start() {
  const ran: string[] = [];
  const jobs = app({ version: 1 })
    .service("caller", () => new Caller())
    .keyed("teams/:team", Team)
    .keyed("teams/:team/jobs/:id", Job, { needsOwner: false })
    .outside(effects);
  const fakes = {
    ran: (what: string) => `${ran.push(what)}`,
    broken() {
      ran.push("a try");
      throw new Error("down");
    },
  };
  const other = app({ version: 1 }).service("clock", () => new Clock());
  const system = await startSystem(
    { jobs, other },
    { effects: { jobs: fakes }, now: new Date("2030-01-01T00:00:01Z") },
  );
  const job = (id: string) => system.client("jobs/jobs")("team", id);
  return { system, ran, job, team: system.client("jobs/teams")("team"), [Symbol.asyncDispose]: () => system.stop() };
}

const names = Object.keys(sorts) as Sort[];
const needNoAnswer: readonly string[] = ["timer", "cron", "callback"];

for (const crashes of [false, true])
  describe(crashes ? "after a restart" : "without a restart", () => {
    for (const by of ["the key", "its owner"])
      test(`no work runs after ${by} has erased it, also not in a new key of that name, and each caller gets MK_ERASED`, async () => {
        await using node = await start();
        const { system, job, ran } = node;
        const ids = [...names, "others"];
        for (const id of ids) await job(id).open();
        const others = job("others");
        const calls = [
          ...names.map((sort) => job(sort).start(sort)),
          ...[others.locked(), others.locked(), others.returnedEffect(), others.awaitedEffect()],
          system.client("jobs/caller").call("others"),
        ].map(outcomeOf);
        await others.failAlone();
        await system.advance("10 min");
        assert.equal(system.deadLetters("jobs").length, 2);
        if (crashes) system.crash("jobs", { downMs: 0 });
        if (by === "its owner") await node.team.erase();
        else for (const id of ids) await job(id).erase();
        ran.length = 0;
        for (const id of ids) await job(id).open();
        await system.advance("3 h");
        const wanted = [
          ...names.map((sort) => (needNoAnswer.includes(sort) ? "ok" : "MK_ERASED")),
          ...Array(5).fill("MK_ERASED"),
        ];
        assert.deepEqual(await Promise.all(calls), wanted);
        assert.deepEqual([ran, system.deadLetters("jobs")], [[], []]);
        const unlocked = outcomeOf(others.locked());
        await system.advance("2 h");
        assert.equal(await unlocked, "ok");
      });

    test("after end(), calls go on, timers do not, and an answer that nobody can give is rejected", async () => {
      await using node = await start();
      const { system, job, ran } = node;
      for (const id of names) await job(id).open();
      const calls = names.map((sort) => outcomeOf(job(sort).start(sort)));
      await system.advance("10 min");
      if (crashes) system.crash("jobs", { downMs: 0 });
      for (const id of names) await job(id).end();
      await system.advance("3 h");
      assert.deepEqual(await Promise.all(calls), Object.values(sorts));
      assert.deepEqual(ran.sort(), ["call", "callback", "replyInCall", "replyThenSleep", "sleep", "within"]);
    });
  });

test("work that comes due in the middle of a long erasure does not run, and its caller gets MK_ERASED", async () => {
  await using node = await start();
  const { system, job, ran, team } = node;
  // These keys come first by their names, and two of them fill a batch.
  for (let at = 0; at < 14; at++) await job(`${at}`).open(500);
  const due: Sort[] = ["sleep", "within", "replyInTimer", "replyInCall"];
  for (const id of [...due, "tries"]) await job(id).open();
  const calls = [...due.map((sort) => job(sort).start(sort, 60_000)), job("tries").returnedEffect()].map(outcomeOf);
  await team.eraseIn(30_000);
  // After the pause, the erasure and all timers are due at once.
  system.crash("jobs", { downMs: "2 min" });
  await system.advance("3 h");
  assert.deepEqual(await Promise.all(calls), Array(5).fill("MK_ERASED"));
  assert.deepEqual(
    ran.filter((what) => what !== "a try"),
    [],
  );
  assert.equal(await outcomeOf(job("9").isOpen()), "MK_NO_SUCH_KEY");
});

test("a batch of an erasure is bounded by the rows of its keys, and keys with effects go first", async (t) => {
  // `system.read` hides all keys from the erasing turn on, so the test looks at what is stored after each turn.
  const stored = new Set<string>();
  const { run } = TurnExecutor.prototype;
  t.mock.method(TurnExecutor.prototype, "run", function (this: TurnExecutor, ...args: Parameters<typeof run>) {
    const result = run.apply(this, args);
    const isStored = (id: string) =>
      findAnyService(this.state, nameOfPath(["teams", "team", "jobs", id])) !== undefined;
    if (args[0].kind !== "system" && findService(this.state, "caller") !== undefined)
      stored.add(["a", "b", "c", "d", "z"].filter(isStored).join(""));
    return result;
  });
  await using node = await start();
  const { system, job, team } = node;
  for (const id of ["a", "b", "c", "d", "z"]) await job(id).open(id === "z" ? 0 : 500);
  const calling = outcomeOf(job("z").returnedEffect());
  await system.advance(10);
  stored.clear();
  await team.erase();
  assert.deepEqual(
    [...stored].filter((keys) => keys !== "abcdz"),
    ["cd", ""],
  );
  assert.equal(await calling, "MK_ERASED");
});
