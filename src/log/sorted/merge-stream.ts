/**
 * A merge as a stream of bytes, so that another thread can compute it. That thread only reads. The log's own thread writes the
 * bytes, so syncs, the limits of space, replication and hand-overs are the same wherever a merge runs.
 */
import type { SortedFileSize, SortedMerge } from "../../base/sorted-files.ts";
import { Writer } from "../../codec/writer.ts";
import type { Disk } from "../disk/disk.ts";
import { mergeSteps } from "./merge-files.ts";
import { SortedFileWriter, type WritingSteps } from "./sorted-writer.ts";

/** The port through which the log has a merge computed in another thread. */
export interface MergeOffloader {
  /** Undefined if the caller should merge by itself. `onReady` is called later, whenever `isReady` may have become true. */
  begin(directory: string, merge: SortedMerge, onReady: () => void): OffloadedMerge | undefined;
}

export interface OffloadedMerge {
  /** Whether `take` may be called. */
  readonly isReady: boolean;
  /**
   * Passes the file's next bytes to `write`, which must not keep them. Returns the file's size after the last ones, and "declined"
   * instead of the first ones if the caller has to merge by itself after all. Throws the errors of `mergeSteps`.
   */
  take(write: (bytes: Uint8Array) => void): SortedFileSize | "declined" | undefined;
  /** Call it once, however the merge has ended. */
  close(): void;
}

export interface MergedChunk {
  readonly length: number;
  /** Set if the file ends with this chunk. */
  readonly size: SortedFileSize | undefined;
}

export class MergeStream {
  /** The bytes that the writer has produced, and `read` has not returned. */
  readonly #pending = new Writer();
  readonly #writer: SortedFileWriter;
  readonly #steps: WritingSteps;
  #size: SortedFileSize | undefined;

  constructor(disk: Disk, directory: string, merge: SortedMerge) {
    this.#writer = new SortedFileWriter(disk, (bytes) => this.#pending.raw(bytes), merge.into.salt);
    this.#steps = mergeSteps(disk, directory, merge, this.#writer);
  }

  /** Puts the next bytes into the buffer. There may be none, if all entries within `maxSteps` are dead. */
  read(into: Uint8Array, maxSteps: number): MergedChunk {
    let length = this.#movePending(into, 0);
    for (let step = 0; step < maxSteps && length < into.length && this.#size === undefined; step++) {
      if (this.#steps.next().done === true) this.#size = this.#writer.finish();
      length += this.#movePending(into, length);
    }
    return { length, size: this.#pending.length === 0 ? this.#size : undefined };
  }

  #movePending(into: Uint8Array, at: number): number {
    const { bytes, length } = this.#pending;
    const count = Math.min(length, into.length - at);
    into.set(bytes.subarray(0, count), at);
    bytes.copyWithin(0, count, length);
    this.#pending.truncate(length - count);
    return count;
  }

  /** Closes the sources. */
  close(): void {
    this.#steps.return();
  }
}
