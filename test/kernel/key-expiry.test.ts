/**
 * Goal: what is kept for keys and sessions is bounded by time and number, and nothing that is used goes early (K10). Method: simulated
 * nodes whose limits are small and whose days pass quickly.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { touch } from "#maceken/heap/changes/barrier.js";
import { app, MaceKenError, type Messages, Service } from "#maceken/index.js";
import { encodeStoredOutcome, keepLongAnswer } from "#maceken/turn/state/kept-answers.js";
import type { NodeState } from "#maceken/turn/state/node-state.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";
import { appOf, Counter, FaultyCounter } from "../lib/services.ts";

const hour = 3_600_000;
const counterApp = appOf({ counter: Counter, faulty: FaultyCounter });

test("keys are kept for their time and then go; at the bound new ones are refused and live ones stay", () => {
  const test = new TestWorld();
  const a = test.node("a", counterApp, [], { maxIdempotencyKeys: 3, idempotencyKeepMs: 24 * hour });
  test.pass(50);
  assert.equal(a.call("counter.add", [], { key: "1" }).value, 1);
  // Not answered: it is not forgotten however old it is.
  a.ask("faulty.hang", [], { key: "owed" });
  test.pass(12 * hour);
  assert.equal(a.call("counter.add", [], { key: "2" }).value, 2);
  assert.equal(codeOf(a.call("counter.add", [], { key: "3" })), "MK_KEYS_FULL");
  assert.equal(a.call("counter.add", [], { key: "1" }).value, 1, "live");
  test.pass(13 * hour);
  assert.deepEqual([...a.kernel.state.keys.keys()], ["k owed", "k 2"]);
  assert.equal(a.call("counter.add", [], { key: "3" }).value, 3);
  test.pass(30 * hour);
  assert.deepEqual([...a.kernel.state.keys.keys()], ["k owed"]);
});

test("a key that stays open costs no turns, and a later key still expires on time", () => {
  const test = new TestWorld();
  const a = test.node("a", counterApp, [], { idempotencyKeepMs: hour });
  test.pass(50);
  a.ask("faulty.hang", [], { key: "owed" });
  test.pass(50);
  const { executed } = a.kernel;
  test.pass(5 * hour);
  assert.equal(a.kernel.executed, executed);
  a.call("counter.add", [], { key: "1" });
  test.pass(hour - 1_000);
  assert.deepEqual([...a.kernel.state.keys.keys()], ["k owed", "k 1"]);
  test.pass(62_000);
  assert.deepEqual([...a.kernel.state.keys.keys()], ["k owed"]);
});

test("a session that is not used goes, one that is used stays, whichever is older; and one that was forgotten goes on", () => {
  const test = new TestWorld();
  const a = test.node("a", counterApp, [], { idempotencyKeepMs: 24 * hour });
  test.pass(50);
  let number = 0;
  const busy = (): unknown =>
    a.call("counter.add", [], { session: { id: "busy", number: ++number, acknowledged: number - 1 } }).value;
  // Ahead of every other one from the start.
  busy();
  const quiet = (i: number, acknowledged: number): string =>
    codeOf(a.call("counter.add", [], { session: { id: `quiet ${i}`, number: acknowledged + 1, acknowledged } }));
  for (let i = 0; i < 20; i++) assert.equal(quiet(i, 0), "ok");
  for (let day = 0; day < 3; day++) {
    for (let i = 0; i < 12; i++) {
      test.pass(2 * hour);
      busy();
    }
  }
  assert.deepEqual([...a.kernel.state.sessions.keys()], ["busy"]);
  assert.equal(a.kernel.state.keys.size <= 24, true);
  // Silent for days, and at a number that a new session would never begin with.
  assert.equal(quiet(3, 2_000_000), "ok");
  assert.equal(quiet(3, 1_000_000), "MK_KEY_REUSED");
  assert.equal(quiet(3, 2_200_000), "MK_KEY_REUSED", "too far ahead");
  a.restart();
  assert.equal(quiet(3, 2_000_001), "ok");
  assert.equal(
    a.call("counter.add", [], { session: { id: "busy", number, acknowledged: number - 1 } }).value,
    20 + number,
    "the same answer again",
  );
});

test("a key is kept for its whole time after the answer, however long its call has waited, and delays no other key", () => {
  for (const hours of [0.01, 20, 30]) {
    const test = new TestWorld();
    const a = test.node("a", counterApp, [], { idempotencyKeepMs: 24 * hour });
    test.pass(50);
    a.ask("counter.addLater", [hours * hour], { key: "late" });
    a.call("counter.add", [], { key: "early" });
    test.pass((hours + 23.995) * hour);
    a.restart();
    assert.equal(a.call("counter.addLater", [hours * hour], { key: "late" }).value, 2);
    if (hours > 1) assert.deepEqual([...a.kernel.state.keys.keys()], ["k late"]);
    test.pass(0.1 * hour);
    assert.equal(a.kernel.state.keys.size, 0);
  }
});

let bug: string | undefined;

class Payouts extends Service {
  static readonly messages: Messages<Payouts> = { pay: true, payLater: true };
  paid = 0;

  pay(_which?: string): number {
    if (bug !== undefined) throw new Error(bug);
    return ++this.paid;
  }
  async payLater(): Promise<number> {
    await this.turn.sleep(10);
    return this.pay();
  }
}

function openPayouts(error: string): TestNode {
  bug = error;
  const payouts = app({ version: 1, failure: "hold" }).service("payouts", () => new Payouts());
  const a = new TestWorld().node("a", payouts, [], { idempotencyKeepMs: hour });
  a.test.pass(50);
  return a;
}

function operateOnLetters(a: TestNode, kind: "retryDeadLetter" | "dropDeadLetter"): void {
  for (const id of [...a.kernel.state.dead.keys()]) a.test.world.operate(a.node, { kind, id });
  a.test.pass(5_000);
}

function changeState(a: TestNode, change: (state: NodeState) => void): void {
  const { queue, state } = a.kernel;
  queue.addSystem({ kind: "system", what: "as before", run: () => change(state) });
  a.call("payouts.unknown");
}

/** Changes the state as an earlier version would have, and starts this one. */
function upgradeFrom(a: TestNode, change: (state: NodeState) => void): void {
  changeState(a, change);
  a.restart();
}

