/**
 * Goal: each wait has its true age, and a doubled schedule gets a warning. Method: small programs on a simulated node,
 * whose clock the test moves.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findInTurns } from "#maceken/node/operators/find-stored.js";
import { UnawaitedCalls } from "#maceken/node/operators/unawaited-calls.js";
import { matchingWord } from "#maceken/observe/format/word-match.js";
import type { TurnDescription } from "#maceken/observe/log/describe-turn.js";
import { Hits } from "#maceken/observe/state/hits.js";
import { searchState } from "#maceken/observe/state/search-state.js";
import { suspendedCallReports } from "#maceken/observe/state/suspended.js";
import { programVersion } from "../lib/program-version.ts";
import { type TestNode, TestWorld } from "../lib/test-world.ts";
import { attentionOf } from "#maceken/node/operators/attention.js";
import { FailingHandlers } from "#maceken/node/watching/turn-stopwatch.js";
import { operateOnLetters } from "#maceken/node/operators/dead-letters.js";

const hourMs = 3_600_000;

function nodeWith(members: string): TestNode {
  const program = `
    class Job extends Service {
      static messages = { go: true, open: true };
      gate = this.turn.event();
      open() { this.gate.resolve(); }
      bill() {}
      ${members}
    }
    class Named extends Job {}
    exports.default = app({ version: 1, failure: "hold" }).service("job", () => new Named()).keyed("jobs/:key", Job, { wasUnnamed: true });`;
  return new TestWorld().node("a", programVersion(program));
}

/** For each call: the hours between the first turn and the beginning of each of its waits. */
function hoursOf(a: TestNode, startMs: number): number[][] {
  const { calls } = suspendedCallReports(a.kernel.state, 10);
  return calls.map(({ waits }) => waits!.map(({ since }) => Math.round((Date.parse(since!) - startMs) / hourMs)));
}

test("a wait has its own age, and not that of its handler, its event or another waiter", () => {
  const a = nodeWith(`
    async go() { await this.turn.sleep("1 h"); void this.later(); await this.turn.within("9 h", this.gate); }
    async later() { await this.turn.sleep("2 h"); await Promise.all([this.gate, this.ask(), this.turn.sleep("9 h")]); }
    async ask() { await this.turn.sleep("1 h"); await ref("b/shelf").put(); }`);
  a.ask("job.go");
  a.test.pass(10);
  const { since } = [...a.kernel.state.suspended!][0]!;
  a.test.pass(5 * hourMs);
  a.restart();
  assert.deepEqual(hoursOf(a, since), [[1], [3, 4, 3]]);
  const [handler, job] = suspendedCallReports(a.kernel.state, 10).calls;
  assert.deepEqual([Date.parse(handler!.since!), job!.since, job!.waitingSince], [since, null, job!.waits![0]!.since]);
});

for (const wait of ["this.gate", 'this.turn.sleep("2 h")'])
  test(`a job that is held after ${wait} waits for an operator, since its failure`, () => {
    const a = nodeWith(`go() { void this.work(); } async work() { await ${wait}; throw new Error("a bug"); }`);
    a.value("job.go");
    const startMs = a.kernel.clock.now;
    a.test.pass(2 * hourMs);
    a.value("job.open");
    a.test.pass(hourMs);
    assert.match(suspendedCallReports(a.kernel.state, 1).calls[0]!.waitsFor[0]!, /^an operator/);
    assert.deepEqual(hoursOf(a, startMs), [[2]]);
  });

test("the overview warns of a long wait for an answer, but not of one for an event", async () => {
  const a = nodeWith(`async go() { await this.gate; await ref("b/shelf").put(); }`);
  const watch = { lately: [], failing: new FailingHandlers() };
  const stuck = async (afterMs: number): Promise<string[]> => {
    const watched = { kernel: a.kernel, refuses: () => undefined, watch, figures: () => ({}), directory: undefined };
    const found = await attentionOf(watched, a.kernel.clock.now + afterMs);
    return found.filter(({ see }) => see === "calls").map(({ what }) => what);
  };
  a.ask("job.go");
  a.test.pass(hourMs);
  assert.deepEqual(await stuck(hourMs), []);
  a.value("job.open");
  a.test.pass(10);
  assert.deepEqual([await stuck(0), await stuck(hourMs)], [[], ["job.go waits"]]);
});

