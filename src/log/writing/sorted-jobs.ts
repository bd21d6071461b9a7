/**
 * Writes and merges the sorted files of a running node, in slices that the driver schedules. A file is reported only when it
 * and its name are durable, and no record names it before (K8). A job that fails removes its file and leaves its sources, so
 * nothing is lost. Only a failed sync of the directory also stops the log, whose own files it may concern.
 *
 * The bytes of a merge may come from another thread (merge-stream.ts). Its slices then only write them.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import type { SortedEntry, SortedFileId, SortedFileSize, SortedMerge } from "../../base/sorted-files.ts";
import { DiskError, mayPass, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import type { DiskWork } from "../disk/disk-work.ts";
import { listLogFiles, sortedName } from "../disk/file-names.ts";
import { logFailure } from "../disk/log-error.ts";
import { mergeSteps } from "../sorted/merge-files.ts";
import type { MergeOffloader, OffloadedMerge } from "../sorted/merge-stream.ts";
import { SortedFileWriter, type WritingSteps } from "../sorted/sorted-writer.ts";

const mebibyte = 1024 * 1024;
/** A job syncs its file after this much, so that no sync is long. */
const syncEveryBytes = mebibyte;
/** The jobs wait when together they have this much that is not synced, because the log's own syncs would have to wait. */
const maxUnsyncedBytes = 8 * mebibyte;
/**
 * The limit on a disk with `isInOrder`, where each group of the log waits for all earlier writes. It is given for each ms of a
 * slice: a busy process has longer slices, and its requests wait longer in any case.
 */
const inOrderBytesPerMs = 128 * 1024;
/**
 * From this many merges on, merges alternate with new files instead of waiting for them. That slows the writing of new
 * files, which cause the backlog.
 */
const backlogMerges = 3;
/** Each merge has a descriptor and a buffer for each of its sources. Further merges wait. */
const maxRunningMerges = 4;
/** From this many merges on, no new file begins while another thread merges, because slices do not slow down for that thread. */
const maxMerges = 8;
/** Ends a slice also on a simulated disk, whose clock stands still during it. */
const stepsPerMs = 32;
/** A merge is short until it has taken this many steps, which is some MiB. */
const shortMergeSteps = 128;

/** New files and short merges are urgent. Long merges run in the background, with pauses. */
export type JobPriority = "urgent" | "background";

/** Null if the job was given up without an error, because the log was closed. */
export type SortedJobResult = SortedFileSize | MaceKenError | null;

export interface SortedJobsOptions {
  readonly directory: string;
  /** Without it, all merges run in this thread. */
  readonly offloader: MergeOffloader | undefined;
  /** The free space that a job must leave for the log and its next snapshot. */
  reservedBytes(): number;
  onDirectorySyncFailed(error: DiskError): void;
  /** A job was given up because of a disk error with this code. */
  onGivenUp(code: string): void;
}

interface Job {
  readonly id: SortedFileId;
  readonly path: string;
  readonly isMerge: boolean;
  offload(): OffloadedMerge | undefined;
  stepsOf(writer: SortedFileWriter): WritingSteps;
  done(result: SortedJobResult): void;
  /** Whether an older file with this name was searched for, and removed. */
  isNameCleared?: true;
  open?: { readonly file: DiskFile; readonly steps: Generator<void, SortedFileSize | undefined> };
  /** Set while another thread computes the bytes. */
  offloaded?: OffloadedMerge | undefined;
  /** Set when the last byte is written. */
  size?: SortedFileSize | undefined;
  stepCount: number;
  writtenBytes: number;
  syncedBytes: number;
  isSyncing: boolean;
}

export class SortedJobs {
  /** Called when `runSlice` may have work again. */
  onRunnable: () => void = () => {};
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #options: SortedJobsOptions;
  #maxUnsyncedBytes = maxUnsyncedBytes;
  /** The job whose last slice is longest ago comes first. */
  readonly #jobs = new Set<Job>();
  /** Files that are being removed. A job must not create a file with such a number yet. */
  readonly #removing = new Set<number>();
  /** Files that were retired and still exist, because the archive needs them. */
  readonly #retired = new Map<number, () => void>();
  #isStopped = false;

  constructor(disk: Disk, work: DiskWork, options: SortedJobsOptions) {
    this.#disk = disk;
    this.#work = work;
    this.#options = options;
  }

  /** Calls `done` exactly once; at once if the log is closed. */
  write(id: SortedFileId, entries: readonly SortedEntry[], done: Job["done"]): void {
    this.#add(id, undefined, (writer) => writer.addAll(entries), done);
  }

  /** Calls `done` like `write`. */
  merge(merge: SortedMerge, done: Job["done"]): void {
    this.#add(merge.into, merge, (writer) => mergeSteps(this.#disk, this.#options.directory, merge, writer), done);
  }

