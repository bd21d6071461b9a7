/** Decides which sorted files are merged (size-tiered compaction). */
import type { SortedFileInfo } from "../../base/sorted-files.ts";

const fanIn = 8;

/** Returns neighbours in `files` that should be merged now, the newest first. `busy`: the files that are being merged. */
export function planMerge(
  files: readonly SortedFileInfo[],
  busy: ReadonlySet<number>,
  _now: number,
): readonly SortedFileInfo[] | undefined {
  const tierOf = ({ bytes }: SortedFileInfo): number => Math.floor(Math.log(bytes) / Math.log(fanIn));
  for (let at = 0; at + fanIn <= files.length; at++) {
    const run = files.slice(at, at + fanIn);
    if (run.every((file) => !busy.has(file.number) && tierOf(file) <= tierOf(run[0]!))) return run;
  }
  return undefined;
}
