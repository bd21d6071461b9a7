/**
 * Checks every byte of a sorted file. The check goes on after a damaged block, and says which keys each one concerns: the
 * indexes have the last key of every block. It asks its caller for the bytes, so the same check serves a file on disk, the
 * chunks in an archive, and a reader that pauses.
 */
import { MaceKenError } from "../../base/error.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import { withLogErrors, orLogError } from "../disk/log-error.ts";
import { BlockEntry, entryCount, entryKinds } from "../sorted/block-format.ts";
import { keyAt, pointerAt } from "../sorted/file-cursor.ts";
import {
  checksumBytes,
  chunksOf,
  type FilePointer,
  pointerBytes,
  readFooter,
  sortedHeader,
} from "../sorted/file-format.ts";
import { SortedFile } from "../sorted/sorted-file.ts";

/** Reading a key with `after < key <= last` may fail. An absent bound means the beginning or the end of all keys. */
export interface SortedDamage {
  /** The first error in this range. */
  readonly error: MaceKenError;
  readonly after: string | undefined;
  last: string | undefined;
}

export interface SortedCheck {
  /** The entries in the blocks that are whole. */
  readonly entries: number;
  /** In the order of their keys. Neighbouring ranges are joined. */
  readonly damage: readonly SortedDamage[];
}

/** A range of a file's bytes that is read at once. */
export interface FileWindow {
  readonly offset: number;
  readonly bytes: number;
}

/** Yields each window that it needs. The caller resumes it with the window's content, or throws the error of the read into it. */
export type SortedCheckSteps<Window, Result = SortedCheck> = Generator<Window, Result, Uint8Array>;

/** Any further damage extends the last range. */
const maxRanges = 100;
/** An index is read before its blocks, and a block before its long values, so the check returns to earlier windows. */
const keptWindows = 3;
const diskWindowBytes = 64 * 1024;

/** `onRead` is called with the size of each read. A missing or unreadable file is reported as damage too. */
export function checkSortedFile(
  disk: Disk,
  directory: string,
  id: SortedFileId,
  onRead: (bytes: number) => void = () => {},
): SortedCheck {
  const file = new SortedFile(disk, directory, id);
  try {
    const sizeBytes = withLogErrors(() => file.sizeBytes);
    const steps = sortedCheckSteps(disk, id, sizeBytes, windowsOf(diskWindowBytes));
    for (let step = steps.next(); ;) {
      if (step.done === true) return step.value;
      const { offset, bytes } = step.value;
      const content = new Uint8Array(bytes);
      const count = orLogError(() => disk.read(file.open(), offset, content));
      if (typeof count === "number") onRead(count);
      step = typeof count === "number" ? steps.next(content.subarray(0, count)) : steps.throw(count);
    }
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return { entries: 0, damage: [{ error, after: undefined, last: undefined }] };
  } finally {
    file.close();
  }
}

/** Divides a file into windows of one size. */
export function windowsOf(bytes: number): (position: number) => FileWindow {
  return (position) => ({ offset: position - (position % bytes), bytes });
}

/** `windowAt` returns the window that has a position of the file. `disk` only computes checksums. */
export function sortedCheckSteps<Window extends FileWindow>(
  disk: Disk,
  id: SortedFileId,
  sizeBytes: number,
  windowAt: (position: number) => Window,
): SortedCheckSteps<Window> {
  return new FileCheck(new SortedFile(disk, "", id, sizeBytes), windowAt).run();
}

const entry = new BlockEntry();

class FileCheck<Window extends FileWindow> {
  readonly #file: SortedFile;
  readonly #windowAt: (position: number) => Window;
  /** By offset, the least recently used first. */
  readonly #windows = new Map<number, Uint8Array>();
  readonly #damage: SortedDamage[] = [];
  #entries = 0;

  constructor(file: SortedFile, windowAt: (position: number) => Window) {
    this.#file = file;
    this.#windowAt = windowAt;
  }

  *run(): SortedCheckSteps<Window> {
    const top = yield* this.#attempt(undefined, undefined, this.#readTop());
    // No lookup reads the header, so its range is empty.
    if (top !== undefined) yield* this.#attempt(undefined, "", this.#read(sortedHeader));
    let after: string | undefined;
    for (let partition = 0; top !== undefined && partition < entryCount(top); partition++) {
      const last = keyAt(top, partition);
      // Lookups do without a damaged Bloom filter, so its range is empty too.
      yield* this.#attempt(after, "", this.#read(pointerAt(top, partition, pointerBytes)));
      const index = yield* this.#attempt(after, last, this.#read(pointerAt(top, partition)));
      for (let slot = 0; index !== undefined && slot < entryCount(index); slot++) {
        const lastOfBlock = keyAt(index, slot);
        const block = yield* this.#attempt(after, lastOfBlock, this.#read(pointerAt(index, slot)));
        if (block !== undefined) yield* this.#checkValues(block, after);
        after = lastOfBlock;
      }
      after = last;
    }
    return { entries: this.#entries, damage: this.#damage };
  }

  *#readTop(): SortedCheckSteps<Window, Uint8Array> {
    const footer = yield* this.#read(this.#file.footer);
    return yield* this.#read(readFooter(footer).top);
  }

  *#checkValues(block: Uint8Array, after: string | undefined): SortedCheckSteps<Window, void> {
    this.#entries += entryCount(block);
    for (let slot = 0; slot < entryCount(block); slot++) {
      if (entry.locate(block, slot).kind !== entryKinds.pointer) continue;
      const before = slot === 0 ? after : keyAt(block, slot - 1);
      for (const chunk of chunksOf(pointerAt(block, slot)))
        yield* this.#attempt(before, keyAt(block, slot), this.#read(chunk));
    }
  }

  /** Returns undefined, and notes the damage of this range of keys, if the read fails. */
  *#attempt(
    after: string | undefined,
    last: string | undefined,
    read: SortedCheckSteps<Window, Uint8Array>,
  ): SortedCheckSteps<Window, Uint8Array | undefined> {
    try {
      return yield* read;
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const before = this.#damage.at(-1);
      const touches = before !== undefined && before.last !== "" && before.last! >= (after ?? "");
      const joins = before !== undefined && (touches || this.#damage.length === maxRanges);
      if (!joins) this.#damage.push({ error, after, last });
      else if (last! > before.last!) before.last = last;
      return undefined;
    }
  }

  *#read(pointer: FilePointer): SortedCheckSteps<Window, Uint8Array> {
    const { position } = pointer;
    const length = Math.min(pointer.length + checksumBytes, this.#file.sizeBytes - position);
    const bytes = new Uint8Array(Math.max(0, length));
    let count = 0;
    while (count < length) {
      const window = this.#windowAt(position + count);
      const content = this.#windows.get(window.offset) ?? (yield window);
      this.#windows.delete(window.offset);
      this.#windows.set(window.offset, content);
      if (this.#windows.size > keptWindows) this.#windows.delete(this.#windows.keys().next().value!);
      const start = position + count - window.offset;
      const piece = content.subarray(start, start + length - count);
      if (piece.length === 0) break;
      bytes.set(piece, count);
      count += piece.length;
    }
    return this.#file.check(pointer, bytes.subarray(0, count));
  }
}
