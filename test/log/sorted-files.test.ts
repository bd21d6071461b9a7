/**
 * Sorted files return what was written, or an error, and never anything else. Method: random files and merges against a Map;
 * every bit of a file flipped; and the disk's counts of operations, for what a read may cost.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NotCached, type KeyRange, type SortedEntry, type SortedFileId } from "#maceken/base/sorted-files.js";
import { withFile, writeWholeFile } from "#maceken/log/disk/disk.js";
import { blockChecksum, footerBytes } from "#maceken/log/sorted/file-format.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { mergeSortedFiles, peekSortedFile, requireSortedFiles } from "#maceken/log/sorted/whole-file.js";
import { readSortedFile, readSortedFileId, verifySortedFile } from "./sorted-reading.ts";
import type { TestDisk } from "../lib/test-disk.ts";
import { Random } from "../lib/random.ts";
import {
  directory,
  entriesOf,
  everything,
  first,
  idOf,
  isDamage,
  keyOf,
  newDisk,
  pathOf,
  put,
  valueFor,
} from "./sorted-harness.ts";

const effort = Number(process.env.MACEKEN_EFFORT ?? 1);
const units = ["\0", "a", "b", "\x7f", "\x80", "\u07ff", "\u0800", "\ud800", "\udc00", "\ue000", "\uffff"];
const countOf = (disk: TestDisk, operation: "read" | "open" | "close"): number => disk.counts.get(operation) ?? 0;

function randomKey(random: Random): string {
  if (random.chance(70)) return keyOf(random.below(1500));
  return Array.from({ length: random.below(4) }, () => random.from(units)).join("");
}

/** Single entries, and runs of neighbours that are all written or all deleted. */
function randomEntries(random: Random): Map<string, Uint8Array | null> {
  const start = random.below(1500);
  const entries = new Map(entriesOf(start, start + random.below(700), random.chance(50) ? 9 : undefined));
  for (let count = random.below(12); count > 0; count--) {
    const value = valueFor(random.below(1000), random.from([0, 1, 30, 900, 4096, 4097, 9000]));
    entries.set(randomKey(random), random.chance(30) ? null : value);
  }
  return entries;
}

function expected(model: ReadonlyMap<string, Uint8Array>, { from, below, reverse }: KeyRange): SortedEntry[] {
  const keys = [...model.keys()].filter((key) => from <= key && key < below).sort();
  return (reverse === true ? keys.reverse() : keys).map((key) => [key, model.get(key)!]);
}

test("lookups and scans agree with a Map while files are added and merged, also for earlier lists of files", () => {
  for (let seed = 1; seed <= 3 * effort; seed++) {
    const random = new Random(seed);
    const disk = newDisk();
    const cacheBytes = random.from([8192, 50_000, 1 << 20]);
    const reader = new SortedFiles(disk, directory, { cacheBytes, defers: () => random.chance(10) });
    const history = [{ files: [] as SortedFileId[], model: new Map<string, Uint8Array>() }];
    const eventually = <T>(read: (mayDefer: boolean) => T): T => {
      try {
        return read(true);
      } catch (error) {
        if (!(error instanceof NotCached)) throw error;
        return read(false);
      }
    };
    for (let number = 1; number <= 30; number++) {
      const files = [...history.at(-1)!.files];
      const model = new Map(history.at(-1)!.model);
      if (files.length > 2 && random.chance(30)) {
        const start = random.below(files.length);
        const sources = files.slice(start, start + 1 + random.below(4));
        const merge = { files: sources, into: idOf(number), dropsTombstones: sources.at(-1) === files.at(-1) };
        const size = mergeSortedFiles(disk, directory, merge);
        assert.deepEqual(verifySortedFile(disk, directory, merge.into), size);
        reader.merged(merge);
        files.splice(start, sources.length, merge.into);
      } else {
        const entries = randomEntries(random);
        files.unshift(put(disk, number, entries));
        for (const [key, value] of entries) {
          if (value === null) model.delete(key);
          else model.set(key, value);
        }
      }
      history.push({ files, model });
      for (let round = 0; round < 8; round++) {
        const at = random.chance(75) ? history.at(-1)! : random.from(history);
        const key = randomKey(random);
        const bounds = random.chance(50) ? everything : { from: randomKey(random), below: randomKey(random) };
        const range = { ...bounds, reverse: random.chance(50) };
        const limit = random.from([1, 25, 25, Infinity]);
        const value = eventually((mayDefer) => reader.get(at.files, key, mayDefer));
        const page = eventually((mayDefer) => first(limit, reader.scan(at.files, range, mayDefer)));
        assert.deepEqual(value, at.model.get(key), `seed ${seed}`);
        assert.deepEqual(page, expected(at.model, range).slice(0, limit), `seed ${seed}`);
      }
    }
  }
});

