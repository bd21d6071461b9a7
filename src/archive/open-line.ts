/**
 * The open *line* of an archive: the folder, with a gapless sequence of turns, to which a running node's log is being
 * added. Tails the log and stores its durable groups in batches, called pieces. Each piece is stored after the files
 * that it names: sorted files, and *files of answers*, which hold long answers for idempotency keys. From time to time
 * a snapshot is copied too.
 */
import { statSync } from "node:fs";
import { MaceKenError } from "../base/error.ts";
import { wallMs } from "../base/timers-node.ts";
import { Reader } from "../codec/reader.ts";
import { readSnapshotBeginning, turnsIn } from "../kernel/kernel-loader.ts";
import type { ArchiveProgress } from "../log/disk/kept-for-archive.ts";
import { pathIn, type Disk, readWholeFile } from "../log/disk/disk.ts";
import { listLogFiles } from "../log/disk/file-names.ts";
import { alignFrame, frameHeaderBytes } from "../log/format/group-format.ts";
import { LogFollower } from "../log/reading/log-follower.ts";
import { newestSnapshot } from "../log/reading/snapshot-reader.ts";
import { answersObjectName, logPieceName, type Moment } from "./archive-names.ts";
import { type ObjectStore, putChecked } from "./object-store.ts";
import { SnapshotCopy } from "./snapshot-copy.ts";
import type { ArchivedSorted } from "./sorted-chunks.ts";
import { SortedUploads } from "./sorted-uploads.ts";

export interface LinePorts {
  readonly directory: string;
  /** Files of other rooms in the directory that a restored node needs. */
  readonly also: readonly string[];
  readonly disk: Disk;
  readonly store: ObjectStore;
  /** The retention period; undefined means for ever. */
  readonly keepMs: number | undefined;
  /** How long turns wait for their batch to fill. */
  readonly batchMs: number;
  readonly batchBytes: number;
  /** Milliseconds since 1970. */
  nowMs(): number;
  /** Resolves when the node has taken a snapshot, or has declined to. */
  takeSnapshot(): Promise<void>;
  onProgress(progress: Omit<ArchiveProgress, "trouble" | "uncleaned">): void;
}

/** The position up to which a line is archived. */
export interface LineEnd extends Moment {
  readonly group: number;
  /** The line's last snapshot; undefined if there is none. */
  readonly snapshot: Moment | undefined;
  /** The size of the log after that snapshot, as measured by `costOf`. */
  readonly sinceSnapshotBytes: number;
  /** The numbers of the files of answers whose current content is archived. */
  readonly answers: readonly number[];
  readonly sorted: ReadonlyMap<string, ArchivedSorted>;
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
const storedAtOnce = 8;
/** A modification time that is older than this changes with the next write. */
const settledMs = 100;
/** The recorded state of a file that an earlier process has archived. Such a file counts as unchanged. */
const assumedUnchanged = "";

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
  /** For each archived file of answers: its inode, size and modification time when it was uploaded. */
  readonly #answers: Map<number, string>;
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

  /**
   * Begins a line with the node's newest snapshot and the last group before it. That group lets the next process check
   * whether it can continue the line. Errors: MK_LOG_READ_FAILED, MK_LOG_DAMAGED.
   */
  static begin(ports: LinePorts, folder: string, salt: number, sorted: LineEnd["sorted"]): OpenLine {
    const { disk, directory } = ports;
    const snapshot = newestSnapshot(disk, directory, salt);
    if (snapshot === null) throw new MaceKenError("MK_LOG_READ_FAILED", "the node has not taken a snapshot yet");
    const [beginning] = snapshot.chunks();
    const { turn, now: ms } = readSnapshotBeginning(new Reader(beginning!));
    const group = snapshot.position.group - 2;
    const log = new LogFollower(disk, directory, salt, group);
    const end = { group, turn, ms, snapshot: undefined, sinceSnapshotBytes: 0, answers: [], sorted };
    return new OpenLine(ports, folder, salt, log, end);
  }

