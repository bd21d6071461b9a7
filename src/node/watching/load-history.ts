/**
 * Samples a node's counters, so that the dashboard's charts show the minutes before it was opened. The samples are taken at whole
 * multiples of the interval, so those of several parts can be added up. They are kept in memory, and end with the process.
 */
import type { Histogram } from "../../base/histogram.ts";
import { clearTimeout, setTimeout, wallMs } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { DriverFigures } from "../../observe/state/metrics.ts";

export interface LoadPoint {
  /** The end of the interval, in ms since 1970. */
  readonly atMs: number;
  /** These three are rates per second. */
  readonly turns: number;
  readonly sent: number;
  readonly received: number;
  /** The number of turns and syncs that were timed in the interval, and their total time. */
  readonly timedTurns: number;
  readonly turnSeconds: number;
  readonly syncs: number;
  readonly syncSeconds: number;
}

/** The same fields, as totals since the start. */
type Totals = LoadPoint;

const intervalMs = 2_000;
const maxPoints = 150;

export class LoadHistory {
  readonly #kernel: KernelView;
  readonly #figures: () => DriverFigures;
  readonly #points: LoadPoint[] = [];
  #last: Totals = {
    atMs: wallMs(),
    turns: 0,
    sent: 0,
    received: 0,
    timedTurns: 0,
    turnSeconds: 0,
    syncs: 0,
    syncSeconds: 0,
  };
  #timer: NodeJS.Timeout | undefined;

  constructor(kernel: KernelView, figures: () => DriverFigures) {
    this.#kernel = kernel;
    this.#figures = figures;
    this.#schedule();
  }

  /** The oldest first. Until the first interval has ended, its beginning stands for it. */
  points(): readonly LoadPoint[] {
    if (this.#points.length > 0) return [...this.#points];
    const now = this.#totals();
    return [pointBetween(this.#last, now, Math.ceil(now.atMs / intervalMs) * intervalMs)];
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    // A timer may fire a little early, and must not then be set for the same multiple.
    const delayMs = intervalMs * 1.25 - ((wallMs() + intervalMs / 4) % intervalMs);
    this.#timer = setTimeout(() => this.#sample(), delayMs).unref();
  }

  #sample(): void {
    const now = this.#totals();
    const atMs = Math.floor(now.atMs / intervalMs + 0.25) * intervalMs;
    // The clock may have been set back.
    while ((this.#points.at(-1)?.atMs ?? 0) >= atMs) this.#points.pop();
    this.#points.push(pointBetween(this.#last, now, atMs));
    while (this.#points[0]!.atMs <= atMs - maxPoints * intervalMs) this.#points.shift();
    this.#last = now;
    this.#schedule();
  }

  #totals(): Totals {
    const { turns, sent, received } = this.#kernel.counters;
    const { turnTimes, log } = this.#figures();
    const [timedTurns, turnSeconds] = sumOf(turnTimes?.byName.values() ?? []);
    const [syncs, syncSeconds] = sumOf(log ? [log.syncTimes] : []);
    return { atMs: wallMs(), turns, sent, received, timedTurns, turnSeconds, syncs, syncSeconds };
  }
}

function sumOf(histograms: Iterable<Histogram>): [count: number, seconds: number] {
  let count = 0;
  let seconds = 0;
  for (const { counts, sum } of histograms) {
    for (const each of counts) count += each;
    seconds += sum;
  }
  return [count, seconds];
}

/** Figures are rounded, because the page gets all points with each poll. */
function pointBetween(from: Totals, to: Totals, atMs: number): LoadPoint {
  const growth = (field: keyof Totals, per = 1): number =>
    Number((Math.max(0, to[field] - from[field]) / per).toPrecision(4));
  const seconds = Math.max(1, to.atMs - from.atMs) / 1_000;
  return {
    atMs,
    turns: growth("turns", seconds),
    sent: growth("sent", seconds),
    received: growth("received", seconds),
    timedTurns: growth("timedTurns"),
    turnSeconds: growth("turnSeconds"),
    syncs: growth("syncs"),
    syncSeconds: growth("syncSeconds"),
  };
}