  #add(id: SortedFileId, merge: SortedMerge | undefined, stepsOf: Job["stepsOf"], done: Job["done"]): void {
    if (this.#isStopped) return done(null);
    assert(![...this.#jobs].some((job) => job.id.number === id.number), "one job at a time writes a sorted file");
    this.#retired.delete(id.number);
    const { offloader, directory } = this.#options;
    const offload: Job["offload"] = () => merge && offloader?.begin(directory, merge, () => this.onRunnable());
    const isMerge = merge !== undefined;
    const progress = { stepCount: 0, writtenBytes: 0, syncedBytes: 0, isSyncing: false };
    this.#jobs.add({ id, path: this.#pathOf(id.number), isMerge, offload, stepsOf, done, ...progress });
    this.onRunnable();
  }

  /** The highest priority of the jobs that could run now; undefined if none could. */
  get runnable(): JobPriority | undefined {
    const jobs = this.#runnableJobs();
    if (jobs.length === 0) return undefined;
    return jobs.some((job) => !job.isMerge || job.stepCount < shortMergeSteps) ? "urgent" : "background";
  }

  /** New files come first, because they free memory. */
  #nextJob(): Job | undefined {
    const runnable = this.#runnableJobs();
    if ([...this.#jobs].filter((job) => job.isMerge).length >= backlogMerges) return runnable[0];
    return runnable.find((job) => !job.isMerge) ?? runnable[0];
  }

  #runnableJobs(): Job[] {
    const jobs = [...this.#jobs];
    const merges = jobs.filter((job) => job.isMerge);
    const mayBeginMerge = merges.filter((job) => job.open !== undefined).length < maxRunningMerges;
    const mayBeginFile = merges.length < maxMerges || merges.every((job) => job.offloaded === undefined);
    const isAdmitted = (job: Job): boolean => job.open !== undefined || (job.isMerge ? mayBeginMerge : mayBeginFile);
    return jobs.filter((job) => this.#canContinue(job) && isAdmitted(job));
  }

  #canContinue(job: Job): boolean {
    if (!this.#jobs.has(job) || job.size !== undefined || job.offloaded?.isReady === false) return false;
    if (job.open === undefined) return !this.#removing.has(job.id.number);
    if (!job.isSyncing && this.#disk.isInOrder !== true) return true;
    let unsyncedBytes = 0;
    for (const { writtenBytes, syncedBytes } of this.#jobs) unsyncedBytes += writtenBytes - syncedBytes;
    return unsyncedBytes < this.#maxUnsyncedBytes;
  }

  /** Works for about this long, or until all jobs wait for the disk. */
  runSlice(durationMs: number): void {
    const untilMs = this.#disk.nowMs() + durationMs;
    if (this.#disk.isInOrder === true) this.#maxUnsyncedBytes = durationMs * inOrderBytesPerMs;
    let steps = durationMs * stepsPerMs;
    for (let job = this.#nextJob(); job !== undefined; job = this.#nextJob()) {
      this.#jobs.delete(job);
      this.#jobs.add(job);
      while (this.#canContinue(job)) {
        this.#attempt(job, () => this.#step(job));
        steps--;
        if (steps <= 0 || this.#disk.nowMs() >= untilMs) return;
      }
    }
  }

  #attempt(job: Job, action: () => void): void {
    try {
      action();
    } catch (error) {
      if (error instanceof DiskError) this.#fail(job, error);
      else if (error instanceof MaceKenError) this.#giveUp(job, error);
      else throw error;
    }
  }

  #step(job: Job): void {
    job.stepCount++;
    if (job.open === undefined) return this.#begin(job);
    const step = job.open.steps.next();
    if (step.done === true) job.size = step.value;
    this.#considerSync(job);
  }

  #begin(job: Job): void {
    if (!job.isNameCleared) {
      job.isNameCleared = true;
      // A process may have died before a record named its file.
      if (this.#disk.kind(job.path) !== null) return this.#remove(job.id.number);
    }
    this.#requireSpace(job);
    const file = this.#disk.create(job.path);
    job.open = { file, steps: this.#writeFile(job, file) };
  }

  *#writeFile(job: Job, file: DiskFile): Generator<void, SortedFileSize> {
    const append = (bytes: Uint8Array): void => {
      this.#disk.write(file, job.writtenBytes, bytes, 0, bytes.length);
      job.writtenBytes += bytes.length;
    };
    const size = yield* this.#writeOffloaded(job, append);
    assert(job.writtenBytes === (size?.bytes ?? 0), "another thread delivers a whole file, or nothing");
    if (size !== undefined) return size;
    const writer = new SortedFileWriter(this.#disk, append, job.id.salt);
    yield* job.stepsOf(writer);
    return writer.finish();
  }

  /** Returns undefined if no other thread takes the job. */
  *#writeOffloaded(job: Job, append: (bytes: Uint8Array) => void): Generator<void, SortedFileSize | undefined> {
    job.offloaded = job.offload();
    if (job.offloaded === undefined) return undefined;
    try {
      for (;;) {
        yield;
        const end = job.offloaded.take(append);
        if (end !== undefined) return end === "declined" ? undefined : end;
      }
    } finally {
      job.offloaded.close();
      job.offloaded = undefined;
    }
  }

  /**
   * Throws ENOSPC if less than the reserved space is free. A merge must leave twice as much, so that new files can be
   * written for longer.
   */
  #requireSpace(job: Job): void {
    if (this.#freeBytes() < this.#reservedBytesOf(job)) throw new DiskError("ENOSPC", "write", job.path);
  }

  #reservedBytesOf({ isMerge }: Job): number {
    return (isMerge ? 2 : 1) * this.#options.reservedBytes();
  }

  #freeBytes(): number {
    // A disk that cannot report its free space may still have enough.
    return unlessThrown(DiskError, () => this.#disk.freeBytes?.(this.#options.directory)) ?? Infinity;
  }

  #considerSync(job: Job): void {
    const { file } = job.open!;
    const { size } = job;
    const upTo = job.writtenBytes;
    const minBytes = this.#disk.isInOrder === true ? 1 : syncEveryBytes;
    if (job.isSyncing || (size === undefined && upTo - job.syncedBytes < minBytes)) return;
    if (size === undefined) this.#requireSpace(job);
    job.isSyncing = true;
    this.#work.sync(file, (error) => {
      job.isSyncing = false;
      job.syncedBytes = upTo;
      if (!this.#jobs.has(job)) return;
      if (error !== null) this.#fail(job, error);
      else if (size !== undefined) this.#syncName(job, size);
      else this.#attempt(job, () => this.#considerSync(job));
      this.onRunnable();
    });
  }

  #syncName(job: Job, size: SortedFileSize): void {
    this.#work.syncDirectory(this.#options.directory, (error) => {
      if (error !== null) {
        if (this.#jobs.has(job)) this.#fail(job, error);
        if (!mayPass(error)) this.#options.onDirectorySyncFailed(error);
      } else if (this.#jobs.delete(job)) {
        this.#work.close(job.open!.file);
        job.done(size);
      }
      this.onRunnable();
    });
  }

  #fail(job: Job, error: DiskError): void {
    this.#giveUp(job, jobFailure(job, error, this.#reservedBytesOf(job)));
    this.#options.onGivenUp(error.code);
  }