  /** `log` must be positioned just after the end of the line. */
  constructor(ports: LinePorts, folder: string, salt: number, log: LogFollower, end: LineEnd) {
    this.#ports = ports;
    this.#folder = folder;
    this.#salt = salt;
    this.#log = log;
    this.#group = end.group;
    this.#read = { turn: end.turn, ms: end.ms };
    this.#stored = this.#read;
    this.hasSnapshot = end.snapshot !== undefined;
    this.#lastSnapshot = end.snapshot;
    this.#lastSnapshotMs = end.snapshot?.ms ?? 0;
    this.#sinceSnapshotBytes = end.sinceSnapshotBytes;
    this.#answers = new Map(end.answers.map((number) => [number, assumedUnchanged]));
    this.#sorted = new SortedUploads(ports, folder, end.sorted);
    this.#reportProgress();
  }

  #reportProgress(): void {
    this.#ports.onProgress({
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
    await this.#storeAnswers(group);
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

  /**
   * Stores new files of answers. Each file was durable before the records that name it, and the log keeps it until
   * those records are archived.
   */
  async #storeAnswers(group: number): Promise<void> {
    const { disk, directory, store } = this.#ports;
    const there = new Map(listLogFiles(disk, directory).answers.map(({ name, number }) => [number, name]));
    for (const number of this.#answers.keys()) if (!there.has(number)) this.#answers.delete(number);
    const storeOne = async ([number, name]: readonly [number, string]): Promise<void> => {
      const path = pathIn(directory, name);
      // After a crash, a number that no record names is used again.
      const { ino, size, mtimeMs } = statSync(path);
      const state = `${ino} ${size} ${mtimeMs}`;
      const known = this.#answers.get(number);
      if (known !== state && known !== assumedUnchanged)
        await putChecked(store, this.#folder, answersObjectName(group, number), readWholeFile(disk, path));
      this.#answers.set(number, state);
    };
    // Store several files concurrently: a node may have gigabytes of them when its archive begins, and the log has to
    // wait.
    const files = [...there];
    while (files.length > 0) await Promise.all(files.splice(0, storedAtOnce).map(storeOne));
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

  /** Copies one chunk of a large sorted file before the log needs it. Returns false if there is none. Errors: MK_ARCHIVE_UNAVAILABLE. */
  copySortedAhead(): Promise<boolean> {
    return this.#sorted.storeAhead(this.#group + 1);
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
    this.#reportProgress();
    return true;
  }

  async #beginCopy(): Promise<SnapshotCopy | undefined> {
    if (!this.#isSnapshotDue()) return undefined;
    const { disk, directory, also, batchBytes, takeSnapshot } = this.#ports;
    let snapshot = newestSnapshot(disk, directory, this.#salt);
    if (snapshot === null || snapshot.atTurn <= (this.#lastSnapshot?.turn ?? -1)) {
      await takeSnapshot();
      snapshot = newestSnapshot(disk, directory, this.#salt);
    }
    if (snapshot === null) return undefined;
    this.#isAwaited = this.#stored.turn < snapshot.end.durableTurn;
    if (this.#isAwaited) return undefined;
    // A line that has no piece yet may lack the files that its first state lists.
    if (!this.hasSnapshot) await this.#storeSorted();
    const group = this.#group;
    const moment = this.#stored;
    const sorted = this.#sorted.inventory();
    const copy = new SnapshotCopy({ disk, directory, snapshot, also, sorted, group, moment, chunkBytes: batchBytes });
    this.#lastSnapshot = moment;
    this.#lastSnapshotMs = this.#ports.nowMs();
    this.#sinceSnapshotBytes = 0;
    return copy;
  }

  #isSnapshotDue(): boolean {
    if (this.#lastSnapshot === undefined || this.#sinceSnapshotBytes >= this.#betweenSnapshotsBytes) return true;
    const { keepMs = Infinity, nowMs } = this.#ports;
    return this.#sinceSnapshotBytes > 0 && nowMs() - this.#lastSnapshotMs > keepMs / snapshotsPerRetention;
  }
}
