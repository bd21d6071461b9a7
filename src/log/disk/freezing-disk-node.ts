/**
 * A disk that can show the log of a running node as it was at one moment, however slowly it is read. It keeps the files open, so the
 * node may rename and remove them, and has a copy of the segments that may still grow. An open segment that the node has begun to
 * overwrite counts as removed, and the disk then shows the present files again.
 */
import { DiskError, type DiskFile, pathIn } from "./disk.ts";
import { isLogFile, isSortedFile, listLogFiles } from "./file-names.ts";
import { hasVanished } from "./log-error.ts";
import { PinningDisk } from "./pinning-disk-node.ts";

interface FrozenFile extends DiskFile {
  readonly real: DiskFile;
  /** Another use of a segment begins with another header. */
  readonly head: Buffer;
  copy?: Uint8Array;
}

const headBytes = 32;
/** The current segment, and the one that is preallocated. */
const growingSegments = 2;
const maxTries = 100;

export class FreezingDisk extends PinningDisk {
  #frozen: { readonly directory: string; readonly names: readonly string[] } | undefined;
  readonly #files = new Map<string, FrozenFile>();

  /** Errors: DiskErrors. */
  freeze(directory: string): void {
    for (let tries = 1; !this.#tryOpenAll(directory); tries++)
      if (tries === maxTries) throw new DiskError("ENOENT", "list", directory);
    this.pin(directory);
    // The newest first: if that has a group, the one before it is complete.
    for (const { name } of listLogFiles(this, directory).segments.slice(-growingSegments).reverse()) {
      const file = this.#files.get(pathIn(directory, name))!;
      const bytes = new Uint8Array(super.size(file.real));
      file.copy = bytes.subarray(0, super.read(file.real, 0, bytes));
      this.pin(directory);
    }
  }

  /** Returns false if the files have changed meanwhile. */
  #tryOpenAll(directory: string): boolean {
    this.thaw();
    const listNames = (): string[] => super.list(directory).filter(isFreezable).sort();
    const names = listNames();
    try {
      for (const path of names.map((name) => pathIn(directory, name))) {
        const real = super.open(path, "read");
        this.#files.set(path, { path, real, head: this.#headOf(real) });
      }
    } catch (error) {
      if (!hasVanished(error)) throw error;
      return false;
    }
    this.#frozen = { directory, names };
    return listNames().join() === names.join();
  }

  #headOf(file: DiskFile): Buffer {
    const head = Buffer.alloc(headBytes);
    super.read(file, 0, head);
    return head;
  }

  /** Shows the present files again. The sorted files stay pinned. */
  thaw(): void {
    for (const { real } of this.#files.values()) super.close(real);
    this.#files.clear();
    this.#frozen = undefined;
  }

  override list(path: string): string[] {
    const names = super.list(path);
    return path === this.#frozen?.directory
      ? [...this.#frozen.names, ...names.filter((name) => !isFreezable(name))]
      : names;
  }

  override kind(path: string): ReturnType<PinningDisk["kind"]> {
    return this.#files.has(path) ? "file" : super.kind(path);
  }

  override open(path: string, mode: "read" | "write"): DiskFile {
    return this.#files.get(path) ?? super.open(path, mode);
  }

  override size(file: DiskFile): number {
    return isFrozen(file) ? (file.copy?.length ?? super.size(this.#realOf(file))) : super.size(file);
  }

  override read(file: DiskFile, position: number, into: Uint8Array): number {
    if (!isFrozen(file)) return super.read(file, position, into);
    if (file.copy !== undefined) {
      const bytes = file.copy.subarray(position, position + into.length);
      into.set(bytes);
      return bytes.length;
    }
    const length = super.read(this.#realOf(file), position, into);
    if (this.#headOf(file.real).equals(file.head)) return length;
    this.thaw();
    throw new DiskError("ENOENT", "read", file.path);
  }

  #realOf(file: FrozenFile): DiskFile {
    if (this.#files.get(file.path) !== file) throw new DiskError("ENOENT", "read", file.path);
    return file.real;
  }

  override close(file: DiskFile): void {
    if (!isFrozen(file)) super.close(file);
  }
}

function isFrozen(file: DiskFile): file is FrozenFile {
  return "real" in file;
}

/** Sorted files are pinned instead, because those that the last records list may come later. */
function isFreezable(name: string): boolean {
  return isLogFile(name) && !isSortedFile(name);
}
