/** The judge of a rate, which sees only the times at which tries have started. */
import assert from "node:assert/strict";

export function assertRate(starts: readonly number[], count: number, perMs: number, what = ""): void {
  const times = starts.toSorted((a, b) => a - b);
  assert.ok(times.length > count, `${what} too few starts to judge`);
  for (let last = count; last < times.length; last++) {
    const window = times.slice(last - count, last + 1);
    assert.ok(window.at(-1)! - window[0]! >= perMs, `${what} more than ${count} starts in ${perMs} ms: ${window}`);
  }
}
