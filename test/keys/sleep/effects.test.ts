/**
 * Goal: an effect that only waits sleeps with its key, and runs when its turn comes. Method: one kernel with real sorted files, whose keys
 * sleep whenever they can, and whose effects end when the test says so.
 */
import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { keepContext } from "#maceken/base/async-context.js";
import { nameOfPath, topOfName } from "#maceken/base/service-key.js";
import { delay } from "#maceken/base/timers-node.js";
import { app, effect, type EffectOptions, type Messages, Service } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import type { NodeReader, NodeWriter } from "#maceken/node/operators/command-row.js";
import { commandTable } from "#maceken/node/operators/command-table.js";
import { operateOnEffects } from "#maceken/node/operators/effect-commands.js";
import { KeyView } from "#maceken/keys/view/key-view.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const effectsWith = (options: EffectOptions) => ({ charge: effect(async (_, id: string) => id, options) });

class Org extends Service {
  static readonly messages: Messages<Org> = { erase: true };
  constructor(_org: string) {
    super();
  }
  erase() {
    this.turn.erase();
  }
}

class Plan extends Service<ReturnType<typeof effectsWith>> {
  static readonly messages: Messages<Plan> = { renew: true, tell: true, result: { readOnly: true } };
  readonly id: string;
  state = "new";
  constructor(org: string, id: string) {
    super();
    this.id = org + id;
  }
  renew() {
    void this.pay();
  }
  tell() {
    this.state = "told";
    void this.turn.outside("charge", this.id);
  }
  result() {
    return this.state;
  }
  private async pay() {
    try {
      await this.turn.outside("charge", this.id);
      this.state = "paid";
    } catch (error) {
      this.state = (error as { code: string }).code;
    }
  }
}

const shopOf = (effects: ReturnType<typeof effectsWith>) =>
  app({ version: 1 })
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/plans/:id", Plan, { needsOwner: false })
    .outside(effects);
const nameOf = (id: string): string => nameOfPath(["orgs", id[0]!, "plans", id.slice(1)]);

/** `renew("a1 a2")` has two plans of the owner a ask for the effect. */
function start(options: EffectOptions = {}, limits: Partial<KernelLimits> = {}, sleepsNow = (): boolean => true) {
  const node = new KernelOnFiles(shopOf(effectsWith({ concurrency: 1, ...options })), {
    sleepsNow,
    audit: "off",
    limits,
  });
  const keys = (): KeyView => new KeyView(node.kernel.executor);
  const sweep = (): void => {
    for (const shortage of ["all keys are to sleep", undefined]) node.setMemory({ shortage, isPaused: false });
  };
  return {
    node,
    keys,
    renew(ids: string, method = "renew"): void {
      for (const id of ids.split(" ")) node.call(`${nameOf(id)}.${method}`);
      sweep();
    },
    /** Lets all effects succeed, and returns those that have started since the last call. */
    finish(): string {
      node.finishEffects();
      const tries = node.tries.splice(0).map(({ args, mayHaveRun }) => `${args[0]}${mayHaveRun ? "?" : ""}`);
      return tries.join(" ");
    },
    /** Lets the running try fail, and has its key fall asleep. */
    fail(afterMs: number): void {
      node.failEffect(afterMs);
      node.tries.length = 0;
      sweep();
    },
    pause(kind: "pauseEffect" | "resumeEffect", org?: string): void {
      node.operate({ kind, name: "charge", owner: org && nameOfPath(["orgs", org]) });
    },
    /** The effects of sleepers, with their numbers and keys. */
    asleep(orgs?: string) {
      const owners = orgs === undefined ? undefined : [...orgs].map((org) => nameOfPath(["orgs", org]));
      return keys()
        .effects.page(0, 100, owners && { owners, has: (name) => owners.includes(topOfName(name)) })
        .map(({ id, read }) => ({ id, key: read()!.key, plan: read()!.args[0] }));
    },
  };
}

