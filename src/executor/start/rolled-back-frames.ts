/**
 * A rollback is never refused because steps have changed places (async/same-awaits.ts). The calls of sleeping keys move
 * only when they wake, perhaps after further restarts, so the state remembers their classes of frames until then.
 */
import { exemptFrames } from "../../async/same-awaits.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { classOfInstance, type StandInRecord } from "../../heap/classes/class-registry.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { SleepingCode } from "./sleeping-code.ts";

/** Call it before any frame is judged. Returns the names to remember. `missing`: the stored classes that the program lacks. */
export function exemptRolledBack(
  { rolledBackFrames = [] }: NodeState,
  missing: readonly StandInRecord[],
  asleep: SleepingCode,
  isRollback: boolean,
): readonly string[] {
  const exempt = missing.filter(({ name }) => isRollback || rolledBackFrames.includes(name));
  for (const record of exempt) exemptFrames(record);
  const sleeping = new Set(asleep.frames.map(({ specimen }) => classOfInstance(specimen)));
  return exempt.filter((record) => sleeping.has(record)).map(({ name }) => name);
}

/** Call it in the first turn. */
export function rememberRolledBack(state: NodeState, names: readonly string[]): void {
  if (names.length > 0) touch(state).rolledBackFrames = [...names];
  else if (state.rolledBackFrames !== undefined) delete touch(state).rolledBackFrames;
}
