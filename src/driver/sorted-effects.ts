/**
 * Performs the kernel's effects on sorted files, the runs of its LSM tree (base/sorted-files.ts). It gives the log's
 * writes and merges their slices of time, passes prefetches to the reader, and removes files once nothing reads them.
 * Every answer reaches the kernel in a later round of the event loop, never from within an effect or a call into the
 * log.
 */
import type { SortedEntry, SortedFileId, SortedMerge, SortedRead } from "../base/sorted-files.ts";
import type { SortedFiles } from "../log/sorted/sorted-files.ts";
import type { JobPriority, SortedJobResult, SortedJobs } from "../log/writing/sorted-jobs.ts";
import type { DriverLoop } from "./ports.ts";

/**
 * A slice lasts half as long as the other work since the last one, within these bounds. So merges get a third of a busy
 * process, which lets them keep up with it, and delay the requests of a quiet one only a little.
 */
const minSliceMs = 2;
const maxSliceMs = 20;
/** The pause between two slices of a long merge. */
const pauseMs = 1;

export interface SortedEffectsPorts extends Pick<DriverLoop, "scheduler" | "step" | "orFail" | "keepsSegments"> {
  readonly reader: SortedFiles;
  /** The writes and merges of the present log, which is opened again after a hand-over that has failed. */
  jobs(): SortedJobs;
}

export class SortedEffects {
  readonly #ports: SortedEffectsPorts;
  /** The files that are being written, or whose `sortedWritten` has not been sent. */
  readonly #unanswered = new Set<number>();
  /** The files of each merge and prefetch that is under way. */
  readonly #reading = new Set<{ readonly files: readonly SortedFileId[] }>();
  /** The files that the kernel no longer needs, and that could not be removed yet. */
  readonly #unneeded = new Set<number>();
  /** The kinds of slices that are scheduled. An urgent one does not wait for the pause before a background one. */
  readonly #queued = new Set<JobPriority>();

  constructor(ports: SortedEffectsPorts) {
    this.#ports = ports;
  }

  write(file: SortedFileId, entries: readonly SortedEntry[]): void {
    this.#jobsFor(file).write(file, entries, (result) => this.#later(() => this.#answer(file, result)));
  }

  merge(merge: SortedMerge): void {
    this.#reading.add(merge);
    this.#jobsFor(merge.into).merge(merge, (result) =>
      this.#later(() => {
        this.#reading.delete(merge);
        if (result !== null && !(result instanceof Error)) this.#ports.reader.merged(merge);
        this.removeUnneeded();
        this.#answer(merge.into, result);
      }),
    );
  }

  prefetch(files: readonly SortedFileId[], reads: readonly SortedRead[]): void {
    const reading = { files };
    this.#reading.add(reading);
    this.#ports.reader.prefetch(files, reads, () =>
      this.#later(() => {
        this.#reading.delete(reading);
        this.removeUnneeded();
        this.#ports.step({ kind: "prefetched" });
      }),
    );
  }

  /** Decides now which files go, because the kernel's statement says nothing about files that are completed later. */
  keepOnly(last: number, needed: ReadonlySet<number>): void {
    for (const number of this.#ports.jobs().list())
      if (number <= last && !needed.has(number) && !this.#unanswered.has(number)) this.#unneeded.add(number);
    this.removeUnneeded();
  }

  removeUnneeded(): void {
    if (this.#unneeded.size === 0 || this.#ports.keepsSegments()) return;
    const read = new Set([...this.#reading].flatMap(({ files }) => files.map(({ number }) => number)));
    for (const number of this.#unneeded) {
      if (read.has(number)) continue;
      this.#unneeded.delete(number);
      this.#ports.reader.forget(number);
      this.#ports.jobs().retire(number);
    }
  }

  #jobsFor({ number }: SortedFileId): SortedJobs {
    this.#unanswered.add(number);
    this.#unneeded.delete(number);
    this.#ports.reader.forget(number);
    const jobs = this.#ports.jobs();
    jobs.onRunnable = () => this.#queueSlice();
    return jobs;
  }

  #answer({ number }: SortedFileId, result: SortedJobResult): void {
    this.#unanswered.delete(number);
    this.#ports.step({ kind: "sortedWritten", file: number, result });
  }

  #later(action: () => void): void {
    this.#ports.scheduler.nextRound(() => this.#ports.orFail(action));
  }

  #queueSlice(): void {
    const { scheduler, jobs, orFail } = this.#ports;
    const { runnable } = jobs();
    if (runnable === undefined || this.#queued.has(runnable) || this.#queued.has("urgent")) return;
    this.#queued.add(runnable);
    const queuedAtMs = scheduler.nowMs();
    const slice = (): void =>
      orFail(() => {
        const waitedMs = scheduler.nowMs() - queuedAtMs;
        jobs().runSlice(Math.min(maxSliceMs, Math.max(minSliceMs, waitedMs / 2)));
        this.#queued.delete(runnable);
        this.#queueSlice();
      });
    if (runnable === "urgent") scheduler.nextRound(slice);
    else scheduler.pause(pauseMs, slice);
  }
}
