/**
 * Encodes the frames in which the parts of a node forward requests from outside and answer them (forwarded-requests.ts).
 * docs/internals/parts.md says when a request is sent again.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { isPathName } from "../../base/service-key.ts";
import { readArguments, readMessageValue } from "../../codec/message-reader.ts";
import { writeArguments, writeMessageValue } from "../../codec/message-writer.ts";
import type { Reader } from "../../codec/reader.ts";
import type { Writer } from "../../codec/writer.ts";
import {
  type Caller,
  type ExternalRequest,
  type RateMessage,
  rateMessageKinds,
  type Repetition,
} from "../../kernel/contract/kernel-input.ts";
import { forwardedFrame } from "../../protocol/frame.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { AcceptsAnswer } from "../../turn/contract/turn-input.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import { byteOf, outcomeFrom } from "../../codec/outcome-bytes.ts";

export type OutsideRequest = Omit<ExternalRequest, "kind" | "request">;

/**
 * The kinds of frames. Each kind is followed by a number, which is that of a request unless its comment says otherwise.
 */
export const forwardedKinds = {
  /**
   * The sender takes requests, and its process began after this turn. The secret with which it signs the tickets of
   * live queries follows, and then its `PartProcess`.
   */
  ready: 1,
  request: 2,
  /** An operator's command, as JSON. */
  command: 3,
  answer: 4,
  /** What this live query has read has changed. */
  changed: 5,
  /**
   * The sender has received this many requests and commands on this connection, and ignores further ones until it sends
   * `ready` again.
   */
  leaving: 6,
  /** Each request that the sender has taken is answered, or waits in its stored state, whose last turn is this. */
  left: 7,
  /**
   * The sender has received nothing from this part for this many checks of its failure detector (part-contact.ts). The
   * indexes of the parts that it suspects follow.
   */
  heartbeat: 8,
  /** The sender no longer wants to hear of changes for this live query. */
  unwatch: 9,
  /** The first frame: the sender answers each `leaving` with `leavingConfirmed`. The number is 0. */
  confirmsLeaving: 10,
  /** The sender has heard `leaving`, so no request follows until it hears `ready`. The number is 0. */
  leavingConfirmed: 11,
  /**
   * A provider has throttled an effect for this many ms, or with 0 the pause is over. The effect's name follows, and its lane or an
   * empty string.
   */
  throttled: 12,
  /** A `RateMessage`. The number is its duration, and its kind and its effect follow. */
  rate: 13,
  /** The turn of this live query has taken the milliseconds that follow. It precedes the answer. */
  took: 14,
} as const;

const flag = {
  client: 1,
  read: 2,
  live: 4,
  json: 8,
  key: 16,
  session: 32,
  caller: 64,
  trace: 128,
  effects: 256,
  mustBeKnown: 512,
  reportWaiting: 1024,
  /** The sender's app takes the service for the path of a kind. */
  path: 2048,
  /** Set with `live`. Without it, 0.9.0 would not say which query has changed. */
  watches: 4096,
  /** The positions of skipped arguments follow the arguments. */
  skipped: 8192,
  /** The stamp follows those positions. */
  stamp: 16384,
} as const;

/** Returns where the frame begins, for `endFrame`. */
export function beginFrame(writer: Writer, kind: number, number: number): number {
  const at = writer.leaveRoom(4);
  writer.u8(forwardedFrame);
  writer.u8(kind);
  writer.uint(number);
  return at;
}

export function endFrame(writer: Writer, at: number): void {
  writer.patchU32(at, writer.length - at - 4);
}

export function writeRateFrame(writer: Writer, { effect, kind, ms }: RateMessage): void {
  const at = beginFrame(writer, forwardedKinds.rate, ms);
  writer.u8(rateMessageKinds.indexOf(kind));
  writer.string(effect);
  endFrame(writer, at);
}

/** Returns undefined for a kind of a later version. Throws DecodeError. */
export function readRateMessage(reader: Reader, ms: number): RateMessage | undefined {
  const kind = rateMessageKinds[reader.u8()];
  return kind && { effect: reader.string(), kind, ms };
}

