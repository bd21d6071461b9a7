/**
 * Writes one snapshot while the log is running. The pieces go into a temporary file, which is synced as it grows. It is
 * renamed when it is whole and the log is durable up to every turn that the snapshot may show. So a crash at any time
 * leaves the old snapshot or the new one (K1, K8). The log, and not this class, then frees what the snapshot replaces.
 * A failed write, or a lack of space, ends only the snapshot; any other failed sync also stops the log.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import { DiskError, mayPass, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import type { DiskWork } from "../disk/disk-work.ts";
import { snapshotName } from "../disk/file-names.ts";
import { logFailure } from "../disk/log-error.ts";
import {
  encodeBegin,
  encodeBlocks,
  encodeEnd,
  pieceHeader,
  pieceHeaderBytes,
  pieceKinds,
  type PieceKind,
  type SnapshotPosition,
} from "../format/snapshot-format.ts";

export interface SnapshotWriterOptions {
  readonly directory: string;
  readonly salt: number;
  readonly sequence: number;
  readonly position: SnapshotPosition;
  /** The last durable group and turn. `needed` is the group that holds the last append. */
  durability(): { readonly needed: number; readonly group: number; readonly turn: number };
  /** Calls back once these blocks of messages are durable. */
  whenBlocksDurable(blocks: ReadonlySet<number>, callback: () => void): void;
  failed(): MaceKenError | null;
  onSyncFailed(error: DiskError): void;
  /** The snapshot is given up because of an error with this code. */
  onGivenUp(code: string): void;
  /**
   * The snapshot has ended. `name` is its name if it is durable and null if it failed; `blocks` are the blocks it
   * names.
   */
  onEnded(name: string | null, blocks: ReadonlySet<number>): void;
}

export type SnapshotCallback = (error: MaceKenError | null) => void;

/**
 * Without syncs along the way, the last one would write hundreds of megabytes, and the groups on the same disk would
 * wait.
 */
const syncEveryBytes = 1024 * 1024;
/** With more than this written and not synced, the log's own syncs would have to wait. */
const unsyncedMaxBytes = 4 * 1024 * 1024;
/**
 * A smaller limit for a disk that replicates its writes in order (`isInOrder`), where each group has to wait for the
 * snapshot's earlier writes.
 */
const inOrderMaxBytes = 256 * 1024;

export class SnapshotWriter {
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #options: SnapshotWriterOptions;
  readonly #path: string;
  #file: DiskFile | null = null;
  #position = 0;
  #pieces = 0;
  /** Size of the chunks written so far. */
  writtenBytes = 0;
  #syncedBytes = 0;
  #syncing = false;
  /** The error that stopped the snapshot, or null; finish reports it too. */
  error: MaceKenError | null = null;
  #callback: SnapshotCallback | null = null;
  #needed = Infinity;
  #chunks = 0;
  #blocks: ReadonlySet<number> = new Set();
  #blocksAreDurable = false;
  #state: "writing" | "waiting" | "renaming" | "ended" = "writing";

  constructor(disk: Disk, work: DiskWork, options: SnapshotWriterOptions) {
    this.#disk = disk;
    this.#work = work;
    this.#options = options;
    this.#path = pathIn(options.directory, `${snapshotName(options.sequence)}.tmp`);
    try {
      this.#file = disk.create(this.#path);
      this.#piece(pieceKinds.begin, encodeBegin(options.position));
    } catch (error) {
      this.#stop(error);
    }
  }

  /** Backpressure: whether the caller should wait for a sync before it writes the next chunk. */
  get isFull(): boolean {
    return this.#unsyncedBytes > (this.#disk.isInOrder === true ? inOrderMaxBytes : unsyncedMaxBytes);
  }