test("calls that nobody awaits are counted at once in a small heap, and in the background in a large one", async () => {
  const a = nodeWith(`go(n) { while (n-- > 0) void this.work(); } async work() { await this.turn.sleep("1 d"); }`);
  a.value("job.go", 3);
  const calls = UnawaitedCalls.of(a.kernel);
  assert.equal(calls.count(), 3);
  a.value("job.go", 6_000);
  assert.deepEqual([calls.count(), await calls.countNow()], [3, 6_003]);
});

test("a retry of all letters takes each once, although they return under their old numbers", async (t) => {
  const a = nodeWith(`go() { for (let i = 0; i < 20; i++) this.turn.schedule(this.fail, 0); } fail() { null.x; }`);
  a.value("job.go");
  a.test.pass(hourMs);
  const retried: number[] = [];
  t.mock.method(performance, "now", () => 1_000 * retried.length);
  const node = { kernel: a.kernel, operate: async ({ id }: { id: number }) => retried.push(id) } as never;
  let answer = await operateOnLetters(node, "retry", { all: true });
  assert.equal(answer.left, 12);
  while (answer.more && retried.length < 40)
    answer = await operateOnLetters(node, "retry", { all: true, upTo: answer.upTo, after: answer.after });
  assert.deepEqual(retried, [...a.kernel.state.dead.keys()]);
});

test("a search finds no internals of a call, and reaches the newest turns although it is late", () => {
  const a = nodeWith(`async go(word) { this.word = word; await this.gate; return word; }`);
  a.ask("job.go", ["boots"]);
  a.test.pass(10);
  const pathsOf = (word: string) => searchState(a.kernel.state, matchingWord(word), 10).found.map(({ path }) => path);
  assert.deepEqual([pathsOf("boots"), pathsOf("1")], [["job.word"], []]);

  function* turnsFrom(first: number): Iterable<TurnDescription> {
    for (let turn = first; turn <= 500; turn++)
      yield { turn, atMs: 0, input: `order ${turn}`, changes: [], kept: [], sent: [], patchBytes: 0 };
  }
  const hits = new Hits();
  findInTurns(turnsFrom, 500, matchingWord("500"), hits, -1);
  assert.equal(hits.hits[0]?.id, 500);
  assert.match(hits.gaps[0]!, /^Turns 1 to 400 were not searched/);
});

for (const [body, isDoubled] of [
  [`this.turn.every(this.bill, "1 d")`, true],
  [`this.turn.every(this.bill, { periodMs: n + " d", name: "v" + n }, { plan: ["gold"] })`, true],
  [`for (let i = 0; i < 40; i++) this.turn.every(this.bill, "1 d", 39 * n + i)`, true],
  [`this.turn.every(this.bill, { periodMs: n + " d", name: "bill" })`, false],
  [`this.turn.every(this.bill, "1 d", { plan: n })`, false],
  [`const old = this.timer; this.timer = this.turn.every(this.bill, "1 d"); old?.cancel()`, false],
  [`this.turn.schedule(this.bill, "1 d")`, false],
] as const)
  test(`${isDoubled ? "one" : "no"} warning for each class that repeats ${body}`, () => {
    const a = nodeWith(`go(n) { ${body}; }`);
    for (const n of [1, 2, 3]) for (const name of ["job", "ann", "bob"]) a.value(`${name}.go`, n);
    const warned = a.node.notes.flatMap(({ message }) => /periodic timers that call (\S+)/.exec(message)?.[1] ?? []);
    assert.deepEqual(warned, isDoubled ? ["Named.bill", "Job.bill"] : []);
  });
