/**
 * Goal: what a machine runs out of, space or file descriptors, holds the log up and does not end it, and nothing durable is lost by it: while it
 * runs, while it starts, and when it dies in the middle (faults 8, 15). Method: the simulated disk, full now and then, with and without
 * file systems that write anew instead of over what is there.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MaceKenError } from "#maceken/base/error.js";
import { SpaceWatch } from "#maceken/driver/space-watch.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { openTurnLog } from "../lib/open-log.ts";
import { alwaysAsynchronous, alwaysBlocking } from "#maceken/log/writing/sync-policy.js";
import { verifyLog } from "#maceken/log/reading/verify.js";
import { SimulatedCrash } from "#maceken/sim/machines/memory-disk.js";
import { TestDisk } from "../lib/test-disk.ts";
import { directory, effort, generator, smallSegments, TestNode, testSeed } from "./harness.ts";

function newDisk(copiesOnWrite = false): TestDisk {
  const disk = new TestDisk();
  disk.copiesOnWrite = copiesOnWrite;
  disk.makeDirectory(directory);
  return disk;
}

function work(node: TestNode, disk: TestDisk, turns: number, filler = 20): void {
  for (let i = 0; i < turns; i++) {
    node.append(filler);
    node.log.flush();
    disk.settle();
  }
}

test("F08: a turn that finds no space after all waits, and is durable once there is some", () => {
  for (const copiesOnWrite of [false, true]) {
    for (const syncPolicy of [alwaysAsynchronous, alwaysBlocking]) {
      const disk = newDisk(copiesOnWrite);
      const node = new TestNode(disk, undefined, { syncPolicy });
      work(node, disk, 1);
      disk.capacityBytes = disk.usedBytes + 100;
      work(node, disk, 29, 100);
      assert.deepEqual([node.failure, node.log.reserved, node.log.reserveErrorCode], [null, false, "ENOSPC"]);
      const { durable } = node.truth;
      assert.ok(durable < 30);
      for (const after of [disk.restart(), disk.crash(() => false), disk.crash(() => true)]) {
        after.capacityBytes = Infinity;
        new TestNode(after, node.truth.copy());
      }
      node.log.tryReserve();
      disk.settle();
      assert.equal(node.truth.durable, durable, "there is still none");
      disk.capacityBytes = Infinity;
      node.log.tryReserve();
      disk.settle();
      assert.equal(node.truth.durable, 30);
      assert.equal(node.log.reserved, true);
      assert.deepEqual(node.reservedChanges, [false, true]);
      work(node, disk, 30);
      assert.equal(
        new TestNode(
          disk.crash(() => false),
          node.truth.copy(),
        ).recovered,
        60,
      );
    }
  }
});

test("F08: a start that can write nothing fails with the cause, and does not wait for ever", () => {
  const disk = newDisk();
  const node = new TestNode(disk);
  disk.capacityBytes = disk.usedBytes;
  work(node, disk, 1, 2000);
  assert.deepEqual(
    [node.failure?.code, (node.failure?.details as { code: string }).code],
    ["MK_LOG_WRITE_FAILED", "ENOSPC"],
  );
});

test("a group of which a part was written is written over there, also when it has grown beyond its segment", () => {
  const disk = newDisk(true);
  const { log } = openTurnLog(disk, { directory, ...smallSegments, onDurable: () => {}, onFailed: assert.fail });
  log.append(Uint8Array.of(1), 1);
  log.flush();
  disk.settle();
  // What ends in zeros is whole on disk before its end was written, because the segment was filled with them.
  log.append(new Uint8Array(200), 2);
  disk.capacityBytes = disk.usedBytes + 60;
  log.flush();
  assert.equal(log.reserved, false);
  log.append(new Uint8Array(900).fill(7), 3);
  disk.capacityBytes = Infinity;
  log.tryReserve();
  disk.settle();
  assert.equal(log.durableTurn, 3);
  for (const after of [disk.restart(), disk.crash(() => false), disk.crash(() => true)]) {
    assert.equal(verifyLog(after, directory, smallSegments.salt).problem, null);
    const options = { directory, ...smallSegments, onDurable: () => {}, onFailed: assert.fail };
    assert.equal(openTurnLog(after, options).lastTurn, 3);
  }
});

test("F08, F15: runs on a disk that is full now and then, each ended by a crash: nothing durable is lost, no run ends by itself", () => {
  const seed = testSeed("full disks");
  const random = generator(seed);
  let waited = 0;
  for (let trial = 0; trial < 60 * effort; trial++) {
    let disk = newDisk(random() < 0.5);
    let truth: TestNode["truth"] | undefined;
    for (let run = 0; run < 4; run++) {
      disk.capacityBytes = Infinity;
      const node = new TestNode(disk, truth, { syncPolicy: random() < 0.5 ? alwaysAsynchronous : alwaysBlocking });
      truth = node.truth;
      work(node, disk, 1);
      let snapshotUnderWay = false;
      for (let i = 0; i < 60; i++) {
        const what = random();
        if (what < 0.1) disk.capacityBytes = disk.usedBytes + Math.floor(random() * 1500);
        else if (what < 0.2) disk.capacityBytes = Infinity;
        else if (what < 0.3) node.log.tryReserve();
        else if (what < 0.35 && !snapshotUnderWay) {
          snapshotUnderWay = true;
          node.snapshot(() => (snapshotUnderWay = false));
        } else if (what < 0.5) disk.step();
        else if (what < 0.6) disk.settle();
        else {
          node.append(Math.floor(random() * 300));
          node.log.flush();
        }
        if (!node.log.reserved) waited++;
        assert.equal(node.failure, null, `seed ${seed}, trial ${trial}`);
      }
      disk = random() < 0.3 ? disk.restart() : disk.crash(() => random() < 0.5);
    }
  }
  assert.ok(waited > 500, `${waited} steps without room`);
});

test("where overwriting takes new space the log holds back while a few segments' worth is left, and not elsewhere", () => {
  const spare = (segments: number): number => segments * smallSegments.segmentBytes;
  for (const copiesOnWrite of [true, false]) {
    const disk = newDisk(copiesOnWrite);
    disk.capacityBytes = 1e6;
    const node = new TestNode(disk);
    disk.settle();
    assert.equal(node.log.mayLoseRoom, copiesOnWrite);
    const leave = (segments: number): boolean => {
      disk.capacityBytes = disk.usedBytes + spare(segments);
      node.log.tryReserve();
      return node.log.reserved;
    };
    assert.deepEqual(
      [leave(4), leave(3.9), leave(4.5), leave(5)],
      copiesOnWrite ? [true, false, false, true] : [true, true, true, true],
    );
    leave(3.9);
    work(node, disk, 10);
    assert.equal(node.truth.durable, 10, "what is under way still finds room");
  }
});

test("F08: a node can be started on the disk that held it back, however full, and goes on when there is space", () => {
  for (const copiesOnWrite of [false, true]) {
    const disk = newDisk(copiesOnWrite);
    const node = new TestNode(disk);
    disk.settle();
    work(node, disk, 3);
    // What no recovery reads takes space too: a snapshot that was not finished, a block that none names.
    node.log.beginSnapshot(3).write(new Uint8Array(700));
    node.log.blocks.write(1, new Uint8Array(300));
    disk.settle();
    disk.capacityBytes = disk.usedBytes;
    node.log.tryReserve();
    let { truth } = node;
    let again = disk.restart();
    let heldBack = 0;
    for (let run = 0; run < 8; run++) {
      const next = new TestNode(again, truth);
      again.settle();
      work(next, again, 1);
      assert.equal(next.failure, null);
      assert.equal(next.truth.durable, 4 + run, "there is room for the little that a start has to write");
      if (!next.log.reserved) heldBack++;
      truth = next.truth;
      again = run % 2 === 0 ? again.restart() : again.crash(() => false);
    }
    assert.ok(heldBack >= 5, `${heldBack} of 8 were held back, and alive`);
    again.capacityBytes = Infinity;
    const last = new TestNode(again, truth);
    again.settle();
    assert.equal(last.log.reserved, true);
    work(last, again, 20);
  }
});

test("F08: a start on a full disk that dies before any of its operations changes nothing for the next one", () => {
  const disk = newDisk();
  const node = new TestNode(disk);
  disk.settle();
  work(node, disk, 25);
  node.log.beginSnapshot(25).write(new Uint8Array(300));
  node.log.blocks.write(1, new Uint8Array(300));
  node.append();
  node.log.flush(false);
  const full = disk.restart();
  full.capacityBytes = full.usedBytes + 10;
  const start = (on: TestDisk): void => void new TestNode(on, node.truth.copy()).log.close();
  const rehearsal = full.restart();
  start(rehearsal);
  assert.ok(rehearsal.usedBytes < full.usedBytes, "it made room for itself");
  for (let at = 0; at < rehearsal.operations; at++) {
    const dying = full.restart();
    dying.fault = (_, __, index) => (index === at ? "crash" : null);
    assert.throws(() => start(dying), SimulatedCrash);
    for (const after of [dying.restart(), dying.crash(() => false), dying.crash(() => true)]) {
      const next = new TestNode(after, node.truth.copy());
      after.capacityBytes = Infinity;
      next.log.tryReserve();
      work(next, after, 5);
      assert.equal(next.failure, null);
    }
  }
});

test("F15: without file descriptors the log holds back, says so, and goes on when there are some", () => {
  const disk = newDisk();
  const notes: Note[] = [];
  const timers: (() => void)[] = [];
  const space = new SpaceWatch(
    {
      after: (_, action) => timers.push(action) && action,
      cancel: (timer) =>
        void (timers.includes(timer as () => void) && timers.splice(timers.indexOf(timer as () => void), 1)),
    } as ConstructorParameters<typeof SpaceWatch>[0],
    (note) => notes.push(note),
  );
  const node = new TestNode(disk, undefined, { onReserved: (reserved) => space.reserved(reserved) });
  space.log = node.log;
  disk.settle();
  assert.deepEqual([notes, timers.length], [[], 0]);
  disk.fault = (operation) => (operation === "create" || operation === "open" ? "EMFILE" : null);
  work(node, disk, 60);
  assert.equal(node.failure, null);
  assert.equal(node.log.unavailableReason, "the process has no file descriptors left for the log");
  assert.deepEqual(
    notes.map(({ level, code, message }) => [level, code, message]),
    [
      [
        "warn",
        "MK_HELD_BACK",
        "the process has no file descriptors left for the log (EMFILE); requests are refused (503) until that changes",
      ],
    ],
  );
  assert.equal(node.log.blocks.write(1, new Uint8Array(10)), false, "the messages stay in memory");
  let ended: MaceKenError | null = null;
  node.snapshot((error) => (ended = error));
  assert.equal((ended as MaceKenError | null)?.code, "MK_LOG_WRITE_FAILED");
  assert.match((ended as MaceKenError | null)!.remedy, /no file descriptors left: raise its limit/);
  disk.fault = null;
  assert.equal(timers.length, 1);
  timers.shift()!();
  disk.settle();
  assert.deepEqual([node.truth.durable, node.log.reserved, timers.length], [60, true, 0]);
  assert.equal(notes.at(-1)!.message, "the log can grow again; requests are accepted");
});

test("F08: no space at the sync of a snapshot ends the snapshot; at that of a block, the block is written anew", () => {
  const disk = newDisk();
  const node = new TestNode(disk);
  disk.settle();
  work(node, disk, 2);
  const failing = (what: string) => {
    disk.fault = (operation, path) => (operation === "sync" && path.includes(what) ? "ENOSPC" : null);
  };
  const outcomes: (string | null)[] = [];
  failing("snapshot-");
  node.snapshot((error) => outcomes.push(error?.code ?? null));
  disk.settle();
  assert.deepEqual([outcomes, node.failure], [["MK_LOG_SYNC_FAILED"], null]);

  failing("outbox-");
  const content = new Uint8Array(500).fill(5);
  assert.equal(node.log.blocks.write(1, content), true);
  assert.equal(node.log.blocks.write(2, content), true);
  disk.settle();
  assert.deepEqual([node.log.reserved, node.log.reserveErrorCode], [false, "ENOSPC"]);
  node.log.blocks.drop(2);
  const writer = node.log.beginSnapshot(2);
  writer.write(new Uint8Array(8));
  writer.finish(new Set([1]), (error) => outcomes.push(error?.code ?? null));
  node.log.tryReserve();
  disk.settle();
  assert.equal(outcomes.length, 1, "the snapshot waits for its block");
  disk.fault = null;
  node.log.tryReserve();
  disk.settle();
  assert.deepEqual([outcomes[1], node.log.reserved], [null, true]);
  const after = disk.crash(() => false);
  assert.equal(verifyLog(after, directory, smallSegments.salt).problem, null, "the block is on the disk, and whole");
  assert.deepEqual(after.contents(`${directory}/outbox-0000000001`).subarray(24), content);
});
