/**
 * Goal: the metrics name what each sort of input waits for, and name nothing once the wait is over. Method: kernels in which the test
 * provokes each wait, and whose page of metrics it reads between two steps.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, type DurableEvent, type Messages, Service } from "#maceken/index.js";
import { enoughMemory, type KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { type BacklogReport, mergeBacklogs } from "#maceken/observe/state/backlog.js";
import { appOf, FaultyCounter, Relay } from "../lib/services.ts";
import { TestWorld } from "../lib/test-world.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { metricsOfKernel, shownWaits } from "./shown-waits.ts";
import { org, range, seat, Tenants } from "./tenants.ts";

class Printer extends Service {
  static readonly messages: Messages<Printer> = { print: true, printLater: true, go: true };
  jobs = 0;
  signal: DurableEvent<void> | undefined;
  print(length: number) {
    this.jobs++;
    return "x".repeat(length);
  }
  async printLater(length: number) {
    this.signal = this.turn.event();
    await this.signal;
    return this.print(length);
  }
  go() {
    this.signal!.resolve();
  }
}

const printerWith = (limits: Partial<KernelLimits> = {}): KernelOnFiles =>
  new KernelOnFiles(
    app({ version: 1 }).service("printer", () => new Printer()),
    { limits },
  );

/** Runs until no input is left. The waits must be the expected ones after some step, and be over after the last. */
function assertPassesThrough(node: KernelOnFiles, expected: string): void {
  const seen: string[] = [];
  node.settleUntil(() => seen.push(shownWaits(node.kernel)) === 0);
  assert.ok(seen.includes(expected), seen.join("\n"));
  assert.equal(shownWaits(node.kernel), "");
}

/** A node with a sleeping seat that is in no cache, and that has a timer in a minute. */
function withSleeper(): Tenants {
  const node = new Tenants();
  node.call(`${seat("a", 1)}.ring`, [[node.now + 60_000]]);
  node.sweep();
  node.operate({ kind: "flushSorted" });
  node.restart();
  return node;
}

describe("a request is shown while it waits for", () => {
  test("the first record of the process", () => {
    const node = printerWith();
    node.restart(undefined, { settles: false });
    node.kernel.addRequest({
      kind: "request",
      request: 1_000,
      service: "printer",
      method: "print",
      args: [1],
      via: "http",
    });
    assertPassesThrough(node, "1 requests: start");
  });

  test("the end of a hand-over, after the last record of the process", () => {
    const world = new TestWorld();
    const a = world.node("a", appOf({ counter: FaultyCounter }));
    world.pass(50);
    world.world.end(a.node);
    a.ask("counter.add");
    world.pass(50);
    assert.equal(shownWaits(a.kernel), "1 requests: stop");
  });

  test("its sync, or a log that is too far behind", () => {
    const node = printerWith({ unsyncedBytes: 1 });
    for (const length of [1, 2, 3]) node.ask("printer.print", [length]);
    assertPassesThrough(node, "1 requests: sync, 2 requests: log");
  });

  test("earlier large answers", () => {
    const node = printerWith({ unsentAnswerBytes: 5_000 });
    for (const length of [6_000, 1, 2]) node.ask("printer.print", [length]);
    assertPassesThrough(node, "1 requests: sync, 2 requests: answers");
  });

  test("the first request with its key, and then for the large answers of the other repetitions", () => {
    const node = printerWith({ unsentAnswerBytes: 5_000 });
    for (const _ of range(4)) node.call("printer.printLater", [6_000], { key: "same" });
    assert.equal(shownWaits(node.kernel), "3 requests: original");
    node.ask("printer.go");
    assertPassesThrough(node, "2 requests: answers");
  });

  test("idempotency keys to move to disk", () => {
    const node = printerWith({ keyMemoryBytes: 20 * 512 });
    node.files.isBusy = true;
    for (const at of range(22)) node.call("printer.print", [1], { key: `key ${at}` });
    node.files.isBusy = false;
    assertPassesThrough(node, "2 requests: idempotency");
  });

  test("a read from disk, and so is the request behind it", () => {
    const node = withSleeper();
    Object.assign(node.files, { isSlow: true, isBusy: true });
    for (const target of [`${seat("a", 1)}.read`, "desk.sent"]) node.call(target);
    node.files.isBusy = false;
    assertPassesThrough(node, "2 requests: read");
  });
});

test("stored answers that are read from their file are counted", () => {
  const node = printerWith({ answerMemoryBytes: 100 });
  for (const _ of range(3)) node.call("printer.print", [2_000], { key: "same" });
  assert.match(metricsOfKernel(node.kernel), /^maceken_answer_reads_total 2$/m);
});

test("requests, messages and timers are shown while they wait for a sweep", () => {
  const node = withSleeper();
  node.call(`${org("b")}.ping`);
  node.kernel.sleep!.sweeper.needsSweep = () => node.kernel.state.local.size > 0;
  node.call(`${org("b")}.send`, [range(3).map(() => ["a", "1", "hello"])]);
  node.call(`${seat("a", 1)}.note`, ["hello"]);
  node.pass(61_000);
  assert.equal(shownWaits(node.kernel), "1 requests: sweep, 1 timers: sweep, 3 messages: sweep");
});

test("outcomes of effects and timers are shown while memory is short", () => {
  const node = new Tenants();
  node.call("desk.mail", [2]);
  node.call("desk.mailLater", [3]);
  node.setMemory({ shortage: "the heap is full", isPaused: true });
  node.pass(1_000);
  node.finishEffects();
  assert.equal(shownWaits(node.kernel), "2 outcomes: memory, 3 timers: memory");
  node.setMemory(enoughMemory);
  assert.equal(shownWaits(node.kernel), "");
});

test("deferred messages, and messages behind one that has failed, are shown", () => {
  const node = new Tenants();
  node.call("desk.queue", [["ann"]]);
  node.call(`${org("a")}.book`, [[null, 1, 2]]);
  assert.equal(shownWaits(node.kernel), "1 deferred: guard, 3 messages: retry");
  node.pass(5_000);
  assert.equal(shownWaits(node.kernel), "1 deferred: guard");
});

test("the messages of a peer are shown in their channel, and when they have left it to be tried again", () => {
  const world = new TestWorld();
  const a = world.node("a", appOf({ counter: FaultyCounter }), ["b"]);
  const b = world.node("b", appOf({ relay: Relay }), ["a"]);
  world.pass(200);
  world.world.lackMemory(a.node, "the heap is full");
  for (const method of ["fail", "add"]) b.call("relay.tell", [`a/counter.${method}`]);
  assert.equal(shownWaits(a.kernel), "2 peerMessages: memory");
  world.world.lackMemory(a.node, undefined);
  world.pass(300);
  assert.equal(shownWaits(a.kernel), "2 peerMessages: retry");
  world.pass(5_000);
  assert.equal(shownWaits(a.kernel), "");
});

test("the waits of parts are added", () => {
  const wait = { input: "requests", reason: "read", count: 2 } as const;
  const part: BacklogReport = { queues: [], owners: [], isPartial: false, inputs: [wait], lacksInputs: false };
  assert.deepEqual(mergeBacklogs([part, part], 20), { ...part, inputs: [{ ...wait, count: 4 }] });
});
