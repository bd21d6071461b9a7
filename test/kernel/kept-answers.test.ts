/**
 * Goal: what is kept for idempotency keys has a bound in bytes, and whatever crashes, a repetition gets the same answer and runs nothing (K10),
 * though long answers move into files. Method: seeded random histories of one node with small limits, with and without the real turn log, that
 * die before effects and operations of the disk, take snapshots meanwhile, and are asked everything again in the end.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, Rejection } from "#maceken/index.js";
import { touch } from "#maceken/heap/changes/barrier.js";
import { KernelWorld } from "../lib/kernel-world/world.ts";
import { LoggedDisk } from "../lib/kernel-world/logged-disk.ts";
import type { SimulatedNode } from "../lib/kernel-world/simulated-node.ts";
import type { AppDefinition } from "#maceken/service/app.js";
import { generator } from "../lib/random.ts";
import { script, Scripted } from "../lib/services.ts";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";

/** Each answer begins with the number of its run. */
const make = script((self, bytes) => `${++self.kept} ${"x".repeat(bytes)}`);
const refuse = script((self, bytes) => {
  throw new Rejection(`no ${++self.kept}`, { list: "y".repeat(bytes) });
});

const makerApp = () => app({ version: 1 }).service("maker", () => new Scripted(0));
const hour = 3_600_000;
const limits = { answerMemoryBytes: 3_000, idempotencyKeepMs: 24 * hour, turnsPerStep: 3 };

function randomHistory(seed: number, isLogged: boolean): { files: number; reads: number; crashes: number } {
  const below = generator(seed);
  const world = new KernelWorld((options) => below(options));
  const seen = { files: 0, reads: 0, crashes: 0 };
  let isCrashing = false;
  const dies = (often: number) => {
    if (!isCrashing || below(often) !== 0) return undefined;
    seen.crashes++;
    return (["none", "first", "all", "process"] as const)[below(4)];
  };
  world.crashBefore = (_, { kind }) => {
    if (kind === "writeAnswers") seen.files++;
    if (kind === "readAnswers") seen.reads++;
    return dies(kind === "writeAnswers" || kind === "readAnswers" ? 6 : 200);
  };
  world.crashBeforeDisk = () => dies(300);
  const logged = isLogged
    ? { logged: new LoggedDisk({ segmentBytes: 16_384, firstSegmentBytes: 16_384, sliceBytes: 4_096 }) }
    : {};
  const node = world.add("a", { app: makerApp() as unknown as AppDefinition, dials: [], limits, ...logged });
  assert.ok(world.run(200));
  const answers = new Map<string, string>();
  const ask = (key: string, bytes: number): void => {
    for (;;) {
      const number = world.request(node, { service: "maker", method: "run", args: [make, bytes], key });
      assert.ok(world.run(20));
      const outcome = node.answers.get(number)?.[0];
      if (outcome === undefined) continue;
      assert.ok(outcome.ok, `${key}: ${outcome.ok ? "" : outcome.error.message}`);
      const answer = outcome.value as string;
      assert.equal(answer.length - answer.indexOf(" ") - 1, bytes);
      if (!answers.has(key)) answers.set(key, answer);
      assert.equal(answer, answers.get(key), `the answer of ${key}`);
      return;
    }
  };
  isCrashing = true;
  const sizes = [10, 400, 900, 2_500, 7_000];
  const made: [string, number][] = [];
  for (let i = 0; i < 60; i++) {
    const [key, bytes] = below(4) === 0 && made.length > 0 ? made[below(made.length)]! : [`${i}`, sizes[below(5)]!];
    if (!answers.has(key)) made.push([key, bytes]);
    ask(key, bytes);
    if (below(8) === 0 && canTakeSnapshot(node)) world.beginSnapshot(node);
  }
  isCrashing = false;
  for (const [key, bytes] of made) ask(key, bytes);
  const maker = node.kernel!.state.services.get("maker") as Scripted;
  assert.equal(maker.kept, made.length, "each key ran once");
  const { memoryBytes } = node.kernel!.state.answers!;
  assert.ok(memoryBytes <= limits.answerMemoryBytes, `${memoryBytes} bytes in memory`);
  return seen;
}

