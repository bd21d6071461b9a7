/** Works through many items in short time slices, or in small batches, so that turns run in between. */
import { performance } from "node:perf_hooks";
import { setImmediate } from "../../base/timers-node.ts";

const sliceMs = 2;

/**
 * Ends early when `visit` returns false. The items may change between slices, as those of a Map or Set do. The clock is
 * read once for every `itemsPerClockRead` items, because reading it takes longer than most visits.
 */
export async function inSlices<T>(
  items: Iterable<T>,
  visit: (item: T) => boolean | void,
  itemsPerClockRead = 32,
): Promise<void> {
  let until = performance.now() + sliceMs;
  let count = 0;
  for (const item of items) {
    if (visit(item) === false) return;
    count++;
    if (count % itemsPerClockRead !== 0 || performance.now() < until) continue;
    await new Promise<void>((next) => setImmediate(next));
    until = performance.now() + sliceMs;
  }
}

const minBatch = 8;

/**
 * Hands the items to `run`, one batch after the other, until it returns false. An item may run a handler of unknown cost, so
 * the batches grow and shrink until one takes about `goalMs`. Returns whether no item is left.
 */
export async function inBatches<T>(
  items: readonly T[],
  { goalMs, maxCount }: { readonly goalMs: number; readonly maxCount: number },
  run: (batch: T[]) => Promise<boolean | void>,
): Promise<boolean> {
  let count = minBatch;
  for (let at = 0; at < items.length;) {
    const beganMs = performance.now();
    const batch = items.slice(at, at + count);
    at += batch.length;
    if ((await run(batch)) === false) return at === items.length;
    const isQuick = performance.now() - beganMs < goalMs;
    count = isQuick ? Math.min(2 * count, maxCount) : Math.max(count >> 1, minBatch);
    await new Promise<void>((next) => setImmediate(next));
  }
  return true;
}
