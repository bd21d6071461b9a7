/**
 * Goal: the guard begins snapshots, refuses requests and pauses work at the right moments, says why, and ends each of these
 * by itself. Method: a heap of 128 MiB, a clock and a driver that are made by hand.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { MemoryGuard } from "#maceken/driver/memory-guard.js";
import { enoughMemory } from "#maceken/kernel/contract/kernel-options.js";
import { memoryLimits } from "#maceken/node/process/memory-limits.js";

const mebibyte = 1024 * 1024;
const programSize = 16;

/** All sizes are in MiB. */
class Guarded {
  live = programSize;
  garbage = 0;
  growth = 0;
  freeInPages = 0;
  /** The part of what turns have added that is gaps. */
  gaps = 0;
  collections = 0;
  cachedCount = 0;
  isPretenuring = true;
  collectionMs = 0;
  sweepFailure: MaceKenError | undefined;
  readonly sweeper = { sleptCount: 0, hasMeasuredKeys: false };
  readonly notes: string[] = [];
  readonly guard: MemoryGuard;
  readonly #memory: any = { verdict: enoughMemory, addedBytes: 0, tableBytes: 0, snapshot: undefined };
  #snapshot: { done: () => void; addedBytes: number } | undefined;
  #nowMs = 0;
  #actions: { atMs: number; action: () => void }[] = [];

