/**
 * Goal: timers count elapsed time and fire exactly once, whatever the clocks and the disk do (faults 14, 22, 23). Method: a simulated
 * node whose two clocks the test sets; for slow syncs a real node whose disk is made slow.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, startNode } from "#maceken/index.js";
import type { NodeDisk as NodeDiskType } from "#maceken/log/disk/disk-node.js";
import { nodeInternals } from "#maceken/node/node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { until } from "../lib/until.ts";
import { Clock, script, Scripted } from "../lib/services.ts";

const root = scratchDirectory("clock");

const clockApp = app({ version: 1 })
  .service("clock", () => new Clock())
  .service("timers", () => new Scripted({ count: 0, fired: [] }));
const clockOf = (node: TestNode): Clock => node.service<Clock>("clock");
const keptBy = (node: TestNode): any => node.service<Scripted>("timers").kept;
const namesOf = ({ fired }: Clock): string[] => fired.map(({ name }) => name);

test("F22: a million timers: those that are due fire once each, over a crash in their midst, the others stay", () => {
  const test = new TestWorld();
  const a = test.node("a", clockApp);
  const tick = script(({ kept }) => kept.count++);
  // Due from `delayMs` on, spread over so many ms.
  const many = script(({ turn, run }, count, delayMs, spreadMs) => {
    for (let i = 0; i < count; i++) turn.schedule(run, delayMs + (i % spreadMs), tick);
  });
  for (let i = 0; i < 10; i++) a.call("timers.run", [many, 95_000, 1e9, 1e6]);
  a.call("timers.run", [many, 50_000, 1_000, 500]);
  assert.equal(a.kernel.state.timers.size, 1_000_000);
  const before = test.world.nowMs;
  test.pass(1_200);
  const { count } = keptBy(a);
  assert.ok(count > 1_000 && count < 50_000, `${count} have fired`);
  test.world.crash(a.node, "first");
  test.world.start(a.node);
  test.pass(5_000);
  assert.ok(test.world.nowMs - before < 10_000);
  assert.equal(keptBy(a).count, 50_000);
  assert.equal(a.kernel.state.timers.size, 950_000);
});

test("F22: a delay of 0 fires once, a period of 0 is refused; what a firing turn cancels does not fire", () => {
  const test = new TestWorld();
  const a = test.node("a", clockApp);
  const ring = script(({ kept }, name) => kept.fired.push(name));
  const cancel = script((self, name) => {
    self.kept.timer.cancel();
    self.run(ring, name);
  });
  // Two due at the same instant: the first to fire cancels the other.
  const rivals = script(({ kept, turn, run }) => {
    turn.schedule(run, 10, cancel, "first");
    kept.timer = turn.schedule(run, 10, ring, "rival");
  });
  const selfish = script(({ kept, turn, run }) => {
    kept.timer = turn.every(run, 10, cancel, "last");
    turn.schedule(run, 5, ring, "set and cancelled at once").cancel();
  });
  a.call("clock.schedule", [0, "at once"]);
  assert.equal(codeOf(a.call("clock.every", [0])), "MK_TIMER_PERIOD");
  for (const begin of [rivals, selfish]) {
    a.call("timers.run", [begin]);
    test.pass(100);
  }
  a.restart({ downMs: 1_000 });
  test.pass(1_000);
  assert.deepEqual([namesOf(clockOf(a)), keptBy(a).fired], [["at once"], ["first", "last"]]);
  assert.equal(a.kernel.state.timers.size, 0);
});

/** A node born in a world and then fed by hand: its monotonic clock and the wall clock go as the test says. */
class Hands {
  readonly node: TestNode;
  monotonicMs = 1_000;
  wallMs: number;

  constructor(set: (node: TestNode) => void) {
    const test = new TestWorld();
    this.node = test.node("a", clockApp);
    set(this.node);
    this.wallMs = test.world.nowMs;
    this.monotonicMs = test.world.nowMs - this.node.node.startedAt;
  }

  pass(monotonicMs: number, wallMs = monotonicMs): void {
    this.monotonicMs += monotonicMs;
    this.wallMs += wallMs;
    const { kernel } = this.node;
    const time = { monotonicMs: this.monotonicMs, wallMs: this.wallMs };
    for (let again = true; again;) {
      again = kernel.step({ kind: "tick" }, time).some(({ kind }) => kind === "again");
      kernel.step({ kind: "durable", turn: kernel.executed }, time);
    }
  }
}

