/**
 * Effects that failed at every try, and of which the program has not learned: nobody waits for them, or the call
 * that does is held (held-calls.ts). They are dead letters. An operator runs them again, with the same key, or drops them.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { callsIn, MaceKenError, ownStackOf, withoutFalseCalls } from "../../base/error.ts";
import { Rejection, type Outcome } from "../../base/rejection.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { putLetter, removeLetter, requireRoomForLetter } from "../state/dead-letters.ts";
import { readLetter } from "../state/letter-inputs.ts";
import { type EffectState, type NodeState, ReplyState } from "../state/node-state.ts";
import { triesOf } from "./letter-view.ts";
import { sendOutcome } from "../current/answers.ts";
import type { ThrownTry } from "../contract/turn-options.ts";

/** A rejection is an answer, and no failure. */
export function hasFailed(outcome: Outcome<unknown>): boolean {
  return !outcome.ok && !(outcome.error instanceof Rejection);
}

/** The last try of an effect that has failed at every try; undefined for any other error. */
export function lastTryIn(error: Rejection | MaceKenError): ThrownTry | undefined {
  if (!(error instanceof MaceKenError) || error.code !== "MK_OUTSIDE_FAILED") return undefined;
  const { message = error.message } = (error.details ?? {}) as { readonly message?: string };
  return { error: message, count: triesOf(error) };
}

/** Makes a dead letter of a failed effect for which nobody waits. Errors: MK_DEAD_LETTERS_FULL; then the outcome must come again. */
export function keepFailedEffect(turn: ActiveTurn, effect: EffectState, error: Error): void {
  requireRoomForLetter(turn.state, turn.ports, effect.service ?? "", error);
  turn.addLetter(
    { kind: "effect", what: `outside ${effect.name}`, effect },
    `${withoutFalseCalls(String(error))}${callsIn(ownStackOf(error) ?? "")}`,
    triesOf(error),
  );
}

/** In a system turn: queues the effect again, with its old idempotency key. */
export function runEffectAgain({ state, outputs }: ActiveTurn, effect: EffectState): void {
  touch(effect).wasTried = true;
  state.effects.set(effect.key, effect);
  outputs.effectKeys = appended(outputs.effectKeys, effect.key);
}

/** In `state.paused`, this name stands for all effects of the app, which only a start knows. */
export const anyEffectName = "";

/** In the first turn of a start: replaces `anyEffectName` by the names of the app's effects. */
export function namePausedEffects(state: NodeState, names: Iterable<string>): void {
  if (state.paused?.has(anyEffectName) !== true) return;
  state.paused.delete(anyEffectName);
  for (const name of names) state.paused.add(name);
}

/** In a system turn: no try of this effect starts until it is resumed. */
export function pauseEffect(state: NodeState, name: string, isPaused: boolean): void {
  if (!isPaused) state.paused?.delete(name);
  else if (state.paused === undefined) touch(state).paused = new Set([name]);
  else state.paused.add(name);
}

/** Like `pauseEffect`, for the effects of one owner. An empty name stands for all of them. */
export function pauseEffectOf(state: NodeState, owner: string, name: string, isPaused: boolean): void {
  if (state.pausedOwners === undefined) touch(state).pausedOwners = new Map();
  const owners = state.pausedOwners!;
  const names = owners.get(owner) ?? new Set<string>();
  if (isPaused) names.add(name);
  else names.delete(name);
  if (names.size === 0) owners.delete(owner);
  else owners.set(owner, names);
}

/**
 * In a system turn: the effect ends, and whoever waits for it gets an error, which holds the call as a failure would. It may
 * have happened. `letter`: that of a call which the effect's failure has held. That call stays held.
 */
export function dropEffect(turn: ActiveTurn, key: string, letter?: number): void {
  const { state, outputs } = turn;
  const effect = state.effects.get(key);
  if (effect === undefined) return letter === undefined ? undefined : dropFromLetter(state, letter);
  noteDropped(state.calls.get(effect.call)?.promise, effect);
  state.effects.delete(key);
  outputs.abandonedKeys = appended(outputs.abandonedKeys, key);
  const error = new MaceKenError("MK_CANCELLED", `an operator has given up the effect ${effect.name}`);
  sendOutcome(turn, { kind: "local", call: effect.call }, { ok: false, error }, `outside ${effect.name}`);
}

function dropFromLetter(state: NodeState, id: number): void {
  const letter = state.dead.get(id);
  const found = letter && readLetter(letter);
  if (found?.kind !== "heldCall" || found.input.effect === undefined) return;
  const { effect, ...input } = found.input;
  noteDropped(input.promise, effect);
  putLetter(state, id, Object.assign(removeLetter(state, id)!.copy(), { input }));
}

function noteDropped(promise: DurablePromise | undefined, effect: EffectState): void {
  if (promise?.source instanceof ReplyState) touch(promise.source).dropped = effect;
}
