/**
 * A Disk that replicates its files to a remote store, such as a database. The local directory is only a working copy.
 * Every change is sent to the store, in the order in which it was made, when the log asks for a sync (K1).
 *
 * Because of this order a blocking sync need not wait: later changes never become durable before earlier ones. Only the
 * callbacks of `sync` and `syncDirectory` mean that something is durable. The next owner of the files finds them as they
 * were after one of these changes, and after every change that was reported durable (K8).
 */
import { DiskError, type Disk, type DiskCallback, type DiskFile, type ReadCallback, readWholeFile } from "./disk.ts";

export type FileChange =
  | { readonly kind: "write"; readonly name: string; readonly position: number; readonly bytes: Uint8Array }
  /** Replaces the file that has the name `to`, if there is one. */
  | { readonly kind: "rename"; readonly name: string; readonly to: string }
  | { readonly kind: "remove"; readonly name: string };

/** The remote store, which keeps the files of a node for one owner at a time. */
export interface FileStore {
  /**
   * Makes the changes durable atomically, after all earlier ones. Only one commit is in flight at a time, and it waits
   * while the store is unreachable. `isTakenOver` means that another owner has fenced this one off, and nothing was
   * changed.
   */
  commit(changes: readonly FileChange[], callback: (isTakenOver: boolean) => void): void;
}

/** The code of the DiskErrors after another owner has taken over, or after `abandon`. */
const notOwned = "ENOTOWNED";

/**
 * Files that are not replicated, because another machine has no use for them. These include free segments, whose
 * content does not matter.
 */
const isLocal = (name: string): boolean => /^free-|\.(?:probe|owner)$/.test(name);
/** A segment is valid without its trailing zeros, so the zeros that preallocate it are not sent. */
const isSegment = (name: string): boolean => name.startsWith("log-");
const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
/** A commit ends after this many bytes, and what is left follows in the next one. */
const commitBytes = 16 * 1024 * 1024;
/**
 * Frames begin at multiples of 8 bytes. A smaller gap is sent as zeros, so that the frames on both sides of it can be
 * merged into one write.
 */
const smallGapBytes = 8;

export class MirroredDisk implements Disk {
  readonly isInOrder = true;
  readonly #disk: Disk;
  readonly #store: FileStore;
  /** The files that the store has, and their sizes there. */
  readonly #ends: Map<string, number>;
  readonly #changes: FileChange[] = [];
  /** How many changes there have been, and how many of them are durable. */
  #made = 0;
  #durable = 0;
  /** Callbacks that wait until `upTo` changes are durable. */
  readonly #waiting: { readonly upTo: number; readonly callback: () => void }[] = [];
  #isCommitting = false;
  #isStopped = false;

  /** `sizes`: the files that the store has, with their sizes. They must be on `disk` too. */
  constructor(disk: Disk, store: FileStore, sizes: Iterable<readonly [string, number]> = []) {
    this.#disk = disk;
    this.#store = store;
    this.#ends = new Map(sizes);
  }

  /** The files that the store has when everything is durable, with their sizes there. */
  get sizes(): ReadonlyMap<string, number> {
    return this.#ends;
  }

