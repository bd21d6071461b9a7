/** Computes the handlers' rates and percentiles from samples of a node's cumulative counters and histograms. */
import { histogramBounds } from "../base/histogram.ts";
import type { Overview, TimesOf } from "../node/operators/dashboard-data.ts";

/** The length of the sliding window for current rates. */
const windowMs = 10_000;

/** Appends a sample, and keeps those in the window. A restart of the process, or of a part's process, resets the counters, so it also discards the earlier samples. */
export function withSample(samples: readonly Overview[], next: Overview): readonly Overview[] {
  const last = samples.at(-1);
  if (last === undefined || next.uptimeMs < last.uptimeMs || processesOf(next) !== processesOf(last)) return [next];
  return next.atMs === last.atMs ? samples : [...samples, next].filter(({ atMs }) => atMs >= next.atMs - windowMs);
}

function processesOf({ parts = [] }: Overview): string {
  return parts.map(({ runs }) => runs?.pid).join();
}

export function countOf({ counts }: Pick<TimesOf, "counts">): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The difference between two samples of a histogram (`TimesOf`: a count for each bucket, and the sum in seconds). */
export function added(from: TimesOf | undefined, to: TimesOf): TimesOf {
  if (from === undefined) return to;
  return { name: to.name, counts: to.counts.map((count, i) => count - (from.counts[i] ?? 0)), sum: to.sum - from.sum };
}

/** The 99th percentile in seconds, as the upper bound of its bucket. */
export function p99({ counts }: Pick<TimesOf, "counts">): number {
  let left = countOf({ counts }) * 0.99;
  for (const [i, count] of counts.entries()) {
    left -= count;
    if (left <= 0) return histogramBounds[i] ?? Infinity;
  }
  return Infinity;
}
