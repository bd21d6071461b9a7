/**
 * Merges sorted files into one (compaction), in steps and in little memory. A damaged block ends the merge with its error:
 * going on without the block would lose its entries, and would bring back the older entries that it hides.
 */
import type { SortedMerge } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import { valueChunkBytes } from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";
import { MergingCursor } from "./merging-cursor.ts";
import { SequentialFile } from "./sequential-file.ts";
import { entryCostBytes, stepBytes, type SortedFileWriter, type WritingSteps } from "./sorted-writer.ts";

/** Adds the merged entries to the writer. The sources are closed when the steps end, also by `return`. */
export function* mergeSteps(
  disk: Disk,
  directory: string,
  { files, dropsTombstones, isExpired }: Omit<SortedMerge, "into">,
  writer: SortedFileWriter,
): WritingSteps {
  const sources = files.map((id) => new SequentialFile(disk, directory, id));
  try {
    for (const source of sources) {
      source.top();
      yield;
    }
    const merged = new MergingCursor(sources, new KeyBytes(), false);
    let work = 0;
    for (let cursor = merged.current; cursor !== undefined; cursor = merged.current) {
      const { key, source, longValue } = cursor;
      // Of a value with several chunks, this is only the first.
      let value: Uint8Array | null = null;
      if (longValue !== undefined) value = source.chunks(longValue).next().value!;
      else if (!cursor.isTombstone) value = cursor.inlineValue;
      work += key.length + (value?.length ?? 0);
      if (value === null || isExpired?.(key.decode(), value) === true) {
        if (!dropsTombstones) writer.add(key, null);
      } else if (longValue !== undefined && longValue.length > valueChunkBytes)
        yield* writer.addChunks(key, source.chunks(longValue));
      else writer.add(key, value);
      work += entryCostBytes * merged.next();
      if (work < stepBytes) continue;
      work = 0;
      yield;
    }
  } finally {
    for (const { file } of sources) file.close();
  }
}
