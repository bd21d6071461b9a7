/**
 * Implements the port Disk on a real file system. `sync` is fdatasync: it also makes the file's size durable, which is
 * all that a log needs. If the system writes fewer bytes than asked, the write is repeated for the remainder.
 */
import { performance } from "node:perf_hooks";
import * as fs from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { crc32 } from "./crc32.ts";
import { DiskThreads, runInPool } from "./disk-threads-node.ts";
import {
  DiskError,
  type Disk,
  type DiskCallback,
  type DiskFile,
  type DiskOperation,
  type ReadCallback,
  type SyncPriority,
} from "./disk.ts";
import {
  isDirectorySyncUnsupported,
  openDirectory,
  retryWhileHeld,
  retryWhileHeldLater,
  syncParent,
} from "../../system/files.ts";

interface NodeFile extends DiskFile {
  readonly fd: number;
}

/** Copy-on-write file systems, by their type in `statfs`: btrfs, ZFS, bcachefs, NILFS. */
const copyingFileSystems = new Set([0x9123683e, 0x2fc12fc1, 0xca451a4e, 0x3434]);

/** Below this size, computing the checksum in JavaScript is faster than calling zlib. */
const nativeCrcFromBytes = 200;

const syncThreads: Record<SyncPriority, Pick<DiskThreads, "run">> = {
  // A log has one commit at a time, so only a process with several nodes gets more than one of these threads.
  commit: new DiskThreads(4),
  background: new DiskThreads(1, { waitsForStart: true, idleTimeoutMs: 20_000 }),
  low: { run: runInPool },
};
const readThreads = new DiskThreads(2);

export class NodeDisk implements Disk {
  #zeros = new Uint8Array(0);
  readonly #claimedDirectories = new Map<string, number>();

  open(path: string, mode: "read" | "write"): DiskFile {
    return attempt("open", path, (): NodeFile => ({ path, fd: fs.openSync(path, mode === "read" ? "r" : "r+") }));
  }

  create(path: string): DiskFile {
    // Only the owner may read: the log holds the services' data.
    return attempt("create", path, (): NodeFile => ({ path, fd: fs.openSync(path, "wx+", 0o600) }));
  }

  freeBytes(path: string): number {
    const { bavail, bsize } = attempt("size", path, () => fs.statfsSync(path));
    return bavail * bsize;
  }

  close(file: DiskFile): void {
    attempt("close", file.path, () => fs.closeSync(descriptor(file)));
  }

