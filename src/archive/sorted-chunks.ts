/** Finds the sorted files in a folder of the archive, from the names of their chunks alone. */
import type { MaceKenError } from "../base/error.ts";
import { type SortedChunk, sortedChunkOf, sortedLabel } from "./archive-names.ts";
import { archiveDamaged, type ObjectStore } from "./object-store.ts";

export interface ArchivedSorted {
  /** The chunks from the file's beginning on, as far as they have no gap. */
  readonly chunks: SortedChunk[];
  /** The size of these chunks. */
  bytes: number;
  isComplete: boolean;
  /** The file's last chunk is there, but an earlier one is not. */
  hasGap: boolean;
}

/**
 * Returns the files by their labels, which consist of number and salt (`sortedLabel`). Errors: MK_ARCHIVE_UNAVAILABLE.
 */
export async function sortedFilesIn(store: ObjectStore, folder: string): Promise<Map<string, ArchivedSorted>> {
  const files = new Map<string, ArchivedSorted>();
  for (const chunk of (await store.list(folder, "sorted-")).map(sortedChunkOf)) {
    const label = sortedLabel(chunk);
    const file = files.get(label) ?? { chunks: [], bytes: 0, isComplete: false, hasGap: false };
    files.set(label, file);
    // A chunk is there twice if its upload was repeated. Names sort by offset.
    if (file.isComplete || chunk.offset < file.bytes) continue;
    if (chunk.offset > file.bytes) {
      file.hasGap ||= chunk.fileBytes > 0;
      continue;
    }
    file.chunks.push(chunk);
    file.bytes += chunk.bytes;
    file.isComplete = chunk.fileBytes > 0;
  }
  return files;
}

export function sortedMissing(folder: string, label: string, file: ArchivedSorted | undefined): MaceKenError {
  const from = file === undefined ? "" : ` from byte ${file.bytes} on`;
  return archiveDamaged(`${folder}/${label}-…, a file with sleeping keys, is missing in the archive${from}`);
}
