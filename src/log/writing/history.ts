/**
 * Keeps segments and snapshots that a snapshot has replaced, so that people can still read their turns
 * (reading/history-start.ts). They get names that no recovery reads, so nothing here bears on K1 to K10: a file that
 * cannot be kept is removed. The oldest files are evicted when the quota is exceeded.
 */
import { unlessThrown } from "../../base/error.ts";
import { DiskError, type Disk, pathIn, sizeOfFile, withFile } from "../disk/disk.ts";
import { inOrderOfLog, listPastFiles, type PastFile, pastFile } from "../disk/file-names.ts";
import { beginBytes, decodeBegin, pieceHeaderBytes } from "../format/snapshot-format.ts";
import { defaultSnapshotPolicy } from "./snapshot-policy.ts";

/** A number of bytes, or "unused": whatever the log leaves unused of the space that it may take anyway. */
export type HistoryQuota = number | "unused";

/** The sizes of the files that a recovery needs. */
export interface NeededSpace {
  /** Without the segment that is being written. */
  readonly liveBytes: number;
  readonly snapshotBytes: number;
  readonly isTakingSnapshot: boolean;
}

const mebibyte = 1024 * 1024;
/** The history of a log in a database is smaller, because a process without a local copy has to download it. */
const maxRemoteHistoryBytes = 32 * mebibyte;
/** A snapshot that follows the previous one after less log than this was taken early. */
const earlyLogBytes = 0.75 * defaultSnapshotPolicy.minLogBytes;
/** A smaller file counts as this much, which bounds their number. */
const minFileBytes = 64 * 1024;

export interface HistoryPorts {
  readonly directory: string;
  readonly quota: HistoryQuota;
  needed(): NeededSpace;
  /** Called when a file is evicted from the history. */
  discard(file: PastFile, sizeBytes: number): void;
}

interface KeptFile extends PastFile {
  readonly sizeBytes: number;
}

const weightOf = ({ sizeBytes }: KeptFile): number => Math.max(minFileBytes, sizeBytes);

export class History {
  readonly #disk: Disk;
  readonly #ports: HistoryPorts;
  /** The files of the history, in the order of the log. */
  readonly #files: KeptFile[] = [];

  constructor(disk: Disk, ports: HistoryPorts) {
    this.#disk = disk;
    this.#ports = ports;
    unlessThrown(DiskError, () => {
      for (const file of listPastFiles(disk, ports.directory))
        this.#files.push({ ...file, sizeBytes: sizeOfFile(disk, this.#pathOf(file.name)) });
    });
  }

  /** Returns false if the file is not kept. Call `trim` afterwards. */
  keepSegment(name: string, lastGroup: number): boolean {
    return this.#keep(name, () => lastGroup);
  }

  keepSnapshot(name: string): boolean {
    return this.#keep(name, () => {
      const begin = new Uint8Array(beginBytes);
      withFile(this.#disk, this.#pathOf(name), "read", (file) => this.#disk.read(file, pieceHeaderBytes, begin));
      return decodeBegin(begin).group;
    });
  }

  #keep(name: string, group: () => number): boolean {
    if (this.#ports.quota === 0) return false;
    const kept = unlessThrown(DiskError, () => {
      const file = { ...pastFile(name, group()), sizeBytes: sizeOfFile(this.#disk, this.#pathOf(name)) };
      this.#disk.rename(this.#pathOf(name), this.#pathOf(file.name));
      return file;
    });
    if (kept === undefined) return false;
    this.#files.push(kept);
    this.#files.sort(inOrderOfLog);
    return true;
  }

  /** Evicts files until the remaining ones fit. */
  trim(roomBytes = this.#roomBytes()): void {
    const files = this.#files;
    let bytes = files.reduce((sum, file) => sum + weightOf(file), 0);
    while (bytes > roomBytes && files.length > 0) {
      const needless = this.#needlessSnapshot(roomBytes >= 2 * earlyLogBytes ? earlyLogBytes : 0);
      // Segments cannot be read without the snapshot before them.
      const next = files.findIndex(({ kind }, at) => at > 0 && kind === "snapshot");
      for (const file of needless > 0 ? files.splice(needless, 1) : files.splice(0, next > 0 ? next : files.length)) {
        bytes -= weightOf(file);
        this.#ports.discard(file, file.sizeBytes);
      }
    }
  }

  /**
   * Returns the index of a snapshot that is larger than the log since the previous one, or follows it after less than `minSinceBytes`, or
   * -1. Frequent backups and nodes with sorted files leave such snapshots, and removing one loses no turn.
   */
  #needlessSnapshot(minSinceBytes: number): number {
    let sinceBytes = Infinity;
    for (const [at, file] of this.#files.entries()) {
      if (file.kind === "segment") sinceBytes += file.sizeBytes;
      else if (sinceBytes < Math.max(file.sizeBytes, minSinceBytes)) return at;
      else sinceBytes = 0;
    }
    return -1;
  }

  /**
   * The quota "unused" is what the files that a recovery needs leave of the bound on all files (docs/internals/log.md,
   * "How much space"). The six segments in that bound are not counted.
   */
  #roomBytes(): number {
    const { quota, needed } = this.#ports;
    if (quota !== "unused") return quota;
    const { liveBytes, snapshotBytes, isTakingSnapshot } = needed();
    const reservedBytes = (isTakingSnapshot ? 3 : 4) * snapshotBytes + 48 * mebibyte - liveBytes;
    return this.#disk.isInOrder ? Math.min(reservedBytes, maxRemoteHistoryBytes) : reservedBytes;
  }

  #pathOf(name: string): string {
    return pathIn(this.#ports.directory, name);
  }
}
