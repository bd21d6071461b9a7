/**
 * The segment files of one log, each named by a *use number* that is never given twice: the current one with the
 * position of its next frame, the closed ones until a snapshot frees them, and the next one in reserve. Does not sync
 * the current segment (turn-log.ts does) and reads nothing (recovery does).
 */
import { assert } from "../../base/assert.ts";
import type { KeptForArchive } from "../disk/kept-for-archive.ts";
import { DiskError, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import type { DiskWork } from "../disk/disk-work.ts";
import { freeName, segmentName } from "../disk/file-names.ts";
import { alignFrame, frameHeaderBytes } from "../format/group-format.ts";
import type { History } from "./history.ts";
import { SegmentReserve, type ReserveOptions } from "./segment-reserve.ts";

export interface CurrentSegment {
  readonly use: number;
  readonly file: DiskFile;
  readonly capacityBytes: number;
  position: number;
  lastGroup: number;
}

export interface ClosedSegment {
  readonly name: string;
  readonly use: number;
  /** The last group in it; 0 when it holds none. */
  readonly lastGroup: number;
  readonly sizeBytes: number;
}

/** The segments as a recovery leaves them (fresh-segment.ts). */
export interface BegunSegment {
  readonly epoch: number;
  readonly current: CurrentSegment;
  readonly closed: ClosedSegment[];
  /** Paths of segments that may be overwritten. */
  readonly free: string[];
}

/** How many freed segments are kept: one becomes the next segment, one waits. Others are removed. */
const keepFree = 2;

export class Segments {
  readonly reserve: SegmentReserve;
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #directory: string;
  readonly #segmentBytes: number;
  readonly #archive: KeptForArchive | undefined;
  readonly #history: History | undefined;
  current: CurrentSegment;
  readonly #closed: ClosedSegment[] = [];
  #closedBytes = 0;
  /** Segments up to this number get no further group, and are neither kept as history nor used again. */
  purgedUpTo = 0;
  /** Segments up to this number are not used again, because a reader may have them open. */
  #protectedUpTo = 0;

  constructor(
    disk: Disk,
    work: DiskWork,
    options: ReserveOptions,
    begun: BegunSegment,
    archive?: KeptForArchive,
    history?: History,
  ) {
    this.#disk = disk;
    this.#work = work;
    this.#directory = options.directory;
    this.#segmentBytes = options.segmentBytes;
    this.#archive = archive;
    this.#history = history;
    this.current = begun.current;
    for (const segment of begun.closed) this.#keep(segment);
    this.reserve = new SegmentReserve(disk, work, begun.free, options);
  }

  /** Segments that a recovery would read. */
  get count(): number {
    return this.#closed.length + 1;
  }

  /** About how many bytes a recovery would read. */
  get liveBytes(): number {
    return this.#closedBytes + this.current.position;
  }

  prepareNext(): void {
    this.reserve.prepare(this.current.use + 1);
  }

  /**
   * The segment for the next frame: the current one, or a new one if the frame and a mark behind it do not fit. Call
   * this only when no group is being written, so that every group of a closed segment is durable. A frame larger than a
   * segment gets a segment of its own, which grows to hold it.
   */
  roomFor(frameBytes: number): CurrentSegment {
    const { position, capacityBytes } = this.current;
    const fits = position === 0 || position + alignFrame(frameBytes) + frameHeaderBytes <= capacityBytes;
    return fits && this.current.use > this.purgedUpTo ? this.current : this.#takeNext();
  }

  /** Purges all segments so far: the next group begins a file that has never been used. */
  purge(): void {
    this.purgedUpTo = this.current.use;
    this.reserve.discardAll();
    this.prepareNext();
  }

  /** It includes the next segment, which the log may begin before the reader has opened the files. */
  protect(): void {
    this.#protectedUpTo = this.current.use + 1;
  }

  #takeNext(): CurrentSegment {
    const use = this.current.use + 1;
    const next = this.reserve.take(use);
    assert(next.use === use, "segments are used in the order of their numbers");
    this.#close(this.current);
    this.current = { use, file: next.file, capacityBytes: this.#segmentBytes, position: 0, lastGroup: 0 };
    this.#history?.trim();
    this.prepareNext();
    return this.current;
  }

  /**
   * Frees every closed segment whose groups all come before `group`. Call this only after the snapshot that replaces
   * them is durable. An archive may still have to read them.
   */
  releaseBefore(group: number): void {
    // Take the segments off the list first, so that the history's quota is computed without them.
    this.#closedBytes = 0;
    for (const segment of this.#closed.splice(0)) {
      if (segment.lastGroup >= group) this.#keep(segment);
      else if (this.#archive === undefined) this.#release(segment);
      else {
        const { lastGroup, sizeBytes: bytes } = segment;
        const release = (): void => {
          this.#release(segment);
          this.#history?.trim();
        };
        this.#archive.add({ kind: "segment", group: lastGroup, bytes, release });
      }
    }
  }

  stop(): void {
    this.reserve.stop();
    this.#work.close(this.current.file);
  }

  #close(segment: CurrentSegment): void {
    this.#work.close(segment.file);
    this.#keep({
      name: segmentName(segment.use),
      use: segment.use,
      lastGroup: segment.lastGroup,
      sizeBytes: Math.max(segment.capacityBytes, segment.position),
    });
  }

  #keep(segment: ClosedSegment): void {
    this.#closed.push(segment);
    this.#closedBytes += segment.sizeBytes;
  }

  #release(segment: ClosedSegment): void {
    const isKept =
      segment.use > this.purgedUpTo && this.#history?.keepSegment(segment.name, segment.lastGroup) === true;
    if (!isKept) this.free(segment);
  }

  /** Recycles or removes a segment that nobody reads any more. */
  free(segment: Omit<ClosedSegment, "lastGroup">): void {
    const path = pathIn(this.#directory, segment.name);
    // Keep only segments of the usual size: shorter ones would have to be filled, and longer ones waste space.
    const isReusable =
      segment.sizeBytes === this.#segmentBytes && segment.use > Math.max(this.purgedUpTo, this.#protectedUpTo);
    if (!isReusable || this.reserve.free.length >= keepFree) {
      this.#work.remove(path);
      return;
    }
    const free = pathIn(this.#directory, freeName(segment.use));
    try {
      this.#disk.rename(path, free);
      this.reserve.free.push(free);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#work.remove(path);
    }
  }
}
