/**
 * Goal: a copy of a log is a whole prefix of its turns with all that was durable when it began, or is known not to be one (fault 12; K1,
 * K8). Method: on a disk in memory, with a node that appends, takes snapshots and recycles between any two operations of the copying, and
 * with a crash before every one of them; damage in the original must not be copied away.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { clearUnfinished, copyDirectory, isUnfinished } from "#maceken/log/reading/copy-directory.js";
import { openDataDirectory, readManifest } from "#maceken/log/disk/data-directory.js";
import { DiskError } from "#maceken/log/disk/disk.js";
import type { Manifest } from "#maceken/log/disk/manifest.js";
import { frameHeaderBytes } from "#maceken/log/format/group-format.js";
import { openTurnLog } from "../lib/open-log.ts";
import { readSegment } from "#maceken/log/format/scan.js";
import { groupsOf } from "#maceken/log/reading/verify.js";
import { SimulatedCrash } from "#maceken/sim/machines/memory-disk.js";
import { TestDisk } from "../lib/test-disk.ts";
import { codeOf, directory, effort, generator, readAll, smallSegments, TestNode, testSeed } from "./harness.ts";

const { salt } = smallSegments;
const manifest = (turn: number): Manifest => ({
  format: 1,
  name: "bank",
  salt,
  born: true,
  meta: new Uint8Array([7]),
  backup: { turn, wallMs: 5 },
});
const copy = (disk: TestDisk, omitsReplaced = false) =>
  copyDirectory(disk, { from: directory, to: "/copy", salt, also: ["extra"], omitsReplaced, manifest });
const writersOf = (disk: TestDisk): number[] =>
  readAll(
    openTurnLog(disk, { directory: "/copy", ...smallSegments, born: true, onDurable: () => {}, onFailed: () => {} }),
  );

function usedDirectory(): { disk: TestDisk; node: TestNode } {
  const disk = new TestDisk();
  disk.makeDirectory(directory);
  disk.syncDirectoryNow("");
  const node = new TestNode(disk);
  for (let i = 0; i < 12; i++) {
    for (let n = i % 3; n >= 0; n--) node.append(90);
    node.log.flush();
    disk.settle();
    if (i === 7) node.snapshot();
  }
  disk.settle();
  disk.close(disk.create(`${directory}/extra`));
  return { disk, node };
}

test("F12: a copy of a log that is written meanwhile is a whole prefix with all that was durable before, sooner or later", () => {
  const seed = testSeed("copy");
  let again = 0;
  for (let round = 0; round < 300 * effort; round++) {
    const random = generator(seed + round);
    const { disk, node } = usedDirectory();
    // A log that is written as fast as it is copied is never whole: it slows down with each try.
    let pace = random() * 0.6;
    let within = false;
    disk.fault = () => {
      if (within || random() > pace) return null;
      within = true;
      for (let n = Math.floor(random() * 4); n > 0; n--) node.append(Math.floor(random() * 150));
      node.log.flush(random() < 0.5);
      for (let n = Math.floor(random() * 6); n > 0; n--) disk.step();
      if (random() < 0.1 && node.log.idle) {
        node.snapshot();
        disk.settle();
      }
      within = false;
      return null;
    };
    const { durable } = node.truth;
    for (let tries = 1; ; tries++) {
      assert.ok(tries < 50, `seed ${seed}, round ${round}`);
      try {
        copy(disk, round % 2 === 1);
        break;
      } catch (error) {
        assert.ok(
          error instanceof DiskError
            ? error.code === "ENOENT"
            : error instanceof MaceKenError && error.code === "MK_LOG_DAMAGED",
          String(error),
        );
        assert.ok(isUnfinished(disk, "/copy"));
        clearUnfinished(disk, "/copy", ["extra"]);
        again++;
        pace *= 0.9;
      }
    }
    disk.fault = null;
    const writers = writersOf(disk);
    assert.ok(writers.length >= durable, `seed ${seed}, round ${round}: ${writers.length} of ${durable}`);
    assert.deepEqual(writers, node.truth.writers.slice(0, writers.length));
    assert.equal(readManifest(disk, "/copy")!.backup!.turn, writers.length);
    assert.equal(
      codeOf(() => openDataDirectory(disk, { path: "/copy", name: "bank", salt: () => 1 })),
      "MK_DIRECTORY_BACKUP",
    );
  }
  assert.ok(again > 0, "some had to be made again");
});

test("F12, F01: a copy interrupted before any operation is none, or is whole; it can be made again", () => {
  const { disk: original, node } = usedDirectory();
  const before = original.operations;
  const turns = node.truth.writers.length;
  let struck = 0;
  for (let strike = 0; ; strike++) {
    let crashed = false;
    for (const kept of [true, false, "some"] as const) {
      const disk = original.crash(() => true);
      disk.operations = 0;
      disk.fault = (_, __, index) => (index === strike ? "crash" : null);
      crashed = false;
      try {
        copy(disk);
      } catch (error) {
        assert.ok(error instanceof SimulatedCrash);
        crashed = true;
      }
      const after = disk.crash((_, index) => (kept === "some" ? (index * 7 + strike) % 3 > 0 : kept));
      struck++;
      if (after.kind("/copy") === null) continue;
      const whole = readManifest(after, "/copy");
      if (whole === null) {
        const code = codeOf(() => openDataDirectory(after, { path: "/copy", name: "bank", salt: () => 1 }));
        // Without its mark nothing else is there either: an empty directory, which anybody may take.
        assert.ok(
          code === "MK_COPY_UNFINISHED" || after.list("/copy").every((name) => name.startsWith("maceken.")),
          `${strike}: ${after.list("/copy").join()}: ${code}`,
        );
        if (code === "MK_COPY_UNFINISHED") {
          clearUnfinished(after, "/copy", ["extra"]);
          copy(after);
        } else continue;
      }
      assert.equal(writersOf(after).length, turns);
    }
    if (!crashed) break;
  }
  assert.ok(struck > 60 && original.operations === before, `${struck}`);
});

test("F12: what cannot be copied whole is not: a log without a turn, a file that becomes shorter meanwhile", () => {
  const empty = new TestDisk();
  empty.makeDirectory(directory);
  new TestNode(empty);
  empty.close(empty.create(`${directory}/extra`));
  assert.equal(
    codeOf(() => copy(empty)),
    "MK_LOG_DAMAGED",
  );
  const { disk } = usedDirectory();
  const extra = disk.open(`${directory}/extra`, "write");
  disk.write(extra, 0, new Uint8Array(100), 0, 100);
  disk.fault = (operation, path) => {
    if (operation !== "read" || !path.endsWith("extra")) return null;
    disk.fault = null;
    disk.truncate(extra, 60);
    return null;
  };
  assert.equal(
    codeOf(() => copy(disk)),
    "MK_LOG_READ_FAILED",
  );
  for (const each of [empty, disk]) assert.ok(isUnfinished(each, "/copy"));
});

test("a copy has nothing of what an old segment held that waits to be used again", () => {
  const { disk, node } = usedDirectory();
  for (let i = 0; i < 5; i++) {
    for (let n = 0; n < 12; n++) {
      node.append(90);
      node.log.flush();
      disk.settle();
    }
    node.snapshot();
    disk.settle();
  }
  const reserve = disk.list(directory).findLast((name) => name.startsWith("log-"))!;
  const used = (path: string): number => readSegment(disk, `${path}/${reserve}`, null).length;
  assert.ok(used(directory) > 500);
  copy(disk);
  assert.equal(used("/copy"), frameHeaderBytes);
  assert.equal(writersOf(disk).length, node.truth.writers.length);
});

test("a copy can leave out the groups that its snapshot has replaced, also if none follows", () => {
  for (const later of [0, 1, 12]) {
    const { disk, node } = usedDirectory();
    node.snapshot();
    disk.settle();
    for (let n = 0; n < later; n++) {
      node.append(90);
      node.log.flush();
      disk.settle();
    }
    const groupsIn = (path: string): number => [...groupsOf(disk, path, salt)].filter(({ mark }) => !mark).length;
    assert.ok(groupsIn(directory) > later);
    copy(disk, true);
    assert.equal(groupsIn("/copy"), later);
    assert.deepEqual(writersOf(disk), node.truth.writers);
  }
});

test("F12: a whole copy that is not wanted any more is cleared for the next", () => {
  const { disk, node } = usedDirectory();
  copy(disk);
  clearUnfinished(disk, "/copy", ["extra"]);
  assert.deepEqual(disk.list("/copy"), []);
  copy(disk);
  assert.equal(writersOf(disk).length, node.truth.writers.length);
});

test("F12, F05: a copy does not make damage look like an end", () => {
  const { disk: original } = usedDirectory();
  const names = original.list(directory).filter((name) => name.startsWith("log-"));
  let found = 0;
  let silent = 0;
  for (const name of names) {
    for (let offset = 0; offset < 1024; offset += 61) {
      const flipped = (): TestDisk => {
        const disk = original.crash(() => true);
        disk.flipBit(`${directory}/${name}`, offset * 8 + 2);
        return disk;
      };
      const opened = codeOf(() =>
        openTurnLog(flipped(), { directory, ...smallSegments, born: true, onDurable: () => {}, onFailed: () => {} }),
      );
      assert.equal(
        codeOf(() => copy(flipped())),
        opened,
        `${name} at ${offset}`,
      );
      if (opened === "none") silent++;
      else found++;
    }
  }
  assert.ok(found > 0 && silent > 0, `${found} ${silent}`);
});