  constructor({ isDurable = true, loaded = 0, transient = 0, budget = undefined as number | undefined } = {}) {
    const after = (ms: number, action: () => void): object => ({
      at: this.#actions.push({ atMs: this.#nowMs + ms, action }),
    });
    this.guard = new MemoryGuard({
      engine: {
        usedBytes: () => (this.live + this.garbage) * mebibyte,
        programBytes: () => this.live * mebibyte,
        freeInPagesBytes: () => this.freeInPages * mebibyte,
        allowNearlyFull: () => {},
        externalBytes: () => 0,
        stopPretenuring: () => (this.isPretenuring = false),
        collectYoung: () => {},
        collectAll: () => {
          this.garbage = 0;
          this.collections++;
          this.#nowMs += this.collectionMs;
        },
      },
      limits: memoryLimits(128 * mebibyte),
      budgetBytes: budget && budget * mebibyte,
      scheduler: {
        nowMs: () => this.#nowMs,
        after,
        nextRound: (action) => after(0, action),
        pause: after,
        cancel() {},
      },
      driver: {
        step: (input: any) => (this.#memory.verdict = input.verdict),
        snapshot: (done) => (this.#snapshot = { done, addedBytes: this.#memory.addedBytes }),
      },
      isDurable,
      kernel: () => ({
        sleep: this.sweepFailure || budget ? ({ sweeper: this.sweeper } as any) : undefined,
        keys: {
          cachedCount: this.cachedCount,
          asleep: { failures: { last: new Map([["sweep", this.sweepFailure]]) } },
        } as any,
        memory: this.#memory,
        heap: { growthBytes: this.growth * mebibyte, patchGapBytes: this.gaps * mebibyte } as any,
      }),
      onNote: ({ message }) => this.notes.push(message),
    });
    if (loaded > 0) {
      this.live = loaded;
      this.guard.loaded(transient * mebibyte);
    }
    this.guard.begin();
  }

  /** What the kernel has been told. */
  get state(): "runs" | "waits" | "refuses" | "stands" {
    const { shortage, isPaused } = this.#memory.verdict;
    if (shortage === undefined) return isPaused ? "waits" : "runs";
    return isPaused ? "stands" : "refuses";
  }

  get isSnapshotting(): boolean {
    return this.#snapshot !== undefined;
  }

  /** Runs turns that each add `size` to the log and `kept` to the heap, as long as `goesOn`. Returns how many ran. */
  turns(size: number, kept: number, goesOn: () => boolean): number {
    let count = 0;
    for (; goesOn() && count < 1000; count++) {
      this.#memory.addedBytes += size * mebibyte;
      this.live += kept;
      this.#memory.verdict = this.guard.check();
      this.pass(0);
    }
    return count;
  }

  /** `size`: undefined if it has failed. */
  endSnapshot(size: number | undefined): void {
    const { done, addedBytes } = this.#snapshot!;
    this.#snapshot = undefined;
    if (size !== undefined) this.#memory.snapshot = { loadBytes: size * mebibyte, addedBytes };
    done();
    this.pass(0);
  }

  pass(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (;;) {
      this.#actions.sort((a, b) => a.atMs - b.atMs);
      if (this.#actions[0]!.atMs > endMs) break;
      const { atMs, action } = this.#actions.shift()!;
      this.#nowMs = atMs;
      action();
    }
    this.#nowMs = endMs;
  }
}

test("a growing state has requests refused first, and then all work paused, well before the heap is full", () => {
  const node = new Guarded({ isDurable: false });
  node.turns(1, 1, () => node.state === "runs");
  assert.deepEqual([node.state, node.live], ["refuses", 101]);
  node.turns(1, 1, () => node.state === "refuses");
  assert.deepEqual([node.state, node.live, node.collections, node.isSnapshotting], ["stands", 109, 2, false]);
  assert.equal(node.notes.length, 2);
  assert.match(node.notes[1]!, /109 of 128 MiB .* effects wait too; start the node with a larger --max-old-space-size/);
  node.live = 90;
  node.pass(6_000);
  assert.equal(node.state, "refuses");
  node.live = 80;
  node.pass(6_000);
  assert.equal(node.state, "runs");
  assert.match(node.notes.at(-1)!, /enough memory again/);
});

test("requests are accepted again just below the limit, once no more memory is being freed", () => {
  const node = new Guarded({ isDurable: false });
  node.turns(1, 1, () => node.state === "runs");
  node.pass(60_000);
  assert.equal(node.state, "refuses");
  for (const live of [95, 93, 90]) {
    node.live = live;
    node.pass(5_000);
    assert.equal(node.state, "refuses");
  }
  node.pass(5_000);
  assert.equal(node.state, "runs");
});

test("a refusal ends soon after memory is free, even if collections are slow", () => {
  const node = new Guarded({ isDurable: false });
  node.collectionMs = 2_000;
  node.turns(1, 1, () => node.state === "runs");
  node.pass(10_000);
  assert.equal(node.state, "refuses");
  node.live = 40;
  node.pass(20_000);
  assert.equal(node.state, "runs");
});

test("a pause ends soon after memory is free, even if collections are slow", () => {
  const node = new Guarded({ isDurable: false });
  node.collectionMs = 1_000;
  node.turns(1, 1, () => node.state === "runs");
  node.pass(10_000);
  node.turns(1, 1, () => node.state === "refuses");
  assert.equal(node.state, "stands");
  node.live = 40;
  node.pass(7_000);
  assert.equal(node.state, "runs");
});

test("if keys cannot move to disk, a refusal names that as its cause, and not the size of the heap", () => {
  const node = new Guarded({ isDurable: false });
  node.sweepFailure = new MaceKenError("MK_LOG_WRITE_FAILED", "the disk is full");
  node.turns(1, 1, () => node.state === "runs");
  assert.match(node.notes[0]!, /^requests are refused .* idle keys cannot move to disk: the disk is full$/);
});

test("garbage causes no refusal, and memory that fills without turns does", () => {
  const node = new Guarded();
  node.garbage = 105;
  node.pass(1_000);
  assert.deepEqual([node.state, node.collections], ["runs", 1]);
  node.live = 102;
  node.pass(200);
  assert.equal(node.state, "refuses");
});

test("large turns, and a collection that is about to double, stop the node earlier", () => {
  const large = new Guarded({ isDurable: false });
  large.turns(15, 15, () => large.state !== "stands");
  assert.equal(large.live, 106);
  const doubling = new Guarded({ isDurable: false });
  doubling.live = 45;
  doubling.growth = 56;
  doubling.pass(200);
  assert.equal(doubling.state, "runs");
  doubling.live = 72;
  doubling.pass(200);
  assert.equal(doubling.state, "stands");
  assert.match(doubling.notes[0]!, /a large collection needs the rest to grow/);
});

test("an allocation may use most of the margin, garbage never prevents it, and refusals force few collections", () => {
  const node = new Guarded({ isDurable: false });
  node.live = 60;
  node.garbage = 30;
  assert.deepEqual([node.guard.hasRoomFor(56 * mebibyte), node.collections], [true, 1]);
  for (let i = 0; i < 10; i++) assert.equal(node.guard.hasRoomFor(64 * mebibyte), false);
  assert.deepEqual([node.state, node.collections], ["runs", 2]);
});

test("free memory in the engine's pages counts as used only while turns make objects that leave such gaps", () => {
  const node = new Guarded({ isDurable: false });
  node.live = 75;
  node.freeInPages = 30;
  node.turns(3, 0, () => node.state === "runs");
  assert.equal(node.state, "runs");
  const count = node.turns(3, 0, () => node.state === "runs" && ++node.gaps > 0);
  assert.deepEqual([node.state, count], ["refuses", 1]);
});

test("turns that only replace data cause a snapshot, and wait for it before a start would be too large", () => {
  const node = new Guarded();
  assert.equal(
    node.turns(1, 0, () => !node.isSnapshotting),
    49,
  );
  assert.equal(
    node.turns(1, 0, () => node.state === "runs"),
    48,
  );
  assert.equal(node.state, "waits");
  assert.match(node.notes[0]!, /turns wait for a snapshot/);
  node.endSnapshot(1);
  assert.equal(node.state, "runs");
});

test("while no snapshot can be written, requests wait for ten seconds and are then refused; the guard tries again", () => {
  const node = new Guarded();
  node.turns(1, 0, () => node.state === "runs");
  for (const expected of ["waits", "refused"]) {
    node.endSnapshot(undefined);
    assert.equal(node.isSnapshotting, false);
    node.pass(6_000);
    assert.equal(node.isSnapshotting, true);
    assert.equal(node.state, expected === "waits" ? "waits" : "stands");
  }
  assert.match(node.notes.at(-1)!, /no snapshot can be written/);
  node.endSnapshot(1);
  assert.equal(node.state, "runs");
});

test("a state that is small in memory and too large for a start has requests refused, until it has shrunk", () => {
  const node = new Guarded();
  node.turns(1, 0, () => node.state === "runs");
  node.endSnapshot(49);
  node.endSnapshot(90);
  assert.equal(node.state, "refuses");
  assert.match(node.notes.at(-1)!, /a start would need 106 of 128 MiB/);
  node.pass(60_000);
  assert.equal(node.isSnapshotting, false, "nothing has changed");
  node.turns(0.001, 0, () => !node.isSnapshotting);
  node.endSnapshot(20);
  assert.equal(node.state, "runs");
});

test("a start that has filled the heap runs no turn: with garbage until a snapshot is written, with state not at all", () => {
  const withGarbage = new Guarded({ loaded: 60 });
  assert.equal(withGarbage.state, "runs");
  const node = new Guarded({ loaded: 116 });
  assert.equal(node.state, "stands");
  node.live = 20;
  node.pass(6_000);
  assert.equal(node.state, "waits");
  node.endSnapshot(4);
  assert.equal(node.state, "runs");
});

test("with a budget, a snapshot follows each log of its size, or of the size of a larger state", () => {
  const node = new Guarded({ budget: 4 });
  assert.equal(
    node.turns(1, 0, () => !node.isSnapshotting),
    4,
  );
  node.endSnapshot(10);
  assert.equal(
    node.turns(1, 0, () => !node.isSnapshotting),
    10,
  );
  assert.equal(node.state, "runs");
});

test("a start that has loaded more than its budget takes a snapshot after the first sweep, and says so", () => {
  const node = new Guarded({ budget: 4, loaded: 60 });
  node.pass(1_000);
  assert.deepEqual([node.guard.isOverBudget, node.isSnapshotting], [true, false]);
  node.sweeper.hasMeasuredKeys = true;
  node.pass(1_000);
  node.endSnapshot(2);
  assert.equal(node.guard.isOverBudget, false);
  assert.match(node.notes.join(), /a start now needs about 18 MiB/);
});

test("pretenuring ends only when many keys are cached", () => {
  const node = new Guarded({ budget: 32 });
  for (const count of [0, 10, 1_000]) {
    node.cachedCount = count;
    node.pass(1_000);
    assert.equal(node.isPretenuring, count < 1_000);
  }
});

test("a table that a start could not make at the end of the log waits for a snapshot", () => {
  const node = new Guarded({ loaded: 70 });
  assert.equal(node.guard.startHasRoomFor(48 * mebibyte), true);
  assert.equal(node.guard.startHasRoomFor(56 * mebibyte), false);
  node.pass(200);
  assert.deepEqual([node.state, node.isSnapshotting, node.guard.pausesForGrowth], ["waits", true, true]);
  // Other turns go on while no snapshot can be written.
  node.endSnapshot(undefined);
  assert.equal(node.guard.startHasRoomFor(56 * mebibyte), false);
  assert.deepEqual([node.state, node.guard.pausesForGrowth], ["runs", false]);
  node.pass(6_000);
  node.endSnapshot(54);
  assert.deepEqual([node.state, node.guard.startHasRoomFor(56 * mebibyte)], ["runs", true]);
});

test("after a start, the log leaves room for what the largest collection needs for a moment", () => {
  const turnsUntilWait = (transient: number): number => {
    const node = new Guarded({ loaded: 70, transient });
    return node.turns(1, 0, () => node.state === "runs");
  };
  assert.equal(turnsUntilWait(0) - turnsUntilWait(28), 28);
});

test("garbage is collected before a large allocation only if that might not fit", () => {
  const node = new Guarded();
  node.garbage = 70;
  node.guard.makeRoom(30 * mebibyte);
  assert.equal(node.collections, 0);
  node.guard.makeRoom(40 * mebibyte);
  assert.equal(node.collections, 1);
});
