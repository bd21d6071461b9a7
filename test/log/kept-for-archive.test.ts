/**
 * Goal: an archive beside a log can read all of it, however late, while segments are replaced and used again; and what is kept for it is bounded.
 * Method: a writer in memory that takes snapshots at any time, and a reader that comes now and then.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeptForArchive } from "#maceken/log/disk/kept-for-archive.js";
import { LogFollower } from "#maceken/log/reading/log-follower.js";
import { TestDisk } from "../lib/test-disk.ts";
import { codeOf, directory, effort, generator, smallSegments, TestNode, testSeed } from "./harness.ts";

function begin(hold: KeptForArchive): { readonly disk: TestDisk; readonly node: TestNode } {
  const disk = new TestDisk();
  disk.makeDirectory(directory);
  disk.syncDirectoryNow("");
  return { disk, node: new TestNode(disk, undefined, { archive: hold }) };
}

function write(disk: TestDisk, node: TestNode, turns: number): void {
  for (let i = 0; i < turns; i++) {
    node.append(90);
    node.log.flush();
    disk.settle();
  }
}

const progress = { turn: 0, waitingSinceMs: null, trouble: null };

test("a reader gets every group, though snapshots replace the segments, also after crashes", () => {
  const random = generator(testSeed("archive hold"));
  for (let round = 0; round < 6 * effort; round++) {
    const hold = new KeptForArchive();
    let { disk, node } = begin(hold);
    let log = new LogFollower(disk, directory, smallSegments.salt, 0);
    let group = 0;
    for (let i = 0; i < 40; i++) {
      write(disk, node, Math.floor(random() * 8));
      if (random() < 0.3) {
        node.snapshot();
        disk.settle();
      }
      if (random() < 0.1) {
        disk = disk.crash(() => false);
        node = new TestNode(disk, node.truth, { archive: hold });
        log = new LogFollower(disk, directory, smallSegments.salt, group);
      }
      if (random() < 0.7) continue;
      for (const { frame } of log.groups()) {
        assert.equal(frame.group, ++group);
        if (random() < 0.1) break;
      }
      hold.reached({ ...progress, group, files: group });
      disk.settle();
    }
    for (const { frame } of log.groups()) assert.equal(frame.group, ++group);
    assert.equal(group, node.truth.durable);
    hold.reached({ ...progress, group, files: group });
    node.snapshot();
    disk.settle();
    assert.ok(hold.keptBytes <= 3 * smallSegments.segmentBytes, "what was read is not kept");
  }
});

test("an archive that is away for too long gets a gap, and the space of the log stays bounded", () => {
  const hold = new KeptForArchive(10 * smallSegments.segmentBytes);
  const { disk, node } = begin(hold);
  const log = new LogFollower(disk, directory, smallSegments.salt, 0);
  write(disk, node, 3);
  for (const _ of log.groups());
  let most = 0;
  for (let i = 0; i < 60; i++) {
    write(disk, node, 20);
    node.snapshot();
    disk.settle();
    most = Math.max(most, disk.list(directory).length);
  }
  assert.ok(most < 20, `${most} files`);
  assert.equal(
    codeOf(() => [...log.groups()]),
    "MK_LOG_READ_FAILED",
  );
  // Nor does one that begins now take what is left for the whole log.
  const late = new LogFollower(disk, directory, smallSegments.salt, 3);
  assert.deepEqual([...late.groups()], []);
  assert.equal(
    codeOf(() => late.seesSnapshot()),
    "MK_LOG_READ_FAILED",
  );
});

test("replaced sorted files wait for the archive at any size, and are only given up together with the log", () => {
  const hold = new KeptForArchive(1_000);
  const released: string[] = [];
  const add = (kind: "segment" | "file" | "sorted", group: number, bytes: number): void =>
    hold.add({ kind, group, bytes, release: () => released.push(`${kind} ${group}`) });
  add("sorted", 1, 0);
  add("sorted", 2, 0);
  hold.reached({ ...progress, group: 1, files: 0 });
  add("file", 2, 1_001);
  assert.deepEqual(released.splice(0), ["sorted 1", "file 2"]);
  // The log may fall further behind while a large file is uploaded.
  hold.reached({ ...progress, group: 1, files: 1, backlogBytes: 500 });
  add("segment", 3, 1_500);
  assert.deepEqual(released, []);
  add("segment", 4, 1);
  assert.deepEqual(released, ["sorted 2", "segment 3", "segment 4"]);
});