  get #unsyncedBytes(): number {
    return this.#position - this.#syncedBytes;
  }

  /** Adds a chunk. The caller may reuse its buffer afterwards. Does nothing after an error. */
  write(chunk: Uint8Array): void {
    assert(this.#state === "writing" || this.error !== null, "write to a finished snapshot");
    if (this.error !== null) return;
    try {
      this.#piece(pieceKinds.chunk, chunk);
      this.writtenBytes += chunk.length;
      this.#chunks++;
      this.#considerSync();
    } catch (error) {
      this.#stop(error);
    }
  }

  /**
   * Completes the snapshot, which needs these blocks of messages. Waits until the blocks and everything appended so far
   * are durable, because the snapshot may show the effects; the caller must see to it that the log is flushed. Calls
   * back with null when the snapshot is durable under its final name and replaces the log before it.
   */
  finish(blocks: ReadonlySet<number>, callback: SnapshotCallback): void {
    if (this.error !== null) {
      callback(this.error);
      return;
    }
    assert(this.#state === "writing", "a snapshot is finished once");
    this.#callback = callback;
    this.#state = "waiting";
    this.#needed = this.#options.durability().needed;
    this.#blocks = blocks;
    this.#options.whenBlocksDurable(blocks, () => {
      this.#blocksAreDurable = true;
      this.durableAdvanced();
    });
  }

  /** Gives the snapshot up and removes its file. Does nothing once its last pieces are being written. */
  abort(): void {
    if (this.#state === "ended" || this.#state === "renaming") return;
    this.#stop(
      this.#options.failed() ??
        new MaceKenError("MK_LOG_WRITE_FAILED", "the snapshot was abandoned", {
          remedy: "The node takes another one when that is due.",
        }),
    );
  }

  /** Called by the log when a group has become durable. */
  durableAdvanced(): void {
    if (this.#state !== "waiting" || this.#syncing || !this.#blocksAreDurable) return;
    const { group, turn } = this.#options.durability();
    if (group < this.#needed) return;
    this.#state = "renaming";
    try {
      if (this.#blocks.size > 0) this.#piece(pieceKinds.blocks, encodeBlocks(this.#blocks));
      const end = { chunks: this.#chunks, totalBytes: this.writtenBytes, durableGroup: group, durableTurn: turn };
      this.#piece(pieceKinds.end, encodeEnd(end));
      this.#sync(() => this.#rename());
    } catch (error) {
      this.#stop(error);
    }
  }

  #piece(kind: PieceKind, payload: Uint8Array): void {
    const { salt, sequence } = this.#options;
    const header = pieceHeader(this.#disk, salt, { sequence, index: this.#pieces, kind }, payload);
    this.#disk.write(this.#file!, this.#position, header, 0, pieceHeaderBytes);
    this.#disk.write(this.#file!, this.#position + pieceHeaderBytes, payload, 0, payload.length);
    this.#position += pieceHeaderBytes + payload.length;
    this.#pieces++;
  }

  #considerSync(): void {
    // A chunk may be large, and the next one waits until this one is on the disk.
    if ((this.#unsyncedBytes >= syncEveryBytes || this.isFull) && !this.#syncing)
      this.#sync(() => {
        if (this.#state === "writing") this.#considerSync();
      });
  }

  #sync(then: () => void): void {
    const upTo = this.#position;
    this.#syncing = true;
    this.#work.sync(this.#file!, (error) => {
      this.#syncing = false;
      if (error !== null) {
        this.#syncFailed(error);
        return;
      }
      this.#syncedBytes = upTo;
      if (this.error !== null) return;
      then();
      if (this.#state === "waiting") this.durableAdvanced();
    });
  }

  #rename(): void {
    const name = snapshotName(this.#options.sequence);
    try {
      this.#disk.rename(this.#path, pathIn(this.#options.directory, name));
    } catch (error) {
      this.#stop(error);
      return;
    }
    this.#work.close(this.#file!);
    this.#work.syncDirectory(this.#options.directory, (error) => {
      if (error !== null) {
        this.#state = "ended";
        this.#syncFailed(error);
        this.#end(logFailure(error), null);
      } else this.#end(this.#options.failed(), this.#options.failed() === null ? name : null);
    });
  }

  #syncFailed(error: DiskError): void {
    if (!mayPass(error)) this.#options.onSyncFailed(error);
    if (this.#state !== "ended") this.#stop(error);
  }

  #stop(error: unknown): void {
    if (!(error instanceof DiskError) && !(error instanceof MaceKenError)) throw error;
    assert(this.error === null, "a snapshot ends once");
    if (this.#file !== null) {
      this.#work.close(this.#file);
      this.#work.remove(this.#path);
    }
    this.#options.onGivenUp(error.code);
    this.#end(error instanceof DiskError ? logFailure(error) : error, null);
  }

  #end(error: MaceKenError | null, name: string | null): void {
    this.error = error;
    this.#state = "ended";
    this.#options.onEnded(name, this.#blocks);
    const callback = this.#callback;
    this.#callback = null;
    callback?.(error);
  }
}
