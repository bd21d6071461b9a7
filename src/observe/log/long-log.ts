/**
 * Loads a log that is longer than any start of its node has had to load: one from an archive, which has only some of the
 * node's snapshots, or one that begins in the history. A loader holds every object that it has read, and each key that
 * wakes adds all its objects again, so such a log would not fit into the node's heap. A first pass finds the last use of
 * each object, and the second pass drops the garbage as it goes.
 */
import { type KernelLoader, type LastUses, mayListSorted } from "../../kernel/kernel-loader.ts";
import type { LogFollower } from "../../log/reading/log-follower.ts";

/**
 * Garbage is dropped after this much log, or later if many objects are alive, because each of them is visited. An object
 * takes about eight bytes of log or more, so the number of objects grows by about half at most.
 */
const minIntervalBytes = 512 * 1024;
const intervalBytesPerObject = 4;

/** Whether a log needs two passes. That of a node without sorted files has little garbage in relation to its state. */
export function isLongLog(open: () => LogFollower): boolean {
  const log = open();
  const [firstChunk] = log.chunks();
  if (!mayListSorted(firstChunk, log.entries())) return false;
  let totalBytes = 0;
  for (const { bytes } of open().entries()) {
    totalBytes += bytes.length;
    if (totalBytes >= minIntervalBytes) return true;
  }
  return false;
}

export class LongLog {
  #uses: LastUses | undefined;
  #lastTurn = 0;

  /** Runs the first pass. `scanner` is a new loader, which is of no use afterwards. */
  constructor(log: LogFollower, scanner: KernelLoader) {
    for (const chunk of log.chunks()) scanner.snapshotChunk(chunk);
    for (const { bytes, lastTurn } of log.entries()) {
      scanner.records(bytes);
      // A log without a snapshot has a state only after its first entry.
      this.#uses ??= scanner.noteUsesOnly();
      this.#lastTurn = lastTurn;
    }
  }

  /**
   * The entries for the second pass, each of which the caller gives to `loader`. They end where the first pass has ended,
   * even if a running node has added more.
   */
  *entries(log: LogFollower, loader: KernelLoader): ReturnType<LogFollower["entries"]> {
    let remainingBytes = minIntervalBytes;
    for (const entry of log.entries()) {
      if (entry.lastTurn > this.#lastTurn) return;
      yield entry;
      remainingBytes -= entry.bytes.length;
      if (remainingBytes > 0) continue;
      loader.dropGarbage(this.#uses!);
      remainingBytes = Math.max(minIntervalBytes, intervalBytesPerObject * loader.objectCount);
    }
  }
}
