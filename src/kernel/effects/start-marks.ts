/**
 * Decides whether an effect may have run in an earlier process. Usually that holds for every effect that a start finds.
 * An effect with `markStarts` gets a durable mark before its first try (write-ahead), so one without a mark has not run.
 *
 * That conclusion is only right while every process has written the marks, on this very log. So each start notes itself in
 * the state. If the next one finds another note than it expects, an older release has run in between or the data were
 * restored, and all effects up to then may have run.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import type { EffectState, NodeState } from "../../turn/state/node-state.ts";

/** `beganAt`: when the process began, according to the ledger (records/run-ledger.ts). */
function processOf({ incarnation, restoredWith }: NodeState, beganAt: number): string {
  return `${incarnation} ${restoredWith?.id ?? ""} ${beganAt}`;
}

/** In a turn whose record moves the ledger's `beganAt`, although no effect has run since `before`. */
export function keepStartMarks(state: NodeState, before: number, beganAt: number): void {
  if (state.startMarks?.process === processOf(state, before))
    touch(state.startMarks).process = processOf(state, beganAt);
}

/** What the log said when the process began, before its first turn. */
export interface LogAtStart {
  readonly beganAt: number;
  readonly lastId: number;
}

/** The turn that notes this process. `names`: the effects that have `markStarts`. Undefined if there is nothing to note. */
export function beginningOfMarks(
  state: NodeState,
  names: readonly string[],
  found: LogAtStart,
  beganAt: number,
): SystemInput | undefined {
  const { startMarks } = state;
  if (startMarks === undefined && names.length === 0) return undefined;
  const known = startMarks?.process === processOf(state, found.beganAt) ? startMarks.after : undefined;
  const after = names.map((name): [string, number] => [name, known?.get(name) ?? found.lastId]);
  const process = processOf(state, beganAt);
  return turnOnState(state, "the marks of effects begin", (written) => {
    if (names.length === 0) delete touch(written).startMarks;
    else touch(written).startMarks = { process, after: new Map(after) };
  });
}

export function markingOf(state: NodeState, keys: readonly string[]): SystemInput {
  return turnOnState(state, "effects are marked as started", ({ effects }) => {
    for (const key of keys) touch(effects.get(key)!).wasTried = true;
  });
}

function turnOnState(state: NodeState, what: string, change: (state: NodeState) => void): SystemInput {
  return { kind: "system", what, cannotFail: true, change, run: () => change(state) };
}

/** Call it before the effect is marked. `lastId`: that of `LogAtStart`. */
export function mayHaveRunBefore({ startMarks }: NodeState, effect: EffectState, lastId: number): boolean {
  if (effect.wasTried === true || (effect.yielded ?? 0) > 0) return true;
  return effect.call <= (startMarks?.after.get(effect.name) ?? lastId);
}
