/**
 * Aborts effects for which nobody waits any more, because the call was cancelled or has timed out. That frees their concurrency
 * slots. In an app without `defaults`, a plain function goes on, because a program may rely on it.
 */
import { type DurablePromise, pending, settle, waitersOf } from "../../async/durable-promise.ts";
import { leftPromises } from "../../async/left-promises.ts";
import { noteHandled } from "../../async/ready-jobs.ts";
import { childrenOf } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { isCancellable } from "../../service/effect.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { type EffectState, type NodeState, ReplyState } from "../state/node-state.ts";

/** To be called at the end of a turn, when no function is ready to go on. */
export function endObsoleteEffects(turn: ActiveTurn, app: AppDefinition): void {
  const dropped = new Set<DurablePromise>();
  for (const promise of leftPromises()) drop(turn, app, promise, dropped);
}

/**
 * If nobody waits for the promise, aborts the effect that would settle it, or does the same for the promises that it
 * combines.
 */
function drop(turn: ActiveTurn, app: AppDefinition, promise: DurablePromise, dropped: Set<DurablePromise>): void {
  if (promise.state !== pending || dropped.has(promise)) return;
  // An expired `within`, and a Promise.all that nobody awaits, do not count as waiters.
  const isWanted = ({ passesTo }: { readonly passesTo?: DurablePromise | undefined }): boolean =>
    passesTo === undefined || (passesTo.state === pending && !dropped.has(passesTo));
  // Waiters usually leave in the order in which they came, so the last one is most likely still there.
  if (waitersOf(promise).findLast(isWanted) !== undefined) return;
  dropped.add(promise);
  const { source } = promise;
  if (source instanceof ReplyState) {
    if (source.reader !== undefined) source.reader.return();
    else if (source.what.startsWith("outside ")) end(turn, app, promise, source.call);
  } else if (source !== null)
    for (const child of childrenOf(source)) if (child !== null) drop(turn, app, child, dropped);
}

function end(turn: ActiveTurn, app: AppDefinition, promise: DurablePromise, call: number): void {
  const { state, outputs } = turn;
  // An effect of this turn is not in the table yet.
  const unstarted = turn.sends.effects.find((each) => each.state.call === call);
  const effect = unstarted?.state ?? effectOfCall(state, call);
  if (effect === undefined || !isCancellable(app.defaults, app.effects[effect.name])) return;
  if (unstarted === undefined) {
    state.effects.delete(effect.key);
    state.calls.delete(call);
    outputs.dropEffect(effect);
  } else turn.sends.removeEffect(effect);
  const message = `the effect ${effect.name} was ended, because nobody waited for it`;
  const error = new MaceKenError("MK_CANCELLED", message);
  turn.history?.noteAborted(effect, { ok: false, error });
  settle(promise, false, error);
  noteHandled(promise);
}

function effectOfCall({ effects }: NodeState, call: number): EffectState | undefined {
  for (const effect of effects.values()) if (effect.call === call) return effect;
  return undefined;
}
