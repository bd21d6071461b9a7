/**
 * The open *line* of an archive: the folder, with a gapless sequence of turns, to which a running node's log is being
 * added. Tails the log and stores its durable groups in batches, called pieces. Each piece is stored after the files
 * that it names: sorted files, and *files of answers*, which hold long answers for idempotency keys. From time to time
 * a snapshot is copied too.
 *
 * A store may lose objects, for instance to a lifecycle rule. So the line is *reviewed* before and after each snapshot, and
 * every hour: lost files are uploaded again, and if the newest turn still lacks something, a new snapshot is archived.
 */
import { statSync } from "node:fs";
import { MaceKenError } from "../base/error.ts";
import { isDamage } from "../base/sorted-files.ts";
import { wallMs } from "../base/timers-node.ts";
import { Reader } from "../codec/reader.ts";
import { readSnapshotBeginning, turnsIn } from "../kernel/kernel-loader.ts";
import type { ArchiveProgress } from "../log/disk/kept-for-archive.ts";
import { pathIn } from "../log/disk/disk.ts";
import { listLogFiles } from "../log/disk/file-names.ts";
import { alignFrame, frameHeaderBytes } from "../log/format/group-format.ts";
import { LogFollower } from "../log/reading/log-follower.ts";
import { newestSnapshot } from "../log/reading/snapshot-reader.ts";
import { AnswerUploads } from "./answer-uploads.ts";
import { logPieceName, type Moment } from "./archive-names.ts";
import { archiveDamaged, problemOf, putChecked } from "./object-store.ts";
import { type FileListing, listFiles, listSnapshots, snapshotNeeds } from "./restore-needs.ts";
import { SnapshotCopy } from "./snapshot-copy.ts";
import { SortedUploads, type UploadPorts } from "./sorted-uploads.ts";

export interface LinePorts extends UploadPorts {
  /** Files of other rooms in the directory that a restored node needs. */
  readonly also: readonly string[];
  /** The retention period; undefined means for ever. */
  readonly keepMs: number | undefined;
  /** How long turns wait for their batch to fill. */
  readonly batchMs: number;
  /** Milliseconds since 1970. */
  nowMs(): number;
  /** Resolves when the node has taken a snapshot, or has declined to. */
  takeSnapshot(): Promise<void>;
  onProgress(progress: Omit<ArchiveProgress, "trouble" | "uncleaned">): void;
  /** Called with the names of files that the archive has lost. They are uploaded again. */
  onLost(names: readonly string[]): void;
}

/** The position up to which a line is archived. */
export interface LineEnd extends Moment {
  readonly group: number;
  /** The line's last snapshot; undefined if there is none. */
  readonly snapshot: Moment | undefined;
  /** The size of the log after that snapshot, as measured by `costOf`. */
  readonly sinceSnapshotBytes: number;
  readonly files: FileListing;
}

interface ReadGroup extends Moment {
  readonly group: number;
  readonly bytes: Uint8Array;
}

/**
 * The next snapshot is due when the log since the last one exceeds both this size and this multiple of the snapshot's
 * size.
 */
const minBytesBetweenSnapshots = 64 * 1024 * 1024;
const betweenSnapshotsFactor = 4;
/** A restore takes as long for a small piece as for one of this size. */
const minPieceBytes = 32 * 1024;

/** The cost of a piece of the log for a restore, in bytes. */
export function costOf(pieceBytes: number): number {
  return Math.max(minPieceBytes, pieceBytes);
}

/** The number of snapshots per retention period. The log between two snapshots can only be removed as a whole. */
const snapshotsPerRetention = 8;
const reviewIntervalMs = 3_600_000;
/** The time between two snapshots that should repair the line begins with this, and doubles up to the interval of reviews. */
const minRepairBackoffMs = 10_000;
/** A modification time that is older than this changes with the next write. */
const settledMs = 100;

