/** Live rates: what has changed between two looks at a node's counters and histograms. The node itself keeps no history. */
import { histogramBounds } from "../base/histogram.ts";
import type { Overview, TimesOf } from "../node/operators/dashboard-data.ts";

const maxSamples = 300;
/** Live figures are of this time. */
const lateMs = 10_000;

/** `samples` with one more. They begin anew when the process did, or other processes answer for the parts. */
export function withSample(samples: readonly Overview[], next: Overview): readonly Overview[] {
  const last = samples.at(-1);
  if (last === undefined || next.uptimeMs < last.uptimeMs || processesOf(next) !== processesOf(last)) return [next];
  return next.atMs === last.atMs ? samples : [...samples, next].slice(-maxSamples);
}

function processesOf({ parts = [] }: Overview): string {
  return parts.map(({ runs }) => runs?.pid).join();
}

/** The sample from which live figures are counted. */
export function beforeLast(samples: readonly Overview[]): Overview | undefined {
  const last = samples.at(-1);
  return last && samples.find(({ atMs }) => atMs >= last.atMs - lateMs);
}

export function rate(from: Overview, to: Overview, valueOf: (sample: Overview) => number): number {
  return to.atMs > from.atMs ? ((valueOf(to) - valueOf(from)) * 1_000) / (to.atMs - from.atMs) : 0;
}

export function countOf({ counts }: Pick<TimesOf, "counts">): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/** What was added between two looks. */
export function added(from: TimesOf | undefined, to: TimesOf): TimesOf {
  if (from === undefined) return to;
  return { name: to.name, counts: to.counts.map((count, i) => count - (from.counts[i] ?? 0)), sum: to.sum - from.sum };
}

export function together(all: readonly TimesOf[]): TimesOf {
  const counts = histogramBounds.map(() => 0).concat(0);
  for (const each of all) each.counts.forEach((count, i) => (counts[i]! += count));
  return { name: "", counts, sum: all.reduce((sum, each) => sum + each.sum, 0) };
}

/** The time in seconds within which 99 % were done, to the nearest class; undefined for none. */
export function p99({ counts }: Pick<TimesOf, "counts">): number | undefined {
  const all = countOf({ counts });
  if (all === 0) return undefined;
  let left = all * 0.99;
  for (const [i, count] of counts.entries()) if ((left -= count) <= 0) return histogramBounds[i] ?? Infinity;
  return Infinity;
}

export function mean(times: TimesOf): number | undefined {
  const count = countOf(times);
  return count === 0 ? undefined : times.sum / count;
}
