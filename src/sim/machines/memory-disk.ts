/**
 * A disk in memory that can lose everything that was not synced. Reads see the page cache. Beside it, the disk keeps
 * the durable image, and the operations on files and directories that no sync has covered yet.
 *
 * `crash` returns the disk after a power loss, with any choice of those operations. `restart` returns it after only the
 * process has died. The operations of a failed sync stay uncovered for good: later syncs succeed without them, as on
 * Linux.
 *
 * Any operation can be made to fail. The disk itself uses no randomness and no real time.
 */
import { assert } from "../../base/assert.ts";
import { crc32 } from "../../log/disk/crc32.ts";
import {
  DiskError,
  type Disk,
  type DiskCallback,
  type DiskFile,
  type DiskOperation,
  type ReadCallback,
} from "../../log/disk/disk.ts";
import {
  FileImage,
  emptyInode,
  isData,
  applyOperation,
  redo,
  withoutSuperseded,
  type Directory,
  type Inode,
  type Kept,
  type UnsyncedOperation,
} from "./unsynced-operations.ts";

/** Thrown by the operation before which the process dies. */
export class SimulatedCrash extends Error {
  override readonly name = "SimulatedCrash";
}

/** An error code, or null for no fault. */
export type Fault = string | null;

class MemoryFile implements DiskFile {
  readonly path: string;
  readonly inode: Inode;
  readonly writable: boolean;
  closed = false;

  constructor(path: string, inode: Inode, writable: boolean) {
    this.path = path;
    this.inode = inode;
    this.writable = writable;
  }
}

/** Says which operations a sync makes durable. */
type Covers = (operation: UnsyncedOperation) => boolean;

function isEntryOf(directory: string): Covers {
  return (operation) => !isData(operation) && operation.directory === directory;
}

/** Returns the DiskError with which the work fails, or null. Other errors pass. */
function errorOf(work: () => unknown): DiskError | null {
  try {
    work();
    return null;
  } catch (error) {
    if (error instanceof DiskError) return error;
    throw error;
  }
}

export class MemoryDisk implements Disk {
  /** Called before every operation. */
  faultOf: (operation: DiskOperation, path: string) => Fault = () => null;
  nowMs: () => number = () => 0;
  /** Called for each sync that blocks the process. */
  onBlockingSync: () => void = () => {};
  capacityBytes = Infinity;
  /** Overwriting needs new space first, as on btrfs. */
  copiesOnWrite = false;
  /** Returns whether a file that is being created will never be read. Only the size of such a file is kept. */
  isUnread: (path: string) => boolean = () => false;
  /** Receives the completions of background operations. */
  schedule: (complete: () => void) => void = (complete) => queueMicrotask(complete);
  /** Like `schedule`, for reads. */
  scheduleRead: (complete: () => void) => void = (complete) => this.schedule(complete);
  #unsynced: UnsyncedOperation[] = [];
  readonly #directories = new Map<string, Directory>([["", { cache: new Map(), durable: new Map() }]]);
  /** The process has died, so its reads and syncs never complete. */
  protected isDead = false;

  /** Turns take no time here, so the process is idle all the time. */
  idleMs(): number {
    return this.nowMs();
  }

  // Crashes

  get unsynced(): readonly UnsyncedOperation[] {
    return this.#unsynced;
  }

