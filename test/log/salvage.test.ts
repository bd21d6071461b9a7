/**
 * Goal: a merge or a copy that skips damage keeps every entry that can be trusted, brings no older entry back, and never lets a
 * lost key pass for an absent one. Method: three files on a disk in memory, damage in every region of the middle one, and a Map
 * as the model.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lostMarks, type SortedEntry, type SortedFileId } from "#maceken/base/sorted-files.js";
import { readWholeFile, withFile } from "#maceken/log/disk/disk.js";
import { copyLiveEntries } from "#maceken/log/reading/live-entries.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { mergeSortedFiles } from "#maceken/log/sorted/whole-file.js";
import type { TestDisk } from "../lib/test-disk.ts";
import { directory, idOf, isDamage, keyOf, newDisk, pathOf, put, valueFor } from "./sorted-harness.ts";

const indexes = Array.from({ length: 600 }, (_, index) => index);
const entries = (file: number, step: number, bytesOf: (index: number) => number): SortedEntry[] =>
  indexes
    .filter((index) => index % step === 0)
    .map((index) => [keyOf(index), (index + file) % 11 === 0 ? null : valueFor(index + file, bytesOf(index))]);
/** The newest first. */
const contents = [
  entries(3, 7, () => 9),
  entries(2, 2, (index) => (index % 100 === 0 ? 5_000 : 90)),
  entries(1, 3, () => 9),
];
const model = new Map(contents.toReversed().flat());
const newKeys = indexes.map((index) => `${keyOf(index)}/new`);

function damaged(harm: (bytes: Uint8Array) => Uint8Array): { disk: TestDisk; files: SortedFileId[] } {
  const disk = newDisk();
  const files = contents.map((each, at) => put(disk, 3 - at, each));
  const bytes = harm(readWholeFile(disk, pathOf(2)));
  withFile(disk, pathOf(2), "write", (file) => {
    disk.truncate(file, 0);
    disk.write(file, 0, bytes, 0, bytes.length);
  });
  return { disk, files };
}

const flipAt = (at: number) => (bytes: Uint8Array) => bytes.with(at, bytes.at(at)! ^ 4);
const sizeBytes = readWholeFile(damaged((bytes) => bytes).disk, pathOf(2)).length;

/** Returns the keys whose lookup fails. All others must be as in the model, and a scan must show exactly these. */
function lostKeys(disk: TestDisk, from: string, files: readonly SortedFileId[], keys = indexes.map(keyOf)): string[] {
  const reader = new SortedFiles(disk, from, { cacheBytes: 256 * 1024 });
  const scanned = new Map(reader.scan(files, { from: "", below: lostMarks.from }, false));
  const lost = keys.filter((key) => {
    let value: Uint8Array | undefined;
    try {
      value = reader.get(files, key, false);
    } catch (error) {
      assert.ok(isDamage(error) && !scanned.has(key), key);
      return true;
    }
    assert.deepEqual([value, scanned.get(key)], Array(2).fill(model.get(key) ?? undefined), key);
    return false;
  });
  reader.close();
  return lost;
}

function copied(disk: TestDisk, files: readonly SortedFileId[]): string {
  disk.makeDirectory("/copy");
  const views = [{ files, deleted: new Set<string>() }];
  copyLiveEntries(disk, { from: directory, to: "/copy", views, turn: 1, onRead() {}, onLost() {} });
  return "/copy";
}

test("a flipped bit costs at most the keys of one block, in a merge and in a copy", () => {
  const positions = [5, ...Array.from({ length: 12 }, (_, at) => Math.floor((sizeBytes * (at + 0.1)) / 12))];
  // The filter, the index, the top index and the footer are at the end.
  const atEnd = [500, 150, 60, 20].map((back) => sizeBytes - back);
  let lostCount = 0;
  for (const at of [...positions, ...atEnd]) {
    const { disk, files } = damaged(flipAt(at));
    const lost = lostKeys(disk, copied(disk, files), files);
    assert.ok(lost.length <= (at === 5 || atEnd.includes(at) ? 0 : 50), `byte ${at}: ${lost.length}`);
    mergeSortedFiles(disk, directory, { files, into: idOf(4), dropsTombstones: true, damage: "skip" });
    assert.deepEqual(lostKeys(disk, directory, [idOf(4)]), lost, `byte ${at}`);
    assert.ok(lostKeys(disk, directory, [idOf(4)], newKeys).length <= 2);
    lostCount += lost.length;
  }
  assert.ok(lostCount > 100);
});

test("marks outlast merges and copies, until a key is written or deleted, or they are removed", () => {
  const { disk, files } = damaged(flipAt(Math.floor(sizeBytes / 8)));
  mergeSortedFiles(disk, directory, { files, into: idOf(4), dropsTombstones: true, damage: "skip" });
  const [written, deleted, ...lost] = lostKeys(disk, directory, [idOf(4)]).filter((key) => model.get(key));
  const newer = put(disk, 5, [
    [written!, model.get(written!)!],
    [deleted!, null],
  ]);
  mergeSortedFiles(disk, directory, { files: [newer, idOf(4)], into: idOf(6), dropsTombstones: true });
  for (const from of [directory, copied(disk, [idOf(6)])]) {
    assert.deepEqual(lostKeys(disk, from, [idOf(6)], [written!, ...lost]), lost);
    assert.equal(new SortedFiles(disk, from).get([idOf(6)], deleted!, false), undefined);
  }
  mergeSortedFiles(disk, directory, { files: [idOf(6)], into: idOf(7), dropsTombstones: true, damage: "unmark" });
  assert.equal(new SortedFiles(disk, directory).get([idOf(7)], lost[0]!, false), undefined);
});

test("a copy keeps the beginning of a file that was cut short, and a merge refuses to give up the rest", () => {
  const { disk, files } = damaged((bytes) => bytes.subarray(0, sizeBytes / 2));
  const lost = lostKeys(disk, copied(disk, files), files);
  assert.ok(lost[0]! > keyOf(200) && lost.includes(keyOf(597)) && !lost.includes(keyOf(595)));
  const merge = { files, into: idOf(4), dropsTombstones: true, damage: "skip" } as const;
  assert.throws(() => mergeSortedFiles(disk, directory, merge), /its end is lost/);
});
