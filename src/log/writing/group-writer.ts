/**
 * Collects appends into a group, and writes groups and marks into the current segment: chooses the position, completes
 * the frame's header, and writes the frame with a single write. A *mark* is a frame without entries. Syncing and
 * reporting are done in turn-log.ts. Throws the disk's DiskErrors unchanged.
 */
import { assert } from "../../base/assert.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { alignFrame, frameHeaderBytes, sealFrame } from "../format/group-format.ts";
import type { CurrentSegment, Segments } from "./segments.ts";
import type { TurnLogCounters } from "./turn-log-options.ts";
import { Writer } from "../../codec/writer.ts";

/**
 * The initial size. The buffer grows with its groups and keeps its size, up to `keptBytes`; most nodes of a large
 * simulation never need more than this.
 */
const usualBytes = 4 * 1024;
/** A buffer that one large group has made larger than this is not kept. */
const keptBytes = 8 * 1024 * 1024;

/**
 * The group that is being filled while another one is synced: room for the frame's header, then one entry for each
 * append, in the same form as on disk. One buffer is enough, because it is free again when the write returns.
 */
export class GroupBuffer {
  #writer = new Writer(usualBytes);
  entries = 0;
  /** The turn before the first entry. */
  baseTurn: number;
  lastTurn: number;

  constructor(lastTurn: number) {
    this.baseTurn = lastTurn;
    this.lastTurn = lastTurn;
    this.#writer.length = frameHeaderBytes;
  }

  /** Header and entries. */
  get frameBytes(): number {
    return this.#writer.length;
  }

  /** The buffer, valid in [0, frameBytes) until the next add. */
  get bytes(): Uint8Array {
    return this.#writer.bytes;
  }

  add(records: Uint8Array, lastTurn: number): void {
    assert(lastTurn >= this.lastTurn, "turns are appended in order");
    const writer = this.#writer;
    writer.uint(records.length);
    writer.uint(lastTurn - this.lastTurn);
    writer.raw(records);
    this.lastTurn = lastTurn;
    this.entries++;
  }

  /** Empties the buffer; the next entry follows the last turn. */
  reset(): void {
    if (this.#writer.bytes.length > keptBytes) this.#writer = new Writer(usualBytes);
    this.#writer.length = frameHeaderBytes;
    this.entries = 0;
    this.baseTurn = this.lastTurn;
  }
}

/** A group that is written and not yet known durable. */
export interface Flight {
  readonly group: number;
  readonly lastTurn: number;
  readonly startedMs: number;
  /** The file to sync. */
  readonly file: DiskFile;
}

export class GroupWriter {
  readonly #disk: Disk;
  readonly #salt: number;
  readonly #epoch: number;
  readonly #segments: Segments;
  readonly #counters: TurnLogCounters;
  readonly #markBytes = new Uint8Array(frameHeaderBytes);
  /** The last group handed to the disk. */
  lastGroup: number;
  /**
   * True if a failed write may have left a fragment of the next group in the current segment. The group must then be
   * written to the same offset; otherwise recovery could find two groups with the same number.
   */
  #isBegun = false;

  constructor(
    disk: Disk,
    salt: number,
    epoch: number,
    segments: Segments,
    lastGroup: number,
    counters: TurnLogCounters,
  ) {
    this.#disk = disk;
    this.#salt = salt;
    this.#epoch = epoch;
    this.#segments = segments;
    this.lastGroup = lastGroup;
    this.#counters = counters;
  }

  /**
   * Writes the pending group and empties the buffer. If this fails, it can be tried again, with everything that is
   * pending by then.
   */
  writeGroup(pending: GroupBuffer, durableGroup: number): Flight {
    assert(durableGroup === this.lastGroup, "one group at a time");
    const startedMs = this.#disk.nowMs();
    const length = pending.frameBytes;
    const segment = this.#isBegun ? this.#segments.current : this.#segments.roomFor(length);
    const group = this.lastGroup + 1;
    sealFrame(this.#disk, this.#salt, pending.bytes, {
      use: segment.use,
      epoch: this.#epoch,
      group,
      baseTurn: pending.baseTurn,
      lastTurn: pending.lastTurn,
      durableGroup,
      payloadBytes: length - frameHeaderBytes,
    });
    this.#isBegun = true;
    this.#write(segment, pending.bytes, length);
    this.#isBegun = false;
    pending.reset();
    segment.lastGroup = group;
    this.lastGroup = group;
    this.#counters.groups++;
    return { group, lastTurn: pending.lastTurn, startedMs, file: segment.file };
  }

  /** Writes a mark: a frame without entries that says up to which group the log is durable. */
  writeMark(durableGroup: number, durableTurn: number): void {
    const segment = this.#segments.current;
    sealFrame(this.#disk, this.#salt, this.#markBytes, {
      use: segment.use,
      epoch: this.#epoch,
      group: durableGroup,
      baseTurn: durableTurn,
      lastTurn: durableTurn,
      durableGroup,
      payloadBytes: 0,
    });
    this.#write(segment, this.#markBytes, frameHeaderBytes);
    this.#counters.marks++;
  }

  #write(segment: CurrentSegment, bytes: Uint8Array, length: number): void {
    this.#disk.write(segment.file, segment.position, bytes, 0, length);
    segment.position = alignFrame(segment.position + length);
    this.#counters.bytesWritten += length;
  }
}
