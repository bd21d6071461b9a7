/** How much a background turn does, when it erases keys or rebuilds a list. Work is counted and not timed, so that turns stay deterministic. */

/** A batch ends when the costs of its keys reach this. That is 100 ordinary keys, which take a few milliseconds. */
export const batchCost = 1_000;

/** `entries`: how many rows, timers and the like the turn has written or removed for the key. */
export function costOfKey(entries: number): number {
  return Math.max(10, entries);
}

/** Names what a reader waits for while a list is rebuilt. `prefix`: that of its owner's keys, and empty for a global list. */
export function listTopic(id: string, prefix = ""): string {
  return `${id} ${prefix}`;
}

/** Names what the readers of all owners wait for while a sample of the list's keys is upgraded. */
export function sampleTopic(id: string): string {
  return listTopic(id, "#sample");
}
