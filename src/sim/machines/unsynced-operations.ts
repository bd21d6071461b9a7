/**
 * Operations of a simulated disk that are not durable yet: writes, truncations and changes of directories that no sync
 * has covered, and what a power loss may leave of each. This file has the data and applies the operations;
 * memory-disk.ts keeps them and decides when they are covered, and disk-faults.ts chooses what is lost.
 */

const sectorBytes = 512;

export interface Inode {
  cache: FileImage;
  durable: FileImage;
  /** The file will never be read, so only its size is kept. */
  isUnread?: boolean;
}

export interface Directory {
  cache: Map<string, Inode>;
  durable: Map<string, Inode>;
}

type DataChange =
  | { readonly kind: "write"; readonly inode: Inode; readonly position: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly inode: Inode; readonly size: number };
type EntryChange =
  | { readonly kind: "link" | "unlink"; readonly directory: string; readonly name: string; readonly inode: Inode }
  | {
      readonly kind: "rename";
      readonly directory: string;
      readonly from: string;
      readonly name: string;
      readonly inode: Inode;
    };
/** An operation that no successful sync has covered. */
export type UnsyncedOperation = (DataChange | EntryChange) & { abandoned: boolean };

/**
 * What a power loss leaves of an operation: all, nothing, the first bytes, or some of the sectors (by number within the
 * file).
 */
export type Kept = boolean | { readonly firstBytes: number } | { readonly sectors: (sector: number) => boolean };

export function emptyInode(): Inode {
  return { cache: new FileImage(), durable: new FileImage() };
}

export function isData(operation: UnsyncedOperation): operation is DataChange & { abandoned: boolean } {
  return operation.kind === "write" || operation.kind === "truncate";
}

export function applyOperation(operation: UnsyncedOperation, directories: ReadonlyMap<string, Directory>): void {
  if (operation.kind === "write") operation.inode.durable.write(operation.position, operation.bytes);
  else if (operation.kind === "truncate") operation.inode.durable.resize(operation.size);
  else relink(directories.get(operation.directory)!.durable, operation, operation.inode);
}

/** Applies the part of an operation that has survived a power loss. */
export function redo(
  operation: UnsyncedOperation,
  inode: Inode,
  kept: Kept,
  directories: ReadonlyMap<string, Directory>,
): void {
  if (kept === false) return;
  if (operation.kind === "truncate") inode.cache.resize(operation.size);
  else if (operation.kind === "write") {
    for (const [start, end] of keptRanges(operation.position, operation.bytes.length, kept)) {
      inode.cache.write(operation.position + start, operation.bytes.subarray(start, end));
    }
  } else relink(directories.get(operation.directory)!.cache, operation, inode);
}

/**
 * A file has at most one name. So an operation that survived also removes the name that an operation before it, which
 * did not survive, would have removed.
 */
function relink(entries: Map<string, Inode>, operation: EntryChange, inode: Inode): void {
  for (const [name, other] of entries) if (other === inode) entries.delete(name);
  if (operation.kind !== "unlink") entries.set(operation.name, inode);
}

function keptRanges(position: number, length: number, kept: Exclude<Kept, false>): [start: number, end: number][] {
  if (kept === true) return [[0, length]];
  if ("firstBytes" in kept) return [[0, Math.min(kept.firstBytes, length)]];
  const ranges: [number, number][] = [];
  for (let start = 0; start < length;) {
    const sector = Math.floor((position + start) / sectorBytes);
    const end = Math.min(length, (sector + 1) * sectorBytes - position);
    if (kept.sectors(sector)) ranges.push([start, end]);
    start = end;
  }
  return ranges;
}

/**
 * Returns what is left of an operation that a failed sync has abandoned, once a later one is durable. Where both wrote
 * the same page or entry, the later sync has written its present contents, so the abandoned change cannot come back.
 */
export function withoutSuperseded(older: UnsyncedOperation, durable: UnsyncedOperation): UnsyncedOperation[] {
  if (older.inode !== durable.inode) return [older];
  if (!isData(older) || !isData(durable)) return !isData(older) && !isData(durable) ? [] : [older];
  if (older.kind !== "write") return durable.kind === "truncate" ? [] : [older];
  const start = older.position;
  const end = older.position + older.bytes.length;
  const from = durable.kind === "write" ? durable.position : durable.size;
  const to = durable.kind === "write" ? durable.position + durable.bytes.length : Infinity;
  const part = (first: number, last: number): UnsyncedOperation[] =>
    first >= last ? [] : [{ ...older, position: first, bytes: older.bytes.subarray(first - start, last - start) }];
  return from >= end || to <= start
    ? [older]
    : [...part(start, Math.min(end, from)), ...part(Math.max(start, to), end)];
}

/**
 * The bytes of a file. Zeros at the end take no space: the segments of a log are filled with zeros long before they are
 * used, and a world may have ten thousand of them.
 */
export class FileImage {
  size = 0;
  /** The first `#written` bytes are the contents; the rest is unused capacity, all zero. */
  #bytes = none;
  #written = 0;

  copy(): FileImage {
    const copy = new FileImage();
    copy.size = this.size;
    copy.#written = this.#written;
    copy.#bytes = this.#bytes.slice(0, this.#written);
    return copy;
  }

  /** Returns how many bytes were read. */
  read(position: number, into: Uint8Array): number {
    const count = Math.max(0, Math.min(into.length, this.size - position));
    const there = this.#bytes.subarray(Math.min(position, this.#written), Math.min(position + count, this.#written));
    into.set(there);
    into.fill(0, there.length, count);
    return count;
  }

  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length;
    this.size = Math.max(this.size, end);
    if (position >= this.#written && areZero(bytes)) return;
    if (end > this.#written) this.#grow(end);
    this.#bytes.set(bytes, position);
  }

  #grow(written: number): void {
    if (written > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(written, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, this.#written));
      this.#bytes = grown;
    }
    this.#written = written;
  }

  resize(size: number): void {
    this.size = size;
    if (size >= this.#written) return;
    this.#bytes.fill(0, size, this.#written);
    this.#written = size;
  }
}

const none = new Uint8Array(0);
let zeros: Uint8Array = none;

function areZero(bytes: Uint8Array): boolean {
  if (zeros.length < bytes.length) zeros = new Uint8Array(bytes.length);
  return Buffer.compare(bytes, zeros.subarray(0, bytes.length)) === 0;
}
