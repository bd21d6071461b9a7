/**
 * Writes and merges whole sorted files for tools, and checks that files are there. These functions block, and need little memory at any size
 * of file. Errors: MK_LOG_DAMAGED, MK_DIRECTORY_FORMAT, and the errors of a disk as MK_LOG_… errors.
 */
import { unlessThrown } from "../../base/error.ts";
import type { SortedEntry, SortedFileId, SortedFileSize, SortedMerge } from "../../base/sorted-files.ts";
import { closeFile, DiskError, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import { listLogFiles, sortedName } from "../disk/file-names.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { getU32 } from "../format/group-format.ts";
import {
  blockChecksum,
  checksumBytes,
  footerBytes,
  footerSaltAt,
  missingSortedFile,
  sortedHeader,
  type FilePointer,
} from "./file-format.ts";
import { mergeSteps } from "./merge-files.ts";
import { SortedFileWriter, type WritingSteps } from "./sorted-writer.ts";

/**
 * Creates the file from entries whose keys ascend, and syncs it. Its name is not durable yet. After an error there is no
 * such file, unless the name was taken before.
 */
export function writeSortedFile(
  disk: Disk,
  directory: string,
  id: SortedFileId,
  entries: Iterable<SortedEntry>,
): SortedFileSize {
  return writeFile(disk, directory, id, (writer) => writer.addAll(entries));
}

/** Like `writeSortedFile`, with the entries of a merge. Its sources are in `directory`, and stay there. */
export function mergeSortedFiles(disk: Disk, directory: string, merge: SortedMerge): SortedFileSize {
  return writeFile(disk, directory, merge.into, (writer) => mergeSteps(disk, directory, merge, writer));
}

function writeFile(
  disk: Disk,
  directory: string,
  { number, salt }: SortedFileId,
  stepsOf: (writer: SortedFileWriter) => WritingSteps,
): SortedFileSize {
  return withLogErrors(() => {
    const file = disk.create(pathIn(directory, sortedName(number)));
    try {
      const writer = new SortedFileWriter(disk, file, salt);
      for (const _ of stepsOf(writer));
      const size = writer.finish();
      disk.syncNow(file);
      return size;
    } catch (error) {
      unlessThrown(DiskError, () => disk.unlink(file.path));
      throw error;
    } finally {
      closeFile(disk, file);
    }
  });
}

/**
 * For a file that may still be growing: its salt, and whether its footer is there. Undefined if neither its header nor its
 * footer is whole. Throws DiskErrors.
 */
export function peekSortedFile(
  disk: Disk,
  file: DiskFile,
): { readonly salt: number; readonly isComplete: boolean } | undefined {
  const saltIn = ({ position, length }: FilePointer, saltAt: number): number | undefined => {
    const bytes = new Uint8Array(length + checksumBytes);
    if (position < 0 || disk.read(file, position, bytes) < bytes.length) return undefined;
    const salt = getU32(bytes, saltAt);
    return getU32(bytes, length) === blockChecksum(disk, salt, position, bytes.subarray(0, length)) ? salt : undefined;
  };
  const footer = { position: disk.size(file) - footerBytes - checksumBytes, length: footerBytes };
  const ofFooter = saltIn(footer, footerSaltAt);
  const salt = saltIn(sortedHeader, 4) ?? ofFooter;
  return salt === undefined ? undefined : { salt, isComplete: ofFooter === salt };
}

/** Checks only that the files exist, and opens none: damage in a file concerns only the keys in the damaged block. */
export function requireSortedFiles(disk: Disk, directory: string, files: readonly SortedFileId[]): void {
  if (files.length === 0) return;
  const found = new Set(withLogErrors(() => listLogFiles(disk, directory)).sorted.map(({ number }) => number));
  for (const { number } of files) if (!found.has(number)) throw missingSortedFile(number);
}