  /** Sends a file to the store that was written without this disk. */
  adopt(path: string): void {
    const name = nameOf(path);
    const bytes = readWholeFile(this.#disk, path);
    this.#remove(name);
    this.#write(name, 0, bytes);
  }

  /** Calls back when everything so far is durable, or with an error if it never will be. */
  flush(callback: DiskCallback): void {
    this.#whenDurable("", "sync", callback);
  }

  /**
   * Gives up the changes that are not durable yet. All waiting callbacks get an error, and nothing more is committed.
   */
  abandon(): void {
    this.#isStopped = true;
    for (const { callback } of this.#waiting.splice(0)) callback();
  }

  write(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number): void {
    this.#disk.write(file, position, bytes, start, length);
    const name = nameOf(file.path);
    const written = bytes.subarray(start, start + length);
    if (isLocal(name) || (isSegment(name) && position >= this.#endOf(name) && this.#disk.zeros(written))) return;
    this.#write(name, position, written);
  }

  #endOf(name: string): number {
    return this.#ends.get(name) ?? 0;
  }

  #write(name: string, position: number, written: Uint8Array): void {
    const end = this.#endOf(name);
    const gap = position - end;
    const padding = gap > 0 && gap < smallGapBytes ? gap : 0;
    const bytes = new Uint8Array(padding + written.length);
    bytes.set(written, padding);
    this.#change({ kind: "write", name, position: position - padding, bytes });
    this.#ends.set(name, Math.max(end, position + written.length));
  }

  truncate(file: DiskFile, sizeBytes: number): void {
    this.#disk.truncate(file, sizeBytes);
    const name = nameOf(file.path);
    const end = this.#endOf(name);
    if (!isLocal(name) && end > sizeBytes) this.#write(name, sizeBytes, new Uint8Array(end - sizeBytes));
  }

  rename(from: string, to: string): void {
    this.#disk.rename(from, to);
    const name = nameOf(from);
    const target = nameOf(to);
    const end = this.#ends.get(name);
    if (end === undefined || isLocal(target)) {
      this.#remove(target);
      this.#remove(name);
      return;
    }
    this.#change({ kind: "rename", name, to: target });
    this.#ends.delete(name);
    this.#ends.set(target, end);
  }

  unlink(path: string): void {
    this.#disk.unlink(path);
    this.#remove(nameOf(path));
  }

  unlinkLater(path: string, callback: DiskCallback): void {
    this.#remove(nameOf(path));
    this.#disk.unlinkLater(path, callback);
  }

  #remove(name: string): void {
    if (this.#ends.delete(name)) this.#change({ kind: "remove", name });
  }

  #change(change: FileChange): void {
    this.#changes.push(change);
    this.#made++;
  }

  sync(file: DiskFile, callback: DiskCallback): void {
    this.#whenDurable(file.path, "sync", callback);
  }

  syncDirectory(path: string, callback: DiskCallback): void {
    this.#whenDurable(path, "sync-directory", callback);
  }

  syncNow(): void {}
  syncDirectoryNow(): void {}

  #whenDurable(path: string, operation: "sync" | "sync-directory", callback: DiskCallback): void {
    const report = (): void => callback(this.#isStopped ? new DiskError(notOwned, operation, path) : null);
    this.#waiting.push({ upTo: this.#made, callback: report });
    // Commit in a microtask, so that further writes of this tick join the batch.
    if (!this.#isCommitting) void Promise.resolve().then(() => this.#commit());
  }

  #commit(): void {
    if (this.#isCommitting) return;
    while (this.#waiting.length > 0 && (this.#isStopped || this.#waiting[0]!.upTo <= this.#durable))
      this.#waiting.shift()!.callback();
    if (this.#waiting.length === 0) return;
    const changes = this.#nextChanges();
    this.#isCommitting = true;
    this.#store.commit(changes, (isTakenOver) => {
      this.#isCommitting = false;
      this.#isStopped ||= isTakenOver;
      this.#durable += changes.length;
      this.#commit();
    });
  }

  #nextChanges(): readonly FileChange[] {
    let bytes = 0;
    let count = 0;
    for (const change of this.#changes) {
      if (bytes > commitBytes) break;
      if (change.kind === "write") bytes += change.bytes.length;
      count++;
    }
    return this.#changes.splice(0, count);
  }

  open(path: string, mode: "read" | "write"): DiskFile {
    return this.#disk.open(path, mode);
  }

  create(path: string): DiskFile {
    const file = this.#disk.create(path);
    const name = nameOf(path);
    // Replicate the empty file too, because its existence may have a meaning.
    if (!isLocal(name) && !isSegment(name)) this.#write(name, 0, new Uint8Array(0));
    return file;
  }

  close(file: DiskFile): void {
    this.#disk.close(file);
  }

  read(file: DiskFile, position: number, into: Uint8Array): number {
    return this.#disk.read(file, position, into);
  }

  readLater(file: DiskFile, position: number, into: Uint8Array, callback: ReadCallback): void {
    this.#disk.readLater(file, position, into, callback);
  }

  size(file: DiskFile): number {
    return this.#disk.size(file);
  }

  list(path: string): string[] {
    return this.#disk.list(path);
  }

  kind(path: string): "file" | "directory" | "other" | null {
    return this.#disk.kind(path);
  }

  makeDirectory(path: string): void {
    this.#disk.makeDirectory(path);
  }

  claimDirectory(path: string): () => void {
    return this.#disk.claimDirectory(path);
  }

  freeBytes(path: string): number {
    return this.#disk.freeBytes?.(path) ?? Infinity;
  }

  spareBytes(path: string): number {
    return this.#disk.spareBytes(path);
  }

  crc32(bytes: Uint8Array, seed: number, start: number, end: number): number {
    return this.#disk.crc32(bytes, seed, start, end);
  }

  zeros(bytes: Uint8Array): boolean {
    return this.#disk.zeros(bytes);
  }

  nowMs(): number {
    return this.#disk.nowMs();
  }

  idleMs(): number {
    return this.#disk.idleMs();
  }
}
