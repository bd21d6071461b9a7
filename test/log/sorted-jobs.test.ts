/**
 * Writes and merges of sorted files in a running node: each gets one answer, a file is durable before it, and a failure loses
 * nothing. Method: a real driver and log on a disk in memory, with a kernel that only passes effects on and records inputs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { Driver } from "#maceken/driver/driver.js";
import type { DrivenNode, DriverPorts } from "#maceken/driver/ports.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { writeWholeFile, type Disk } from "#maceken/log/disk/disk.js";
import { listLogFiles } from "#maceken/log/disk/file-names.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { readSortedFile, verifySortedFile } from "./sorted-reading.ts";
import type { TurnLog } from "#maceken/log/writing/turn-log.js";
import type { TestDisk } from "../lib/test-disk.ts";
import { openTurnLog } from "../lib/open-log.ts";
import { directory, entriesOf, idOf, isDamage, keyOf, newDisk, pathOf, put } from "./sorted-harness.ts";

class Rig {
  readonly disk: TestDisk;
  readonly driver: Driver;
  readonly inputs: KernelInput[] = [];
  readonly failures: unknown[] = [];
  log: TurnLog;
  /** The actions after a pause. They run only when a test says so. */
  readonly paused: (() => void)[] = [];
  #effects: KernelEffect[] = [];
  readonly #scheduled: (() => void)[] = [];

  /** The disk has the files 1 and 2. The second deletes the first half of the keys of the first. */
  constructor(disk = newDisk()) {
    this.disk = disk;
    this.log = this.openLog();
    put(disk, 1, entriesOf(0, 300, 1000));
    put(disk, 2, entriesOf(0, 150));
    disk.settle();
    this.driver = new Driver({
      clock: { now: () => 0, readMs: 0 },
      watch: { stepBegins() {} },
      random: () => 0,
      scheduler: {
        nowMs: () => 0,
        pause: (_: number, action: () => void) => this.paused.push(action),
        nextRound: (action: () => void) => this.#scheduled.push(action),
      },
      onFatal: assert.ifError,
    } as unknown as DriverPorts);
    const step = (input: KernelInput): KernelEffect[] => {
      if (input.kind !== "tick") this.inputs.push(input);
      return this.#effects.splice(0);
    };
    const kernel = { view: { options: {}, executed: 0, durable: 0 }, step, continueAfterEnd: () => [] };
    const node = { kernel, log: this.log, sorted: new SortedFiles(disk, directory) };
    this.driver.begin(node as unknown as DrivenNode, [], assert.ifError);
  }

  openLog(): TurnLog {
    const sizes = { segmentBytes: 8192, firstSegmentBytes: 8192 };
    const onFailed = (error: unknown): void => void this.failures.push(error);
    return openTurnLog(this.disk, { directory, salt: 1, ...sizes, onDurable() {}, onFailed }).log;
  }

  perform(...effects: KernelEffect[]): void {
    this.#effects = effects;
    this.driver.step({ kind: "tick" });
  }

  /** Runs one scheduled action, or else completes one operation of the disk. */
  advance(): boolean {
    const action = this.#scheduled.shift();
    action?.();
    return action !== undefined || this.disk.step();
  }

  settle(): void {
    while (this.advance());
  }

  get files(): number[] {
    return listLogFiles(this.disk, directory).sorted.map(({ number }) => number);
  }

  /** Waits for the only answer. */
  result(): unknown {
    this.settle();
    assert.equal(this.inputs.length, 1);
    return (this.inputs.pop() as { result: unknown }).result;
  }
}

const write = (number: number, count: number): KernelEffect => ({
  kind: "writeSorted",
  file: idOf(number),
  entries: entriesOf(0, count, 1000),
});
const merge: KernelEffect = {
  kind: "mergeSorted",
  merge: { files: [idOf(2), idOf(1)], into: idOf(3), dropsTombstones: true },
};
const keep = (last: number, ...needed: number[]): KernelEffect => ({
  kind: "keepSorted",
  last,
  needed: new Set(needed),
});

test("a file is whole after a power loss once it is reported, and a torn one is never taken for whole", () => {
  const rig = new Rig();
  writeWholeFile(rig.disk, pathOf(3), [Uint8Array.of(1, 2, 3)]);
  rig.perform(write(3, 1300));
  let torn = 0;
  while (rig.inputs.length === 0) {
    const { unsynced } = rig.disk;
    if (unsynced.some(({ kind, inode }) => kind === "write" && inode.cache.size > 100_000)) {
      const crashed = rig.disk.crash(({ kind }) => kind !== "write" || { sectors: (sector) => sector % 50 !== 7 });
      assert.throws(() => verifySortedFile(crashed, directory, idOf(3)), isDamage);
      torn++;
    }
    assert.ok(rig.advance());
  }
  assert.ok(torn > 0);
  const crashed = rig.disk.crash(() => false);
  assert.deepEqual(rig.result(), verifySortedFile(crashed, directory, idOf(3)));
});

