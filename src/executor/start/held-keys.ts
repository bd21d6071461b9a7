/**
 * Repairs the idempotency keys of held calls in the data of earlier versions (K10). These versions let such a key expire,
 * or stored its long "try later" like a final answer. A repetition of the request could then run beside the held call.
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { formatHandler, isPathName, keyOfName, splitHandler } from "../../base/service-key.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { removeLetter } from "../../turn/state/dead-letters.ts";
import { forgetKey, heldOutcome } from "../../turn/state/kept-answers.ts";
import { type HeldRequest, readLetter } from "../../turn/state/letter-inputs.ts";
import {
  type DeadLetter,
  KeyState,
  type NodeState,
  type Origin,
  type WorkTables,
} from "../../turn/state/node-state.ts";
import { fingerprintOf, partialFingerprint } from "../../turn/state/request-keys.ts";
import { callsAbove } from "../../turn/state/suspended-call.ts";
import { isHeldLetter } from "../../turn/work/letter-view.ts";

/** In the turn of a restart. */
export function repairHeldKeys(turn: ActiveTurn, suspects: WorkTables): void {
  const { state } = turn;
  const letters = [...suspects.dead].filter(([id, letter]) => state.dead.has(id) && isHeldLetter(letter));
  dropRepeated(turn, letters);
  for (const [id, letter] of letters) {
    const { kind, input } = readLetter(letter);
    if (!state.dead.has(id)) continue;
    if (kind === "heldRequest") reopen(turn, input.origin, `${input.service}.${input.method}`, letter);
    if (kind !== "heldCall") continue;
    for (const { origin, what } of callsAbove(input.promise)) reopen(turn, origin, what, letter);
  }
  // These include the held requests that an operator has retried.
  for (const message of state.local.values()) {
    if (!("request" in message)) continue;
    const { origin, service, method } = message.request;
    if (keyOf(origin) !== null) reopen(turn, origin, `${service}.${method}`);
  }
}

function keyOf(origin: Origin | null | undefined): string | null {
  return origin?.kind === "external" ? origin.key : null;
}

/** Drops the held requests that their clients have repeated with the same key. They have changed nothing, and the repetition counts. */
function dropRepeated({ state, outputs }: ActiveTurn, letters: readonly [number, DeadLetter][]): void {
  const newer = new Set<string>();
  for (const [id, letter] of letters.toSorted(([a], [b]) => b - a)) {
    const { kind, input } = readLetter(letter);
    if (kind !== "heldRequest") continue;
    const key = keyOf(input.origin);
    if (key === null) continue;
    const fingerprint = fingerprintOfStored(state, input, key);
    if (fingerprint === undefined) continue;
    const request = `${key} ${fingerprint}`;
    const isRepeated = newer.has(request) || isTakenSince(state, key, fingerprint, letter);
    newer.add(request);
    if (!isRepeated) continue;
    removeLetter(state, id);
    const what = formatHandler(`${input.service}.${input.method}`);
    const message = `dead letter ${id} is dropped, because its client has repeated ${what} with the same idempotency key`;
    outputs.note("warn", message);
  }
}

function isTakenSince({ keys }: NodeState, key: string, fingerprint: string, letter: DeadLetter): boolean {
  const known = keys.get(key);
  return known?.fingerprint === fingerprint && known.at > letter.at;
}

/** `letter`: given while the call is held. */
function reopen(
  { state, now }: ActiveTurn,
  origin: Origin | null | undefined,
  what: string,
  letter?: DeadLetter,
): void {
  const key = keyOf(origin);
  if (key === null) return;
  const known = state.keys.get(key);
  // An entry that is newer than the letter belongs to a later request.
  const isSealed = known?.answer !== undefined && known.at <= (letter?.at ?? Infinity);
  if (known !== undefined && !isSealed) return;
  const { service, method } = splitHandler(what);
  const handler = `${spellingOf(state, service)}.${method}`;
  const entry = new KeyState(known?.fingerprint ?? partialFingerprint(handler), known?.at ?? now);
  if (letter !== undefined) entry.outcome = heldOutcome("see its dead letter");
  forgetKey(state, key);
  state.keys.set(key, entry);
}

/** The fingerprint that a held request had when it came with this key. Undefined if its arguments cannot be encoded any more. */
function fingerprintOfStored(state: NodeState, request: HeldRequest, key: string): string | undefined {
  const id = /^u ("(?:[^"\\]|\\.)*") /.exec(key)?.[1];
  const caller = id === undefined ? undefined : { id: JSON.parse(id) as string };
  const { method, args } = request;
  const service = spellingOf(state, request.service);
  return unlessThrown(MaceKenError, () => fingerprintOf({ service, method, args, caller }));
}

/** How a fingerprint writes the service with this stored name. */
function spellingOf({ services }: NodeState, name: string): string {
  return services.has(name) || isPathName(name) ? name : (keyOfName(name) ?? name);
}
