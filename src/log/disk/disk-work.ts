/**
 * Counts the log's disk operations in the background. A file is closed only when none of its syncs is running, because
 * its descriptor could otherwise already belong to another file. The whole log is closed only when no callback is due
 * any more.
 */
import { unlessThrown } from "../../base/error.ts";
import type { KeptForArchive } from "./kept-for-archive.ts";
import {
  closeFile,
  DiskError,
  type Disk,
  type DiskCallback,
  type DiskFile,
  sizeOfFile,
  type SyncPriority,
} from "./disk.ts";

/** How a component of the log that works in the background reports trouble. */
export interface ShortageReports {
  /** A write or a sync has failed for good: the node must stop. */
  onFailed(error: DiskError): void;
  /** Called with the reason why the component is blocked, and with null once it no longer is. */
  onShortage(error: DiskError | null): void;
}

export class DiskWork {
  readonly #disk: Disk;
  readonly #archive: KeptForArchive | undefined;
  readonly #lastGroup: () => number;
  readonly #inFlight = new Map<DiskFile, number>();
  readonly #closing = new Set<DiskFile>();
  #count = 0;
  #whenIdle: (() => void) | null = null;

  /** `lastGroup`: the last group of the log. */
  constructor(disk: Disk, archive?: KeptForArchive, lastGroup: () => number = () => 0) {
    this.#disk = disk;
    this.#archive = archive;
    this.#lastGroup = lastGroup;
  }

  sync(file: DiskFile, callback: DiskCallback, priority?: SyncPriority): void {
    this.#count++;
    this.#inFlight.set(file, (this.#inFlight.get(file) ?? 0) + 1);
    const synced: DiskCallback = (error) => {
      const left = this.#inFlight.get(file)! - 1;
      if (left > 0) this.#inFlight.set(file, left);
      else {
        this.#inFlight.delete(file);
        if (this.#closing.delete(file)) closeFile(this.#disk, file);
      }
      callback(error);
      this.#finished();
    };
    this.#disk.sync(file, synced, priority);
  }

  syncDirectory(path: string, callback: DiskCallback, priority?: SyncPriority): void {
    this.#count++;
    const synced: DiskCallback = (error) => {
      callback(error);
      this.#finished();
    };
    this.#disk.syncDirectory(path, synced, priority);
  }

  /** Removes a file that is no longer needed. A failure only costs space: the next start finds the file again. */
  remove(path: string, done?: () => void): void {
    this.#count++;
    this.#disk.unlinkLater(path, () => {
      done?.();
      this.#finished();
    });
  }

  /** Removes a file that recovery needed until now, as soon as the archive, if there is one, has read it. */
  retire(path: string, release = (): void => this.remove(path)): void {
    if (this.#archive === undefined) return release();
    const bytes = unlessThrown(DiskError, () => sizeOfFile(this.#disk, path)) ?? 0;
    this.#archive.add({ kind: "file", group: this.#lastGroup(), bytes, release });
  }

  /**
   * The same for a sorted file. Its size does not count towards the limit of kept-for-archive.ts, because one merge may
   * replace more than that limit.
   */
  retireSorted(path: string, release = (): void => this.remove(path)): void {
    if (this.#archive === undefined) release();
    else this.#archive.add({ kind: "sorted", group: this.#lastGroup(), bytes: 0, release });
  }

  /** Closes the file now, or as soon as its last sync has come back. */
  close(file: DiskFile): void {
    if (this.#inFlight.has(file)) this.#closing.add(file);
    else closeFile(this.#disk, file);
  }

  /** Calls back once no operation is running: at once if there is none. */
  whenIdle(callback: () => void): void {
    if (this.#count === 0) callback();
    else this.#whenIdle = callback;
  }

  #finished(): void {
    this.#count--;
    if (this.#count > 0 || this.#whenIdle === null) return;
    const callback = this.#whenIdle;
    this.#whenIdle = null;
    callback();
  }
}
