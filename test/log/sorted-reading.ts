/** Reads and verifies whole sorted files, to judge what the log has written. */
import type { SortedEntry, SortedFileId, SortedFileSize } from "#maceken/base/sorted-files.js";
import type { Disk } from "#maceken/log/disk/disk.js";
import { withLogErrors } from "#maceken/log/disk/log-error.js";
import { entryCount } from "#maceken/log/sorted/block-format.js";
import { FileCursor, pointerAt } from "#maceken/log/sorted/file-cursor.js";
import { damagedSortedFile, pointerBytes, readFooter, sortedHeader } from "#maceken/log/sorted/file-format.js";
import { KeyBytes } from "#maceken/log/sorted/key-bytes.js";
import { SequentialFile } from "#maceken/log/sorted/sequential-file.js";
import { SortedFile } from "#maceken/log/sorted/sorted-file.js";

/** All entries of one file in order, with its tombstones. The caller may keep the values. */
export function* readSortedFile(disk: Disk, directory: string, id: SortedFileId): Generator<SortedEntry, void> {
  const source = new SequentialFile(disk, directory, id);
  const cursor = new FileCursor(source);
  try {
    withLogErrors(() => cursor.seek(new KeyBytes()));
    while (cursor.isValid) {
      const { longValue } = cursor;
      const key = cursor.key.decode();
      if (longValue !== undefined) yield [key, withLogErrors(() => source.file.readValue(longValue))];
      else yield [key, cursor.isTombstone ? null : cursor.inlineValue.slice()];
      withLogErrors(() => cursor.step(1));
    }
  } finally {
    source.file.close();
  }
}

/** Checks every byte of the file, the order of its keys, and its counts. Throws at the first damage. */
export function verifySortedFile(disk: Disk, directory: string, id: SortedFileId): SortedFileSize {
  const source = new SequentialFile(disk, directory, id);
  try {
    return withLogErrors(() => verify(source));
  } finally {
    source.file.close();
  }
}

function verify(source: SequentialFile): SortedFileSize {
  const { file } = source;
  const top = source.top();
  file.read(sortedHeader);
  for (let slot = 0; slot < entryCount(top); slot++) file.read(pointerAt(top, slot, pointerBytes));
  const cursor = new FileCursor(source);
  const previous = new KeyBytes();
  let entries = 0;
  let tombstones = 0;
  for (cursor.seek(previous); cursor.isValid; cursor.step(1)) {
    if (entries > 0 && previous.compare(cursor.key) >= 0)
      throw damagedSortedFile(file.number, 0, "its keys are out of order");
    previous.copyFrom(cursor.key);
    entries++;
    if (cursor.isTombstone) tombstones++;
    const { longValue } = cursor;
    if (longValue !== undefined) for (const _ of source.chunks(longValue));
  }
  const footer = readFooter(file.read(file.footer));
  if (footer.entries !== entries || footer.tombstones !== tombstones)
    throw damagedSortedFile(file.number, file.footer.position, "its footer does not count the entries that it has");
  return { bytes: file.sizeBytes, entries, tombstones };
}

/** The identity that a file claims in its footer. Nothing is checked yet. */
export function readSortedFileId(disk: Disk, directory: string, number: number): SortedFileId {
  const file = new SortedFile(disk, directory, { number, salt: 0 });
  try {
    return withLogErrors(() => {
      const { position, length } = file.footer;
      const bytes = new Uint8Array(length);
      disk.read(file.open(), position, bytes);
      return { number, salt: readFooter(bytes).salt };
    });
  } finally {
    file.close();
  }
}
