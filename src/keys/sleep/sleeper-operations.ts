/**
 * What an operator can do to a key that sleeps: cancel one of its calls, drop one of its effects, or retry or drop one of its dead letters. The operation only sends a message
 * of the node to itself (upkeep.ts), whose turn wakes the key. So it also works on a stopped node, which has no code to wake a key with.
 */
import { childrenOf, framesBelow } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { splitHandler } from "../../base/service-key.ts";
import { Writer } from "../../codec/writer.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { retryLetter, dropLetter } from "../../turn/work/letter-operations.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { putLetter } from "../../turn/state/dead-letters.ts";
import { type NodeState, ReplyState, TimerState, type DeadLetter, type Retrier } from "../../turn/state/node-state.ts";
import { awaitedEvents, type WaitingCall, waitingCalls } from "../../turn/state/waiting-calls.ts";
import { serviceOfCall } from "../../turn/work/key-of-work.ts";
import { dropEffect } from "../../turn/work/failed-effects.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";

/**
 * The suspended calls of a key that is in `state`, each with a *token*. The heap's IDs do not survive a sleep, so the token is a hash of facts
 * that do not change while the call goes on. Calls with the same hash also get the number of the timer or reply that they wait for.
 */
export function callsOfKey(
  state: NodeState,
  name: string,
): { readonly token: string; readonly waiting: WaitingCall }[] {
  const service = state.keyed?.get(name);
  if (service === undefined) return [];
  const isOwn = ({ promise, call }: WaitingCall): boolean =>
    call === undefined ? serviceOfCall(state, promise) === service : splitHandler(call.what).service === name;
  const own = [...waitingCalls(state, awaitedEvents(state, name))].filter(isOwn);
  const calls = own.map((waiting) => ({ token: hashOf(waiting), waiting }));
  for (const similar of Map.groupBy(calls, ({ token }) => token).values())
    if (similar.length > 1) for (const call of similar) call.token = longTokenOf(call.waiting);
  return calls;
}

/** A token stays valid when other calls of the key begin or end. */
export function findCallOfKey(state: NodeState, name: string, token: string): WaitingCall | undefined {
  // Releases before 0.8.0 have given the number 0 to each call that awaits a join or a time limit.
  const isMeant = (waiting: WaitingCall): boolean =>
    [hashOf(waiting), longTokenOf(waiting), `${hashOf(waiting)}-0`].includes(token);
  return callsOfKey(state, name).find(({ waiting }) => isMeant(waiting))?.waiting;
}

const hashDigits = 6;

function hashOf({ promise, call }: WaitingCall): string {
  const writer = new Writer(256);
  if (call !== undefined) {
    const { what, since, origin } = call;
    // Dividing into parts changes the node from which a call has come, but not its number.
    writer.string(JSON.stringify([what, since, origin?.kind === "external" ? origin : origin?.call]));
  } else {
    const [outermost] = framesBelow(promise);
    // The end of the name of a frame's class changes with its code.
    writer.string(classOfInstance(outermost!)?.name.replace(/@.*/, "") ?? "");
  }
  return (hash53(writer.view()) % 36 ** hashDigits).toString(36).padStart(hashDigits, "0");
}

/** The number of the newest timer or reply that the call waits for. */
function awaitedNumberOf({ promise }: WaitingCall): number {
  let newest = 0;
  const promises = new Set([[...framesBelow(promise)].at(-1)?.$awaits ?? promise]);
  // The loop also visits the promises that it adds.
  for (const { source } of promises) {
    if (source instanceof TimerState) newest = Math.max(newest, source.id);
    else if (source instanceof ReplyState) newest = Math.max(newest, source.firstTry?.id ?? source.call);
    else for (const child of source === null ? [] : childrenOf(source)) if (child !== null) promises.add(child);
  }
  return newest;
}

/** The token that a call has among similar ones. It is valid until the call goes on. */
export function longTokenOf(waiting: WaitingCall): string {
  return `${hashOf(waiting)}-${awaitedNumberOf(waiting)}`;
}

export interface WorkIndex {
  readonly work: KeyWork;
  readonly isLive: boolean;
}

/**
 * The state with only the work of one awake key in its tables, so that a search for its calls costs what that key has.
 */
export function withWorkOf(state: NodeState, name: string, index: WorkIndex | undefined): NodeState {
  if (index?.isLive !== true) return state;
  const { timers, calls, suspended, dead, effects } = index.work;
  return {
    ...state,
    timers: new Map(timers.of(name)),
    calls: new Map(calls.of(name)),
    suspended: new Set(suspended.of(name).map(([call]) => call)),
    dead: new Map(dead.of(name)),
    effects: new Map(effects.of(name)),
  };
}

/** Throws MK_CANCELLED at the `await` of the suspended function, which may catch the error and continue. */
export function cancelWaiting(turn: ActiveTurn, found: WaitingCall | undefined): void {
  const target = turn.work.targetOf(found);
  if (target === undefined) return;
  const { promise, call } = target;
  if (turn.keys?.resumeCall(turn, promise) === false) return;
  if (call !== undefined) turn.cleanCalls.continues(call);
  turn.work.cancel(promise, new MaceKenError("MK_CANCELLED", `${call?.what ?? "a call"} was cancelled by an operator`));
}

export function dropEffectOfKey(turn: ActiveTurn, name: string, key: string, letter?: number): void {
  turn.keys!.requireAwake(turn, name);
  dropEffect(turn, key, letter);
}

export function cancelCallOfKey(turn: ActiveTurn, index: WorkIndex | undefined, name: string, token: string): void {
  turn.keys?.requireAwake(turn, name);
  cancelWaiting(turn, findCallOfKey(withWorkOf(turn.state, name, index), name, token));
}

/** `letter` has left the table. It returns there if it cannot run, unless its key has ended or was erased since. */
export function retryLetterOfKey(
  turn: ActiveTurn,
  name: string,
  id: number,
  letter: DeadLetter,
  by: Retrier = "operator",
): void {
  turn.keys!.requireAwake(turn, name);
  if (!turn.state.keyed!.has(name)) return;
  // Waking has brought back the letter for which a stub stood.
  if (letter.input.kind !== "asleep") putLetter(turn.state, id, letter.copy());
  retryLetter(turn, id, by);
}

export function dropLetterOfKey(turn: ActiveTurn, name: string, id: number): void {
  turn.keys!.requireAwake(turn, name);
  dropLetter(turn, id);
}
