/**
 * Takes a timer out of the stored image of a sleeping key. That needs no code of the program, so it also works on a
 * stopped node whose next version lacks the timer's method, and could not wake the key.
 */
import { SubgraphEditor } from "../../heap/loading/subgraph-editor.ts";
import { methodTagOf, parseCodeTag, serviceTagOf } from "../../turn/sorted/code-tags.ts";
import { isTimerKey, sleeperTag, workTag } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import { TimerState } from "../../turn/state/node-state.ts";

/** Call it in a system turn. Returns the timer, or undefined if the key has no such timer of `schedule` or `every`. */
export function removeSleepingTimer(sleepers: Sleepers, name: string, id: number): TimerState | undefined {
  const sleeper = sleepers.find(name);
  if (sleeper === undefined) return undefined;
  const editor = new SubgraphEditor(sleepers.heap);
  const roots = editor.read(sleeper.image)[0] as object[];
  const timers = roots.filter((root) => root instanceof TimerState);
  const timer = timers.find((each) => each.id === id && each.service === roots[0]);
  if (timer === undefined) return undefined;
  roots.splice(roots.indexOf(timer), 1);
  const image = editor.write();

  const lostTags = [workTag.timer, methodTagOf(timer, () => serviceTagOf(sleeper).shape)!];
  const shapes = editor.writtenShapes();
  for (const tag of sleeper.tags) {
    const parsed = parseCodeTag(tag);
    // Only the timer's arguments had objects of this class.
    if (parsed?.kind === "shape" && !shapes.has(parsed.shape)) lostTags.push(tag);
  }
  // While other timers remain, the entry of the first one stays. At worst, it wakes the key too early.
  const isLast = timers.length === 1;
  if (isLast) lostTags.push(sleeperTag.timers);
  sleepers.shrink(sleeper, image, lostTags, isLast ? sleeper.entries.filter(isTimerKey) : []);
  return timer;
}
