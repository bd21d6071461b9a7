/** What the dead letter keeps of an input whose key could not wake, so that a retry or an erasure finds the key. */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { type DeadInput, describeInput, taskOf, type TurnInput } from "../running/turn-input.ts";
import { keyToWake } from "../running/upkeep-messages.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import type { NodeState } from "../state/node-state.ts";

export interface UnwokenLetter {
  readonly input: DeadInput;
  readonly key: string | undefined;
}

/** Call it before an input is consumed for which no reply in the heap waits. Undefined if the input needs no such letter. */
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

/** Null if the files cannot be read. */
function waiterOf(sleepers: Sleepers, call: number): string | null | undefined {
  try {
    return sleepers.waiterOf(call);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return null;
  }
}
