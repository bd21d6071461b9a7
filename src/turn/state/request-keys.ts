/**
 * The stored form of idempotency keys and client sessions (K10): their names in the table of keys, the fingerprint of a
 * request, and their expiry. kernel/requests/client-requests.ts decides with them whether a request runs.
 */
import { hash53 } from "../../base/hash.ts";
import { maxParts, partOfName } from "../../base/part.ts";
import { isPathName, nameOfKey, pathSeparator, splitHandler } from "../../base/service-key.ts";
import { writeArguments } from "../../codec/message-writer.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { forgetKey, isOpenKey } from "./kept-answers.ts";
import { type NodeState, SessionState } from "./node-state.ts";

interface RequestContents {
  readonly service: string;
  readonly method: string;
  readonly args: readonly unknown[];
  readonly caller?: { readonly id: string } | undefined;
}

const scratch = new Writer(1024);

const fourNumbers = /^\d{1,10}-\d{1,10}-\d{1,10}-\d{1,10}$/;
/** Four random numbers of 32 bits are almost never shorter. A key that a program has chosen, such as a date, is. */
const minPageKeyLength = 35;

/**
 * Whether the key has the form of the random keys that web pages make with `maceken/browser`. Two users cannot have
 * such a key by chance.
 */
export function isPageKey(key: string): boolean {
  return key.length >= minPageKeyLength && fourNumbers.test(key);
}

export function idempotencyKey(given: string, caller?: { readonly id: string }): string {
  return caller === undefined ? `k ${given}` : `u ${JSON.stringify(caller.id)} ${given}`;
}

/**
 * Earlier versions stored each Idempotency-Key as it was written, so the same key in quotes was another one. Returns
 * what tells whether a spelling is remembered, or undefined if no stored key begins with a quote: then every spelling of
 * a key means the same. Call it once, after recovery.
 */
export function quotedKeys(state: NodeState): ((given: string) => boolean) | undefined {
  const quoted = idempotencyKey('"');
  for (const key of state.keys.keys())
    if (key.startsWith(quoted)) return (given) => state.keys.has(idempotencyKey(given));
  return undefined;
}

/** The random key of a user's web page within a stored key; undefined for any other. */
export function pageKeyIn(stored: string): string | undefined {
  if (!stored.startsWith("u ")) return undefined;
  const given = stored.slice(stored.lastIndexOf(" ") + 1);
  return isPageKey(given) ? given : undefined;
}

/**
 * Whether the key never moves into the sorted files. A session's keys are forgotten as soon as the client acknowledges them, and
 * `quotedKeys` tells spellings apart by the heap alone.
 */
export function mustStayInMemory({ keys }: NodeState, key: string): boolean {
  if (!key.startsWith("k ")) return isSessionKey(key);
  const given = key.slice(2);
  return given.startsWith('"') || keys.has(idempotencyKey(JSON.stringify(given)));
}

export function isSessionKey(key: string): boolean {
  return key.startsWith("s ");
}

export function sessionKey(id: string, number: number): string {
  return `s ${id} ${number}`;
}

export function parseSessionKey(key: string): { readonly id: string; readonly number: number } {
  const at = key.lastIndexOf(" ");
  return { id: key.slice(2, at), number: Number(key.slice(at + 1)) };
}

/** A short digest, for places that have to tell keys apart but do not need the keys themselves. */
export function digestOfKey(key: string): string {
  scratch.reset();
  scratch.string(key);
  return hash53(scratch.view()).toString(36);
}

/** Identifies the contents of a request, and its caller: nobody else gets the answers of a client's session. */
export function fingerprintOf(request: RequestContents): string {
  return `${request.service}.${request.method} ${inDigits(hashOf(request))}`;
}

/** The fingerprint of a request whose contents are not known any more. Any request with its key counts as its repetition. */
export function partialFingerprint(handler: string): string {
  return `${handler} `;
}

/** Whether the fingerprint, or the tombstone that was made of it, lacks its digest. */
function isPartial(fingerprint: string): boolean {
  return fingerprint.endsWith(" ") || fingerprint.endsWith("#");
}

/** Whether a request to the service `name` repeats the one whose fingerprint is `stored`. */
export function isRepetition(stored: string, fingerprint: string, name: string): boolean {
  return stored === fingerprint || isPartial(stored) || stored === erasedFingerprint(fingerprint, name);
}

/**
 * `SERVICE.METHOD`, with the service as `AppDefinition.usualSpelling` writes it. Undefined in a *tombstone*, the entry
 * that is left of a request to an erased key.
 */