export class OpenLine {
  readonly #ports: LinePorts;
  readonly #folder: string;
  readonly #salt: number;
  readonly #log: LogFollower;
  /** The last group and turn that are in the archive, and the last turn that was read. */
  #group: number;
  #stored: Moment;
  #read: Moment;
  /** Groups that are not in the archive yet, their size, and the time since which the first one has waited. */
  readonly #waiting: ReadGroup[] = [];
  #waitingBytes = 0;
  #waitingSinceMs = 0;
  /** The time since which reading has lagged behind the end of the log; null if it has caught up. */
  #unreadSinceMs: number | null = null;
  /** The modification times of the segments at the last read; empty if the next read must not be skipped. */
  #seen = "";
  readonly #answers: AnswerUploads;
  readonly #sorted: SortedUploads;
  /** The size of the sorted files that the log has waited for since it was last caught up. */
  #backlogBytes = 0;
  /** Whether the line has a complete snapshot. */
  hasSnapshot: boolean;
  #copy: SnapshotCopy | undefined;
  #lastSnapshot: Moment | undefined;
  /** Measured by this machine's clock, which may differ from node time. */
  #lastSnapshotMs: number;
  #sinceSnapshotBytes: number;
  #betweenSnapshotsBytes = minBytesBetweenSnapshots;
  /** True while a snapshot waits to be copied until the archive has all turns that it reflects. */
  #isAwaited = false;
  #nextReviewMs = 0;
  /** Why a new snapshot is needed, if the line has to be repaired. */
  #broken: MaceKenError | undefined;
  #noRepairBeforeMs = 0;
  #repairBackoffMs = minRepairBackoffMs;
  #reportedDamage: string | null = null;

  /**
   * Begins a line with the node's newest snapshot and the last group before it. That group lets the next process check
   * whether it can continue the line. Errors: MK_LOG_READ_FAILED, MK_LOG_DAMAGED.
   */
  static begin(ports: LinePorts, files: FileListing, salt: number): OpenLine {
    const { disk, directory } = ports;
    const snapshot = newestSnapshot(disk, directory, salt);
    if (snapshot === null) throw new MaceKenError("MK_LOG_READ_FAILED", "the node has not taken a snapshot yet");
    const [beginning] = snapshot.chunks();
    const { turn, now: ms } = readSnapshotBeginning(new Reader(beginning!));
    const group = snapshot.position.group - 2;
    const log = new LogFollower(disk, directory, salt, group);
    const end = { group, turn, ms, snapshot: undefined, sinceSnapshotBytes: 0, files };
    return new OpenLine(ports, salt, log, end);
  }

  /** `log` must be positioned just after the end of the line. */
  constructor(ports: LinePorts, salt: number, log: LogFollower, end: LineEnd) {
    this.#ports = ports;
    this.#folder = end.files.folder;
    this.#salt = salt;
    this.#log = log;
    this.#group = end.group;
    this.#read = { turn: end.turn, ms: end.ms };
    this.#stored = this.#read;
    this.hasSnapshot = end.snapshot !== undefined;
    this.#lastSnapshot = end.snapshot;
    this.#lastSnapshotMs = end.snapshot?.ms ?? 0;
    this.#sinceSnapshotBytes = end.sinceSnapshotBytes;
    this.#answers = new AnswerUploads(ports, end.files, salt);
    this.#sorted = new SortedUploads(ports, this.#folder);
    this.#sorted.adopt(end.files);
    this.#reportProgress();
  }

