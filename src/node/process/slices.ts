/** Iterates over many items in short time slices, so that turns run in between. */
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
