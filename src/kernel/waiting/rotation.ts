/** Lets the simulator try the orders of owners that `fair` allows. A node in production only takes its owners in rotation. */
import type { Queue } from "../../base/queue.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";

const maxCandidates = 32;

/** Moves the owners before the chosen one to the end of the rotation. */
export function rotateToChosen(rotation: Queue<{ readonly name: string }>, choose: ChooseOwner): void {
  if (rotation.length < 2) return;
  const chosen = choose(Array.from(rotation.first(maxCandidates), ({ name }) => name));
  for (let passed = 0; passed < chosen; passed++) rotation.push(rotation.shift()!);
}
