/**
 * Tails a log while another process or thread writes it: reads the newest snapshot, the appends after it, and then,
 * call by call, whatever has been appended since. Changes nothing. The writer's snapshots free segments, unless they
 * are kept for an archive (kept-for-archive.ts); `seesSnapshot` detects that. Unreadable bytes count as not yet
 * written: only recovery (recover.ts) decides whether a log is damaged.
 */
import { MaceKenError } from "../../base/error.ts";
import { pathIn, type Disk, withFile } from "../disk/disk.ts";
import { listLogFiles, type NumberedFile } from "../disk/file-names.ts";
import { hasVanished, withLogErrors } from "../disk/log-error.ts";
import { anchorOf } from "./recover.ts";
import { SegmentWalk, type Frame, type LogEntry } from "../format/segment-walk.ts";
import { SnapshotReader, newestSnapshot } from "./snapshot-reader.ts";

const windowBytes = 256 * 1024;

export interface FollowedGroup {
  readonly frame: Frame;
  /** The buffer that contains the frame, at `frame.offset`. */
  readonly bytes: Uint8Array;
  entries(): Iterable<LogEntry>;
}

/** Where to begin in a log with its history. A segment is then read on under its new name when it becomes history. */
export interface EarlierStart {
  /** The snapshot to begin with; null to begin at the node's birth. */
  readonly snapshot: SnapshotReader | null;
  segments(): readonly NumberedFile[];
}

export class LogFollower {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #salt: number;
  readonly #snapshot: SnapshotReader | null;
  readonly #segments: () => readonly NumberedFile[];
  /** The number of the newest snapshot that was seen. */
  #newest: number;
  readonly #firstGroup: number;
  readonly #readsHistory: boolean;
  /** The last group that was read. */
  #group: number;
  #segment: NumberedFile | undefined;
  /** Where the next frame of the segment begins. */
  #position = 0;

  /** The highest group that any frame read so far proves durable. */
  durableGroup = 0;

  /**
   * If `start` is a number, reading begins after that group, without a snapshot. Errors: MK_LOG_READ_FAILED,
   * MK_LOG_DAMAGED.
   */
  constructor(disk: Disk, directory: string, salt: number, start?: number | EarlierStart) {
    this.#disk = disk;
    this.#directory = directory;
    this.#salt = salt;
    const files = withLogErrors(() => listLogFiles(disk, directory));
    const earlier = typeof start === "object" ? start : undefined;
    const after = typeof start === "number" ? start : undefined;
    this.#readsHistory = earlier !== undefined;
    this.#segments = earlier?.segments ?? (() => withLogErrors(() => listLogFiles(disk, directory)).segments);
    const segments = earlier?.segments() ?? files.segments;
    this.#snapshot =
      start === undefined
        ? withLogErrors(() => newestSnapshot(disk, directory, salt, files))
        : (earlier?.snapshot ?? null);
    this.#newest = this.#snapshot?.sequence ?? 0;
    this.#group = after ?? anchorOf(this.#snapshot).group;
    this.#firstGroup = this.#group + 1;
    this.#segment = segments[0];
    // Skip the segments before the start now, because the writer may remove them at any time.
    for (const next of start === undefined ? [] : segments.slice(1)) {
      const group = this.#firstGroupOf(next);
      if (group === undefined || group > this.#group) break;
      this.#segment = next;
    }
  }

  #firstGroupOf(segment: NumberedFile): number | undefined {
    this.#position = 0;
    for (const [, frame] of this.#frames(segment)) {
      this.#position = 0;
      return frame.group;
    }
    return undefined;
  }

  /** The number of the segment that is being read; undefined if there is none yet. */
  get segment(): number | undefined {
    return this.#segment?.number;
  }

  /** The last turn that the snapshot shows; 0 without a snapshot. */
  get snapshotTurn(): number {
    return this.#snapshot?.atTurn ?? 0;
  }

  /** The chunks of the snapshot. Read them before the entries. */
  chunks(): Iterable<Uint8Array> {
    return this.#snapshot?.chunks() ?? [];
  }