export function handlerInFingerprint(fingerprint: string): string | undefined {
  return partInTombstone(fingerprint) === undefined ? fingerprint.slice(0, fingerprint.lastIndexOf(" ")) : undefined;
}

/**
 * The stored name of the service that a request with an idempotency key was for. Undefined in a tombstone. A key of `keyed(make)` stands in the
 * fingerprint as its caller wrote it.
 */
export function serviceInFingerprint({ kinds, services }: NodeState, fingerprint: string): string | undefined {
  const handler = handlerInFingerprint(fingerprint);
  if (handler === undefined) return undefined;
  const { service } = splitHandler(handler);
  const isOfKind = isPathName(service) && kinds?.has(service.slice(0, service.indexOf(pathSeparator))) === true;
  return isOfKind || services.has(service) ? service : nameOfKey(service);
}

/** Replaces the fingerprint of a request to the erased key `name`. It still tells requests apart, and says to which part a repetition comes. */
export function erasedFingerprint(fingerprint: string, name: string): string {
  return `${partOfName(name, maxParts)}#${isPartial(fingerprint) ? "" : digestOfKey(fingerprint)}`;
}

/** The part that the erased key has among `maxParts`; undefined if this is not the fingerprint of a tombstone. Only those have no space. */
export function partInTombstone(fingerprint: string): number | undefined {
  return fingerprint === "" || fingerprint.includes(" ") ? undefined : Number.parseInt(fingerprint, 10);
}

function hashOf({ args, caller }: RequestContents): number {
  scratch.reset();
  writeArguments(scratch, args, "arguments", true);
  if (caller !== undefined) scratch.string(caller.id);
  return hash53(scratch.view());
}

/** 53 bits as ten characters from "0" to "o". The engine's own conversion of numbers this large takes a microsecond. */
function inDigits(hash: number): string {
  const high = Math.floor(hash / 0x100000000);
  const low = hash >>> 0;
  const digit = (bits: number): number => 48 + (bits & 63);
  return String.fromCharCode(
    digit(high >>> 18),
    digit(high >>> 12),
    digit(high >>> 6),
    digit(high),
    digit(low >>> 30),
    digit(low >>> 24),
    digit(low >>> 18),
    digit(low >>> 12),
    digit(low >>> 6),
    digit(low),
  );
}

/**
 * How many times, within the period for which sessions are kept, a session in use moves to the end of its table. So the
 * oldest sessions come first.
 */
const renewalsWhileKept = 24;

/** Runs inside a turn: forgets a session's answers up to the number that the client has acknowledged. */
export function acknowledgeSession(
  state: NodeState,
  session: { readonly id: string; readonly acknowledged: number },
  now: number,
  keepMs: number,
): void {
  const { id, acknowledged } = session;
  let known = state.sessions.get(id);
  if (known === undefined || now - known.at > keepMs / renewalsWhileKept) {
    const renewed = new SessionState(now);
    renewed.acknowledged = known?.acknowledged ?? acknowledged;
    state.sessions.delete(id);
    state.sessions.set(id, renewed);
    known = renewed;
  }
  if (acknowledged <= known.acknowledged) return;
  for (let number = known.acknowledged + 1; number <= acknowledged; number++) forgetKey(state, sessionKey(id, number));
  touch(known).acknowledged = acknowledged;
}

/** The time of the oldest key or session; Infinity when there are none. Open keys up to the time `dueUpTo` do not count, because they cannot expire. */
export function oldestKeyAt({ keys, sessions }: NodeState, dueUpTo: number): number {
  const sessionAt = sessions.values().next().value?.at ?? Infinity;
  for (const entry of keys.values()) if (entry.at > dueUpTo || !isOpenKey(entry)) return Math.min(entry.at, sessionAt);
  return sessionAt;
}

/**
 * Runs inside a system turn. Removes keys whose answers are older than `keepMs`, and sessions that were unused for as
 * long, at most `max` of them; a session may be kept for one renewal period longer. Both tables have the oldest entries
 * first. Returns how many entries were removed.
 */
export function expireKeys(state: NodeState, now: number, keepMs: number, max: number): number {
  let gone = 0;
  for (const [key, entry] of state.keys) {
    if (gone >= max || entry.at + keepMs > now) break;
    if (isOpenKey(entry)) continue;
    forgetKey(state, key);
    gone++;
  }
  for (const [id, session] of state.sessions) {
    if (gone >= max || session.at + keepMs + keepMs / renewalsWhileKept > now) break;
    state.sessions.delete(id);
    gone++;
  }
  return gone;
}
