/**
 * Goal: after an unclean stop thousands of pending inputs are through within few syncs, and one among them that ends its process is found
 * and parked, alone (fault 17). Method: a simulated node that dies with work of each kind pending; a handler that "ends the process"
 * makes the world drop the node, with all that its step did. A disk that takes 5 ms for a sync, while a client asks on.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages } from "#maceken/index.js";
import type { AppDefinition } from "#maceken/service/app.js";
import type { DiskOutcome } from "../lib/kernel-world/simulated-node.ts";
import { generator } from "../lib/random.ts";
import { TestWorld, type TestNode } from "../lib/test-world.ts";

const effects = { echo: ([item]: [item: number]) => item };
const count = 2_000;
const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);

/** Which of them ends the process that runs it. */
let deadly = -1;
let isDying = false;

class Works extends Service<typeof effects> {
  static readonly messages: Messages<Works> = {
    work: true,
    later: { guard: (works) => works.isOpen, otherwise: "defer" },
    open: true,
    look: true,
    timers: true,
    sleeps: true,
    own: true,
    effects: true,
    peer: true,
    tell: true,
  };
  done: number[] = [];
  isOpen = false;

  work(item: number): void {
    if (item === deadly) isDying = true;
    this.done.push(item);
  }
  later(item: number): void {
    this.work(item);
  }
  open(): void {
    this.isOpen = true;
  }
  look(): number {
    return this.done.length;
  }
  timers(): void {
    for (let i = 0; i < count; i++) this.turn.schedule(this.work, 100, i);
  }
  sleeps(): void {
    for (let i = 0; i < count; i++) void this.nap(i);
  }
  private async nap(item: number): Promise<void> {
    await this.turn.sleep(100);
    this.work(item);
  }
  own(): void {
    for (let i = 0; i < count; i++) this.turn.send(this.work, i);
  }
  effects(): void {
    for (let i = 0; i < count; i++) this.turn.when(this.turn.outside("echo", i), this.onEcho, i);
  }
  private onEcho(_: unknown, item: number): void {
    this.work(item);
  }
  tell(item: number): void {
    ref<Works>("b/works").work(item);
  }
  peer(): void {
    for (let i = 0; i < count; i++) ref<Works>("b/works").work(i);
  }
}

const worksApp = app({ version: 1 })
  .service("works", () => new Works())
  .outside(effects) as unknown as AppDefinition;

const kinds = ["timers", "sleeps", "own", "effects", "later", "peer"] as const;

/** Node b is down, after an unclean stop, and finds so much to do when it starts. */
function withPending(kind: (typeof kinds)[number]) {
  deadly = -1;
  isDying = false;
  const test = new TestWorld();
  const { world } = test;
  world.isDying = () => isDying;
  const a = test.node("a", worksApp, ["b"]);
  const b = test.node("b", worksApp, ["a"]);
  test.pass(50);
  b.node.staysDown = true;
  if (kind === "later") {
    for (let i = 0; i < count; i++) b.ask("works.later", [i]);
    test.pass(50);
  } else if (kind === "peer") {
    world.crash(b.node, "all");
    a.call("works.peer");
  } else {
    // The work that it sets going is durable, and nothing of it has begun.
    const { executed } = b.kernel;
    b.ask(`works.${kind}`);
    while (b.kernel.durable <= executed) assert.ok(!world.run(50, 1));
  }
  if (b.node.kernel !== undefined) world.crash(b.node, "none");
  world.run(1_000);
  world.diskTakesMs = (node) => (node === b.node ? 5 : 0);
  return { test, a, b, start: () => begin(b, kind) };
}

function begin(b: TestNode, kind: (typeof kinds)[number]): void {
  b.test.world.start(b.node);
  // The doors that were closed are opened as soon as somebody asks.
  if (kind === "later") b.ask("works.open");
}

const doneBy = (b: TestNode): number[] => b.service<Works>("works").done.toSorted((x, y) => x - y);
const all = Array.from({ length: count }, (_, i) => i);