  get #damage(): string | null {
    const file = this.#sorted.damage ?? this.#answers.damage;
    return this.#broken?.message ?? (file === undefined ? null : `${file.message}, and was archived like that`);
  }

  #reportProgress(): void {
    this.#reportedDamage = this.#damage;
    this.#ports.onProgress({
      damage: this.#reportedDamage,
      group: this.#group,
      files: this.#copy === undefined ? this.#group : this.#copy.group - 1,
      turn: this.#stored.turn,
      backlogBytes: this.#backlogBytes,
      waitingSinceMs: this.#unreadSinceMs ?? (this.#waiting.length === 0 ? null : this.#waitingSinceMs),
    });
  }

  /** Reads what the node has written, as much as fits into a piece. Errors: MK_LOG_READ_FAILED, MK_LOG_DAMAGED. */
  read(): void {
    if (this.#isFull || !this.#hasNews()) return;
    const wasEmpty = this.#waiting.length === 0;
    for (const { frame, bytes, entries } of this.#log.groups()) {
      for (const entry of entries())
        for (const { turn, elapsedMs } of turnsIn(entry.bytes))
          if (turn > this.#read.turn) this.#read = { turn, ms: this.#read.ms + elapsedMs };
      const length = frameHeaderBytes + frame.payloadBytes;
      const copy = new Uint8Array(alignFrame(length));
      copy.set(bytes.subarray(frame.offset, frame.offset + length));
      this.#waiting.push({ group: frame.group, bytes: copy, ...this.#read });
      this.#waitingBytes += copy.length;
      if (!this.#isFull) continue;
      this.#seen = "";
      break;
    }
    // Throws if a snapshot has removed unread turns. Without this check, a gap would look like an idle node.
    if (!this.#isFull) this.#log.seesSnapshot();
    if (!this.#isFull) this.#backlogBytes = 0;
    const wasBehind = this.#unreadSinceMs !== null;
    this.#unreadSinceMs = this.#isFull ? (this.#unreadSinceMs ?? this.#ports.nowMs()) : null;
    if (wasEmpty && this.#waiting.length > 0) this.#waitingSinceMs = this.#ports.nowMs();
    else if (!wasBehind) return;
    this.#reportProgress();
  }

  /**
   * Whether enough groups wait to fill a piece. The last group may not be known to be durable until the next one is
   * read.
   */
  get #isFull(): boolean {
    const [first] = this.#waiting;
    return this.#waitingBytes >= this.#ports.batchBytes && first!.group <= this.#log.durableGroup;
  }

  /**
   * Returns false if no segment has changed since the last call. For an idle node, this is cheaper than reading the
   * segments.
   */
  #hasNews(): boolean {
    const { disk, directory } = this.#ports;
    const current = this.#log.segment ?? 0;
    const times = listLogFiles(disk, directory)
      .segments.filter(({ number }) => number >= current)
      .map(({ name }) => statSync(pathIn(directory, name)).mtimeMs);
    const state = times.join(" ");
    if (state === this.#seen) return false;
    // Two writes within a few milliseconds may leave the same modification time, so a recent time proves nothing.
    this.#seen = wallMs() - Math.max(...times) > settledMs ? state : "";
    return true;
  }

  get isCaughtUp(): boolean {
    return this.#waiting.length === 0;
  }

  /** `isLast` means that no more groups will come. */
  isPieceDue(isLast: boolean): boolean {
    const [first] = this.#waiting;
    if (first === undefined || first.group > this.#log.durableGroup) return false;
    const { batchBytes, batchMs, nowMs } = this.#ports;
    return isLast || this.#isAwaited || this.#waitingBytes >= batchBytes || nowMs() - this.#waitingSinceMs >= batchMs;
  }

  /** Errors: MK_ARCHIVE_UNAVAILABLE. The same piece is then stored by the next call. */
  async storePiece(): Promise<void> {
    const { store } = this.#ports;
    const { durableGroup } = this.#log;
    const groups = this.#waiting.filter(({ group }) => group <= durableGroup);
    const { group, turn, ms } = groups.at(-1)!;
    await this.#answers.store(group);
    await this.#storeSorted();
    const bytes = Buffer.concat(groups.map((each) => each.bytes));
    await putChecked(store, this.#folder, logPieceName({ last: group, first: groups[0]!.group, turn, ms }), bytes);
    this.#waiting.splice(0, groups.length);
    this.#waitingBytes -= bytes.length;
    this.#waitingSinceMs = this.#ports.nowMs();
    this.#sinceSnapshotBytes += costOf(bytes.length);
    this.#group = group;
    this.#stored = { turn, ms };
    this.#reportProgress();
  }

  /** Stores the sorted files that the durable turns may list. They are durable before these turns, and kept like answers. */
  async #storeSorted(): Promise<void> {
    const due = this.#sorted.due();
    if (due.length === 0) return;
    const dueBytes = due.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#backlogBytes = Math.max(this.#backlogBytes, dueBytes);
    this.#reportProgress();
    await this.#sorted.store(due, this.#group + 1);
  }

  /**
   * Copies one chunk of a large sorted file before the log needs it, or checks one. Returns true if more work is ready. Errors:
   * MK_ARCHIVE_UNAVAILABLE.
   */
  async tendSorted(): Promise<boolean> {
    const hasMore = (await this.#sorted.storeAhead(this.#group + 1)) || this.#sorted.checkChunk();
    if (this.#damage !== this.#reportedDamage) this.#reportProgress();
    return hasMore;
  }

  /** Uploads the node's files that the archive lacks, whether they are new or lost. */
  async #completeFiles(): Promise<void> {
    const listing = await listFiles(this.#ports.store, this.#folder);
    const lost = [...this.#sorted.adopt(listing), ...this.#answers.adopt(listing)];
    if (lost.length > 0) this.#ports.onLost(lost);
    await this.#answers.store(this.#group + 1);
    await this.#storeSorted();
  }

  /** Finds out whether the archive has all objects that its newest turn needs, if that is due. Errors: MK_ARCHIVE_UNAVAILABLE. */
  async review(): Promise<void> {
    const { store, nowMs } = this.#ports;
    if (!this.hasSnapshot || this.#copy !== undefined || nowMs() < this.#nextReviewMs) return;
    await this.#completeFiles();
    const error = await problemOf(async () => {
      const snapshot = (await listSnapshots(store, this.#folder)).at(-1);
      if (snapshot === undefined) throw archiveDamaged(`${this.#folder}/snapshot-… is missing in the archive`);
      for (const missing of (await snapshotNeeds(store, this.#folder, snapshot, this.#group)).missing) throw missing;
    });
    this.#nextReviewMs = nowMs() + reviewIntervalMs;
    this.#setBroken(error);
  }

  #setBroken(error: MaceKenError | undefined): void {
    this.#broken = error;
    if (error === undefined) {
      this.#noRepairBeforeMs = 0;
      this.#repairBackoffMs = minRepairBackoffMs;
    }
    if (this.#damage !== this.#reportedDamage) this.#reportProgress();
  }

  /**
   * Copies one chunk of a snapshot, if a snapshot is due. Returns true if more work is ready. Errors:
   * MK_ARCHIVE_UNAVAILABLE; MK_LOG_READ_FAILED and DiskErrors if the node has removed a file.
   */
  async copySnapshot(): Promise<boolean> {
    this.#copy ??= await this.#beginCopy();
    if (this.#copy === undefined) return this.isPieceDue(false);
    if (!(await this.#copy.copy(this.#ports.store, this.#folder))) return true;
    this.#betweenSnapshotsBytes = Math.max(minBytesBetweenSnapshots, betweenSnapshotsFactor * this.#copy.totalBytes);
    this.#copy = undefined;
    this.hasSnapshot = true;
    this.#nextReviewMs = 0;
    this.#reportProgress();
    return true;
  }

  async #beginCopy(): Promise<SnapshotCopy | undefined> {
    if (!this.#isSnapshotDue()) return undefined;
    let copy: SnapshotCopy | undefined;
    try {
      copy = await this.#newCopy();
      if (copy === undefined) return undefined;
    } catch (error) {
      if (!isDamage(error)) throw error;
      // A damaged snapshot is not archived, because the node can write a new one from its memory.
      const isFirst = this.#broken === undefined;
      this.#setBroken(error);
      if (isFirst) return undefined;
    }
    if (this.#broken !== undefined) {
      this.#noRepairBeforeMs = this.#ports.nowMs() + this.#repairBackoffMs;
      this.#repairBackoffMs = Math.min(reviewIntervalMs, 2 * this.#repairBackoffMs);
    }
    return copy;
  }

  async #newCopy(): Promise<SnapshotCopy | undefined> {
    const { disk, directory, also, batchBytes, takeSnapshot } = this.#ports;
    const isNew = (): boolean =>
      (newestSnapshot(disk, directory, this.#salt)?.atTurn ?? -1) > (this.#lastSnapshot?.turn ?? -1);
    if (this.#broken === undefined ? !isNew() : !this.#isAwaited) await takeSnapshot();
    const snapshot = newestSnapshot(disk, directory, this.#salt);
    if (snapshot === null) return undefined;
    this.#isAwaited = this.#stored.turn < snapshot.end.durableTurn;
    if (this.#isAwaited) return undefined;
    await this.#completeFiles();
    const group = this.#group;
    const moment = this.#stored;
    const files = { also, answers: this.#answers.inventory(), sorted: this.#sorted.inventory() };
    const copy = new SnapshotCopy({ disk, directory, snapshot, ...files, group, moment, chunkBytes: batchBytes });
    this.#lastSnapshot = moment;
    this.#lastSnapshotMs = this.#ports.nowMs();
    this.#sinceSnapshotBytes = 0;
    return copy;
  }

  #isSnapshotDue(): boolean {
    const { keepMs = Infinity, nowMs } = this.#ports;
    if (this.#broken !== undefined) return nowMs() >= this.#noRepairBeforeMs;
    if (this.#lastSnapshot === undefined || this.#sinceSnapshotBytes >= this.#betweenSnapshotsBytes) return true;
    return this.#sinceSnapshotBytes > 0 && nowMs() - this.#lastSnapshotMs > keepMs / snapshotsPerRetention;
  }
}