  /**
   * Returns the disk after a power loss. `keep` decides what survives of each unsynced operation. This object does not
   * change.
   */
  crash(keep: (operation: UnsyncedOperation, index: number) => Kept): this {
    const copyInode = (inode: Inode): Inode => ({ cache: inode.durable.copy(), durable: new FileImage() });
    const copy = this.#copy(copyInode, (directory) => directory.durable);
    this.#unsynced.forEach((operation, index) =>
      redo(operation, copy.inodeOf(operation.inode), keep(operation, index), copy.disk.#directories),
    );
    for (const inode of copy.inodes.values()) inode.durable = inode.cache.copy();
    for (const directory of copy.disk.#directories.values()) directory.durable = new Map(directory.cache);
    return copy.disk;
  }

  /**
   * Returns the disk as the next process finds it if only the process has died: the cache is still there, and still not
   * durable.
   */
  restart(): this {
    const copyInode = (inode: Inode): Inode => ({ cache: inode.cache.copy(), durable: inode.durable.copy() });
    const copy = this.#copy(copyInode, (directory) => directory.cache);
    for (const [path, directory] of this.#directories) {
      const durable = [...directory.durable].map(([name, inode]) => [name, copy.inodeOf(inode)] as const);
      copy.disk.#directories.get(path)!.durable = new Map(durable);
    }
    copy.disk.#unsynced = this.#unsynced.map((operation) => ({ ...operation, inode: copy.inodeOf(operation.inode) }));
    return copy.disk;
  }

  // The port

  open(path: string, mode: "read" | "write"): DiskFile {
    this.#begin("open", path);
    return new MemoryFile(path, this.inodeAt(path), mode === "write");
  }

  create(path: string): DiskFile {
    this.#begin("create", path);
    const [directory, name] = this.#split("create", path);
    const entries = this.#directories.get(directory)!.cache;
    if (entries.has(name) || this.#directories.has(path)) throw new DiskError("EEXIST", "create", path);
    const inode = emptyInode();
    if (this.isUnread(path)) inode.isUnread = true;
    entries.set(name, inode);
    this.#unsynced.push({ kind: "link", directory, name, inode, abandoned: false });
    return new MemoryFile(path, inode, true);
  }

  close(file: DiskFile): void {
    this.#file("close", file).closed = true;
  }

  read(file: DiskFile, position: number, into: Uint8Array): number {
    return this.#file("read", file).inode.cache.read(position, into);
  }

  /** The read happens at its completion, so a file that is closed too early fails an assertion. */
  readLater(file: DiskFile, position: number, into: Uint8Array, callback: ReadCallback): void {
    this.scheduleRead(() => {
      if (this.isDead) return;
      let count = 0;
      const error = errorOf(() => {
        count = this.read(file, position, into);
      });
      callback(error, count);
    });
  }

  write(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number): void {
    assert((file as MemoryFile).writable, "write to a file open for reading");
    let code = errorOf(() => this.#file("write", file))?.code ?? null;
    if (code !== null) length >>= 1;
    const { inode } = file as MemoryFile;
    const growth = this.copiesOnWrite ? length : position + length - inode.cache.size;
    const room = growth > 0 && this.capacityBytes < Infinity ? this.capacityBytes - this.usedBytes : Infinity;
    if (growth > room) {
      code ??= "ENOSPC";
      length = Math.max(0, length - (growth - room));
    }
    if (inode.isUnread === true) inode.cache.size = Math.max(inode.cache.size, position + length);
    else if (length > 0) this.#write(inode, position, bytes.slice(start, start + length));
    if (code !== null) throw new DiskError(code, "write", file.path);
  }

  truncate(file: DiskFile, sizeBytes: number): void {
    const { inode } = this.#file("truncate", file);
    inode.cache.resize(sizeBytes);
    this.#unsynced.push({ kind: "truncate", inode, size: sizeBytes, abandoned: false });
  }

  size(file: DiskFile): number {
    return this.#file("size", file).inode.cache.size;
  }

  sync(file: DiskFile, callback: DiskCallback): void {
    const { inode } = this.#fileUnchecked(file);
    this.#inBackground("sync", file.path, (operation) => isData(operation) && operation.inode === inode, callback);
  }

  syncNow(file: DiskFile): void {
    const { inode } = this.#fileUnchecked(file);
    this.#blocking("sync", file.path, (operation) => isData(operation) && operation.inode === inode);
  }

  rename(from: string, to: string): void {
    this.#begin("rename", from);
    const [directory, oldName] = this.#split("rename", from);
    const [toDirectory, name] = this.#split("rename", to);
    assert(directory === toDirectory, "renames stay in their directory");
    const entries = this.#directories.get(directory)!.cache;
    const inode = entries.get(oldName);
    if (inode === undefined) throw new DiskError("ENOENT", "rename", from);
    entries.delete(oldName);
    entries.set(name, inode);
    this.#unsynced.push({ kind: "rename", directory, from: oldName, name, inode, abandoned: false });
  }

  unlink(path: string): void {
    this.#begin("unlink", path);
    const [directory, name] = this.#split("unlink", path);
    const entries = this.#directories.get(directory)!.cache;
    const inode = entries.get(name);
    if (inode === undefined) throw new DiskError("ENOENT", "unlink", path);
    entries.delete(name);
    this.#unsynced.push({ kind: "unlink", directory, name, inode, abandoned: false });
  }

  unlinkLater(path: string, callback: DiskCallback): void {
    const error = errorOf(() => this.unlink(path));
    this.schedule(() => callback(error));
  }

  list(path: string): string[] {
    this.#begin("list", path);
    const directory = this.#directories.get(path);
    if (directory === undefined) throw new DiskError(this.#exists(path) ? "ENOTDIR" : "ENOENT", "list", path);
    const names = [...directory.cache.keys()];
    for (const other of this.#directories.keys()) {
      const below = other.startsWith(`${path}/`) ? other.slice(path.length + 1) : "";
      if (below !== "" && !below.includes("/")) names.push(below);
    }
    return names.sort();
  }

  kind(path: string): "file" | "directory" | "other" | null {
    this.#begin("kind", path);
    return this.#directories.has(path) ? "directory" : this.#exists(path) ? "file" : null;
  }

  makeDirectory(path: string): void {
    this.#begin("make-directory", path);
    for (let at = path.indexOf("/", 1); ; at = path.indexOf("/", at + 1)) {
      const part = at < 0 ? path : path.slice(0, at);
      if (this.#exists(part)) throw new DiskError(part === path ? "EEXIST" : "ENOTDIR", "make-directory", path);
      // New directories are durable at once: the log creates only one, and syncs it before relying on it.
      if (!this.#directories.has(part)) this.#directories.set(part, { cache: new Map(), durable: new Map() });
      if (at < 0) return;
    }
  }

  syncDirectory(path: string, callback: DiskCallback): void {
    this.#inBackground("sync-directory", path, isEntryOf(path), callback);
  }

  syncDirectoryNow(path: string): void {
    this.#blocking("sync-directory", path, isEntryOf(path));
  }

  /** This disk has no file descriptors that could run out. */
  claimDirectory(): () => void {
    return () => {};
  }

  spareBytes(): number {
    return this.copiesOnWrite ? Math.max(0, this.capacityBytes - this.usedBytes) : Infinity;
  }

  crc32(bytes: Uint8Array, seed: number, start: number, end: number): number {
    return crc32(bytes, seed, start, end);
  }

  zeros(bytes: Uint8Array): boolean {
    return bytes.every((byte) => byte === 0);
  }

  // Inside

  #begin(operation: DiskOperation, path: string): void {
    const fault = this.faultOf(operation, path);
    if (fault !== null) throw new DiskError(fault, operation, path);
  }

  /** A sync that fails still takes its time, and reports its error when it ends. */
  #inBackground(operation: DiskOperation, path: string, covers: Covers, callback: DiskCallback): void {
    const error = errorOf(() => this.#begin(operation, path));
    const covered = this.#unsynced.filter(covers);
    this.schedule(() => {
      if (this.isDead) return;
      this.synced(covered, error);
      callback(error);
    });
  }

  #blocking(operation: DiskOperation, path: string, covers: Covers): void {
    const error = errorOf(() => this.#begin(operation, path));
    this.onBlockingSync();
    this.synced(this.#unsynced.filter(covers), error);
    if (error !== null) throw error;
  }

  protected synced(covered: UnsyncedOperation[], error: DiskError | null): void {
    if (error !== null) {
      for (const operation of covered) operation.abandoned = true;
      return;
    }
    // A later sync may have finished before this one, so some covered operations may be gone already, and newer ones
    // may have been added. Both lists have the same order.
    let next = 0;
    let left: UnsyncedOperation[] = [];
    let areSomeAbandoned = false;
    for (const operation of this.#unsynced) {
      while (next < covered.length && covered[next] !== operation && !this.#unsynced.includes(covered[next]!)) next++;
      const isCovered = covered[next] === operation;
      if (isCovered) next++;
      if (isCovered && !operation.abandoned) {
        applyOperation(operation, this.#directories);
        if (areSomeAbandoned)
          left = left.flatMap((older) => (older.abandoned ? withoutSuperseded(older, operation) : [older]));
      } else {
        left.push(operation);
        areSomeAbandoned ||= operation.abandoned;
      }
    }
    this.#unsynced = left;
  }

  #write(inode: Inode, position: number, bytes: Uint8Array): void {
    inode.cache.write(position, bytes);
    this.#unsynced.push({ kind: "write", inode, position, bytes, abandoned: false });
  }

  #copy(copyInode: (inode: Inode) => Inode, entriesOf: (directory: Directory) => Map<string, Inode>) {
    const disk = this.emptyCopy();
    disk.capacityBytes = this.capacityBytes;
    disk.copiesOnWrite = this.copiesOnWrite;
    const inodes = new Map<Inode, Inode>();
    const inodeOf = (inode: Inode): Inode => inodes.getOrInsertComputed(inode, copyInode);
    for (const [path, directory] of this.#directories) {
      const cache = new Map([...entriesOf(directory)].map(([name, inode]) => [name, inodeOf(inode)]));
      disk.#directories.set(path, { cache, durable: new Map() });
    }
    for (const operation of this.#unsynced) inodeOf(operation.inode);
    return { disk, inodeOf, inodes };
  }

  protected emptyCopy(): this {
    return new (this.constructor as new () => this)();
  }

  #file(operation: DiskOperation, file: DiskFile): MemoryFile {
    const opened = this.#fileUnchecked(file);
    this.#begin(operation, file.path);
    return opened;
  }

  #fileUnchecked(file: DiskFile): MemoryFile {
    assert(file instanceof MemoryFile && !file.closed, "the file is closed, or another disk's");
    return file;
  }

  protected inodeAt(path: string): Inode {
    const [directory, name] = this.#split("open", path);
    const inode = this.#directories.get(directory)!.cache.get(name);
    if (inode === undefined) throw new DiskError(this.#directories.has(path) ? "EISDIR" : "ENOENT", "open", path);
    return inode;
  }

  #split(operation: DiskOperation, path: string): [directory: string, name: string] {
    const at = path.lastIndexOf("/");
    const directory = at < 0 ? "" : path.slice(0, at);
    if (!this.#directories.has(directory))
      throw new DiskError(this.#exists(directory) ? "ENOTDIR" : "ENOENT", operation, path);
    return [directory, path.slice(at + 1)];
  }

  #exists(path: string): boolean {
    const at = path.lastIndexOf("/");
    return this.#directories.get(at < 0 ? "" : path.slice(0, at))?.cache.has(path.slice(at + 1)) ?? false;
  }

  /** The size of all files that have a name. */
  get usedBytes(): number {
    let used = 0;
    for (const directory of this.#directories.values())
      for (const inode of directory.cache.values()) used += inode.cache.size;
    return used;
  }
}
