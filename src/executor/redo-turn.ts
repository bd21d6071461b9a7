/**
 * The system turn of `maceken calls redo`. It redoes all steps of one call (turn/work/redo.ts), or none. After a refusal or
 * a dry run, the turn is undone and runs again as an empty one, so that the key's history does not show it.
 */
import { findCallOfKey, longTokenOf, withWorkOf } from "../keys/sleep/sleeper-operations.ts";
import type { SystemInput } from "../turn/contract/turn-input.ts";
import { type ActiveTurn, activeTurn } from "../turn/running/active-turn.ts";
import type { EffectState } from "../turn/state/node-state.ts";
import type { WaitingCall } from "../turn/state/waiting-calls.ts";
import { type NewStep, redoStep, stepsOf, type WaitingStep } from "../turn/work/redo.ts";
import { keyOfWaiting, type OperatedState } from "./operator-turns.ts";

export interface RedoCall {
  readonly kind: "redoCall";
  /** A call of a key that may be asleep, or a function that finds the call in the turn. */
  readonly call: { readonly name: string; readonly token: string } | { find(): WaitingCall | undefined };
  readonly dryRun?: true | undefined;
  /** Also redoes a step that may have run. */
  readonly force?: true | undefined;
  /** Is not called if there is no such call. The last verdict counts, when the turn is durable. */
  onVerdict?(verdict: RedoVerdict): void;
}

export interface RedoneStep {
  readonly before: Omit<NewStep, "keepsKey">;
  readonly after: NewStep;
  readonly mayHaveRun: boolean;
}

export interface RedoVerdict {
  /** "busy": a try is running, or an outcome waits for its turn. "possible": a dry run has met no obstacle. */
  readonly result: "redone" | "possible" | "busy" | "refused";
  readonly reason?: string;
  /** Empty if an expression was refused. */
  readonly steps: readonly RedoneStep[];
  /** The call's key, and a token that finds the call only while it waits for the same steps. */
  readonly name: string | undefined;
  readonly token: string;
}

/** What the kernel knows of an effect in the table. */
export type TriesOf = (effect: EffectState) => { readonly isBusy: boolean; readonly mayHaveRun: boolean };

export function redoTurn(node: OperatedState, triesOf: TriesOf, operation: RedoCall): SystemInput {
  const { call } = operation;
  let isDeclined = false;
  const findKey = (): string | undefined => {
    if (isDeclined) return undefined;
    return "name" in call ? call.name : keyOfWaiting(node.state, call.find());
  };
  const run = (): void => {
    if (isDeclined) return;
    const turn = activeTurn("calls redo");
    const name = findKey();
    if (name !== undefined) turn.keys?.requireAwake(turn, name);
    const isKept = name !== undefined && turn.state.keyed?.has(name) === true;
    const tables = isKept ? withWorkOf(turn.state, name, node.keyIndexes) : turn.state;
    const found = "name" in call ? findCallOfKey(tables, call.name, call.token) : call.find();
    isDeclined = found === undefined || turn.keys?.resumeCall(turn, found.promise) === false;
    if (!isDeclined) {
      const token = longTokenOf(found!);
      const verdict = redoSteps(turn, stepsOf(tables, found!.promise), triesOf, operation);
      operation.onVerdict?.({ ...verdict, name: isKept ? name : undefined, token });
      isDeclined = verdict.result !== "redone";
    }
    if (isDeclined) turn.runs.runAgain();
  };
  return { kind: "system", what: "redo a call", run, action: { name: "calls redo", findKey } };
}

function redoSteps(
  turn: ActiveTurn,
  waiting: readonly WaitingStep[] | string,
  triesOf: TriesOf,
  { dryRun, force }: RedoCall,
): Omit<RedoVerdict, "name" | "token"> {
  if (typeof waiting === "string") return { result: "refused", reason: waiting, steps: [] };
  const { effects, calls, restoredAt = -1 } = turn.state;
  const steps: RedoneStep[] = [];
  let isBusy = false;
  for (const step of waiting) {
    const { effect, reply, args } = step;
    const tries = effect !== undefined && effects.has(effect.key) ? triesOf(effect) : undefined;
    // The error of a dropped or retried step may be on its way to the call.
    isBusy ||= tries?.isBusy ?? (step.letters.length === 0 || calls.has(reply.call));
    const mayHaveRun = tries?.mayHaveRun ?? (effect !== undefined || (reply.at ?? 0) <= restoredAt);
    const after = redoStep(turn, step, mayHaveRun);
    if (typeof after === "string") return { result: "refused", reason: after, steps: [] };
    steps.push({ before: { what: reply.what, args }, after, mayHaveRun });
  }
  if (dryRun === true) return { result: "possible", steps };
  if (force !== true && steps.some(({ mayHaveRun }) => mayHaveRun))
    return { result: "refused", reason: "its step may have run, so it needs --force", steps };
  return { result: isBusy ? "busy" : "redone", steps };
}
