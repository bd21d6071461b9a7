/**
 * Preallocates the next segment: creates or recycles its file, makes its name durable, fills it with zeros and syncs it
 * in small slices, one at a time, while groups are being written. So a group never waits for a file to grow. A turn
 * that has run is never undone, so room for it must exist before. An error when the file is created or written is
 * reported to `onShortage` and may be transient. A failed sync is reported to `onFailed` and is permanent, except for
 * lack of space. segments.ts decides which segments are free.
 */
import { DiskError, pathIn, type Disk, type DiskFile, mayPass, type SyncPriority } from "../disk/disk.ts";
import type { DiskWork, ShortageReports } from "../disk/disk-work.ts";
import { segmentName } from "../disk/file-names.ts";

interface NextSegment {
  readonly use: number;
  readonly file: DiskFile;
  nameDurable: boolean;
  /** How many bytes the file is known to have. */
  filledBytes: number;
}

export interface ReserveOptions extends ShortageReports {
  readonly directory: string;
  readonly segmentBytes: number;
  readonly sliceBytes: number;
}

export class SegmentReserve {
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #options: ReserveOptions;
  readonly #zeros: Uint8Array;
  /** Paths of segments that may be overwritten. */
  readonly free: string[];
  #next: NextSegment | null = null;
  #stopped = false;
  /** It is low until the log has filled a segment or lacked space, which spares a small node a thread of 9 MB. */
  #priority: SyncPriority = "low";

  constructor(disk: Disk, work: DiskWork, free: string[], options: ReserveOptions) {
    this.#disk = disk;
    this.#work = work;
    this.free = free;
    this.#options = options;
    this.#zeros = new Uint8Array(options.sliceBytes);
  }

  /**
   * Begins to prepare the segment with this use number (the sequence number in its name), unless one is being prepared.
   */
  prepare(use: number): void {
    if (this.#next !== null || this.#stopped) return;
    let next: NextSegment;
    try {
      next = this.#obtain(use);
    } catch (error) {
      this.#reportShortage(error, null);
      return;
    }
    this.#next = next;
    const synced = (error: DiskError | null): void => {
      if (error !== null) {
        this.#options.onFailed(error);
        return;
      }
      next.nameDurable = true;
      this.#fill(next);
    };
    this.#work.syncDirectory(this.#options.directory, synced, this.#priority);
  }

  /**
   * Returns the next segment, even if it is not completely filled. Throws a DiskError if there is none and none can be
   * created.
   */
  take(use: number): NextSegment {
    this.#priority = "background";
    const next = this.#next ?? this.#obtain(use);
    this.#next = null;
    if (!next.nameDurable) {
      this.#disk.syncDirectoryNow(this.#options.directory);
      next.nameDurable = true;
    }
    return next;
  }

  /** Removes the files that wait to be used again, because they still have old records. */
  discardAll(): void {
    for (const path of this.free.splice(0)) this.#work.remove(path);
    if (this.#next !== null) this.#discard(this.#next);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#next !== null) this.#work.close(this.#next.file);
    this.#next = null;
  }

  #obtain(use: number): NextSegment {
    const path = pathIn(this.#options.directory, segmentName(use));
    const free = this.free.pop();
    if (free === undefined) return { use, file: this.#disk.create(path), nameDurable: false, filledBytes: 0 };
    let reached = free;
    try {
      this.#disk.rename(free, path);
      reached = path;
      const file = this.#disk.open(path, "write");
      return { use, file, nameDurable: false, filledBytes: this.#disk.size(file) };
    } catch (error) {
      this.free.push(reached);
      throw error;
    }
  }

  #fill(next: NextSegment): void {
    // The segment was taken while it was being filled, or the log has stopped: do not write to it any more.
    if (this.#next !== next || this.#stopped) return;
    const { segmentBytes, sliceBytes } = this.#options;
    if (next.filledBytes >= segmentBytes) {
      this.#options.onShortage(null);
      return;
    }
    const count = Math.min(sliceBytes, segmentBytes - next.filledBytes);
    try {
      this.#disk.write(next.file, next.filledBytes, this.#zeros, 0, count);
    } catch (error) {
      this.#reportShortage(error, next);
      return;
    }
    next.filledBytes += count;
    const synced = (error: DiskError | null): void => {
      if (error === null) this.#fill(next);
      // If the segment is in use by now, a failed sync may also have lost a group that was written to it.
      else if (mayPass(error) && this.#next === next) this.#reportShortage(error, next);
      else this.#options.onFailed(error);
    };
    this.#work.sync(next.file, synced, this.#priority);
  }

  /** There is no room: gives up the partly filled file, and reports the error. */
  #reportShortage(error: unknown, partial: NextSegment | null): void {
    if (!(error instanceof DiskError)) throw error;
    this.#priority = "background";
    if (partial !== null) this.#discard(partial);
    this.#options.onShortage(error);
  }

  #discard({ file }: NextSegment): void {
    this.#next = null;
    this.#work.close(file);
    try {
      this.#disk.unlink(file.path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.free.push(file.path);
    }
  }
}
