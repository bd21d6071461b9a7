/**
 * Histograms of durations, with fixed buckets that Prometheus and others can aggregate. Adding a value costs a few
 * comparisons.
 */

/** The upper bounds of the buckets, in seconds. Larger values go into an overflow bucket. */
export const histogramBounds = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 60] as const;

export class Histogram {
  /** The number of values in each bucket. The last one is the overflow bucket. */
  readonly counts: number[] = Array.from({ length: histogramBounds.length + 1 }, () => 0);
  /** The sum of all values, in seconds. */
  sum = 0;

  /** Adds a duration, which is given in milliseconds because clocks count in those. */
  add(ms: number): void {
    const seconds = ms / 1000;
    let i = 0;
    while (i < histogramBounds.length && seconds > histogramBounds[i]!) i++;
    this.counts[i]!++;
    this.sum += seconds;
  }
}

/** Limits the cardinality: further names share the histogram "others". */
const maxNames = 200;

/** A histogram for each name. */
export class Histograms {
  readonly byName = new Map<string, Histogram>();
  readonly #maxNames: number;

  /** Pass Infinity if the set of names is known to be small. */
  constructor(max = maxNames) {
    this.#maxNames = max;
  }

  of(name: string): Histogram {
    let found = this.byName.get(name);
    if (found !== undefined) return found;
    const own = this.byName.size < this.#maxNames ? name : "others";
    found = this.byName.get(own) ?? new Histogram();
    this.byName.set(own, found);
    return found;
  }
}
