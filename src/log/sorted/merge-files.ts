/**
 * Merges sorted files into one (compaction), in steps and in little memory. A damaged block ends the merge with its error:
 * going on without the block would lose its entries, and would bring back the older entries that it hides. Only an operator
 * can ask for that loss. The merge then leaves out those older entries too, and marks them all (lost-marks.ts).
 */
import { lostMarks, type SortedMerge } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import { FileCursor } from "./file-cursor.ts";
import { damagedSortedFile, valueChunkBytes } from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";
import { isMark, type LostMark, MarksOfFile, marksIn, writeMarks } from "./lost-marks.ts";
import { MergingCursor } from "./merging-cursor.ts";
import { SalvageCursor } from "./salvage-cursor.ts";
import { SequentialFile } from "./sequential-file.ts";
import { entryCostBytes, stepBytes, type SortedFileWriter, type WritingSteps } from "./sorted-writer.ts";

/** Adds the merged entries to the writer. The sources are closed when the steps end, also by `return`. */
export function* mergeSteps(
  disk: Disk,
  directory: string,
  { files, dropsTombstones, damage, isExpired }: Omit<SortedMerge, "into">,
  writer: SortedFileWriter,
): WritingSteps {
  const sources = files.map((id) => new SequentialFile(disk, directory, id));
  try {
    const marks: MarksOfFile[] = [];
    for (const source of sources) {
      marks.push(
        new MarksOfFile(damage === "unmark" ? [] : marksIn(source, (pointer) => source.file.readValue(pointer))),
      );
      yield;
    }
    let hasMarks = marks.some(({ all }) => all.length > 0);
    const cursorOf = (source: SequentialFile, rank: number): FileCursor<SequentialFile> => {
      if (damage !== "skip") return new FileCursor(source);
      return new SalvageCursor(disk, source, (mark) => {
        requireBounded(source, mark);
        marks[rank]!.add(mark);
        hasMarks = true;
      });
    };
    const merged = new MergingCursor(sources, new KeyBytes(), false, cursorOf);
    let work = 0;
    for (let cursor = merged.current; cursor !== undefined; cursor = merged.current) {
      const { key, source, longValue } = cursor;
      if (isMark(key)) break;
      // Of a value with several chunks, this is only the first.
      let value: Uint8Array | null = null;
      if (longValue !== undefined) value = source.chunks(longValue).next().value!;
      else if (!cursor.isTombstone) value = cursor.inlineValue;
      work += key.length + (value?.length ?? 0);
      const marked = hasMarks ? applyMarks(marks, sources.indexOf(source), key.decode()) : undefined;
      if (marked === "hidden" || value === null || isExpired?.(key.decode(), value) === true) {
        if (marked !== "hidden" && (!dropsTombstones || marked === "covered")) writer.add(key, null);
      } else if (longValue !== undefined && longValue.length > valueChunkBytes)
        yield* writer.addChunks(key, source.chunks(longValue));
      else writer.add(key, value);
      work += entryCostBytes * merged.next();
      if (work < stepBytes) continue;
      work = 0;
      yield;
    }
    writeMarks(
      writer,
      marks.flatMap(({ all }) => all),
    );
  } finally {
    for (const { file } of sources) file.close();
  }
}

/**
 * For the newest entry of a key, which is in the file at `rank`. It is "hidden" if a newer entry may have been lost, and
 * "covered" if an older one may. A covered tombstone must stay, or the key would count as lost again.
 */
function applyMarks(marks: readonly MarksOfFile[], rank: number, key: string): "hidden" | "covered" | undefined {
  if (marks.slice(0, rank).some((each) => each.covers(key))) return "hidden";
  for (const each of marks.slice(rank)) each.supersede(key);
  return marks.some((each) => each.covers(key)) ? "covered" : undefined;
}

/** A merge cannot be undone, and without the end of a file it would give up nearly all entries of the older files. */
function requireBounded({ file }: SequentialFile, { below, filter }: LostMark): void {
  if (below === lostMarks.from && filter === undefined)
    throw damagedSortedFile(file.number, 0, "its end is lost, and may hide any entry of the older files");
}
