/**
 * Reads the tables of a simulated node as if all keys were in memory. A key that sleeps on disk takes its service,
 * timers, calls and queued effects out of these tables, so they are added from sleeper-mirror.ts.
 */
import { handlerOf } from "../../turn/contract/turn-input.ts";
import type { EffectState, NodeState, TimerState, DeadLetter } from "../../turn/state/node-state.ts";
import { allServices, findService } from "../../turn/state/service-table.ts";
import type { SuspendedCall } from "../../turn/state/suspended-call.ts";
import { findSleeper, sleepersOf } from "./sleeper-mirror.ts";

export interface NamedTimer {
  readonly timer: TimerState;
  /** Such as `orders.expire`. */
  handler(): string;
}

export function findAnyService(state: NodeState, name: string): object | undefined {
  return findService(state, name) ?? findSleeper(state, name)?.service;
}

export function* everyService(state: NodeState): Iterable<[name: string, service: object]> {
  yield* allServices(state);
  for (const { name, service } of sleepersOf(state)) yield [name, service];
}

export function* everyTimer(state: NodeState): Iterable<NamedTimer> {
  for (const [id, timer] of state.timers) yield { timer, handler: () => handlerOf({ kind: "timer", id }, state) };
  for (const { name, service, timers, suspended } of sleepersOf(state))
    for (const timer of timers) {
      const handler = (): string =>
        timer.service === service ? `${name}.${timer.method}` : (suspended[0]?.what ?? name);
      yield { timer, handler };
    }
}

export function* everySuspendedCall(state: NodeState): Iterable<SuspendedCall> {
  yield* state.suspended ?? [];
  for (const { suspended } of sleepersOf(state)) yield* suspended;
}

export function* everyEffect(state: NodeState): Iterable<EffectState> {
  yield* state.effects.values();
  for (const { effects } of sleepersOf(state)) yield* effects;
}

/** The table of dead letters, with the letters of sleeping keys in place of their stubs. */
export function wholeLetters(state: NodeState): Map<number, DeadLetter> {
  const whole = (id: number, letter: DeadLetter): DeadLetter =>
    (letter.input.kind === "asleep" ? findSleeper(state, letter.key!)?.letters.get(id) : undefined) ?? letter;
  return new Map(Array.from(state.dead, ([id, letter]) => [id, whole(id, letter)]));
}

/** The tables of keys and their work, as they would be if no key slept. */
export function wholeTables(
  state: NodeState,
): Pick<Required<NodeState>, "keyed" | "dead" | "holds" | "timers" | "calls" | "effects"> {
  const keyed = new Map(state.keyed);
  const timers = new Map(state.timers);
  const calls = new Map(state.calls);
  const holds = new Map(state.holds);
  for (const sleeper of sleepersOf(state)) {
    keyed.set(sleeper.name, sleeper.service);
    if (sleeper.lock !== undefined) holds.set(sleeper.name, sleeper.lock);
    for (const timer of sleeper.timers) timers.set(timer.id, timer);
    for (const reply of sleeper.calls) calls.set(reply.call, reply);
  }
  const effects = new Map(Array.from(everyEffect(state), (effect) => [effect.key, effect]));
  return { keyed, dead: wholeLetters(state), holds, timers, calls, effects };
}