for (const sleepingEffectLanes of [4_096, 2, 1])
  test(`only a running try keeps its key awake, and owners take turns, with ${sleepingEffectLanes} lanes in memory`, () => {
    const { node, renew, finish, keys } = start({}, { sleepingEffectLanes });
    renew("a0");
    const { now } = node.kernel.clock;
    node.jump(1_000);
    renew("a1 a2 a3 b1 b2");
    renew("c1", "tell");
    assert.deepEqual([keys().count(), keys().totals().effects], [{ awake: 1, asleep: 6 }, 7]);
    assert.deepEqual(node.kernel.effects.backlog(), [{ name: "charge", waiting: 6, running: 1, oldestAt: now }]);
    const order = finish().split(" ");
    assert.deepEqual(order.toSorted(), ["a0", "a1", "a2", "a3", "b1", "b2", "c1"]);
    assert.ok(order.indexOf("c1") < order.indexOf("a3"), order.join());
    assert.deepEqual([node.call(`${nameOf("b2")}.result`), keys().totals().effects], ["paid", 0]);
  });

for (const [markStarts, expected] of [
  [true, "a0? a1 b1"],
  [false, "a0? a1? b1?"],
] as const)
  test(`a start finds the sleeping effects and their age, ${markStarts ? "with" : "without"} marks`, () => {
    const { node, renew, finish, pause } = start({ markStarts });
    const { now } = node.kernel.clock;
    renew("a0 a1 b1");
    pause("pauseEffect");
    node.jump(1_000);
    node.tries.length = 0;
    node.restart();
    assert.deepEqual(node.kernel.effects.backlog(), [{ name: "charge", waiting: 3, running: 0, oldestAt: now }]);
    assert.equal(node.kernel.state.keyed!.size, 0);
    pause("resumeEffect");
    assert.equal(finish().split(" ").sort().join(" "), expected);
  });

test("a backoff sleeps with its time, its tries and its error, until an operator or a restart ends it", () => {
  const { node, renew, finish, fail, asleep } = start();
  renew("a0");
  fail(60_000);
  const [effect] = asleep();
  const nextTryAt = node.kernel.clock.now + 60_000;
  assert.deepEqual(node.kernel.effects.progressOf(effect!.key, effect!.id), {
    isRunning: false,
    tries: 1,
    error: "down",
    nextTryAt,
  });
  assert.deepEqual(node.kernel.effects.backlog()[0]!.failedAsleep, { count: 1, error: "down" });
  node.pass(59_999);
  assert.equal(node.tries.length, 0);
  node.pass(1);
  assert.equal(node.tries[0]!.tries, 1);
  fail(60_000);
  node.operate({ kind: "hurryEffect", ...asleep()[0]! });
  assert.equal(node.tries[0]!.tries, 0);
  fail(60_000);
  assert.equal(asleep().length, 1);
  node.restart();
  assert.equal(finish(), "a0?");
});

for (const sleepsAgain of [false, true])
  for (const options of [{}, { concurrency: 8, perKey: { key: () => "k", concurrency: 1 } }])
    test(`the effects of ${"perKey" in options ? "a `perKey` key" : "an owner"} keep their order if their keys ${sleepsAgain ? "sleep again" : "stay awake"}`, () => {
      const { node, renew, finish } = start(options, {}, () => sleepsAgain);
      const asked = "a0 a1 a2 a1 a2 a1 a3 a1 a2 a4 a3 a5 a2 a1 a4 a6 a1";
      renew(asked);
      assert.equal(node.kernel.state.keyed!.size, 1);
      for (const id of ["a4", "a7"]) node.call(`${nameOf(id)}.renew`);
      assert.equal(finish(), `${asked} a4 a7`);
    });

test("with one slot, no effect overtakes one whose key waits for room", () => {
  const { node, renew, finish } = start({}, {}, () => false);
  renew("a0 a1");
  node.call(`${nameOf("a2")}.renew`);
  const { sweeper } = node.kernel.sleep!;
  sweeper.needsSweep = () => true;
  assert.equal(finish(), "a0");
  sweeper.needsSweep = () => false;
  node.operate({ kind: "flushSorted" });
  node.step(0);
  assert.equal(finish(), "a1 a2");
});

test("an effect keeps its asynchronous context while it sleeps", () => {
  const { node, renew, fail, asleep } = start();
  const context = { run: <T>(action: () => T): T => action() };
  renew("a0");
  keepContext(node.kernel.state.effects.get(node.tries[0]!.key)!, context);
  for (let round = 0; round < 2; round++) {
    fail(60_000);
    assert.equal(asleep().length, 1);
    node.pass(60_000);
    assert.equal(Reflect.get(node.tries[0]!, "context"), context);
  }
});

