/**
 * What the dead letter keeps of an input whose sleeping key could not be loaded from disk, so that a retry or an
 * erasure finds the key.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { describeInput, taskOf, type TurnInput } from "../contract/turn-input.ts";
import { keyToWake } from "../running/upkeep-messages.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import type { DeadInput } from "../state/letter-inputs.ts";
import type { NodeState } from "../state/node-state.ts";

export interface UnwokenLetter {
  readonly input: DeadInput;
  readonly key: string | undefined;
}

/**
 * Describes a message that wakes a key, or an outcome that a sleeping key waits for; undefined for any other input.
 * Call it before the input is consumed, and only if no reply in the heap waits for it.
 */
export function describeUnwoken(input: TurnInput, state: NodeState, sleepers: Sleepers): UnwokenLetter | undefined {
  const task = taskOf(input, state);
  if (task.kind === "request") {
    const key = keyToWake(task.request);
    return key === undefined ? undefined : { input: describeInput(input, state, undefined, false), key };
  }
  if (task.kind !== "outcome") return undefined;
  const { call, outcome } = task;
  const sleeper = waiterOf(sleepers, call);
  if (sleeper === undefined) return undefined;
  const what = `an outcome for ${sleeper === null ? "a sleeping key" : formatName(sleeper)}`;
  return { input: { kind: "outcome", sleeper, what, call, outcome }, key: sleeper ?? undefined };
}

/**
 * The name of the sleeping key that waits for the call. Undefined if none does, and null if the files cannot be read.
 */
function waiterOf(sleepers: Sleepers, call: number): string | null | undefined {
  try {
    return sleepers.waiterOf(call);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return null;
  }
}
