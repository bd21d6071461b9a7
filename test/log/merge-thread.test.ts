/**
 * Goal: a merge in another thread gives the same file and the same errors, never writes by itself, and survives the thread's absence.
 * Method: the log's jobs with a real thread on real files, compared with a merge in this thread.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Worker } from "node:worker_threads";
import { MaceKenError } from "#maceken/base/error.js";
import { damagedFileOf, type SortedEntry, type SortedMerge } from "#maceken/base/sorted-files.js";
import { DiskError } from "#maceken/log/disk/disk.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { DiskWork } from "#maceken/log/disk/disk-work.js";
import { sortedName } from "#maceken/log/disk/file-names.js";
import { mergeSortedFiles, writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import { type SortedJobResult, SortedJobs } from "#maceken/log/writing/sorted-jobs.js";
import { mergeProtocol } from "#maceken/node/merging/merge-messages.js";
import { startMergeWorker, ThreadOffloader } from "#maceken/node/merging/merge-offloader.js";
import { startThread } from "#maceken/system/threads.js";
import { findsExpiredBy } from "#maceken/keys/sleep/expired-entries.js";
import { entriesOf, idOf, valueFor } from "./sorted-harness.ts";

const program = new URL("../../dist/bundle/sorted-merge-thread.js", import.meta.url);
const expiry = { rowTables: { last: 2, live: new Set([2]) }, expiredUpTo: 5 };
/** An expired idempotency key, ordinary entries, a value that is longer than all buffers, and rows of a dropped and a live table. */
const older: SortedEntry[] = [
  ["i-expired", new Uint8Array(20)],
  ...entriesOf(0, 1_500, 1_000),
  ["long", valueFor(1, 2_500_000)],
  ["r1 row", valueFor(2, 10)],
  ["r2 row", valueFor(3, 10)],
];

function mergeInto(number: number, more: Partial<SortedMerge> = {}): SortedMerge {
  const rules = { dropsTombstones: true, expiry, isExpired: findsExpiredBy(expiry) };
  return { files: [idOf(2), idOf(1)], into: idOf(number), sourceBytes: 4_000_000, ...rules, ...more };
}

class WatchedDisk extends NodeDisk {
  readCount = 0;
  onWrite: () => void = () => {};

  override read(...args: Parameters<NodeDisk["read"]>): number {
    this.readCount++;
    return super.read(...args);
  }

  override write(...args: Parameters<NodeDisk["write"]>): void {
    this.onWrite();
    super.write(...args);
  }
}

class Rig {
  readonly directory = mkdtempSync(join(tmpdir(), "maceken-merge-"));
  readonly disk = new WatchedDisk();
  readonly workers: Worker[] = [];
  readonly jobs: SortedJobs;
  isPaused = false;
  readonly #work = new DiskWork(this.disk);

