/**
 * The merge policy bounds the number of files, the bytes that are written, the space of dead entries, and their age. Method: a
 * model of a store that has only sizes, and whose merges take time.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SortedFileInfo } from "#maceken/base/sorted-files.js";
import { planMerge } from "#maceken/kernel/sleep/merge-policy.js";
import { Random } from "../lib/random.ts";

const dayMs = 24 * 3_600_000;
const entryBytes = 1000;
const tombstoneBytes = 20;

type Counts = Pick<SortedFileInfo, "entries" | "tombstones">;

class Store {
  files: SortedFileInfo[] = [];
  readonly busy = new Set<number>();
  now = 0;
  addedBytes = 0;
  writtenBytes = 0;
  maxFiles = 0;
  /** The live entries in the oldest files, if entries are replaced or deleted. */
  liveIn: ((sources: readonly SortedFileInfo[]) => number) | undefined;
  #merges: { readonly sources: readonly SortedFileInfo[]; remainingBytes: number }[] = [];
  #lastFile = 0;

  get bytes(): number {
    return sum(this.files, "bytes");
  }

  /** Meanwhile, merges write twelve times as much as the new file has. */
  add(entries: number, tombstones = 0): void {
    const file = this.#write({ entries, tombstones }, this.now);
    this.addedBytes += file.bytes;
    this.files.unshift(file);
    this.maxFiles = Math.max(this.maxFiles, this.files.length);
    this.work(12 * (file.bytes + 50_000));
  }

  work(bytes: number): void {
    for (let remaining = bytes; remaining > 0;) {
      this.#plan();
      if (this.#merges.length === 0) return;
      const share = Math.min(remaining / this.#merges.length, ...this.#merges.map((merge) => merge.remainingBytes));
      remaining -= Math.ceil(share * this.#merges.length);
      for (const merge of this.#merges) merge.remainingBytes -= share;
      for (const { sources, remainingBytes } of this.#merges) if (remainingBytes === 0) this.#replace(sources);
      this.#merges = this.#merges.filter(({ remainingBytes }) => remainingBytes > 0);
    }
  }

  #plan(): void {
    for (;;) {
      const sources = planMerge(this.files, this.busy, this.now);
      if (sources === undefined) return;
      const start = this.files.indexOf(sources[0]!);
      assert.ok(sources.length > 0 && sources.length <= 32);
      assert.ok(sources.every((file, at) => file === this.files[start + at] && !this.busy.has(file.number)));
      for (const { number } of sources) this.busy.add(number);
      this.#merges.push({ sources, remainingBytes: sum(sources, "bytes") });
    }
  }

  #replace(sources: readonly SortedFileInfo[]): void {
    const counts = { entries: sum(sources, "entries"), tombstones: sum(sources, "tombstones") };
    const isFull = sources.at(-1) === this.files.at(-1);
    const live = { entries: this.liveIn?.(sources) ?? counts.entries - 2 * counts.tombstones, tombstones: 0 };
    const merged = this.#write(isFull ? live : counts, Math.min(...sources.map(({ since }) => since)));
    this.files.splice(this.files.indexOf(sources[0]!), sources.length, merged);
    for (const { number } of sources) this.busy.delete(number);
  }

  #write(counts: Counts, since: number): SortedFileInfo {
    const bytes = 60 + (counts.entries - counts.tombstones) * entryBytes + counts.tombstones * tombstoneBytes;
    this.writtenBytes += bytes;
    this.#lastFile++;
    return { number: this.#lastFile, salt: 0, bytes, ...counts, since };
  }
}

function sum(files: readonly SortedFileInfo[], field: "bytes" | keyof Counts): number {
  return files.reduce((total, file) => total + file[field], 0);
}

const random = new Random(1);
const growth: Record<string, (index: number) => number> = {
  "full sweeps": () => 8000,
  "tiny files": () => 1,
  "random sizes": () => Math.ceil(8000 ** random.fraction()),
  "alternating sizes": (index) => (index % 2 === 0 ? 8000 : 1),
  "shrinking sizes": (index) => Math.ceil(8000 * 0.8 ** (index % 40)),
};

for (const [name, entriesOf] of Object.entries(growth))
  test(`a store that grows by ${name} has few files, and writes each byte only a few times`, (context) => {
    const store = new Store();
    for (let index = 0; index < 3000; index++) store.add(entriesOf(index));
    const amplification = store.writtenBytes / store.addedBytes;
    context.diagnostic(`at most ${store.maxFiles} files; each byte is written ${amplification.toFixed(1)} times`);
    assert.ok(store.maxFiles <= 56);
    assert.ok(amplification < 9);
    store.work(Infinity);
    assert.ok(store.files.length <= 24);
  });

test("entries that are replaced or deleted take about half of the space at most", () => {
  const store = new Store();
  let live = 1_000_000;
  store.add(live);
  store.liveIn = () => live;
  for (let index = 0; index < 600; index++) {
    store.add(8000);
    assert.ok(store.bytes < 2.3 * live * entryBytes);
  }
  while (live > 10_000) {
    live -= 10_000;
    store.add(10_000, 10_000);
    store.work(Infinity);
    assert.ok(store.bytes < 2.3 * live * entryBytes);
  }
});

test("a dead entry is gone within seven days, and a store without one is left alone", () => {
  const store = new Store();
  store.add(1_000_000);
  store.now = 30 * dayMs;
  store.add(1, 1);
  store.now += 5 * dayMs;
  store.work(Infinity);
  assert.equal(store.files.length, 2);
  store.now += 1.5 * dayMs;
  store.work(Infinity);
  assert.deepEqual([store.files.length, store.files[0]!.tombstones], [1, 0]);
  assert.equal(planMerge(store.files, new Set(), 1000 * dayMs), undefined);
  assert.equal(planMerge([{ ...store.files[0]!, tombstones: 1 }], new Set(), 1000 * dayMs)?.length, 1);
  assert.equal(planMerge([], new Set(), 0), undefined);
});

test("the files on both sides of one that cannot be merged still are", () => {
  const store = new Store();
  for (let index = 0; index < 500; index++) {
    store.add(8000);
    if (index === 100) store.busy.add(store.files[0]!.number);
  }
  assert.ok(store.maxFiles <= 56);
});