const whileHeld: Readonly<Record<string, (a: TestNode) => void>> = {
  "for longer than keys are kept": (a) => a.test.pass(3 * hour),
  "across a restart": (a) => a.restart({ downMs: 3 * hour }),
  "after an earlier version has let its key expire": (a) => upgradeFrom(a, ({ keys }) => keys.delete("k 1")),
  "after an earlier version has stored its 503 as a long answer": (a) =>
    upgradeFrom(a, (state) => {
      const entry = state.keys.get("k 1")!;
      keepLongAnswer(state, entry, encodeStoredOutcome(entry.outcome!));
    }),
};

describe("a call that is held", () => {
  for (const method of ["pay", "payLater"]) {
    for (const [when, happen] of Object.entries(whileHeld))
      test(`${when} runs once, and its repetition gets the answer: ${method}`, () => {
        const a = openPayouts("a bug with a long message ".repeat(20));
        const repeat = () => a.call(`payouts.${method}`, [], { key: "1" });
        a.ask(`payouts.${method}`, [], { key: "1" });
        a.test.pass(5_000);
        happen(a);
        assert.equal(codeOf(repeat()), "MK_HELD_BACK");
        operateOnLetters(a, "retryDeadLetter");
        assert.equal(a.kernel.state.dead.size, 1, "it has failed again");
        bug = undefined;
        assert.equal(codeOf(repeat()), "MK_HELD_BACK");
        operateOnLetters(a, "retryDeadLetter");
        a.test.pass(0.9 * hour);
        assert.deepEqual([repeat().value, a.service<Payouts>("payouts").paid], [1, 1]);
        a.test.pass(0.2 * hour);
        assert.equal(a.kernel.state.keys.size, 0);
      });

    test(`and dropped keeps its key for the whole time after that: ${method}`, () => {
      const a = openPayouts("a bug");
      a.ask(`payouts.${method}`, [], { key: "1" });
      a.test.pass(3 * hour);
      operateOnLetters(a, "dropDeadLetter");
      a.test.pass(0.9 * hour);
      assert.equal(codeOf(a.call(`payouts.${method}`, [], { key: "1" })), "MK_PARKED");
      a.test.pass(0.2 * hour);
      assert.equal(a.kernel.state.keys.size, 0);
    });

    test(`can fail again after its client has given it up: ${method}`, () => {
      const a = openPayouts("a bug");
      a.ask(`payouts.${method}`, [], { session: { id: "s", number: 1, acknowledged: 0 } });
      a.test.pass(5_000);
      a.call("payouts.unknown", [], { session: { id: "s", number: 2, acknowledged: 1 } });
      operateOnLetters(a, "retryDeadLetter");
      assert.deepEqual([a.kernel.state.dead.size, a.kernel.state.keys.size], [1, 0]);
    });
  }
});

describe("a held request that ran again, because an earlier version had let its key expire,", () => {
  for (const isRepaired of [false, true])
    for (const caller of [undefined, { user: "ann", id: 'an "ID"' }])
      test(`pays once: ${isRepaired ? "answered" : "held again"}, ${caller === undefined ? "without" : "with"} a user`, () => {
        const a = openPayouts("a bug");
        const repeat = () => a.call("payouts.pay", [], { key: "1", ...(caller && { caller }) });
        repeat();
        changeState(a, ({ keys }) => keys.delete([...keys.keys()][0]!));
        if (isRepaired) bug = undefined;
        repeat();
        assert.equal(a.kernel.state.dead.size, isRepaired ? 1 : 2);
        a.restart();
        a.restart();
        bug = undefined;
        operateOnLetters(a, "retryDeadLetter");
        assert.deepEqual([repeat().value, a.service<Payouts>("payouts").paid], [1, 1]);
      });

  test("is kept if the key was used for another request", () => {
    const a = openPayouts("a bug");
    a.call("payouts.pay", ["first"], { key: "1" });
    changeState(a, ({ keys }) => keys.delete("k 1"));
    a.call("payouts.pay", ["second"], { key: "1" });
    a.restart();
    assert.equal(a.kernel.state.dead.size, 2);
  });
});

test("a final MK_HELD_BACK that an earlier version has stored expires like any answer", () => {
  const a = openPayouts("a bug");
  bug = undefined;
  a.call("payouts.pay", [], { key: "1" });
  const error = new MaceKenError("MK_HELD_BACK", "the handler has thrown this", { certainlyDidNotRun: false });
  upgradeFrom(a, ({ keys }) => {
    touch(keys.get("k 1")!).outcome = { ok: false, error };
  });
  a.test.pass(1.1 * hour);
  assert.equal(a.kernel.state.keys.size, 0);
});
