/**
 * Decides which sorted files are merged (size-tiered compaction). It bounds three things: the number of files that a read
 * consults, the space that dead entries take, and how long they stay. An entry is *dead* if it is a tombstone, or a newer file
 * has its key. Only a merge that includes the oldest file removes all of them.
 */
import type { SortedFileInfo } from "../../base/sorted-files.ts";

/** This many files of one tier are merged. */
const fanIn = 8;
/** A tier has the files that are smaller than its largest one by at most this factor. */
const tierFactor = 4;
/** Smaller files count as this large, so that they form one tier. */
const minTierBytes = 16 * 1024;
/** With more idle files than this, a few neighbours are merged although their sizes differ. */
const maxIdleFiles = 24;
const forcedFanIn = 4;
/** A merge needs a descriptor and a buffer for each source. */
const maxSources = 32;
/** Less space than this is not worth a merge. */
const minReclaimedBytes = 1024 * 1024;
/** Dead entries are gone within seven days. The last day is for the merge, and for trying it again. */
const maxDeadAgeMs = 6 * 24 * 3_600_000;

/** Neighbours in the state's list, the newest first. */
type Run = readonly SortedFileInfo[];

/**
 * Returns neighbours in `files` that should be merged now, the newest first. `busy`: the files that must be left alone. `isRewriting`: a
 * rebuild is about to replace many more entries, so their space is reclaimed once at its end, and not again and again.
 */
export function planMerge(files: Run, busy: ReadonlySet<number>, now: number, isRewriting = false): Run | undefined {
  const runs = idleRuns(files, busy);
  const oldest = runs.at(-1)!.slice(-maxSources);
  if (oldest.length > 0 && ((!isRewriting && mayBeHalfDead(oldest)) || hasOverdueEntries(oldest, now))) return oldest;
  for (const run of runs) {
    const tier = fullTier(run);
    if (tier !== undefined) return tier.slice(-maxSources);
  }
  return runs.flat().length > maxIdleFiles ? cheapestNeighbours(runs) : undefined;
}

/** Whether all files should be merged for their expired idempotency keys. In a node that has gone idle, nothing else removes them. */
export function isPurgeDue(
  files: Run,
  expired: { readonly expiredBytes: number; readonly expiredSince: number } | undefined,
  now: number,
): boolean {
  if (expired === undefined || expired.expiredBytes === 0 || files.length === 0 || files.length > maxSources)
    return false;
  const bytes = sumOf(files, "bytes");
  const isCheap = bytes < minReclaimedBytes || 2 * expired.expiredBytes >= bytes;
  return isCheap || now - expired.expiredSince >= maxDeadAgeMs;
}

/** Splits the list at its busy files. The last run is empty if the oldest file is busy. */
function idleRuns(files: Run, busy: ReadonlySet<number>): Run[] {
  const runs: SortedFileInfo[][] = [[]];
  for (const file of files) {
    if (busy.has(file.number)) runs.push([]);
    else runs.at(-1)!.push(file);
  }
  return runs;
}

export function sumOf(run: Run, field: "bytes" | "tombstones"): number {
  return run.reduce((sum, file) => sum + file[field], 0);
}

/**
 * Nobody counts the entries that newer ones replace. So this assumes the worst: that the newer files add no key, and that each
 * tombstone deletes an average entry of the oldest file. In a store that only grows, this merges once for each doubling.
 */
function mayBeHalfDead(run: Run): boolean {
  const base = run.at(-1)!;
  const liveShare = Math.max(0, 1 - sumOf(run, "tombstones") / Math.max(1, base.entries));
  const liveBytes = base.bytes * liveShare;
  return sumOf(run, "bytes") - liveBytes >= Math.max(liveBytes, minReclaimedBytes);
}

/** An entry dies when a newer one is written, so the ages of the newer files say how long entries may have been dead. */
function hasOverdueEntries(run: Run, now: number): boolean {
  const base = run.at(-1)!;
  return run.some((file) => (file !== base || file.tombstones > 0) && now - file.since >= maxDeadAgeMs);
}

/**
 * Cuts the run into tiers, beginning with its oldest file. A tier extends to the newest file that is nearly as large as the
 * largest one, and includes the small files in between. So sizes that vary wildly cannot keep files from being merged.
 */
function fullTier(run: Run): Run | undefined {
  for (let rest = run; rest.length >= fanIn;) {
    const sizes = rest.map(({ bytes }) => Math.max(bytes, minTierBytes));
    const maxBytes = sizes.reduce((max, bytes) => Math.max(max, bytes));
    const start = sizes.findIndex((bytes) => bytes * tierFactor >= maxBytes);
    if (rest.length - start >= fanIn) return rest.slice(start);
    rest = rest.slice(0, start);
  }
  return undefined;
}

function cheapestNeighbours(runs: readonly Run[]): Run | undefined {
  let cheapest: Run | undefined;
  for (const run of runs)
    for (let start = 0; start + forcedFanIn <= run.length; start++) {
      const neighbours = run.slice(start, start + forcedFanIn);
      if (cheapest === undefined || sumOf(neighbours, "bytes") < sumOf(cheapest, "bytes")) cheapest = neighbours;
    }
  return cheapest;
}