test("a file with many partitions is read in both directions, while other reads evict the blocks of the scan", () => {
  const disk = newDisk();
  const entries = entriesOf(0, 9000, 2);
  const files = [put(disk, 1, entries)];
  const reader = new SortedFiles(disk, directory, { cacheBytes: 48 * 1024 });
  for (const reverse of [false, true]) {
    const found: SortedEntry[] = [];
    for (const entry of reader.scan(files, { ...everything, reverse }, false)) {
      if (found.push(entry) % 1000 !== 0) continue;
      for (let at = 0; at < 9000; at += 300) assert.deepEqual(reader.get(files, keyOf(at), false), entries[at]![1]);
    }
    assert.deepEqual(reverse ? found.reverse() : found, entries);
  }
});

test("long keys, values of several chunks and an empty file survive a merge, which expires entries", () => {
  const disk = newDisk();
  const kept: SortedEntry[] = [
    ["", valueFor(1, 0)],
    ["a".repeat(70_000), valueFor(2, 1 << 20)],
    ["b\ud800".repeat(30_000), valueFor(3, (2 << 20) + 1)],
  ];
  const files = [put(disk, 1, []), put(disk, 2, [...kept, ["old", valueFor(4, 5)]])];
  const isExpired = (key: string): boolean => key === "old";
  mergeSortedFiles(disk, directory, { files, into: idOf(3), dropsTombstones: false, isExpired });
  assert.deepEqual([...readSortedFile(disk, directory, idOf(3))], [...kept, ["old", null]]);
  assert.deepEqual([...new SortedFiles(disk, directory).scan([idOf(1), idOf(3)], everything, false)], kept);
  assert.deepEqual(readSortedFileId(disk, directory, 3), idOf(3));
  assert.equal(verifySortedFile(disk, directory, idOf(1)).entries, 0);
});

test("every flipped bit is found, and no read returns anything but the truth or an error", () => {
  const disk = newDisk();
  const entries: SortedEntry[] = [...entriesOf(0, 3, 5), ...entriesOf(3, 4), ...entriesOf(4, 5, 4100)];
  const files = [put(disk, 1, entries), put(disk, 2, entriesOf(0, 5, 1))];
  const bits = disk.contents(pathOf(1)).length * 8;
  // The long value comes first, and a sample of its bits will do.
  for (let bit = 0; bit < bits; bit += bit > 100 && bit < 4080 * 8 ? 97 : 1) {
    disk.flipBit(pathOf(1), bit);
    assert.throws(() => verifySortedFile(disk, directory, files[0]!), isDamage, `bit ${bit}`);
    const reader = new SortedFiles(disk, directory, { cacheBytes: 0 });
    const [key, value] = entries[bit % entries.length]!;
    try {
      assert.deepEqual(reader.get(files, key, false), value ?? undefined);
    } catch (error) {
      if (!isDamage(error)) throw error;
    }
    disk.flipBit(pathOf(1), bit);
  }
});

test("a damaged block fails only the reads of its own keys", () => {
  const disk = newDisk();
  const files = [put(disk, 1, entriesOf(0, 100, 1000))];
  disk.flipBit(pathOf(1), 8 * 1000);
  const reader = new SortedFiles(disk, directory);
  assert.throws(() => reader.get(files, keyOf(0), false), { code: "MK_LOG_DAMAGED", remedy: /restore/ });
  assert.deepEqual(reader.get(files, keyOf(10), false), valueFor(10, 1000));
});

