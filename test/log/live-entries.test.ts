/**
 * Goal: a backup's sorted files show the same data as the originals and have nothing else, and a check names the keys that
 * damage concerns. Method: random files on a disk in memory, compared by reading them; a flipped bit in every region of a file.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SortedEntry, SortedFileId } from "#maceken/base/sorted-files.js";
import { readWholeFile, withFile } from "#maceken/log/disk/disk.js";
import { copyLiveEntries, filteredAtTurn, type SortedView } from "#maceken/log/reading/live-entries.js";
import { checkSortedFile } from "#maceken/log/reading/sorted-damage.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { readSortedFile } from "./sorted-reading.ts";
import type { TestDisk } from "../lib/test-disk.ts";
import { effort, generator, testSeed } from "./harness.ts";
import { directory, entriesOf, everything, isDamage, keyOf, newDisk, pathOf, put, valueFor } from "./sorted-harness.ts";

function liveIn(disk: TestDisk, from: string, { files, deleted, isExpired }: SortedView): SortedEntry[] {
  const reader = new SortedFiles(disk, from, { cacheBytes: 256 * 1024 });
  const entries = [...reader.scan(files, everything, false)].filter(
    ([key, value]) => !deleted.has(key) && !isExpired!(key, value),
  );
  reader.close();
  return entries;
}

test("the copies show what each state shows, and for one state they have no other entry", () => {
  const random = generator(testSeed("live entries"));
  const some = <T>(items: readonly T[], share: number): T[] => items.filter(() => random() < share);
  const keys = Array.from({ length: 40 }, (_, index) => keyOf(index));
  for (let round = 0; round < 40 * effort; round++) {
    const disk = newDisk();
    const files = [1, 2, 3, 4, 5].map((number) =>
      put(
        disk,
        number,
        some(keys, random()).map((key) => [key, random() < 0.3 ? null : valueFor(number, random() < 0.05 ? 5_000 : 9)]),
      ),
    );
    const views = Array.from({ length: 1 + (round % 2) }, (_, view) => ({
      files: some(files, 0.7),
      deleted: new Set(some(keys, 0.2)),
      isExpired: (_key: string, value: Uint8Array) => value[0] === valueFor(2 + view, 1)[0],
    }));
    disk.makeDirectory("/copy");
    copyLiveEntries(disk, { from: directory, to: "/copy", views, turn: round, onRead() {} });
    const durable = disk.crash(() => false);
    for (const view of views) assert.deepEqual(liveIn(durable, "/copy", view), liveIn(disk, directory, view));
    assert.deepEqual([filteredAtTurn(durable, "/copy"), filteredAtTurn(disk, directory)], [round, 0]);
    if (views.length > 1) continue;
    const copied = views[0]!.files.flatMap((id) => [...readSortedFile(durable, "/copy", id)]);
    assert.equal(copied.length, liveIn(disk, directory, views[0]!).length);
  }
});

function flip(disk: TestDisk, { number }: SortedFileId, at: number): void {
  withFile(disk, pathOf(number), "write", (file) => {
    const byte = new Uint8Array(1);
    disk.read(file, at, byte);
    byte[0]! ^= 4;
    disk.write(file, at, byte, 0, 1);
  });
}

test("damage anywhere is found, in a range that has every key which cannot be read", () => {
  const disk = newDisk();
  const entries = [...entriesOf(0, 30, 400), ...entriesOf(30, 32, 5_000), ...entriesOf(32, 60, 400)];
  const id = put(disk, 1, entries);
  assert.deepEqual(checkSortedFile(disk, directory, id), { entries: 60, damage: [] });
  const { length } = readWholeFile(disk, pathOf(1));
  for (let at = 0; at < length; at += at > length - 400 ? 11 : 701) {
    flip(disk, id, at);
    const [found, ...others] = checkSortedFile(disk, directory, id).damage;
    assert.ok(found !== undefined && others.length === 0, `byte ${at}`);
    const reader = new SortedFiles(disk, directory, { cacheBytes: 256 * 1024 });
    for (const [key] of entries) {
      const isInRange = key > (found.after ?? "") && key <= (found.last ?? everything.below);
      if (isInRange) assert.throws(() => reader.get([id], key, false), `byte ${at}, ${key}`);
      else assert.ok(reader.get([id], key, false), `byte ${at}, ${key}`);
    }
    reader.close();
    flip(disk, id, at);
  }
});

test("a check goes on after damage, and a backup does not", () => {
  const disk = newDisk();
  const id = put(disk, 1, entriesOf(0, 100, 400));
  for (const at of [100, 5_000, 30_000]) flip(disk, id, at);
  const ranges = checkSortedFile(disk, directory, id).damage.map(({ after, last }) => [after, last]);
  assert.deepEqual(ranges, [
    [undefined, keyOf(21)],
    [keyOf(65), keyOf(76)],
  ]);
  disk.makeDirectory("/copy");
  const views = [{ files: [id], deleted: new Set<string>() }];
  assert.throws(() => copyLiveEntries(disk, { from: directory, to: "/copy", views, turn: 1, onRead() {} }), isDamage);
  assert.match(checkSortedFile(disk, directory, { number: 2, salt: 1 }).damage[0]!.error.message, /is missing/);
});
