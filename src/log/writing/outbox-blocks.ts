/**
 * Blocks of messages that wait for peers, each in its own file beside the log. The log contains the same messages until
 * a snapshot that names the block is installed. So a block is made durable only for a snapshot, in the background, and
 * a recovery removes blocks that no snapshot names. A block that a snapshot names is kept until a snapshot without it
 * is durable (K1, K6, K8).
 */
import { closeFile, DiskError, mayPass, pathIn, type Disk, type DiskFile, sizeOfFile } from "../disk/disk.ts";
import type { DiskWork, ShortageReports } from "../disk/disk-work.ts";
import { blockName } from "../disk/file-names.ts";
import { damaged, isExhaustion } from "../disk/log-error.ts";
import { pieceHeaderBytes } from "../format/snapshot-format.ts";
import { writePiece, readPiece, createPieceFile } from "../format/piece-file.ts";

interface Kept {
  readonly bytes: number;
  isDurable: boolean;
  isSyncing: boolean;
  isDropped: boolean;
}

export interface OutboxBlocksOptions extends ShortageReports {
  readonly directory: string;
  readonly salt: number;
}

export class OutboxBlocks {
  /** Size of the blocks that are kept only because a snapshot names them. */
  droppedBytes = 0;
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #options: OutboxBlocksOptions;
  readonly #kept = new Map<number, Kept>();
  /** The blocks of the snapshot that a recovery would begin with. */
  #named: ReadonlySet<number>;
  #snapshotUnderWay = false;
  #waiting: { readonly blocks: ReadonlySet<number>; readonly made: number; readonly callback: () => void } | undefined;
  /**
   * Number of files created so far; and how many of them have durable names, because they existed before the last
   * successful sync of the directory began.
   */
  #made = 0;
  #madeDurable = 0;
  #syncingDirectory = false;
  /**
   * True after the log has failed: it is not known which snapshot the next recovery finds, so nothing is removed any
   * more.
   */
  #frozen = false;
  /** Blocks whose sync failed for lack of space: their content must be written again. */
  readonly #unsynced = new Map<number, DiskError>();

  constructor(disk: Disk, work: DiskWork, options: OutboxBlocksOptions, named: ReadonlyMap<number, number>) {
    this.#disk = disk;
    this.#work = work;
    this.#options = options;
    this.#named = new Set(named.keys());
    for (const [block, bytes] of named)
      this.#kept.set(block, { bytes, isDurable: true, isSyncing: false, isDropped: false });
  }