for (const kind of kinds) {
  test(`F17: ${count} pending inputs are through in few syncs after an unclean stop, and a client is answered meanwhile: ${kind}`, () => {
    const { test, b, start } = withPending(kind);
    b.node.syncs = 0;
    start();
    const began = test.world.nowMs;
    let slowestMs = 0;
    for (let seen = 0; seen < count;) {
      const asked = test.world.nowMs;
      const request = b.ask("works.look");
      while (b.answerOf(request) === undefined) test.world.run(60_000, 1);
      slowestMs = Math.max(slowestMs, test.world.nowMs - asked);
      seen = b.answerOf(request)!.value as number;
      assert.ok(test.world.nowMs - began < 2_000, `${seen} of ${count} after ${test.world.nowMs - began} ms`);
    }
    assert.deepEqual(doneBy(b), all);
    assert.ok(b.node.syncs < 100, `${b.node.syncs} syncs`);
    assert.ok(slowestMs <= 30, `a request took ${slowestMs} ms`);
  });

  test(`F17: one of ${count} pending inputs ends its process: it is parked after a few deaths, and the others run once: ${kind}`, () => {
    // Of the node's messages to itself some run in the step that sends them, before it dies.
    for (const which of kind === "own" ? [700, count - 1] : [0, 700, count - 1]) {
      const { test, b, start } = withPending(kind);
      deadly = which;
      let deaths = 0;
      test.world.afterStep = (node) => {
        if (!isDying) return;
        isDying = false;
        deaths++;
        test.world.crash(node, "all");
      };
      do {
        start();
        test.pass(10_000);
      } while (b.node.kernel === undefined);
      assert.equal(deaths, 5, `deaths for number ${which}`);
      const dead = [...b.kernel.state.dead.values()];
      assert.deepEqual(
        dead.map(({ attempts }) => attempts),
        [5],
      );
      assert.match(dead[0]!.error, /the process ended 5 times while .+ ran/);
      assert.deepEqual(doneBy(b), all.toSpliced(which, 1));
      assert.equal(b.kernel.ledger.deaths.size, 0);
    }
  });
}

test("F17: random kills while thousands of pending inputs are tried park none of them, and a deadly one among them is found", (context) => {
  let [kills, mostCounted] = [0, 0];
  const outcomes: DiskOutcome[] = ["none", "first", "all"];
  for (let seed = 1; seed <= 4 * effort; seed++) {
    const random = generator(seed);
    const { test, b, start } = withPending(kinds[seed % kinds.length]!);
    const isDeadly = seed % 2 === 0;
    deadly = isDeadly ? 500 + random(1_000) : -1;
    test.world.afterStep = (node) => {
      if (isDying) {
        isDying = false;
        return test.world.crash(node, outcomes[random(3)]!);
      }
      for (const deaths of node.kernel!.ledger.deaths.values())
        if (!isDeadly) mostCounted = Math.max(mostCounted, deaths);
      if (random(20) === 0 && node.effects.length === 0 && node.durable.length > 0) test.world.takeSnapshot(node);
    };
    test.world.crashBefore = (node) =>
      node === b.node && random(30) === 0 ? (kills++, outcomes[random(3)]) : undefined;
    for (let run = 0; run < 40; run++) {
      if (b.node.kernel === undefined) start();
      test.pass(100);
    }
    test.world.crashBefore = () => undefined;
    for (let run = 0; run < 9; run++) {
      if (b.node.kernel === undefined) start();
      test.pass(10_000);
    }
    assert.deepEqual(doneBy(b), isDeadly ? all.toSpliced(deadly, 1) : all, `seed ${seed}`);
    assert.equal(b.kernel.state.dead.size, isDeadly ? 1 : 0, `seed ${seed}`);
  }
  context.diagnostic(`${kills} kills; a good input was counted ${mostCounted} times at most`);
  assert.ok(mostCounted < 5);
});