function canTakeSnapshot({ kernel, taking, effects, options: { logged } }: SimulatedNode): boolean {
  return (
    kernel !== undefined &&
    kernel.durable > 0 &&
    taking === undefined &&
    effects.length === 0 &&
    logged?.takesSnapshot !== true
  );
}

/** Long answers as version 0.1.0 kept them: values in memory. */
function makeLong(node: TestNode, count: number): void {
  for (let i = 0; i < count; i++) node.call("maker.run", [make, 10], { key: `${i}` });
  const { queue, state } = node.kernel;
  queue.addSystem({
    kind: "system",
    what: "as before",
    run() {
      delete touch(state).usesFormatsOf;
      for (const [key, entry] of state.keys) touch(entry).outcome = { ok: true, value: `${key} ${"z".repeat(2_000)}` };
    },
  });
  node.call("maker.run", [make, 10]);
}

describe("answers that are kept for idempotency keys", () => {
  for (const isLogged of [false, true])
    it(`are the same after any crash, and long ones take little memory, ${isLogged ? "with the turn log" : "with a plain disk"}`, () => {
      const seen = { files: 0, reads: 0, crashes: 0 };
      for (let seed = 1; seed <= 12 * Number(process.env["MACEKEN_EFFORT"] ?? 1); seed++) {
        try {
          const counts = randomHistory(seed, isLogged);
          for (const what of ["files", "reads", "crashes"] as const) seen[what] += counts[what];
        } catch (error) {
          throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
        }
      }
      console.log(`# ${JSON.stringify(seen)}`);
      assert.ok(Math.min(seen.files, seen.reads, seen.crashes) > 30);
    });

  it("leave nothing behind when they are acknowledged, or when their time is over", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], { ...limits, answerMemoryBytes: 100 });
    test.pass(50);
    const session = (number: number, acknowledged: number) => ({ session: { id: "s", number, acknowledged } });
    for (let i = 1; i <= 5; i++) assert.equal(codeOf(a.call("maker.run", [make, 1_000], session(i, 0))), "ok");
    const refused = a.call("maker.run", [refuse, 1_000], { key: "no" });
    const { answers } = a.kernel.state;
    assert.ok(answers!.files.size > 1 && answers!.memoryBytes === 0, "all are in files");
    assert.deepEqual(a.call("maker.run", [refuse, 1_000], { key: "no" }), refused, "a rejection is an answer too");
    assert.equal(codeOf(a.call("maker.run", [make, 1], session(6, 5))), "ok");
    assert.deepEqual([answers!.files.size, answers!.fileBytes > 1_000], [1, true], "only the rejection is left");
    test.pass(25 * hour);
    assert.deepEqual([answers!.files.size, answers!.fileBytes, answers!.memoryBytes], [0, 0, 0]);
    test.world.takeSnapshot(a.node);
    assert.equal(a.node.answerFiles.size, 0);
  });

  it("have a bound in bytes: new keys are refused, requests without one go on, and live keys stay", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], { ...limits, answersQuotaBytes: 10_000 });
    test.pass(50);
    let taken = 0;
    while (taken < 20 && codeOf(a.call("maker.run", [make, 2_000], { key: `${taken}` })) === "ok") taken++;
    assert.equal(taken, 5);
    const refused = a.call("maker.run", [make, 2_000], { key: "more" });
    assert.ok(
      !refused.ok &&
        /^the stored answers to requests with idempotency keys have 10\d\d\d bytes, which is the limit$/.test(
          refused.error.message,
        ),
    );
    assert.equal(codeOf(refused), "MK_KEYS_FULL");
    assert.equal(codeOf(a.call("maker.run", [make, 2_000])), "ok");
    assert.match(a.call("maker.run", [make, 2_000], { key: "0" }).value as string, /^1 /);
    test.pass(25 * hour);
    assert.equal(codeOf(a.call("maker.run", [make, 2_000], { key: "more" })), "ok");
  });

  it("stay in memory up to a bound while the disk has no room for them", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], limits);
    test.pass(50);
    a.node.hasRoomForBlocks = false;
    let taken = 0;
    while (taken < 50 && codeOf(a.call("maker.run", [make, 1_000], { key: `${taken}` })) === "ok") taken++;
    assert.equal(taken, 24);
    const refused = a.call("maker.run", [make, 1_000], { key: "more" });
    assert.ok(!refused.ok && / are waiting to be written to disk$/.test(refused.error.message));
    a.node.hasRoomForBlocks = true;
    test.pass(5_000);
    assert.equal(codeOf(a.call("maker.run", [make, 1_000], { key: "more" })), "ok");
    assert.match(a.call("maker.run", [make, 1_000], { key: "0" }).value as string, /^1 /);
  });

  it("share their bound with sessions, and a client that acknowledges what it was told goes on", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], { ...limits, keyMemoryBytes: 20_000 });
    test.pass(50);
    const call = (id: string, number: number): string =>
      codeOf(a.call("maker.run", [make, 1], { session: { id, number, acknowledged: number - 1 } }));
    assert.equal(call("steady", 1), "ok");
    let taken = 0;
    while (taken < 100 && call(`once ${taken}`, 1) === "ok") taken++;
    assert.equal(taken, 26);
    assert.equal(call("once more", 1), "MK_KEYS_FULL");
    for (let i = 2; i < 5; i++) assert.equal(call("steady", i), "ok");
    test.pass(26 * hour);
    assert.equal(a.kernel.state.sessions.size, 0);
    assert.equal(call("once more", 1), "ok");
  });

  it("of a directory in which long ones are still values go into files before anything else is taken", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], limits);
    test.pass(50);
    makeLong(a, 30);
    a.restart();
    const { answers, keys } = a.kernel.state;
    assert.ok(answers!.memoryBytes <= limits.answerMemoryBytes && answers!.files.size > 0);
    assert.equal(
      [...keys.values()].every(({ answer }) => answer !== undefined),
      true,
    );
    assert.equal(a.kernel.heldBack, undefined);
    for (const i of [0, 17, 29])
      assert.equal(
        (a.call("maker.run", [make, 10], { key: `${i}` }).value as string).slice(0, 7),
        `k ${i} zzzzz`.slice(0, 7),
      );
  });

  it("of such a directory do not keep the node from starting when the disk has no room for them", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], limits);
    test.pass(50);
    makeLong(a, 30);
    a.node.hasRoomForBlocks = false;
    a.restart();
    assert.equal(a.kernel.heldBack, undefined);
    assert.ok(a.kernel.state.answers!.memoryBytes > 30 * 2_000);
    a.node.hasRoomForBlocks = true;
    test.pass(2_000);
    assert.ok(a.kernel.state.answers!.memoryBytes <= limits.answerMemoryBytes);
  });

  it("are not mixed up when a key's time ends and it is used again while its file is being written", () => {
    const world = new KernelWorld(() => 0);
    world.diskTakesMs = (_, path) => (path.includes("answers") ? 100_000 : 0);
    const node = world.add("a", {
      app: makerApp() as unknown as AppDefinition,
      dials: [],
      limits: { ...limits, answerMemoryBytes: 1_000, idempotencyKeepMs: 30_000 },
      logged: new LoggedDisk({ segmentBytes: 65_536, firstSegmentBytes: 65_536, sliceBytes: 16_384 }),
    });
    const ask = (): unknown => {
      const number = world.request(node, { service: "maker", method: "run", args: [make, 2_000], key: "again" });
      assert.ok(world.run(20));
      return (node.answers.get(number)![0] as { value: string }).value.slice(0, 2);
    };
    assert.ok(world.run(200));
    assert.equal(ask(), "1 ");
    assert.ok(world.run(65_000));
    assert.equal(ask(), "2 ");
    assert.ok(world.run(50_000));
    assert.equal(ask(), "2 ");
  });

  it("are forgotten at a start if their time was over meanwhile, however many they are", () => {
    const test = new TestWorld();
    const a = test.node("a", makerApp(), [], limits);
    test.pass(50);
    for (let i = 0; i < 10_500; i++) a.ask("maker.run", [make, 1], { key: `${i}` });
    test.pass(100);
    assert.equal(a.kernel.state.keys.size, 10_500);
    a.restart({ downMs: 25 * hour });
    assert.equal(a.kernel.state.keys.size, 0, "50 ms after the start");
  });
});