const yearMs = 365 * 24 * 3_600_000;

test("F23: the wall clock jumps a year either way: timers do not notice, now() does not jump", () => {
  for (const jump of [yearMs, -yearMs]) {
    const hands = new Hands((node) => void (node.value("clock.schedule", 1_200), node.call("clock.every", [400])));
    const clock = clockOf(hands.node);
    const start = hands.node.kernel.clock.now;
    hands.pass(10, jump);
    assert.deepEqual(namesOf(clock), [], `a jump of ${jump} fires nothing`);
    for (let i = 0; i < 9; i++) hands.pass(100, i === 4 ? -jump : 100);
    assert.deepEqual(namesOf(clock), ["tick", "tick"]);
    hands.pass(300);
    assert.deepEqual(namesOf(clock), ["tick", "tick", "once", "tick"]);
    assert.ok(
      clock.fired.every(({ at }) => at >= start && at < start + 2_000),
      "now() kept to the time that went by",
    );
  }
});

test("F23: eight hours of suspend, whether the monotonic clock stood still or not: one tick on resume, no storm, and the phase is kept", () => {
  const hours = 8 * 3_600_000;
  for (const monotonicMs of [0, hours]) {
    const hands = new Hands((node) => void node.call("clock.every", [1_000]));
    const clock = clockOf(hands.node);
    hands.pass(1_000);
    assert.equal(clock.fired.length, 1);
    hands.pass(monotonicMs, hours);
    assert.ok(clock.fired.length <= 2, `${clock.fired.length - 1} ticks at once`);
    hands.pass(3_000 - (clock.fired.length - 1) * 1_000);
    const ticks = clock.fired.length;
    for (let i = 0; i < 5; i++) hands.pass(1_000);
    assert.equal(clock.fired.length, ticks + 5);
    const [first, last] = [clock.fired[0]!.at, clock.fired.at(-1)!.at];
    assert.ok((last - first) % 1_000 < 100 || (last - first) % 1_000 > 900, `phase ${(last - first) % 1_000}`);
  }
});

test("F14: while a sync takes long, timers run, what they answer waits for the disk, one group is in flight and the rest fill one other", async () => {
  const { NodeDisk } = await import("#maceken/log/disk/disk-node.js");
  const node = await startNode({ app: clockApp, name: "a", data: join(root, "slow") });
  const { log, kernel } = nodeInternals(node);
  const { sync, syncNow } = NodeDisk.prototype;
  let goOn!: () => void;
  const slowly = new Promise<void>((resolve) => (goOn = resolve));
  const callSync: NodeDiskType["sync"] = function (this: NodeDiskType, file, callback) {
    sync.call(this, file, (error) => void slowly.then(() => callback(error)));
  };
  try {
    NodeDisk.prototype.sync = callSync;
    // The policy must not choose the blocking way, which would stop the world as a slow disk does not.
    NodeDisk.prototype.syncNow = () => assert.fail("a blocking sync on a slow disk");
    const clock = kernel.view.state.services.get("clock") as Clock;
    const { groups } = log!.counters;
    let answered = 0;
    const asked = Array.from({ length: 200 }, () =>
      nodeInternals(node)
        .submit({ service: "clock", method: "schedule", args: [100], via: "client" })
        .finally(() => answered++),
    );
    await until("all timers have fired although nothing of it is durable", () => clock.fired.length === 200);
    assert.equal(answered, 0, "answers wait for the sync");
    assert.ok(kernel.view.durable < kernel.view.executed);
    assert.ok(log!.counters.groups - groups <= 1, "one group");
    assert.ok(log!.pendingBytes < 400 * 1024, `${log!.pendingBytes} bytes wait`);
    goOn();
    const outcomes = await Promise.all(asked);
    assert.ok(outcomes.every(({ ok }) => ok));
    const due = outcomes.map(({ value }) => value as number);
    assert.ok(
      clock.fired.every(({ at }, i) => at >= due[i]!),
      "never early",
    );
  } finally {
    NodeDisk.prototype.sync = sync;
    NodeDisk.prototype.syncNow = syncNow;
  }
  await node.stop();
});
