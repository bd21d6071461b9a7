/** Says what a key waits for at present, and why. It reads the state, so the answer does not depend on a page of the history. */
import { callsIn, cutText } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { decodeTurn, isKnownRow, typeOfRow } from "../../turn/history/history-rows.ts";
import { historyRange, positionOfTurn } from "../../turn/sorted/history-entries.ts";
import { LateHiding } from "../../turn/history/late-hiding.ts";
import { type HistoryStep, stepOfReply } from "../../turn/history/history-draft.ts";
import { withoutFinalMark } from "../../turn/state/final-calls.ts";
import { readLetter } from "../../turn/state/letter-inputs.ts";
import { type DeadLetter, type EffectState, EventState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { promiseOfEvent, waitingCalls } from "../../turn/state/waiting-calls.ts";
import { isRetriedByNode, promiseOfLetter, summarizeLetter } from "../../turn/work/letter-view.ts";
import { presentWaits } from "./waits.ts";

export interface OpenStep extends HistoryStep {
  /** When a call was sent. It may have been awaited later. */
  readonly sentAt?: number | undefined;
  /** Why the last try has failed, or why the step is held. */
  readonly error?: string | undefined;
}

const maxErrorLength = 1_024;

/** The steps for which calls, callbacks and callers of the key wait, by their beginning. */
export function openSteps(kernel: KernelView, name: string, hiding: LateHiding): OpenStep[] {
  const { state } = kernel;
  const { tables, objects } = kernel.keys.waitingWorkOf(name);
  const letters = [...tables.dead.values()];
  const unlisted = [...objects.map(promiseOfEvent), ...letters.map(promiseOfLetter)];
  const steps = new Map<number, OpenStep>();
  const addError = (id: number, error: string | undefined): void => {
    if (steps.has(id) && error !== undefined)
      steps.set(id, { ...steps.get(id)!, error: cutText(hiding.secrets.maskText(error), maxErrorLength) });
  };
  for (const call of waitingCalls(tables, unlisted))
    for (const { id, name, at } of presentWaits(call, { ...state, ...tables }))
      steps.set(id, { id: withoutFinalMark(id), name, at });
  for (const reply of [...tables.calls.values(), ...objects.filter((object) => object instanceof EventState)]) {
    const hasCallback = reply.claimed && reply.isOpen && reply.promise === undefined;
    const wait = steps.get(reply.call);
    if (!hasCallback && (wait === undefined || wait.name === "operator")) continue;
    const step = stepOfReply(reply);
    steps.set(reply.call, { ...step, at: wait?.at ?? step.at, sentAt: reply.at });
  }
  // Only its entry says whose a reply is that a handler has returned.
  const ownEntries = historyRange(name).from;
  for (const reply of state.calls.values())
    if (reply.recordedIn?.startsWith(ownEntries) === true && reply.forward !== null && reply.isOpen)
      steps.set(reply.call, { ...stepOfReply(reply), sentAt: reply.at });
  for (const [id, letter] of tables.dead) {
    const source = promiseOfLetter(letter)?.source;
    if (source instanceof ReplyState && isRetriedByNode(state, letter)) steps.set(source.call, stepOfReply(source));
    else if (readLetter(letter).kind === "heldRequest") steps.set(id, { id, name: "operator", at: letter.at });
    const stepId = source instanceof ReplyState ? source.call : source instanceof TimerState ? source.id : id;
    addError(stepId, errorOfLetter(letter, hiding));
  }
  let recorded: ReadonlyMap<unknown, string> | undefined;
  for (const effect of tables.effects.values()) {
    if (!steps.has(effect.call)) continue;
    hiding.noteEffect(effect);
    const progress = kernel.effects.progressOf(effect.key, effect.call);
    if (progress === undefined) recorded ??= recordedErrors(kernel, name, [...tables.effects.values()]);
    addError(effect.call, progress === undefined ? recorded!.get(effect.call) : progress.error);
  }
  return [...steps.values()].sort((a, b) => (a.at ?? 0) - (b.at ?? 0) || a.id - b.id);
}

function errorOfLetter(letter: DeadLetter, hiding: LateHiding): string {
  const { what = "", args } = summarizeLetter(letter);
  hiding.noteMessage(splitHandler(what).method, args);
  return letter.error.slice(0, letter.error.length - callsIn(letter.error).length);
}

/** For a node that does not run: the last failed try of each step since these effects began, by the step's ID. */
function recordedErrors({ keys }: KernelView, name: string, effects: readonly EffectState[]): Map<unknown, string> {
  const { from, below } = historyRange(name);
  const since = effects.reduce((min, { at = 0 }) => Math.min(min, at), Infinity);
  const errors = new Map<unknown, string>();
  for (const [, value] of keys.scanHistories({ from: from + positionOfTurn(since, 0), below }))
    for (const row of value.length === 0 ? [] : decodeTurn(value)[2])
      if (isKnownRow(row) && typeOfRow(row) === "failure") errors.set(row[3], row.at(-1) as string);
  return errors;
}
