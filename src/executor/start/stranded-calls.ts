/**
 * Finds the held calls that the node would retry by itself, and whose `await` the new code lacks. They would stay held after the
 * callee's repair. The tags of sleeping keys do not say who retries a call, so these keys are read if any held call has lost its code.
 */
import type { KeyView } from "../../keys/view/key-view.ts";
import type { AppDefinition } from "../../service/app.ts";
import { isRetryOfSleeper } from "../../turn/running/upkeep-messages.ts";
import type { DeadLetter, NodeState } from "../../turn/state/node-state.ts";
import { isRetriedByNode, lostFramesOf } from "../../turn/work/letter-view.ts";
import { findSleepingWork } from "./check-sleepers.ts";
import type { SleeperPlan } from "./sleeper-plan.ts";

/** The search ends when it has found this many. */
export const maxStranded = 1_000;

export const strandedRemedy =
  "The node sends the refused messages of these calls again, and they need their `await` to go on. Leave the old method as it was until `maceken dead ls DIR` no longer lists them, and start new calls in a changed copy with another name. Or continue them in a method of `static resume`. Or give them up with `maceken dead drop DIR ID` while the previous version runs, so that their `catch` and `finally` blocks run.";

/** Returns their functions that cannot go on. It finds none if the app accepts the loss. */
export function findStranded(state: NodeState, app: AppDefinition, keys: KeyView, sleepers: SleeperPlan): object[] {
  if (app.missingMethods === "dead-letters") return [];
  const frames = new Set<object>();
  const readsKeys = findSleepingWork(sleepers).stuck.length > 0;
  for (const letter of everyLetter(state, readsKeys ? keys.stubsOnDisk() : [])) {
    if (!isRetriedByNode(state, letter)) continue;
    for (const frame of lostFramesOf(readsKeys ? keys.readLetter(letter).letter : letter)) frames.add(frame);
    if (frames.size >= maxStranded) break;
  }
  return [...frames];
}

/** A letter has left its table if its retry has begun. */
function* everyLetter({ dead, local, returned }: NodeState, onDisk: Iterable<DeadLetter>): Iterable<DeadLetter> {
  yield* dead.values();
  for (const letter of returned?.values() ?? []) if (letter !== null) yield letter;
  for (const message of local.values())
    if ("request" in message && isRetryOfSleeper(message.request)) yield message.request.args[2] as DeadLetter;
  yield* onDisk;
}