test("`effects retry` wakes no sleeping keys while the sweep is behind", async () => {
  const { node, renew, fail, asleep } = start();
  renew("a0");
  fail(60_000);
  const operate: NodeWriter["operate"] = async (operation) => node.operate(operation);
  const { sweeper } = node.kernel.sleep!;
  sweeper.needsSweep = () => true;
  const writer = { kernel: node.kernel.view, operate } as NodeWriter;
  const answer = operateOnEffects(writer, "retry", { ids: [asleep()[0]!.id] });
  await delay(20);
  assert.equal(node.kernel.state.keyed!.size, 0);
  sweeper.needsSweep = () => false;
  assert.deepEqual([(await answer).done, node.tries.length], [1, 1]);
});

test("a page of `effects ls` ends early if its keys take long to read", async (t) => {
  const { node, renew, pause } = start();
  pause("pauseEffect");
  renew("a0 a1 a2 a3");
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 800));
  const limits = { maxMeasured: 0, maxSleepers: 0, maxEntries: 1_000, yieldsToTurns: false };
  const reader: NodeReader = { kernel: node.kernel.view, limits, process: {} };
  const first = await commandTable["effects ls"].answer(reader, {});
  const second = await commandTable["effects ls"].answer(reader, { after: first.effects.at(-1)!.id });
  assert.deepEqual([first.more, second.more, first.effects.length + second.effects.length], [true, false, 4]);
});

test("owners in a backoff do not crowd out one that has work", () => {
  const { node, renew, finish, fail } = start({}, { sleepingEffectLanes: 2 });
  for (const org of "abcde") {
    renew(`${org}0`);
    fail(60_000);
  }
  renew("f0 f1 f2");
  assert.equal(finish(), "f0 f1 f2");
  node.pass(60_000);
  assert.equal(finish().split(" ").sort().join(" "), "a0? b0? c0? d0? e0?");
});

for (const options of [{}, { perKey: { key: () => "k".repeat(10_000), concurrency: 1 } }])
  test(`the effects of a paused owner sleep while others run, ${"perKey" in options ? "in a shared lane" : "in their own lane"}`, () => {
    const { node, renew, finish, pause, asleep } = start(options);
    pause("pauseEffect", "a");
    renew("b0 a0 b1 a1 b2");
    assert.deepEqual(
      asleep("a").map(({ plan }) => plan),
      ["a0", "a1"],
    );
    const { wokenCount } = node.kernel.sleep!;
    assert.deepEqual([finish(), node.kernel.sleep!.wokenCount - wokenCount], ["b0 b1 b2", 2]);
    pause("resumeEffect", "a");
    assert.equal(finish(), "a0 a1");
  });

test("an erasure takes the sleeping effects of its keys away", () => {
  const { node, renew, finish, keys } = start();
  renew("b0 a0 a1 b1");
  renew("a2", "tell");
  node.call(`${nameOfPath(["orgs", "a"])}.erase`);
  assert.deepEqual([keys().totals().effects, finish()], [2, "b0 b1"]);
});

test("an operator drops a sleeping effect, and its call gets an error", () => {
  const { node, renew, finish, asleep } = start();
  renew("a0 a1 a2");
  node.operate({ kind: "dropEffect", ...asleep()[0]! });
  assert.deepEqual([node.call(`${nameOf("a1")}.result`), finish()], ["MK_CANCELLED", "a0 a2"]);
});

test("the effect of a key that cannot wake holds up no other, and runs once a message has woken the key", () => {
  const { node, renew, finish, pause } = start();
  pause("pauseEffect");
  renew("a0 a1");
  const { wake } = node.kernel.executor;
  node.kernel.executor.wake = (name) => {
    if (name === nameOf("a0")) throw new Error("its upgrade throws");
    wake.call(node.kernel.executor, name);
  };
  pause("resumeEffect");
  assert.equal(finish().split(" ").sort().join(" "), "a0 a1");
});

test("a start is refused if the arguments of sleeping effects no longer fit", () => {
  const { node, renew, pause } = start();
  pause("pauseEffect");
  renew("a0");
  assert.equal(node.kernel.state.effects.size, 0);
  const changed = shopOf({ charge: effect(async (_, id: string, cents: number) => id + cents) } as never);
  assert.throws(() => node.restart(changed), { code: "MK_UPGRADE_FAILED", message: /a waiting effect.*charge/ });
});
