/**
 * Reads every byte of a sorted file, for `maceken verify`. It goes on after a damaged block, and says which keys each one
 * concerns: the indexes have the last key of every block.
 */
import { MaceKenError } from "../../base/error.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { BlockEntry, entryCount, entryKinds } from "../sorted/block-format.ts";
import { pointerAt } from "../sorted/file-cursor.ts";
import { type FilePointer, pointerBytes, sortedHeader } from "../sorted/file-format.ts";
import { KeyBytes } from "../sorted/key-bytes.ts";
import { SequentialFile } from "../sorted/sequential-file.ts";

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

/** Any further damage extends the last range. */
const maxRanges = 100;

/** `onRead` is called with the size of each block. A missing or unreadable file is reported as damage too. */
export function checkSortedFile(
  disk: Disk,
  directory: string,
  id: SortedFileId,
  onRead: (bytes: number) => void = () => {},
): SortedCheck {
  const source = new SequentialFile(disk, directory, id);
  const damage: SortedDamage[] = [];
  let entries = 0;
  /** The last key of the blocks that were checked so far. */
  let after: string | undefined;
  /** Returns undefined, and notes the damage up to the key `last`, if the read fails. */
  const attempt = <T>(last: string | undefined, read: () => T, from = after): T | undefined => {
    try {
      return withLogErrors(read);
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const before = damage.at(-1);
      const touches = before !== undefined && before.last !== "" && before.last! >= (from ?? "");
      const joins = before !== undefined && (touches || damage.length === maxRanges);
      if (!joins) damage.push({ error, after: from, last });
      else if (last! > before.last!) before.last = last;
      return undefined;
    }
  };
  const checkBlock = (pointer: FilePointer): void => {
    const { bytes } = source.data(pointer);
    onRead(pointer.length);
    entries += entryCount(bytes);
    for (let slot = 0; slot < entryCount(bytes); slot++) {
      if (entry.locate(bytes, slot).kind !== entryKinds.pointer) continue;
      const readValue = (): void => {
        for (const chunk of source.chunks(pointerAt(bytes, slot))) onRead(chunk.length);
      };
      attempt(keyAt(bytes, slot), readValue, slot === 0 ? after : keyAt(bytes, slot - 1));
    }
  };
  try {
    const top = attempt(undefined, () => source.top());
    // No lookup reads the header, so its range is empty.
    if (top !== undefined) attempt("", () => source.file.read(sortedHeader));
    for (let partition = 0; top !== undefined && partition < entryCount(top); partition++) {
      const last = keyAt(top, partition);
      // Lookups do without a damaged Bloom filter, so its range is empty too.
      attempt("", () => source.file.read(pointerAt(top, partition, pointerBytes)));
      const index = attempt(last, () => source.file.read(pointerAt(top, partition)));
      for (let slot = 0; index !== undefined && slot < entryCount(index); slot++) {
        const lastOfBlock = keyAt(index, slot);
        attempt(lastOfBlock, () => checkBlock(pointerAt(index, slot)));
        after = lastOfBlock;
      }
      after = last;
    }
    return { entries, damage };
  } finally {
    source.file.close();
  }
}

const entry = new BlockEntry();
const key = new KeyBytes();

function keyAt(block: Uint8Array, slot: number): string {
  entry.locate(block, slot).readKey(block, key);
  return key.decode();
}