  read(file: DiskFile, position: number, into: Uint8Array): number {
    return attempt("read", file.path, () => {
      let done = 0;
      while (done < into.length) {
        const count = fs.readSync(descriptor(file), into, done, into.length - done, position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    });
  }

  readLater(file: DiskFile, position: number, into: Uint8Array, callback: ReadCallback): void {
    const readFrom = (start: number): void => {
      const done = (error: Error | null, count = 0): void => {
        if (error !== null) callback(asDiskError(error, "read", file.path), 0);
        else if (count === 0 || start + count === into.length) callback(null, start + count);
        else readFrom(start + count);
      };
      readThreads.run({
        name: "read",
        fd: descriptor(file),
        position: position + start,
        into: into.subarray(start),
        done,
      });
    };
    readFrom(0);
  }

  write(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number): void {
    try {
      let done = 0;
      while (done < length) {
        const count = fs.writeSync(descriptor(file), bytes, start + done, length - done, position + done);
        // If a disk wrote nothing and reported no error, this loop would never end.
        if (count === 0) throw new DiskError("EIO", "write", file.path);
        done += count;
      }
    } catch (error) {
      throw asDiskError(error, "write", file.path);
    }
  }

  truncate(file: DiskFile, sizeBytes: number): void {
    attempt("truncate", file.path, () => fs.ftruncateSync(descriptor(file), sizeBytes));
  }

  size(file: DiskFile): number {
    return attempt("size", file.path, () => fs.fstatSync(descriptor(file)).size);
  }

  sync(file: DiskFile, callback: DiskCallback, priority: SyncPriority = "background"): void {
    const done = (error: Error | null): void => callback(error === null ? null : asDiskError(error, "sync", file.path));
    syncThreads[priority].run({ name: "fdatasync", fd: descriptor(file), done });
  }

  syncNow(file: DiskFile): void {
    try {
      fs.fdatasyncSync(descriptor(file));
    } catch (error) {
      throw asDiskError(error, "sync", file.path);
    }
  }

  rename(from: string, to: string): void {
    attempt("rename", from, () => fs.renameSync(from, to));
  }

  unlink(path: string): void {
    attempt("unlink", path, () => fs.unlinkSync(path));
  }

  unlinkLater(path: string, callback: DiskCallback): void {
    // No answer waits for a removal, so it may queue in Node's thread pool.
    // The callback runs outside of the promise, so that its errors are not rejections.
    retryWhileHeldLater(() => promisify(fs.unlink)(path)).then(
      () => process.nextTick(callback, null),
      (error: unknown) => process.nextTick(callback, asDiskError(error, "unlink", path)),
    );
  }

  list(path: string): string[] {
    return attempt("list", path, () => fs.readdirSync(path).sort());
  }

  kind(path: string): "file" | "directory" | "other" | null {
    return attempt("kind", path, () => {
      const stat = fs.statSync(path, { throwIfNoEntry: false });
      if (stat === undefined) return null;
      return stat.isFile() ? "file" : stat.isDirectory() ? "directory" : "other";
    });
  }

  makeDirectory(path: string): void {
    const isDirectory = (each: string): boolean => fs.existsSync(each) && fs.statSync(each).isDirectory();
    attempt("make-directory", path, () => {
      if (fs.existsSync(path) && !isDirectory(path)) throw new DiskError("EEXIST", "make-directory", path);
      // Not with the option `recursive` of mkdir: on some file systems (/proc) it never returns.
      const missing: string[] = [];
      for (let each = path; !fs.existsSync(each); each = dirname(each)) missing.push(each);
      for (const each of missing.reverse()) {
        try {
          // As with files, only the owner may read the data directory.
          fs.mkdirSync(each, each === path ? 0o700 : 0o777);
        } catch (error) {
          // Another process may just have created the directory, which is fine. A dangling link is not a directory, so
          // it is an error.
          if (!isDirectory(each)) throw error;
        }
        syncParent(each);
      }
    });
  }

  syncDirectory(path: string, callback: DiskCallback, priority: SyncPriority = "background"): void {
    const synced = (error: Error | null): void =>
      callback(error === null || isDirectorySyncUnsupported(error) ? null : asDiskError(error, "sync-directory", path));
    const claimed = this.#claimedDirectories.get(path);
    if (claimed !== undefined) return syncThreads[priority].run({ name: "fsync", fd: claimed, done: synced });
    try {
      const fd = openDirectory(path);
      const done = (error: Error | null): void => {
        closeDirectory(fd);
        synced(error);
      };
      syncThreads[priority].run({ name: "fsync", fd, done });
    } catch (error) {
      process.nextTick(callback, asDiskError(error, "open", path));
    }
  }

  syncDirectoryNow(path: string): void {
    const claimed = this.#claimedDirectories.get(path);
    const fd = claimed ?? attempt("open", path, () => openDirectory(path));
    try {
      fs.fsyncSync(fd);
    } catch (error) {
      if (!isDirectorySyncUnsupported(error)) throw asDiskError(error, "sync-directory", path);
    } finally {
      if (claimed === undefined) closeDirectory(fd);
    }
  }

  claimDirectory(path: string): () => void {
    const fd = attempt("open", path, () => openDirectory(path));
    this.#claimedDirectories.set(path, fd);
    let isOpen = true;
    return () => {
      if (!isOpen) return;
      isOpen = false;
      if (this.#claimedDirectories.get(path) === fd) this.#claimedDirectories.delete(path);
      closeDirectory(fd);
    };
  }

  spareBytes(path: string): number {
    return attempt("size", path, () => {
      const { type, bavail, bsize } = fs.statfsSync(path);
      return copyingFileSystems.has(type) ? bavail * bsize : Infinity;
    });
  }

  crc32(bytes: Uint8Array, seed: number, start: number, end: number): number {
    if (end - start < nativeCrcFromBytes) return crc32(bytes, seed, start, end);
    return zlib.crc32(start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end), seed);
  }

  zeros(bytes: Uint8Array): boolean {
    if (this.#zeros.length < bytes.length) this.#zeros = new Uint8Array(bytes.length);
    return Buffer.compare(bytes, this.#zeros.subarray(0, bytes.length)) === 0;
  }

  idleMs(): number {
    // Bun and Deno lack `eventLoopUtilization`. The sync policy then has less information.
    return performance.eventLoopUtilization?.().idle ?? 0;
  }

  nowMs(): number {
    return performance.now();
  }
}

/** Deletes a file, or a folder with all its content, if it exists. Throws DiskErrors. */
export function removeTree(path: string): void {
  attempt("unlink", path, () => fs.rmSync(path, { recursive: true, force: true }));
}

/** Ignores errors on closing: the directory's syncs have finished, and the descriptor is released in any case. */
function closeDirectory(fd: number): void {
  try {
    fs.closeSync(fd);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EBADF") throw error;
  }
}

function descriptor(file: DiskFile): number {
  return (file as NodeFile).fd;
}

function attempt<T>(operation: DiskOperation, path: string, action: () => T): T {
  try {
    return retryWhileHeld(action);
  } catch (error) {
    throw asDiskError(error, operation, path);
  }
}

function asDiskError(error: unknown, operation: DiskOperation, path: string): DiskError {
  if (error instanceof DiskError) return error;
  const code = (error as NodeJS.ErrnoException).code;
  // An error without a system code is a bug in MaceKen (a bad argument), and must look like one.
  if (typeof code !== "string" || code.startsWith("ERR_")) throw error;
  return new DiskError(code, operation, path);
}
