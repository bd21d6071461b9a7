/**
 * Locks a node's data directory, and waits for the process that still uses it: supervisors that replace a process often
 * start the next one before the last one has ended.
 */
import { performance } from "node:perf_hooks";
import { ignoring, MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { type DirectoryLock, lockDirectory } from "../../log/disk/directory-lock-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";

const minBackoffMs = 20;
const maxBackoffMs = 250;

/** The lock of a directory. It can be taken later than the start, and again after a release. */
export class RenewableLock implements DirectoryLock {
  readonly #directory: string;
  #lock: DirectoryLock | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Errors: MK_DIRECTORY_LOCKED if the directory is still in use after `waitMs`. */
  async take(waitMs = 0, onNote?: (note: Note) => void): Promise<void> {
    const untilMs = performance.now() + waitMs;
    for (let backoffMs = minBackoffMs; ; backoffMs = Math.min(2 * backoffMs, maxBackoffMs)) {
      try {
        this.#lock = await lockDirectory(this.#directory, "node");
        return;
      } catch (error) {
        const leftMs = untilMs - performance.now();
        if (!(error instanceof MaceKenError) || error.code !== "MK_DIRECTORY_LOCKED" || leftMs <= 0) throw error;
        if (backoffMs === minBackoffMs)
          onNote?.({
            level: "info",
            message: `${error.message}: the start waits for it to end, at most ${Math.ceil(waitMs / 1000)} seconds`,
          });
        await delay(Math.min(backoffMs, leftMs));
      }
    }
  }

  /** Resolves with false if another process has the lock. */
  async tryTake(): Promise<boolean> {
    return (await this.take().then(() => true, ignoring("MK_DIRECTORY_LOCKED"))) ?? false;
  }

  get gap(): string | undefined {
    return this.#lock?.gap;
  }

  announce(): void {
    this.#lock?.announce();
  }

  async release(): Promise<void> {
    const lock = this.#lock;
    this.#lock = undefined;
    await lock?.release();
  }
}