test("a file that is cut off, missing, another one, or of a later format is named as such", () => {
  const disk = newDisk();
  put(disk, 1, entriesOf(0, 5, 20));
  const whole = disk.contents(pathOf(1)).slice();
  const read = (id = idOf(1)): unknown => new SortedFiles(disk, directory, { cacheBytes: 0 }).get([id], "x", false);
  assert.throws(() => read({ number: 1, salt: 7 }), /not the file that the node has written/);
  assert.throws(() => read(idOf(2)), { code: "MK_LOG_DAMAGED", message: /sorted-0000000002 is missing/ });
  assert.throws(() => requireSortedFiles(disk, directory, [idOf(1), idOf(2)]), /sorted-0000000002 is missing/);
  const peek = (): unknown => withFile(disk, pathOf(1), "read", (file) => peekSortedFile(disk, file));
  assert.deepEqual(peek(), { salt: idOf(1).salt, isComplete: true });
  for (let length = whole.length - 1; length >= 0; length--) {
    withFile(disk, pathOf(1), "write", (file) => disk.truncate(file, length));
    assert.throws(() => read(), isDamage, `length ${length}`);
    assert.deepEqual(peek(), length < 12 ? undefined : { salt: idOf(1).salt, isComplete: false });
  }
  const footerAt = whole.length - 4 - footerBytes;
  whole[whole.length - 5]!++;
  const checksum = blockChecksum(disk, idOf(1).salt, footerAt, whole.subarray(footerAt, -4));
  new DataView(whole.buffer).setUint32(whole.length - 4, checksum, true);
  disk.unlink(pathOf(1));
  writeWholeFile(disk, pathOf(1), [whole]);
  assert.throws(() => read(), { code: "MK_DIRECTORY_FORMAT" });
});

test("a reader does nothing at first, answers for absent keys from its filters, and bounds its descriptors", () => {
  const disk = newDisk();
  const files = Array.from({ length: 100 }, (_, at) => put(disk, at + 1, entriesOf(0, at < 5 ? 600 : 2, 50)));
  disk.counts.clear();
  const reader = new SortedFiles(disk, directory);
  assert.equal(disk.counts.size, 0);
  reader.get(files, `${keyOf(0)}?`, false);
  assert.ok(countOf(disk, "open") - countOf(disk, "close") <= 64);
  const reads = countOf(disk, "read");
  for (let at = 0; at < 100; at++) assert.equal(reader.get(files.slice(0, 5), `${keyOf(at * 5)}?`, false), undefined);
  assert.ok(countOf(disk, "read") - reads <= 10);
  reader.close();
  assert.equal(countOf(disk, "open"), countOf(disk, "close"));
});

test("F15: a reader without descriptors gives up those of its other files", () => {
  const disk = newDisk();
  const files = [1, 2, 3].map((number) => put(disk, number, entriesOf(number, number + 1, 1)));
  disk.counts.clear();
  let refused = 0;
  disk.fault = (operation) => {
    if (operation !== "open" || countOf(disk, "open") - refused - countOf(disk, "close") <= 1) return null;
    refused++;
    return "EMFILE";
  };
  assert.equal([...new SortedFiles(disk, directory).scan(files, everything, false)].length, 3);
  disk.fault = () => "EMFILE";
  assert.throws(() => new SortedFiles(disk, directory).get(files, "", false), { remedy: /ulimit/ });
});

test("reads block while the disk is quick, and defer for a while after it was slow", () => {
  const disk = newDisk();
  const files = [put(disk, 1, entriesOf(0, 100, 1000))];
  const reader = new SortedFiles(disk, directory);
  let readMs = 0.01;
  disk.fault = () => {
    disk.timeMs += readMs;
    return null;
  };
  for (let at = 0; at < 50; at++) reader.get(files, keyOf(at), true);
  readMs = 3;
  reader.get(files, keyOf(60), true);
  assert.throws(() => reader.get(files, keyOf(70), true), NotCached);
  assert.ok(reader.get(files, keyOf(0), true));
  assert.ok(reader.get(files, keyOf(80), false));
  disk.timeMs += 100;
  assert.ok(reader.get(files, keyOf(70), true));
});

