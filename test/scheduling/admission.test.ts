/**
 * Goal: an owner whose waiting work fills its share of the memory begins no more, the others go on, and a paused node still finishes work.
 * Method: one kernel with a tiny budget, whose provider never answers unless the test says so.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { FinishingAllowance } from "#maceken/driver/finishing-allowance.js";
import type { HeapPressure } from "#maceken/driver/heap-pressure.js";
import { org, seat, Tenants } from "./tenants.ts";

const budgetBytes = 200_000;
const shortage = { shortage: "memory is short", isPaused: false };

/** The named service `desk` has about 460,000 bytes of mails under way. */
function withBacklog(limits: object): Tenants {
  const node = new Tenants(limits);
  node.call("desk.mailLater", [100]);
  node.call("desk.mail", [200]);
  node.pass(1);
  return node;
}

test("above the operator's budget, only the requests of the heavy owner are refused, and it may still read", () => {
  const node = withBacklog({ pinnedBytes: budgetBytes });
  const refused = node.ask("desk.mail", [1]);
  node.settle();
  assert.match(refused()!.error!.message, /^desk has more than its share/);
  assert.deepEqual([node.call("desk.sent"), node.call(`${org("small")}.ping`)], [200, 1]);
  assert.equal(node.kernel.heldBack, undefined);
  assert.ok(node.kernel.backlog.isHeavy("desk"));
});

test("without a budget, requests are refused only in a shortage, and then only those of the heavy owner", () => {
  const node = withBacklog({ backlogBytes: budgetBytes });
  assert.equal(node.call("desk.mail", [1]), undefined);
  node.setMemory(shortage);
  assert.deepEqual([node.call("desk.mail", [1]), node.call(`${org("small")}.ping`)], ["MK_HELD_BACK", 1]);
  node.setMemory({ ...shortage, isPaused: true });
  assert.equal(node.call(`${org("small")}.ping`), "MK_HELD_BACK");
});

test("a shortage that no backlog explains refuses everybody", () => {
  const node = new Tenants({ backlogBytes: budgetBytes });
  node.call("desk.mail", [1]);
  node.setMemory(shortage);
  assert.equal(node.call(`${org("small")}.ping`), "MK_HELD_BACK");
});

test(`the heavy owner's timers and messages wait alone, and run when it has drained`, () => {
  const node = withBacklog({ backlogBytes: budgetBytes });
  const due = node.now + 1_500;
  node.call(`${seat("small", 1)}.ring`, [[due]]);
  node.setMemory(shortage);
  node.call(`${org("big")}.book`, [[7]]);
  node.call(`${org("small")}.send`, [[["small", "1", "hello"]]]);
  const { turns } = node.kernel.counters;
  node.pass(1_000);
  assert.equal(node.kernel.counters.turns - turns < 5, true);
  node.pass(1_000);
  assert.deepEqual(node.events, ["small/1 hello", `small/1 ${due}`]);
  assert.deepEqual([node.call("desk.sent"), node.kernel.backlog.dueTimers.count], [200, 100]);
  assert.ok(node.now - node.kernel.backlog.messages.oldestAt! >= 2_000);
  node.setMemory({ shortage: undefined, isPaused: false });
  node.finishEffects();
  node.pass(10_000);
  assert.deepEqual([node.call("desk.sent"), node.events.length], [300, 3]);
});

test("until memory is short, a heavy owner begins a few inputs a second", () => {
  const node = withBacklog({ backlogBytes: budgetBytes });
  node.pass(2_000);
  const begun = (node.call("desk.sent") as number) - 200;
  assert.ok(begun >= 15 && begun <= 30, `${begun} timers have fired`);
});

test("a heavy owner gets no more inputs when its work is counted more often", () => {
  const node = withBacklog({ backlogBytes: 8_000, turnsPerStep: 1 });
  node.pass(2_000);
  const begun = (node.call("desk.sent") as number) - 200;
  assert.ok(begun <= 30, `${begun} timers have fired`);
});

test("each firing of a heavy owner's periodic timer has to be admitted", () => {
  const node = new Tenants({ backlogBytes: budgetBytes });
  node.call("desk.mail", [200]);
  node.call("desk.mailOften");
  node.pass(30);
  node.setMemory(shortage);
  const sent = node.call("desk.sent");
  node.pass(1_000);
  assert.equal(node.call("desk.sent"), sent);
});

test("in a pause, no message overtakes a deferred one", () => {
  const node = new Tenants({ backlogBytes: 8_000, turnsPerStep: 1 });
  node.call("desk.queue", [["early"]]);
  node.call("desk.openAfterMail", [30]);
  node.setMemory({ ...shortage, isPaused: true, mayFinish: true });
  node.finishEffects();
  node.pass(1_000);
  assert.deepEqual(node.events.slice(0, 2), ["early", "late 0"]);
});

test("a paused node consumes outcomes only while the guard allows it, and begins nothing", () => {
  const node = withBacklog({});
  node.setMemory({ ...shortage, isPaused: true });
  node.finishEffects();
  assert.equal(node.kernel.state.effects.size, 200);
  node.setMemory({ ...shortage, isPaused: true, mayFinish: true });
  node.finishEffects();
  node.pass(5_000);
  assert.deepEqual([node.kernel.state.effects.size, node.kernel.state.timers.size], [0, 100]);
});

describe("the allowance of a paused node", () => {
  const limits = { heapBytes: 128_000_000, fullBytes: 96_000_000 };

  function paused(liveBytes: number, changeBytes: number) {
    const pressure = { level: "critical", liveBytes } as HeapPressure;
    return new FinishingAllowance(limits, pressure, () => {
      pressure.liveBytes += changeBytes;
    });
  }
  const verdicts = (allowance: FinishingAllowance) => [0, 0.5, 1, 2, 3].map((mb) => allowance.allows(mb * 1e6, false));

  test("is renewed while the heap shrinks, and ends when it grows", () => {
    assert.deepEqual(verdicts(paused(105e6, -500_000)), [true, true, true, true, true]);
    assert.deepEqual(verdicts(paused(105e6, 500_000)), [true, true, false, false, false]);
  });

  test("is not given in a heap that the next start could hardly load", () => {
    assert.deepEqual(verdicts(paused(120e6, 0)), [false, false, false, false, false]);
  });
});

test(`a key that wakes for its timer fires it although its effects make the owner heavy`, () => {
  const node = new Tenants({ backlogBytes: 8_000, turnsPerStep: 1 });
  const due = node.now + 60_000;
  node.operate({ kind: "pauseEffect", name: "mail" });
  node.call(`${seat("big", 1)}.ring`, [[due]]);
  node.call(`${seat("big", 1)}.mailAll`, [20]);
  node.sweep();
  assert.equal(node.kernel.state.keyed!.size, 0);
  node.setMemory(shortage);
  node.control.sleeps = () => true;
  node.pass(61_000);
  assert.deepEqual(node.events, [`big/1 ${due}`]);
});
