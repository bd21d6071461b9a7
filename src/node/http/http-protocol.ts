/**
 * The parts of the protocol between MaceKen's HTTP server and its client that go beyond plain JSON: the media type that
 * can carry every value, and the header of a client's session. Does no I/O.
 *
 * The body of a request in this media type is the argument array as a message value. An answer is an outcome as
 * codec/outcome-bytes.ts writes it.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { readArguments, readMessageValue } from "../../codec/message-reader.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { DecodeError, ExcessError, Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { byteOf, outcomeFrom } from "../../codec/outcome-bytes.ts";
import type { ExternalRequest } from "../../kernel/contract/kernel-input.ts";
import { isPrintable } from "./idempotency-key.ts";

export const valueMediaType = "application/vnd.maceken.value";

/** `maceken-session: ID NUMBER ACKNOWLEDGED`: this request is the session's NUMBER-th; answers up to ACKNOWLEDGED have arrived. */
export const sessionHeader = "maceken-session";
/** In answers that are errors: `true` or `false`, as `MaceKenError.certainlyDidNotRun`. */
export const didNotRunHeader = "maceken-certainly-did-not-run";
/** In answers that are a Rejection as a value: the status that the app has chosen for it. */
export const statusHeader = "maceken-status";
/** In answers of a standby: how old the state is that it has read, in ms. */
export const ageHeader = "maceken-age-ms";
/** In answers to requests with an Idempotency-Key: the request had run by this turn. Live answers name their turn too. */
export const turnHeader = "maceken-turn";
/** In answers to pages: the tag of the user. As a parameter of `accept`: the tag of the user who made a repeated call. */
export const userHeader = "maceken-user";
/** A parameter of `accept`: a request whose key is known and has no answer yet gets MK_CLIENT_WAITING. */
export const waitingParameter = "maceken-waiting=report";
/** A parameter of `accept`: the positions of the arguments that a page has skipped, such as `0.2`. The body has null there. */
export const skippedParameter = "maceken-skipped";
/**
 * A parameter of the query. Its value is a name of the path that no key has followed, although the program may have meant to
 * give one. Only the node knows whether that name is a kind, and if so it refuses the request.
 */
export const noKeyParameter = "maceken-no-key";
/**
 * The maximum length of a session's id. It is short, because the node keeps the id of every client session, and there
 * may be many.
 */
const maxSessionIdLength = 64;

export type ClientSession = NonNullable<ExternalRequest["session"]>;

const scratch = new Writer(4096);

export function encodeArgumentValues(args: readonly unknown[], what: string): Buffer {
  scratch.reset();
  writeMessageValue(scratch, args, `${what}: arguments`);
  return Buffer.from(scratch.view());
}

/** Throws MK_HTTP_BAD_REQUEST. */
export function decodeArgumentValues(body: Uint8Array): readonly unknown[] {
  return decode(body, readArguments);
}

export function encodeOutcome(outcome: Outcome<unknown>): Buffer {
  scratch.reset();
  scratch.u8(byteOf(outcome));
  writeMessageValue(scratch, outcome.ok ? outcome.value : outcome.error, "answer", true);
  return Buffer.from(scratch.view());
}

/** Throws MK_HTTP_BAD_REQUEST. */
export function decodeOutcome(body: Uint8Array): Outcome<unknown> {
  return decode(body, (reader) => outcomeFrom(reader.u8(), readMessageValue(reader)));
}

function decode<T>(body: Uint8Array, read: (reader: Reader) => T): T {
  // Not as a Buffer: its slice() returns a view, and a value must not keep a view of a shared memory pool.
  const reader = new Reader(new Uint8Array(body.buffer, body.byteOffset, body.byteLength));
  try {
    const value = read(reader);
    reader.expectEnd();
    return value;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const what = error instanceof ExcessError ? "the body holds" : `the body is not ${valueMediaType}:`;
    throw new MaceKenError("MK_HTTP_BAD_REQUEST", `${what} ${error.message}`);
  }
}

export function formatSession({ id, number, acknowledged }: ClientSession): string {
  return `${id} ${number} ${acknowledged}`;
}

/** Throws MK_HTTP_BAD_REQUEST. */
export function parseSession(text: string): ClientSession {
  const [id, number, acknowledged, ...rest] = text.split(" ");
  const session = { id: id ?? "", number: wholeNumber(number), acknowledged: wholeNumber(acknowledged) };
  const hasId = session.id.length > 0 && session.id.length <= maxSessionIdLength && isPrintable(session.id);
  if (hasId && session.number > session.acknowledged && session.acknowledged >= 0 && rest.length === 0) return session;
  throw new MaceKenError("MK_HTTP_BAD_REQUEST", `the header ${sessionHeader} is not "ID NUMBER ACKNOWLEDGED"`);
}

/** -1 for anything that is not the shortest decimal form of a safe integer. */
function wholeNumber(text: string | undefined): number {
  const value = Number(text);
  return Number.isSafeInteger(value) && value >= 0 && String(value) === text ? value : -1;
}
