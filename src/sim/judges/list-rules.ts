/**
 * The invariants of lists, which the simulator and the model checker assert in every world: the stored rows equal their functions, a
 * unique list has one key in each group, the index that readers use has the stored rows, and part 0's copy of a global list is right whenever no rows are on their way.
 *
 * A list is a secondary index: a function computes *rows* from each key. A *global* list covers all parts of a sharded
 * node. A *sleeper* is a key that was moved from memory into the node's sorted files, with its rows.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { TurnExecutor } from "../../executor/executor.ts";
import { type DiskContents, findMiscopiedKey, findWrongList } from "../../lists/list-audit.ts";
import { isUpkeep } from "../../turn/running/upkeep-messages.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { runTrapped } from "../time/turn-traps.ts";
import { rowEntriesOf, sleepersOf } from "../world/sleeper-mirror.ts";

/** The name of a property that every world has. */
export const listsAreRight = "the rows of lists equal their functions";

/**
 * Runs the functions of all lists for all keys, between two turns, and describes the first key whose stored rows differ. `nowMs`: what a
 * function gets that reads the clock.
 */
export function findDrift(executor: TurnExecutor, nowMs: number): string | undefined {
  try {
    const clock = { now: nowMs, turnNumber: 0, lastId: 0 };
    // A function that uses chance must not draw from the choices of the world, or checking would change the run.
    const asleep = [...sleepersOf(executor.state)];
    return runTrapped({ wallMs: nowMs, random: () => 1 / Math.PI }, () => executor.findListDrift(clock, asleep));
  } catch (error) {
    if (error instanceof MaceKenError && error.code === "MK_LIST_FAILED") return error.message;
    throw error;
  }
}

/** Describes the first list whose readers get other rows than its keys have stored. */
export function findWrongIndex({ state, keyIndexes }: TurnExecutor): string | undefined {
  return state.lists && findWrongList(state, keyIndexes!.lists.stored, diskOf(state));
}

function diskOf(state: NodeState): DiskContents {
  return { sleepers: () => sleepersOf(state), rowEntries: () => rowEntriesOf(state) };
}

/**
 * Describes the first global list of which part 0 has other rows than the part that they come from. Call it only when no messages are on
 * their way between the two parts.
 */
export function findStaleCopy(first: NodeState, other: NodeState): string | undefined {
  if (hasUpkeepMessage(first) || hasUpkeepMessage(other)) return undefined;
  const { index } = other.part!;
  for (const [id, list] of other.lists ?? []) {
    const { isGlobal, source } = list;
    const collected = first.lists?.get(id);
    // During a deployment, the two parts may have different functions.
    if (!isGlobal || collected?.isGlobal !== true || collected.source !== source) continue;
    const copy = collected.copies?.get(index);
    if (copy?.isComplete !== true || copy.source !== source)
      return `part 0 waits for the rows of part ${index} in the list ${id}, and none are on their way`;
    const name = findMiscopiedKey({ table: list, disk: diskOf(other) }, { table: copy, disk: diskOf(first) });
    if (name !== undefined)
      return `part 0 has other rows for ${formatName(name)} in the list ${id} than part ${index}, and none are on their way`;
  }
  return undefined;
}

/** Whether the node has a message to itself that maintains keys or lists, such as the next batch of a rebuild. */
function hasUpkeepMessage({ local }: NodeState): boolean {
  return [...local.values()].some((message) => "request" in message && isUpkeep(message.request));
}
