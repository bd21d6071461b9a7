/**
 * Loads a log that is longer than any start of its node has had to load: one from an archive, which has only some of the
 * node's snapshots, or one that begins in the history. A loader holds every object that it has read, and each key that
 * wakes adds all its objects again, so such a log would not fit into the node's heap. A first pass finds the last use of
 * each object, and the second pass drops the garbage as it goes.
 */
import type { KernelLoader, LastUses } from "../../kernel/kernel-loader.ts";
import type { LogFollower } from "../../log/reading/log-follower.ts";
import type { SortedState } from "../../turn/state/key-tables.ts";

/**
 * Garbage is dropped after this much log, or later if many objects are alive, because each of them is visited. An object
 * takes about eight bytes of log or more, so the number of objects grows by about half at most.
 */
const minIntervalBytes = 512 * 1024;
const intervalBytesPerObject = 4;

/** A field of the state's list of sorted files. A log has the names of all fields of its objects as plain text. */
const sortedField = "lastFile" satisfies keyof SortedState;

/** False if no state in this log lists a sorted file. It only searches the bytes, so it needs no memory for the state. */
export function mayListSorted(log: LogFollower): boolean {
  const hasField = ({ buffer, byteOffset, length }: Uint8Array): boolean =>
    Buffer.from(buffer, byteOffset, length).includes(sortedField);
  for (const chunk of log.chunks()) if (hasField(chunk)) return true;
  for (const { bytes } of log.entries()) if (hasField(bytes)) return true;
  return false;
}

/** Whether a log needs two passes. That of a node without sorted files has little garbage in relation to its state. */
export function isLongLog(open: () => LogFollower): boolean {
  let totalBytes = 0;
  for (const { bytes } of open().entries()) {
    totalBytes += bytes.length;
    if (totalBytes >= minIntervalBytes) return mayListSorted(open());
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
      this.#uses ??= scanner.heap.noteUsesOnly();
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
      remainingBytes = Math.max(minIntervalBytes, intervalBytesPerObject * loader.heap.objectCount);
    }
  }
}
