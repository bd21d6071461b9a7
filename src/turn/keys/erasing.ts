/**
 * `this.turn.erase()`: a cascading delete of a key, the keys below it, and all their waiting work. No code of them runs again, not even
 * `catch` and `finally` blocks, and their callers get MK_ERASED.
 *
 * The erasing turn removes the key itself and a first batch of those below. If more are left, the state lists the key in `erasing`, and
 * later turns remove a batch each (upkeep.ts). So a crash is only a delay. Until then, inputs for the keys below run no code.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type Kinds, prefixBelow } from "../../service/kinds.ts";
import type { Lists } from "../lists/lists.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { removeLetter } from "../state/dead-letters.ts";
import {
  type LocalMessage,
  type NodeState,
  type Origin,
  releaseGroup,
  type RequestMessage,
} from "../state/node-state.ts";
import type { SuspendedCall } from "../state/suspended-call.ts";
import { type KeyWork, senderWithin } from "./key-work.ts";
import { dropReply, findOpenAnswers } from "./open-answers.ts";

const keysPerTurn = 200;

export interface ErasingPorts {
  readonly kinds: Kinds;
  readonly work: KeyWork;
  readonly lists: Lists;
  /** The calls whose replies the turn has dropped. */
  readonly dropped: number[];
}

/** The error for callers of an erased key. */
export function erasedError(name: string): MaceKenError {
  return new MaceKenError("MK_ERASED", `the key ${formatName(name)} was erased`);
}

/** The key whose erasure is still under way and includes this name; undefined if there is none. */
export function erasureOf({ erasing }: NodeState, kinds: Kinds, name: string): string | undefined {
  if (erasing === undefined) return undefined;
  if (erasing.has(name)) return name;
  const owner = ownerNameOf(kinds, name);
  return owner !== undefined && erasing.has(owner) ? owner : undefined;
}

function ownerNameOf(kinds: Kinds, name: string): string | undefined {
  const key = kinds.keyOf(name);
  return key && kinds.ownerName(key);
}

/** Whether a key at or below `root` has sent the message within its path. */
export function isSentWithin(kinds: Kinds, message: LocalMessage, root: string): boolean {
  const sender = senderWithin(message);
  return sender !== undefined && (sender === root || ownerNameOf(kinds, sender) === root);
}

/** At the end of the turn that has called `erase()`. */
export function beginErasure(turn: ActiveTurn, ports: ErasingPorts, name: string): void {
  eraseKey(turn, ports, name, name);
  if (eraseBelow(turn, ports, name)) return;
  const { state } = turn;
  if (state.erasing === undefined) touch(state).erasing = new Set();
  state.erasing!.add(name);
}

/** Does one turn's share of the oldest erasure. */
export function continueErasure(turn: ActiveTurn, ports: ErasingPorts): void {
  const { state } = turn;
  const [name] = state.erasing!;
  const isDone = eraseBelow(turn, ports, name!);
  state.erasing!.delete(name!);
  // An erasure that is not done goes to the end, so that a large one does not hold up the small ones.
  if (isDone) turn.outputs.endsPostponement = true;
  else state.erasing!.add(name!);
  if (state.erasing!.size === 0) delete touch(state).erasing;
}

/** Erases a batch of the keys below `root`. Returns whether none is left. */
function eraseBelow(turn: ActiveTurn, ports: ErasingPorts, root: string): boolean {
  const { kinds, work, lists } = ports;
  const key = kinds.keyOf(root);
  const below = key === undefined ? [] : kinds.below(key.kind);
  let room = keysPerTurn;
  for (const kind of below) {
    const names = lists.stored.names.page(kind, room, prefixBelow(kind, key!.params[0]!));
    for (const name of names) eraseKey(turn, ports, name, root);
    room -= names.length;
    if (room === 0) return false;
  }
  for (const kind of below)
    for (const name of work.orphansBelow(prefixBelow(kind, key!.params[0]!))) eraseKey(turn, ports, name, root);
  return true;
}

function eraseKey(turn: ActiveTurn, ports: ErasingPorts, name: string, root: string): void {
  const { state, outputs } = turn;
  const { work, lists, kinds, dropped } = ports;
  // Most keys have no callers, and making an error costs more than erasing them.
  let error: MaceKenError | undefined;
  const failure = (): MaceKenError => (error ??= erasedError(name));
  const refuse = (origin: Origin, what: string): void => turn.answer(origin, { ok: false, error: failure() }, what);
  const refuseRequest = ({ origin, method }: RequestMessage): void => refuse(origin, `${name}.${method}`);

  const live = state.keyed!.get(name);
  const ended = work.ended.of(name).map(([service]) => service);
  for (const service of live === undefined ? ended : [live, ...ended]) {
    const { events, deferredReplies } = findOpenAnswers(state, work, name, service);
    for (const reply of deferredReplies) reply.reject(failure());
    for (const { forward, call, what } of events) {
      dropReply(state, call, dropped);
      if (forward !== null) refuse(forward, what);
    }
  }
  const suspended = work.suspended.of(name).map(([call]) => call);
  if (suspended.length > 0) dropSuspended(turn, suspended, failure());
  for (const [id] of work.timers.of(name)) state.timers.delete(id);
  for (const [call] of work.calls.of(name)) dropReply(state, call, dropped);
  for (const [key, effect] of work.effects.of(name)) {
    // The effects of the erasing turn itself still run.
    if (turn.effects.some((pending) => pending.state === effect)) continue;
    state.effects.delete(key);
    outputs.abandonedKeys = appended(outputs.abandonedKeys, key);
  }
  for (const [id, request] of byId(work.deferred.of(name))) {
    state.deferred.delete(id);
    refuseRequest(request);
  }
  // A message within the path could make a key again, with data of the erased one.
  for (const [id, message] of byId(work.local.of(name))) {
    if (!("request" in message) || !isSentWithin(kinds, message, root)) continue;
    state.local.delete(id);
    refuseRequest(message.request);
  }
  for (const [id, { input }] of byId(work.dead.of(name))) {
    removeLetter(state, id);
    const held = input as Partial<RequestMessage>;
    if (held.origin !== undefined) refuseRequest(held as RequestMessage);
  }
  for (const service of ended) state.ended!.delete(service);
  state.keyed!.delete(name);
  lists.remove(turn, name);
}

/** The order of the index depends on restarts, and the order of answers must not. */
function byId<T>(entries: [number, T][]): [number, T][] {
  return entries.sort(([a], [b]) => a - b);
}

/** Answers the callers with the error, and ends the calls without running their code. */
export function dropSuspended(turn: ActiveTurn, calls: readonly SuspendedCall[], error: MaceKenError): void {
  const numberOf = ({ origin }: SuspendedCall): number =>
    origin === null ? 0 : origin.kind === "external" ? origin.request : origin.call;
  for (const call of calls.toSorted((a, b) => a.since - b.since || numberOf(a) - numberOf(b))) {
    if (!turn.state.suspended!.delete(call)) continue;
    releaseGroup(turn.state, call, turn.outputs);
    if (call.origin !== null) turn.answer(call.origin, { ok: false, error }, call.what, true);
  }
}