  constructor(t: TestContext, startWorker = startMergeWorker) {
    const { disk, directory, workers } = this;
    t.after(async () => {
      await Promise.all(workers.map((worker) => worker.terminate()));
      rmSync(directory, { recursive: true });
    });
    writeSortedFile(disk, directory, idOf(1), older);
    writeSortedFile(disk, directory, idOf(2), entriesOf(0, 100));
    const offloader = new ThreadOffloader((onFailed) => {
      workers.push(startWorker(onFailed));
      return workers.at(-1)!;
    });
    const reports = { onDirectorySyncFailed: assert.ifError, onGivenUp() {} };
    this.jobs = new SortedJobs(disk, this.#work, { directory, offloader, reservedBytes: () => 0, ...reports });
    this.jobs.onRunnable = () => setImmediate(() => this.run());
  }

  run(): void {
    while (!this.isPaused && this.jobs.runnable !== undefined) this.jobs.runSlice(0);
  }

  pathOf(number: number): string {
    return join(this.directory, sortedName(number));
  }

  merge(merge: SortedMerge): Promise<SortedJobResult> {
    return new Promise((resolve) => this.jobs.merge(merge, resolve));
  }

  async assertMerges(merge: SortedMerge): Promise<void> {
    const size = await this.merge(merge);
    const path = this.pathOf(merge.into.number);
    const bytes = readFileSync(path);
    rmSync(path);
    assert.deepEqual(size, mergeSortedFiles(new NodeDisk(), this.directory, merge));
    assert.ok(bytes.equals(readFileSync(path)));
  }

  async assertRemoved(number: number): Promise<void> {
    await new Promise<void>((resolve) => this.#work.whenIdle(resolve));
    assert.equal(existsSync(this.pathOf(number)), false);
  }

  pauseAfterWrite(): Promise<void> {
    return new Promise((resolve) => {
      this.disk.onWrite = () => {
        this.disk.onWrite = () => {};
        this.isPaused = true;
        resolve();
      };
    });
  }
}

function errorOf(result: SortedJobResult): MaceKenError {
  assert.ok(result instanceof MaceKenError);
  return result;
}

test("large merges share one thread and give the same bytes, and new files wait behind too many", async (t) => {
  const rig = new Rig(t, () => new Worker(program, { execArgv: [], workerData: mergeProtocol }));
  await rig.assertMerges(mergeInto(3, { sourceBytes: 1_000 }));
  assert.equal(rig.workers.length, 0);
  rig.disk.readCount = 0;
  const merges = [4, 5, 6, 7, 8, 9, 10, 11].map((number) =>
    rig.assertMerges(mergeInto(number, { dropsTombstones: number % 2 === 0 })),
  );
  rig.run();
  const written = new Promise((resolve) => rig.jobs.write(idOf(12), entriesOf(0, 1, 1), resolve));
  assert.equal(rig.jobs.runnable, undefined);
  await Promise.all([...merges, written]);
  assert.equal(rig.workers.length, 1);
  assert.equal(rig.disk.readCount, 0);
});

test("a full disk, damage and a failed read end only their merge, with the usual errors", async (t) => {
  const rig = new Rig(t);
  rig.disk.onWrite = () => {
    throw new DiskError("ENOSPC", "write", "");
  };
  assert.match(errorOf(await rig.merge(mergeInto(3))).message, /too little space/);
  rig.disk.onWrite = () => {};
  await rig.assertMerges(mergeInto(4));
  writeFileSync(rig.pathOf(1), readFileSync(rig.pathOf(1)).fill(0, 1_400_000, 1_400_010));
  const damage = errorOf(await rig.merge(mergeInto(5)));
  assert.deepEqual([damage.code, damagedFileOf(damage)], ["MK_LOG_DAMAGED", 1]);
  await rig.assertMerges(mergeInto(6, { damage: "skip" }));
  mkdirSync(join(rig.pathOf(9), "a directory cannot be read like a file, whatever its size"), { recursive: true });
  assert.equal(errorOf(await rig.merge(mergeInto(7, { files: [idOf(9)] }))).code, "MK_LOG_READ_FAILED");
  for (const number of [3, 5, 7]) await rig.assertRemoved(number);
  assert.equal(rig.disk.readCount, 0);
});

test("nothing is written after a stop, although the thread still answers", async (t) => {
  const rig = new Rig(t);
  const result = rig.merge(mergeInto(3));
  rig.run();
  rig.jobs.stop();
  rig.disk.onWrite = assert.fail;
  rig.workers[0]!.ref();
  await once(rig.workers[0]!, "message");
  rig.run();
  assert.equal(await result, null);
  await rig.assertRemoved(3);
});

test("a merge fails if its thread ends halfway, and the next one needs no thread", async (t) => {
  const rig = new Rig(t);
  const result = rig.merge(mergeInto(3));
  await rig.pauseAfterWrite();
  await rig.workers[0]!.terminate();
  rig.isPaused = false;
  rig.run();
  assert.match(errorOf(await result).message, /thread .* has ended/);
  await rig.assertRemoved(3);
  await rig.assertMerges(mergeInto(4));
  assert.equal(rig.workers.length, 1);
});

test("a small container starts no thread", async (t) => {
  t.mock.method(process, "constrainedMemory", () => 256 * 1024 * 1024);
  const rig = new Rig(t);
  await rig.assertMerges(mergeInto(3));
  assert.equal(rig.workers.length, 0);
});

const absentThreads: Record<string, typeof startMergeWorker> = {
  "is forbidden": () => assert.fail("no permission"),
  "has no file": (onFailed) => startThread(new URL("missing.js", program), { name: "merge", onFailed }),
  "is of another version": (onFailed) => startThread(program, { name: "merge", workerData: "0", onFailed }),
};

for (const [reason, startWorker] of Object.entries(absentThreads))
  test(`the log merges by itself if the thread ${reason}`, async (t) => {
    const rig = new Rig(t, startWorker);
    await rig.assertMerges(mergeInto(3));
    assert.ok(rig.disk.readCount > 0);
  });
