/** Looks at many things in short pieces, so that turns run in between. */
import { performance } from "node:perf_hooks";
import { setImmediate } from "../../base/timers-node.ts";

const sliceMs = 2;

/**
 * Ends early when `look` returns false. The items may change meanwhile, as a Map or Set does. `betweenClocks`: reading the
 * clock takes longer than looking at some things.
 */
export async function inSlices<T>(
  items: Iterable<T>,
  look: (item: T) => boolean | void,
  betweenClocks = 32,
): Promise<void> {
  let until = performance.now() + sliceMs;
  let count = 0;
  for (const item of items) {
    if (look(item) === false) return;
    if (++count % betweenClocks !== 0 || performance.now() < until) continue;
    await new Promise<void>((next) => void setImmediate(next));
    until = performance.now() + sliceMs;
  }
}
