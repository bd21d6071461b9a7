/**
 * Aborts effects for which nobody waits any more, because the call was cancelled or has timed out. That frees their concurrency
 * slots.
 */
import { type DurablePromise, settle } from "../../async/durable-promise.ts";
import { leftPromises } from "../../async/left-promises.ts";
import { noteHandled } from "../../async/rejections.ts";
import { childrenOf } from "../../async/suspended-calls.ts";
import { interestIn } from "../../async/wanted-outcomes.ts";
import { MaceKenError } from "../../base/error.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { cancellationOfCallee } from "../state/cancellations.ts";
import { ReplyState } from "../state/node-state.ts";

/** To be called at the end of a turn, when no function is ready to go on. */
export function endObsoleteEffects(turn: ActiveTurn): void {
  const promises = new Set(leftPromises());
  // The loop also visits the promises that it adds.
  for (const promise of promises) {
    const { source } = promise;
    if (source === null || interestIn(promise) !== "gone") continue;
    for (const child of childrenOf(source)) if (child !== null) promises.add(child);
    if (!(source instanceof ReplyState)) continue;
    if (source.reader !== undefined) source.reader.return();
    else if (source.what.startsWith("outside ")) end(turn, promise, source.call);
  }
}

function end(turn: ActiveTurn, promise: DurablePromise, call: number): void {
  const { state, outputs } = turn;
  // An effect of this turn is not in the table yet.
  const unstarted = turn.sends.effects.find((each) => each.state.call === call);
  const effect = unstarted?.state ?? state.effects.values().find((each) => each.call === call);
  if (effect === undefined) return;
  if (unstarted === undefined) {
    state.effects.delete(effect.key);
    state.calls.delete(call);
    outputs.dropEffect(effect);
  } else turn.sends.removeEffect(effect);
  const message = `the effect ${effect.name} was ended, because nobody waited for it`;
  const error = cancellationOfCallee(new MaceKenError("MK_CANCELLED", message), `outside ${effect.name}`);
  turn.history?.noteAborted(effect, { ok: false, error });
  settle(promise, false, error);
  noteHandled(promise);
}
