/**
 * Goal: turns that a snapshot has replaced can be read for as long as their space allows, and never wrongly. Method: a log with small
 * segments on a simulated disk; what can be read is compared with what was appended.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sizeOfFile } from "#maceken/log/disk/disk.js";
import { KeptForArchive } from "#maceken/log/disk/kept-for-archive.js";
import { followFrom } from "#maceken/log/reading/history-start.js";
import { groupsOf } from "#maceken/log/reading/verify.js";
import type { TurnLogOptions } from "#maceken/log/writing/turn-log-options.js";
import { TestDisk } from "../lib/test-disk.ts";
import { decodeTurn, directory, smallSegments, TestNode, Truth } from "./harness.ts";

const mebibyte = 2 ** 20;

class Run {
  readonly disk = new TestDisk();
  node!: TestNode;

  constructor(options: Partial<TurnLogOptions>) {
    this.disk.makeDirectory(directory);
    this.start(options);
  }

  start(options: Partial<TurnLogOptions>): void {
    this.node?.log.close();
    this.disk.settle();
    this.node = new TestNode(this.disk, this.node?.truth ?? new Truth(), options);
    this.disk.settle();
  }

  /** In each round twenty turns, and then a snapshot. */
  work(rounds: number, filler = 60): void {
    for (let turn = 1; turn <= rounds * 20; turn++) {
      this.node.append(filler);
      this.node.log.flush();
      if (turn % 20 === 0) this.node.snapshot();
      this.disk.settle();
    }
  }

  /** The first turn that can be read. All later ones must follow. */
  first(wanted = 0): number {
    const log = followFrom(this.disk, directory, smallSegments.salt, wanted);
    let turn = log.snapshotTurn;
    for (const { bytes } of log.entries()) assert.equal(decodeTurn(bytes).turn, ++turn);
    assert.equal(turn, this.node.truth.writers.length);
    return log.snapshotTurn + 1;
  }

  files(prefix = "past-"): string[] {
    return this.disk.list(directory).filter((name) => name.startsWith(prefix));
  }

  bytes(prefix = "past-"): number {
    return this.files(prefix).reduce((sum, name) => sum + sizeOfFile(this.disk, `${directory}/${name}`), 0);
  }
}

test("all turns outlive snapshots and restarts, and reading begins at the nearest snapshot", () => {
  const run = new Run({ history: "unused" });
  for (let i = 0; i < 3; i++) {
    run.work(3);
    run.start({ history: "unused" });
  }
  assert.deepEqual([run.first(), run.first(65), run.first(Infinity)], [1, 61, 181]);
});

test("the oldest turns go when the quota is used up, and all with a quota of 0", () => {
  const run = new Run({ history: mebibyte });
  run.work(15);
  assert.ok(run.first() > 1 && run.first() < 280, `${run.first()}`);
  assert.ok(run.files().length <= 16);
  run.start({});
  assert.notDeepEqual(run.files(), [], "a command that opens the log leaves them");
  run.start({ history: 0 });
  assert.deepEqual([run.files(), run.first()], [[], 301]);
});

test("many snapshots with few turns between them do not push the turns out", () => {
  const run = new Run({ history: mebibyte });
  run.work(1);
  for (let i = 0; i < 100; i++) {
    run.node.snapshot();
    run.disk.settle();
  }
  assert.equal(run.first(), 1);
});

test("without a quota, all files stay within the bound of a log without history", () => {
  const options = { history: "unused", segmentBytes: mebibyte, sliceBytes: mebibyte } as const;
  const run = new Run(options);
  for (let i = 0; i < 16; i++) {
    run.work(1, 200_000);
    assert.ok(run.bytes("") <= (48 + 6) * mebibyte);
  }
  assert.ok(run.bytes() > 32 * mebibyte && run.first() > 1);
});

test("turns before a gap are not shown, such as one that an older version has left", () => {
  const run = new Run({ history: "unused" });
  run.work(3);
  run.start({});
  run.work(3);
  run.start({ history: "unused" });
  run.work(2);
  assert.equal(run.first(), 121);
});

test("what an archive still needs is history too, before and after it has read it", () => {
  const archive = new KeptForArchive();
  const run = new Run({ history: "unused", archive });
  run.work(4);
  assert.deepEqual([run.files(), run.first()], [[], 1]);
  archive.reached({ ...archive.progress, group: 1_000, files: 1_000 });
  assert.deepEqual([run.files("snapshot-").length, run.first()], [1, 1]);
});

test("history gives way when the disk is full", () => {
  const run = new Run({ history: "unused" });
  run.work(10);
  run.disk.capacityBytes = run.bytes("");
  for (let i = 0; i < 3; i++) {
    run.work(1);
    run.node.log.tryReserve();
    run.disk.settle();
  }
  assert.deepEqual([run.node.failure, run.node.log.reserved, run.node.truth.durable], [null, true, 260]);
  assert.ok(run.first() > 180);
});

/** Reads the first turn, and lets the node replace the whole log before it reads on. Returns the turns that were read. */
function readAcrossSnapshots(run: Run, wanted: number): number[] {
  run.work(1);
  for (let i = 0; i < 40; i++) {
    run.node.append(60);
    run.node.log.flush();
    run.disk.settle();
  }
  const turns: number[] = [];
  for (const { bytes } of followFrom(run.disk, directory, smallSegments.salt, wanted).entries()) {
    if (turns.length === 0) run.work(3);
    turns.push(decodeTurn(bytes).turn);
  }
  return turns;
}

for (const [wanted, first] of [
  [0, 1],
  [Infinity, 21],
] as const) {
  test(`a reader from turn ${first} follows segments that become history while it reads`, () => {
    const turns = readAcrossSnapshots(new Run({ history: "unused" }), wanted);
    assert.deepEqual(
      turns,
      Array.from({ length: 121 - first }, (_, i) => first + i),
    );
  });
}

test("a reader whose segments are freed fails, and does not end early", () => {
  assert.throws(() => readAcrossSnapshots(new Run({ history: 0 }), Infinity), { code: "MK_LOG_READ_FAILED" });
});

test("a listing of groups goes on behind the segments that are freed while it runs", () => {
  const run = new Run({ history: 0 });
  for (let i = 0; i < 40; i++) {
    run.node.append(60);
    run.node.log.flush();
    run.disk.settle();
  }
  const turns: number[] = [];
  for (const { lastTurn, mark } of groupsOf(run.disk, directory, smallSegments.salt)) {
    if (turns.length === 0) run.work(1);
    if (!mark) turns.push(lastTurn);
  }
  assert.deepEqual([turns[0], turns.at(-1), new Set(turns).size], [1, 60, turns.length]);
});