  #giveUp(job: Job, error: MaceKenError | null): void {
    this.#jobs.delete(job);
    if (job.open !== undefined) {
      job.open.steps.return(undefined);
      this.#work.close(job.open.file);
      this.#remove(job.id.number);
    }
    job.done(error);
  }

  #remove(number: number): void {
    this.#removing.add(number);
    this.#work.remove(this.#pathOf(number), () => {
      this.#removing.delete(number);
      this.onRunnable();
    });
  }

  /** Gives up the merges that have begun, because the log needs the space that their files take. */
  freeSpace(): void {
    for (const job of this.#jobs)
      if (job.isMerge && job.open !== undefined && job.size === undefined)
        this.#giveUp(job, jobFailure(job, new DiskError("ENOSPC", "write", job.path), this.#reservedBytesOf(job)));
  }

  /** Gives up all jobs. From now on no file is touched, because the directory may pass to another process. */
  stop(): void {
    this.#isStopped = true;
    for (const job of this.#jobs) this.#giveUp(job, null);
  }

  /** The numbers of the sorted files that exist and are not on their way out. None if the directory cannot be read. */
  list(): number[] {
    if (this.#isStopped) return [];
    const files = unlessThrown(DiskError, () => listLogFiles(this.#disk, this.#options.directory).sorted) ?? [];
    return files
      .map(({ number }) => number)
      .filter((number) => !this.#removing.has(number) && !this.#retired.has(number));
  }

  /** Removes a file that nothing in this process needs any more, as soon as the archive has read it. */
  retire(number: number): void {
    if (this.#isStopped) return;
    const release = (): void => {
      // A new file may have taken the number meanwhile.
      if (this.#retired.get(number) !== release) return;
      this.#retired.delete(number);
      this.#remove(number);
    };
    this.#retired.set(number, release);
    this.#work.retireSorted(this.#pathOf(number), release);
  }

  #pathOf(number: number): string {
    return pathIn(this.#options.directory, sortedName(number));
  }
}

function jobFailure({ id, isMerge }: Job, error: DiskError, reservedBytes: number): MaceKenError {
  if (error.code !== "ENOSPC" && error.code !== "EDQUOT") return logFailure(error);
  const what = isMerge ? `merging sorted files into ${sortedName(id.number)}` : `the new file ${sortedName(id.number)}`;
  return new MaceKenError("MK_LOG_WRITE_FAILED", `the disk has too little space for ${what} (${error.code})`, {
    details: { code: error.code, operation: error.operation, path: error.path },
    cause: error,
    remedy: `Nothing is lost. Free some space, or enlarge the disk: it needs about three times the size of the data, and ${Math.ceil(reservedBytes / mebibyte)} MiB that stay free for the log.`,
  });
}
