/**
 * Converts frames between nodes to bytes and back. The transport finds where a frame ends; this file defines what is in
 * it. Hostile input throws a DecodeError. Layout in docs/internals/wire.md.
 */
import { MaceKenError } from "../base/error.ts";
import type { Reader } from "../codec/reader.ts";
import type { Writer } from "../codec/writer.ts";

export const protocolVersion = 3;
const magic = 0x4e4b434d; // "MCKN"

/** The lowest limit for messages that a node may have. With a lower limit, an error message would not fit. */
export const minMessageLimitBytes = 300;

export const frameType = { hello: 1, message: 2, acknowledgement: 3, ping: 4, pong: 5, goodbye: 6, rest: 7 } as const;

/** Frames of this type and above are additions: a node skips those that it does not know. */
export const firstOptionalFrame = 64;

/** Carries the trace of the message that follows, with that message's number. */
export const traceFrame = 64;

/**
 * Says whether the failed call whose outcome follows has run, if the error's code does not imply that or implies the
 * opposite. It carries the number of that message.
 */
export const fateFrame = 65;

/**
 * Sent between the parts of one node before any message. It carries the number of parts, and the version of the
 * sender's app.
 */
export const partFrame = 66;

/**
 * Carries forwarded requests and heartbeats between the parts of one node. Drivers write and read it, and nothing of it
 * is stored.
 */
export const forwardedFrame = 67;

/** Carries the `tracestate` of the trace in the preceding frame. */
export const traceStateFrame = 68;

/**
 * Only 0.9.0 and earlier releases send it. It carries the number of the message that follows, and the payload that
 * replaces the one in that message.
 */
export const fullPayloadFrame = 69;

/** Part 0 tells the other parts the name of a peer that may have started again, so that they retry their refused calls. */
export const peerStartFrame = 70;

/**
 * An empty frame before the first message of a connection. A node of 0.1.0 would silently drop some messages, and its
 * greeting does not give it away. But it closes the connection at this frame, so it gets none.
 */
export const skipTestFrame = 71;

/** Names the message that its receiver has refused, and cannot keep. It and all later ones wait until they are acknowledged. */
export const stallFrame = 72;

/** The contents of a `stallFrame`. `message`: such as `ledger.book`. */
export interface Stall {
  readonly number: number;
  readonly message: string;
  readonly error: string;
}

/** Whether this is the reason of a node that has closed the connection at the `skipTestFrame`. */
export function failsSkipTest(code: string, reason: string): boolean {
  return code === "MK_FRAME_MALFORMED" && reason.includes(`unknown frame type ${skipTestFrame}`);
}

/** Whether this frame is the acknowledgement of message 0, with which a node of MaceKen begins each open connection. */
export function announcesSkip(type: number, reader: Reader): boolean {
  return type === frameType.acknowledgement && reader.remaining === 1 && reader.bytes[reader.at] === 0;
}

/**
 * The greeting: the first frame that each side sends. A side sends it again when it has learned something new about the
 * other. All numbers are those of the channel between the two.
 */
export interface Hello {
  readonly version: number;
  readonly node: string;
  /** The sender's incarnation towards the receiver. */
  readonly incarnation: string;
  /** The incarnation by which the sender durably knows the receiver; empty when they have not met. */
  readonly knownIncarnation: string;
  /** The highest number that the sender has received, executed or not: the receiver continues after this. */
  readonly received: number;
  /** The highest number that the sender has consumed in a durable turn: the receiver may forget messages up to this. */
  readonly consumed: number;
  /** The highest number that the sender has ever released to the receiver. */
  readonly released: number;
  /** The highest number that the receiver has acknowledged, as far as the sender knows. */
  readonly acknowledged: number;
  /** The longest message that the sender accepts. */
  readonly maxMessageBytes: number;
}

export function writeHello(writer: Writer, hello: Hello): void {
  writer.u8(frameType.hello);
  writer.u32(magic);
  writer.uint(hello.version);
  writer.string(hello.node);
  writer.string(hello.incarnation);
  writer.string(hello.knownIncarnation);
  writer.uint(hello.received);
  writer.uint(hello.consumed);
  writer.uint(hello.released);
  writer.uint(hello.acknowledged);
  writer.uint(hello.maxMessageBytes);
}

/**
 * Reads what follows the type. All versions have magic, version and name in these positions; the rest may differ.
 * Errors: MK_PROTOCOL_VERSION.
 */
export function readHello(reader: Reader): Hello {
  if (reader.u32() !== magic) reader.fail("not a MaceKen node");
  const version = reader.uint();
  const node = reader.string();
  if (version !== protocolVersion)
    throw new MaceKenError(
      "MK_PROTOCOL_VERSION",
      `${node.slice(0, 128)} uses version ${version} of the protocol, this node version ${protocolVersion}`,
    );
  const incarnation = reader.string();
  if (node.length > 128 || incarnation.length > 64) reader.fail("name is too long");
  return {
    version,
    node,
    incarnation,
    knownIncarnation: reader.string(),
    received: reader.uint(),
    consumed: reader.uint(),
    released: reader.uint(),
    acknowledged: reader.uint(),
    maxMessageBytes: reader.uint(),
  };
}
