/** Puts the sorted files in a folder of the archive together from the names of their chunks, and checks their blocks. */
import type { Disk } from "../log/disk/disk.ts";
import { type SortedCheckSteps, sortedCheckSteps } from "../log/reading/sorted-damage.ts";
import { type SortedChunk, sortedIdOf } from "./archive-names.ts";

export interface ArchivedSorted {
  /** The chunks from the file's beginning on, as far as they have no gap. */
  readonly chunks: SortedChunk[];
  /** The size of these chunks. */
  bytes: number;
  isComplete: boolean;
}

/**
 * `chunks` are those of one file, in the order of their names. If an upload was repeated, the later chunk counts. A chunk that
 * ends neither at another chunk nor at the end of the file may have been cut short, so it counts only at the end of an upload
 * that is unfinished.
 */
export function assembleSorted(chunks: readonly SortedChunk[] = []): ArchivedSorted {
  const offsets = new Set(chunks.map(({ offset }) => offset));
  const fits = ({ offset, bytes, fileBytes }: SortedChunk): boolean =>
    fileBytes > 0 ? offset + bytes === fileBytes : offsets.has(offset + bytes) || offset === chunks.at(-1)!.offset;
  const byOffset = new Map<number, SortedChunk>();
  for (const chunk of chunks) if (chunk.bytes > 0 && fits(chunk)) byOffset.set(chunk.offset, chunk);
  const file: ArchivedSorted = { chunks: [], bytes: 0, isComplete: false };
  while (!file.isComplete && byOffset.has(file.bytes)) addChunk(file, byOffset.get(file.bytes)!);
  return file;
}

export function addChunk(file: ArchivedSorted, chunk: SortedChunk): void {
  file.chunks.push(chunk);
  file.bytes += chunk.bytes;
  file.isComplete = chunk.fileBytes > 0;
}

/** The steps that check a complete file. Each asks for the content of one chunk. */
export function checkChunks(
  disk: Disk,
  label: string,
  { chunks, bytes }: ArchivedSorted,
): SortedCheckSteps<SortedChunk> {
  let chunk = chunks[0]!;
  const chunkAt = (position: number): SortedChunk => {
    if (position < chunk.offset || position >= chunk.offset + chunk.bytes)
      chunk = chunks.findLast(({ offset }) => offset <= position)!;
    return chunk;
  };
  return sortedCheckSteps(disk, sortedIdOf(label), bytes, chunkAt);
}
