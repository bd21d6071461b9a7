/**
 * Fills the block cache without blocking. It attempts a read, fetches the block that the attempt has missed, and attempts the
 * read again, until nothing is missing. So there is no second, asynchronous implementation of lookups and scans.
 */
import { MaceKenError } from "../../base/error.ts";
import { DiskError } from "../disk/disk.ts";
import { CachedFiles, MissingBlock } from "./cached-file.ts";

/** The real disk has this many threads for reads. */
const maxPendingReads = 2;

interface PrefetchTask {
  /** Throws a MissingBlock, or returns when all its blocks are cached. */
  attempt(): void;
  done(): void;
  /** The blocks that were fetched for it. To miss one of them again means that the cache is too small for the read. */
  readonly fetched: Set<string>;
}

export class Prefetcher {
  readonly #files: CachedFiles;
  /** A Set is a queue whose first element is removed in constant time. */
  readonly #waiting = new Set<PrefetchTask>();
  readonly #reading = new Set<PrefetchTask>();
  readonly #cancelled = new WeakSet<PrefetchTask>();

  constructor(files: CachedFiles) {
    this.#files = files;
  }

  /** Calls `done` once, possibly at once. A read that fails ends silently: the real read will report the error. */
  add(attempt: () => void, done: () => void): void {
    this.#waiting.add({ attempt, done, fetched: new Set() });
    this.#startWaiting();
  }

  /** Ends all tasks, each as soon as it has no read under way. */
  cancel(): void {
    for (const task of [...this.#waiting, ...this.#reading]) this.#cancelled.add(task);
  }

  #startWaiting(): void {
    for (const task of this.#waiting) {
      if (this.#reading.size >= maxPendingReads) return;
      this.#waiting.delete(task);
      this.#continue(task);
    }
  }

  #continue(task: PrefetchTask): void {
    try {
      const missing = this.#cancelled.has(task) ? undefined : this.#nextMissing(task);
      if (missing !== undefined) {
        this.#files.loadLater(missing, (error) => this.#loaded(task, error));
        this.#reading.add(task);
        return;
      }
    } catch (error) {
      throwIfBug(error);
    }
    task.done();
  }

  #nextMissing({ attempt, fetched }: PrefetchTask): MissingBlock | undefined {
    try {
      attempt();
      return undefined;
    } catch (error) {
      if (!(error instanceof MissingBlock)) throw error;
      const name = `${error.file.number}:${error.pointer.position}`;
      if (fetched.has(name)) return undefined;
      fetched.add(name);
      return error;
    }
  }

  #loaded(task: PrefetchTask, error: unknown): void {
    this.#reading.delete(task);
    if (error !== null) {
      throwIfBug(error);
      this.#cancelled.add(task);
    }
    this.#continue(task);
    this.#startWaiting();
  }
}

function throwIfBug(error: unknown): void {
  if (!(error instanceof DiskError) && !(error instanceof MaceKenError)) throw error;
}