  /**
   * Yields the appends since the last call. The caller must consume all of them. After an `EarlierStart`, it throws like `seesSnapshot`
   * if they end early.
   */
  *entries(): Generator<LogEntry, void> {
    for (const { entries } of this.groups()) yield* entries();
    if (this.#readsHistory) this.seesSnapshot();
  }

  /** Like `entries`, but yields whole groups. The next call continues after the last group that was consumed. */
  *groups(): Generator<FollowedGroup, void> {
    while (this.#segment !== undefined) {
      const { name } = this.#segment;
      let wasEmpty = true;
      for (const [walk, frame] of this.#frames(this.#segment)) {
        wasEmpty = false;
        this.durableGroup = Math.max(this.durableGroup, frame.durableGroup);
        // Skip marks (frames without records), the copies that a recovery makes, and groups that the snapshot has
        // replaced.
        if (frame.payloadBytes === 0 || frame.group !== this.#group + 1) continue;
        this.#group++;
        const skip = frame.group === this.#firstGroup ? (this.#snapshot?.position.skip ?? 0) : 0;
        yield { frame, bytes: walk.bytes, entries: () => walk.entries(name, frame, skip) };
      }
      if (wasEmpty && !this.#enterNext(this.#segment)) return;
    }
  }

  /**
   * Whether the writer has finished a snapshot since the last call: the log may then begin there. Call it when all entries were read.
   * `readOn` is called if the snapshot has entries that were written since. Errors: MK_LOG_READ_FAILED if some were removed unread.
   */
  seesSnapshot(readOn?: () => void): boolean {
    const newest = this.#newestOnDisk();
    if (newest === this.#newest) return false;
    this.#newest = newest;
    const { group } = anchorOf(
      withLogErrors(() => new SnapshotReader(this.#disk, this.#directory, newest, this.#salt)),
    );
    if (group > this.#group) readOn?.();
    if (group <= this.#group) return true;
    throw new MaceKenError("MK_LOG_READ_FAILED", "the log was shortened before all of it was read");
  }

  /** Whether a new follower would begin with a later snapshot than this one did. */
  hasNewerSnapshot(): boolean {
    return this.#newestOnDisk() > (this.#snapshot?.sequence ?? 0);
  }

  #newestOnDisk(): number {
    return withLogErrors(() => listLogFiles(this.#disk, this.#directory)).snapshots.at(-1)?.number ?? 0;
  }

  /** Yields the whole frames from the current position on, and advances the position. */
  *#frames(segment: NumberedFile): Generator<[SegmentWalk, Frame], void> {
    for (let wantedBytes = windowBytes; ;) {
      const bytes = this.#read(segment, wantedBytes);
      const text = { bytes, length: bytes.length, sizeBytes: bytes.length };
      const walk = new SegmentWalk(this.#disk, this.#salt, segment.number, text);
      const start = this.#position;
      let frame = walk.next();
      for (; frame !== null && frame.whole && walk.skippedFrom < 0; frame = walk.next()) {
        this.#position = start + frame.end;
        yield [walk, frame];
      }
      const isCutOff = frame !== null && walk.skippedFrom < 0 && frame.end - frame.offset > bytes.length;
      if (this.#position === start && !(isCutOff && bytes.length === wantedBytes)) return;
      wantedBytes = isCutOff ? Math.max(windowBytes, frame!.end - frame!.offset) : windowBytes;
    }
  }

  #read({ name, number }: NumberedFile, maxBytes: number): Uint8Array {
    try {
      return this.#readFile(name, maxBytes);
    } catch (error) {
      const renamed = hasVanished(error) ? this.#segments().find((each) => each.number === number) : undefined;
      if (renamed === undefined || renamed.name === name) throw error;
      if (this.#segment?.number === number) this.#segment = renamed;
      return this.#readFile(renamed.name, maxBytes);
    }
  }

  #readFile(name: string, maxBytes: number): Uint8Array {
    return withLogErrors(() =>
      withFile(this.#disk, pathIn(this.#directory, name), "read", (file) => {
        const bytes = new Uint8Array(Math.max(0, Math.min(maxBytes, this.#disk.size(file) - this.#position)));
        return bytes.subarray(0, this.#disk.read(file, this.#position, bytes));
      }),
    );
  }

  /**
   * Advances to the segment that continues the log. Returns false while the writer has only preallocated that segment.
   */
  #enterNext({ number }: NumberedFile): boolean {
    const position = this.#position;
    for (const next of this.#segments()) {
      if (next.number <= number || (this.#firstGroupOf(next) ?? Infinity) > this.#group + 1) continue;
      this.#segment = next;
      return true;
    }
    this.#position = position;
    return false;
  }
}