  /**
   * Returns false if the block was not written. If the reason was not a lack of space or of file descriptors, the log
   * fails.
   */
  write(block: number, content: Uint8Array): boolean {
    let file: DiskFile;
    try {
      file = createPieceFile(this.#disk, this.#work, this.#options.salt, this.#path(block), block, content);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (!mayPass(error)) this.#options.onFailed(error);
      return false;
    }
    const kept: Kept = {
      bytes: pieceHeaderBytes + content.length,
      isDurable: false,
      isSyncing: false,
      isDropped: false,
    };
    this.#kept.set(block, kept);
    this.#made++;
    this.#sync(block, kept, file);
    return true;
  }

  #sync(block: number, kept: Kept, file: DiskFile): void {
    kept.isSyncing = true;
    this.#work.sync(file, (error) => {
      kept.isSyncing = false;
      if (error === null) {
        kept.isDurable = true;
        this.#setSyncError(block, null);
        this.#becameDurable();
      } else if (!mayPass(error)) this.#options.onFailed(error);
      else if (this.#kept.get(block) === kept) this.#setSyncError(block, error);
    });
    this.#work.close(file);
  }

  #setSyncError(block: number, error: DiskError | null): void {
    if (error !== null) this.#unsynced.set(block, error);
    else if (!this.#unsynced.delete(block)) return;
    this.#options.onShortage(this.#unsynced.values().next().value ?? null);
  }

  /**
   * Call this when there may be space again. Writes the content of blocks again whose sync failed for lack of space,
   * because a second sync alone would succeed without having written anything.
   */
  trySyncing(): void {
    if (this.#frozen) return;
    for (const [block, failure] of this.#unsynced) {
      const kept = this.#kept.get(block)!;
      if (kept.isSyncing) continue;
      let file: DiskFile | undefined;
      try {
        const content = this.read(block);
        file = this.#disk.open(this.#path(block), "write");
        writePiece(this.#disk, this.#options.salt, file, block, content);
        this.#sync(block, kept, file);
      } catch (error) {
        if (file !== undefined) closeFile(this.#disk, file);
        // The content was lost with the failed sync, or the disk is broken. The log still has it, for the next start.
        if (!isExhaustion(error)) return this.#options.onFailed(failure);
      }
    }
  }

  /** Errors: MK_LOG_DAMAGED, MK_LOG_READ_FAILED. The node must then not continue as if the messages did not exist. */
  read(block: number): Uint8Array {
    return readBlock(this.#disk, this.#options.directory, this.#options.salt, block);
  }

  /** Whether the block exists and has not been dropped, so it can still be read. */
  isKept(block: number): boolean {
    return this.#kept.get(block)?.isDropped === false;
  }

  /** Call this when the block will not be read any more. It is removed as soon as no snapshot needs it. */
  drop(block: number): void {
    const kept = this.#kept.get(block);
    if (kept === undefined || kept.isDropped) return;
    kept.isDropped = true;
    this.droppedBytes += kept.bytes;
    if (!this.#snapshotUnderWay && !this.#named.has(block)) this.#remove(block, kept);
  }

  freeze(): void {
    this.#frozen = true;
  }

  #remove(block: number, kept: Kept): void {
    if (this.#frozen) return;
    this.#kept.delete(block);
    this.#setSyncError(block, null);
    this.droppedBytes -= kept.bytes;
    this.#work.retire(this.#path(block));
  }

  // ---- snapshots

  snapshotBegins(): void {
    this.#snapshotUnderWay = true;
  }

  /** Calls back once these blocks, and their names in the directory, are durable. */
  whenDurable(blocks: ReadonlySet<number>, callback: () => void): void {
    this.#waiting = { blocks, made: this.#made, callback };
    this.#becameDurable();
  }

  #becameDurable(): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    for (const block of waiting.blocks) if (this.#kept.get(block)?.isDurable === false) return;
    if (this.#syncingDirectory) return;
    if (this.#madeDurable < waiting.made) {
      const made = this.#made;
      this.#syncingDirectory = true;
      this.#work.syncDirectory(this.#options.directory, (error) => {
        this.#syncingDirectory = false;
        if (error !== null) return this.#options.onFailed(error);
        this.#madeDurable = made;
        this.#becameDurable();
      });
      return;
    }
    this.#waiting = undefined;
    waiting.callback();
  }

  /**
   * Call this when a snapshot has ended: with the blocks that it names if a recovery now begins with it, with null if
   * it failed.
   */
  snapshotEnded(blocks: ReadonlySet<number> | null): void {
    this.#snapshotUnderWay = false;
    if (blocks !== null) this.#named = blocks;
    this.#waiting = undefined;
    for (const [block, kept] of this.#kept) if (kept.isDropped && !this.#named.has(block)) this.#remove(block, kept);
  }

  #path(block: number): string {
    return pathIn(this.#options.directory, blockName(block));
  }
}

/** Errors: MK_LOG_DAMAGED, also if the block is missing; MK_LOG_READ_FAILED. */
export function readBlock(disk: Disk, directory: string, salt: number, block: number): Uint8Array {
  return readPiece(disk, directory, salt, blockName(block), block);
}

/** The sizes of blocks that must exist. Their content is checked when they are read. Errors: MK_LOG_DAMAGED. */
export function blockSizes(disk: Disk, directory: string, blocks: Iterable<number>): Map<number, number> {
  const sizes = new Map<number, number>();
  for (const block of blocks) {
    const name = blockName(block);
    const path = pathIn(directory, name);
    if (disk.kind(path) !== "file") throw damaged(name, 0, "the snapshot needs this block, and it is missing");
    sizes.set(block, sizeOfFile(disk, path));
  }
  return sizes;
}