test("after a prefetch the reads find their blocks, and it never has more than two reads under way", () => {
  const disk = newDisk();
  const files = [
    put(disk, 1, entriesOf(100, 2000)),
    put(disk, 2, entriesOf(0, 2100, 40)),
    put(disk, 3, entriesOf(3000, 3001, 9000)),
  ];
  const reader = new SortedFiles(disk, directory, { defers: () => true });
  const pending: (() => void)[] = [];
  disk.scheduleRead = (complete) => assert.ok(pending.push(complete) <= 2);
  const page = { from: keyOf(95), below: "z", limit: 25 };
  const lastPage = { from: "", below: keyOf(2005), reverse: true, limit: 25 };
  assert.throws(() => reader.get(files, keyOf(3000), true), NotCached);
  let done = 0;
  reader.prefetch(files, [keyOf(3000), keyOf(5), "absent", page, lastPage], () => done++);
  while (pending.length > 0) pending.shift()!();
  assert.equal(done, 1);
  assert.deepEqual(reader.get(files, keyOf(3000), true), valueFor(3000, 9000));
  assert.equal(first(25, reader.scan(files, page, true)).at(-1)![0], keyOf(2019));
  assert.equal(first(25, reader.scan(files, lastPage, true)).at(-1)![0], keyOf(80));
});

test("a prefetch ends once: after damage, with a missing file, in a cache that is too small, and when the reader is closed", () => {
  const disk = newDisk();
  const files = Array.from({ length: 20 }, (_, at) => put(disk, at + 1, entriesOf(0, 5, 10)));
  const reader = new SortedFiles(disk, directory, { cacheBytes: 0 });
  const reads = [{ ...everything, limit: 5 }, keyOf(1), keyOf(2)];
  let done = 0;
  disk.flipBit(pathOf(20), 200);
  for (const list of [files.slice(0, 19), [idOf(20)], [idOf(99)]]) reader.prefetch(list, reads, () => done++);
  disk.settle();
  reader.prefetch(files, reads, () => done++);
  reader.close();
  disk.settle();
  assert.equal(done, 4);
});

for (const reverse of [false, true])
  test(`a scan ${reverse ? "backwards" : "forwards"} jumps over deleted keys that it has passed before, also after new files and merges`, () => {
    const disk = newDisk();
    // The cache is too small for the stretch, so the number of reads shows how much of it a scan passes.
    const reader = new SortedFiles(disk, directory, { cacheBytes: 40 * 1024 });
    let files = [put(disk, 1, entriesOf(1, 8000)), put(disk, 2, entriesOf(0, 8001, 60))];
    const range = { from: keyOf(reverse ? 0 : 1), below: keyOf(reverse ? 8000 : 8001), reverse };
    const end = keyOf(reverse ? 0 : 8000);
    const readsOfScan = (...keys: string[]): number => {
      const before = countOf(disk, "read");
      assert.deepEqual(
        [...reader.scan(files, range, false)].map(([key]) => key),
        keys,
      );
      return countOf(disk, "read") - before;
    };
    const merge = (start: number, count: number, number: number): void => {
      const plan = { files: files.slice(start, start + count), into: idOf(number), dropsTombstones: false };
      mergeSortedFiles(disk, directory, plan);
      reader.merged(plan);
      files = files.toSpliced(start, count, plan.into);
    };
    assert.ok(readsOfScan(end) > 100);
    assert.ok(readsOfScan(end) < 15);
    files = [put(disk, 3, entriesOf(4000, 4001, 1)), ...files];
    assert.ok(readsOfScan(keyOf(4000), end) < 25);
    merge(1, 1, 4);
    assert.ok(readsOfScan(keyOf(4000), end) < 25);
    files = [put(disk, 5, entriesOf(4000, 4001)), ...files];
    assert.ok(readsOfScan(end) < 25);
    merge(0, 3, 6);
    assert.ok(readsOfScan(end) < 25);
    // Without the tombstones, the same keys are live.
    assert.equal([...reader.scan([put(disk, 7, entriesOf(1, 20)), idOf(2)], everything, false)].length, 7982);
  });