test("whichever operation of a merge fails, it is answered once, leaves no partial file, and can be repeated", () => {
  for (let failing = 0, isStruck = true; isStruck; failing++) {
    const rig = new Rig();
    const at = rig.disk.operations + failing;
    const code = ["EIO", "ENOSPC", "EMFILE"][failing % 3]!;
    let struck: string | undefined;
    rig.disk.fault = (operation, _, index) => {
      if (index !== at) return null;
      struck = operation;
      return code;
    };
    rig.perform(merge);
    const result = rig.result();
    rig.disk.fault = null;
    isStruck = struck !== undefined;
    assert.equal(result instanceof MaceKenError, isStruck && struck !== "close", struck);
    assert.equal(rig.failures.length, struck === "sync-directory" ? 1 : 0);
    if (result instanceof MaceKenError) {
      assert.deepEqual(rig.files, [1, 2]);
      if (rig.failures.length > 0) continue;
      rig.perform(merge);
      rig.result();
    }
    assert.equal(verifySortedFile(rig.disk, directory, idOf(3)).entries, 150);
  }
});

test("a full disk fails a job with a remedy, and jobs leave room for the log", () => {
  const rig = new Rig();
  const { disk } = rig;
  const { usedBytes } = disk;
  disk.capacityBytes = usedBytes + 130_000;
  rig.perform(merge);
  assert.match((rig.result() as MaceKenError).remedy, /Nothing is lost.* 1 MiB that stay free for the log/);
  assert.equal(disk.usedBytes, usedBytes);
  disk.capacityBytes = Infinity;
  (disk as Disk).freeBytes = () => 12 * 8192;
  rig.perform(merge);
  assert.match((rig.result() as MaceKenError).message, /too little space for merging/);
  rig.perform(write(4, 1));
  rig.result();
  (disk as Disk).freeBytes = () => 7 * 8192;
  rig.perform(write(5, 1));
  assert.match((rig.result() as MaceKenError).message, /too little space for the new file/);
  assert.deepEqual([rig.files, rig.failures], [[1, 2, 4], []]);
});

test("a damaged block of tombstones fails the merge, instead of bringing back what they hide", () => {
  const rig = new Rig();
  rig.disk.flipBit(pathOf(2), 4000);
  rig.perform(merge);
  const error = rig.result() as MaceKenError;
  assert.deepEqual(
    [error.code, (error.details as { sortedFile: number }).sortedFile, rig.files],
    ["MK_LOG_DAMAGED", 2, [1, 2]],
  );
});

test("a log that is closed at any moment of a merge ends it, and the kernel hears of it when the node goes on", () => {
  for (let steps = 0, result: unknown = null; result === null; steps++) {
    const rig = new Rig();
    rig.perform(merge);
    rig.driver.suspend();
    for (let step = 0; step < steps; step++) rig.advance();
    let operationsAtClose = -1;
    rig.log.close(() => {
      operationsAtClose = rig.disk.operations;
    });
    rig.settle();
    assert.deepEqual([rig.disk.operations, rig.inputs], [operationsAtClose, []]);
    rig.driver.resume(rig.openLog());
    result = rig.result();
    assert.deepEqual(rig.files, result === null ? [1, 2] : [1, 2, 3]);
    rig.perform(write(4, 2));
    assert.deepEqual(rig.result(), verifySortedFile(rig.disk, directory, idOf(4)));
  }
  const closed = new Rig();
  closed.log.close();
  closed.perform(write(3, 1), keep(9));
  assert.deepEqual([closed.result(), closed.files], [null, [1, 2]]);
});

test("files are removed only when no merge, prefetch or other process reads them, and a number can be used again", () => {
  const rig = new Rig();
  rig.perform(merge, keep(3));
  assert.deepEqual(rig.files, [1, 2]);
  rig.result();
  assert.deepEqual(rig.files, [3]);
  rig.perform({ kind: "prefetch", files: [idOf(3)], reads: [keyOf(200)] }, keep(3));
  assert.deepEqual(rig.files, [3]);
  rig.settle();
  assert.deepEqual([rig.inputs.splice(0), rig.files], [[{ kind: "prefetched" }], []]);
  for (const number of [4, 5, 6]) put(rig.disk, number, []);
  rig.driver.keepsSegments = true;
  rig.perform(keep(Infinity, 4), write(5, 2));
  rig.result();
  assert.deepEqual(rig.files, [4, 5, 6]);
  rig.driver.keepsSegments = false;
  assert.deepEqual(rig.files, [4, 5]);
  assert.deepEqual([...readSortedFile(rig.disk, directory, idOf(5))], entriesOf(0, 2, 1000));
});

test("a long merge pauses between its slices, and a new file does not wait for that", () => {
  const rig = new Rig();
  put(rig.disk, 4, entriesOf(0, 80_000));
  rig.perform({ kind: "mergeSorted", merge: { files: [idOf(4), idOf(1)], into: idOf(5), dropsTombstones: true } });
  rig.settle();
  assert.deepEqual([rig.inputs.length, rig.paused.length], [0, 1]);
  rig.perform(write(6, 1));
  assert.deepEqual(rig.result(), verifySortedFile(rig.disk, directory, idOf(6)));
  while (rig.paused.length > 0) rig.paused.pop()!();
  assert.deepEqual(rig.result(), verifySortedFile(rig.disk, directory, idOf(5)));
});

test("on a disk whose commits are in order, all jobs together keep little ahead of the log", () => {
  const rig = new Rig(Object.assign(newDisk(), { isInOrder: true }));
  rig.perform(write(4, 700), write(5, 700), merge);
  do {
    const unsyncedBytes = rig.disk.unsynced.reduce(
      (sum, each) => sum + (each.kind === "write" ? each.bytes.length : 0),
      0,
    );
    assert.ok(unsyncedBytes < 400 * 1024, String(unsyncedBytes));
  } while (rig.advance());
  assert.deepEqual([rig.inputs.length, rig.files], [3, [1, 2, 3, 4, 5]]);
});