/** Errors: MK_VALUE_NOT_SENDABLE. */
export function writeRequest(writer: Writer, request: OutsideRequest, app: AppDefinition): void {
  const { service, method, args, via, key, repetition, session, caller, mustRead, accepts, trace, effects } = request;
  const kind =
    mustRead instanceof LiveRead
      ? flag.live | flag.watches
      : (mustRead ? flag.read : 0) | (accepts === undefined ? 0 : flag.json);
  writer.uint(
    kind |
      (via === "client" ? flag.client : 0) |
      (isPathIn(app, service) ? flag.path : 0) |
      (key === undefined ? 0 : flag.key) |
      (repetition?.mustBeKnown ? flag.mustBeKnown : 0) |
      (repetition?.reportWaiting ? flag.reportWaiting : 0) |
      (session === undefined ? 0 : flag.session) |
      (caller === undefined ? 0 : flag.caller) |
      (request.skipped === undefined ? 0 : flag.skipped) |
      (request.stamp === undefined ? 0 : flag.stamp) |
      (trace === undefined ? 0 : flag.trace) |
      (effects === undefined ? 0 : flag.effects),
  );
  writer.string(service);
  writer.string(method);
  if (key !== undefined) writer.string(key);
  if (session !== undefined) writeMessageValue(writer, session, "the session");
  if (caller !== undefined) writeMessageValue(writer, caller, "the user");
  if (trace !== undefined) writer.string(trace);
  if (effects !== undefined) writer.string(effects);
  writeArguments(writer, args, "arguments");
  if (request.skipped !== undefined) writeMessageValue(writer, request.skipped, "the skipped arguments");
  if (request.stamp !== undefined) writeMessageValue(writer, request.stamp, "the stamp");
}

function isPathIn(app: AppDefinition, service: string): boolean {
  return app.kinds.all.size > 0 && isPathName(service) && app.kinds.keyOf(service) !== undefined;
}

export interface ReceivedRequest {
  readonly request: ExternalRequest;
  /**
   * The sender runs an app with other kinds, in which the name stands for another key: a path here is a key of `keyed(make)` there, or the
   * reverse. The request must not run, because `authenticate` has allowed it for that other key.
   */
  readonly isAmbiguous: boolean;
}

/** `acceptsJson` validates the answer of a request that came as JSON. Throws DecodeError. */
export function readRequest(
  reader: Reader,
  number: number,
  acceptsJson: AcceptsAnswer | undefined,
  app: AppDefinition,
): ReceivedRequest {
  const flags = reader.uint();
  const service = reader.name();
  const method = reader.name();
  const key = flags & flag.key ? reader.string() : undefined;
  const session = flags & flag.session ? (readMessageValue(reader) as ExternalRequest["session"]) : undefined;
  const caller = flags & flag.caller ? (readMessageValue(reader) as Caller) : undefined;
  const trace = flags & flag.trace ? reader.string() : undefined;
  const effects = flags & flag.effects ? reader.string() : undefined;
  const request: ExternalRequest = {
    kind: "request",
    request: number,
    service,
    method,
    args: readArguments(reader),
    skipped: flags & flag.skipped ? (readMessageValue(reader) as number[]) : undefined,
    stamp: flags & flag.stamp ? (readMessageValue(reader) as ExternalRequest["stamp"]) : undefined,
    via: flags & flag.client ? "client" : "http",
    key,
    repetition: repetitionIn(flags),
    session,
    caller,
    accepts: flags & flag.json ? acceptsJson : undefined,
    mustRead: flags & flag.live ? new LiveRead() : (flags & flag.read) !== 0,
    trace,
    context: undefined,
    effects,
  };
  const isAmbiguous = ((flags & flag.path) !== 0) !== isPathIn(app, service);
  return { request, isAmbiguous };
}

function repetitionIn(flags: number): Repetition | undefined {
  const mustBeKnown = (flags & flag.mustBeKnown) !== 0;
  const reportWaiting = (flags & flag.reportWaiting) !== 0;
  return mustBeKnown || reportWaiting ? { mustBeKnown, reportWaiting } : undefined;
}

/**
 * The turn has already checked the size of the value. The remedy of an error is appended, because the encoding of
 * messages leaves it out.
 */
export function writeOutcome(writer: Writer, outcome: Outcome<unknown>): void {
  writer.u8(byteOf(outcome));
  writeMessageValue(writer, outcome.ok ? outcome.value : outcome.error, "answer", true);
  if (outcome.error instanceof MaceKenError) writer.string(outcome.error.remedy);
}

/** Throws DecodeError. */
export function readOutcome(reader: Reader): Outcome<unknown> {
  const outcome = outcomeFrom(reader.u8(), readMessageValue(reader));
  if (outcome.error instanceof MaceKenError) Object.assign(outcome.error, { remedy: reader.string() });
  return outcome;
}

/** The part that has asked throttles a live query by this time. A time of 0 needs no frame. */
export function writeTurnTime(output: Writer, number: number, turnMs: number): void {
  if (turnMs === 0) return;
  const at = beginFrame(output, forwardedKinds.took, number);
  output.uint(turnMs);
  endFrame(output, at);
}
