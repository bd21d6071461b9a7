/**
 * One connection to a peer: the handshake, then messages and acknowledgements both ways. A session only moves what the
 * channel allows: released messages, durable acknowledgements. Losing a session loses nothing; the next one goes on from
 * what the handshake says. Output is collected as length-prefixed frames for the transport to write at once.
 */
import { splitTrace } from "./message-traces.ts";
import { assert } from "../base/assert.ts";
import { MaceKenError } from "../base/error.ts";
import { Writer } from "../codec/writer.ts";
import type { Channel } from "./channel.ts";
import {
  fateFrame,
  frameType,
  partFrame,
  peerStartFrame,
  skipTestFrame,
  stallFrame,
  type Stall,
  traceFrame,
  traceStateFrame,
  writeHello,
  type Hello,
} from "./frame.ts";

/** Room for the names and numbers around the arguments: the limit of a message counts only the arguments. */
export const frameOverheadBytes = 4096;

/**
 * Acknowledgements are delayed and piggybacked: one waits until there is something else to send, or for the next tick.
 * It is sent at once if it is due for this many messages or bytes, because the other side has to keep them until then.
 */
const maxUnacknowledgedMessages = 32;
const maxUnacknowledgedBytes = 16 * 1024;

/** The limit for the frames of one write, so that the backlog of one peer does not take the memory of all. */
const batchBytes = 256 * 1024;

/**
 * Returns the offset of a payload's *fate*, a byte that says whether a failed call has run, or 0 if there is none
 * (turn/state/payload.ts). The fate travels in a frame of its own.
 */
export type FateAt = (payload: Uint8Array) => number;

export class Session {
  readonly connection: number;
  /** The name of the peer this side dialled; undefined for an inbound connection. */
  readonly dialled: string | undefined;
  /** The fingerprint that the other side has proved; empty where the transport proves nothing. */
  readonly key: string;
  channel: Channel | undefined;
  /** The peer's name, as far as this side can tell: this side dialled it, or the other side gave it and may use it. */
  peer: string | undefined;
  peerGreeting: Hello | undefined;
  ownGreeting: Hello | undefined;
  readonly output = new Writer(512);
  /** The next message to transmit on this connection. */
  #cursor = 0;
  #acknowledgementSent = 0;
  #isAcknowledgementDue = false;
  /** Bytes received since the last acknowledgement. */
  #unacknowledgedBytes = 0;
  /** The time of the last frame received, and the deadline for the next one after a ping, in monotonic ms. */
  lastReceivedAt: number;
  answerDueAt = Infinity;
  /** Backpressure from the transport: it has not yet taken what was written, so more would only pile up. */
  congested = false;
  /** The session may have something to write at the end of the current step. */
  isTouched = false;
  isClosed = false;
  #hasSentSkipTest = false;
  /** The peer is a part of the same node, and is not known to run this version of the app yet: messages wait. */
  isBlockedByVersion = false;
  /** The contents of the last `fateFrame`, which apply to a message that is still to come. */
  receivedFate: { readonly number: number; readonly fate: number } | undefined;
  /** The contents of a `fullPayloadFrame`, until its message has come. */
  receivedPayload: { readonly number: number; readonly bytes: Uint8Array } | undefined;
  /** The last `stallFrame`, and when the first one for that message has come. */
  #stall: (Stall & { readonly since: number }) | undefined;
  readonly #fateAt: FateAt;

  constructor(connection: number, dialled: string | undefined, key: string, now: number, fateAt: FateAt) {
    this.#fateAt = fateAt;
    this.connection = connection;
    this.dialled = this.peer = dialled;
    this.key = key;
    this.lastReceivedAt = now;
  }

  get isOpen(): boolean {
    return this.channel !== undefined;
  }

  hello(hello: Hello): void {
    this.ownGreeting = hello;
    const at = this.output.leaveRoom(4);
    writeHello(this.output, hello);
    this.#endFrame(at);
  }

  /** Opens the session after the handshake. Sending continues after the last message that the peer has received. */
  open(channel: Channel, peer: Hello): void {
    this.channel = channel;
    this.#cursor = Math.max(peer.received, channel.acknowledged) + 1;
    this.#acknowledgementSent = this.ownGreeting!.consumed;
    channel.peerMaxMessageBytes = peer.maxMessageBytes;
    // This says that unknown frames are skipped here. 0.9.0 sends the optional ones only after it.
    this.#acknowledge(0);
  }

  /** Called after `open`, if the peer is a part of the same node. */
  introducePart(count: number, version: number, sentBeforeRestore: number): void {
    this.isBlockedByVersion = true;
    if (sentBeforeRestore > 0) this.#frame(partFrame, count, version, sentBeforeRestore);
    else this.#frame(partFrame, count, version);
  }

  reportPeerStart(peer: string): void {
    this.#frame(peerStartFrame, peer);
  }

  noteStall(stall: Stall): void {
    if (this.#stall?.number !== stall.number) this.#stall = { ...stall, since: this.lastReceivedAt };
  }

  /** Why the peer takes no messages, if it has said so. */
  get stall(): (Stall & { readonly since: number }) | undefined {
    return this.channel!.acknowledged < (this.#stall?.number ?? 0) ? this.#stall : undefined;
  }

  reportStall({ number, message, error }: Stall): void {
    this.#frame(stallFrame, number, message.slice(0, 500), error.slice(0, 500));
  }

  #acknowledge(number: number): void {
    const at = this.#beginFrame(frameType.acknowledgement);
    this.output.uint(number);
    this.#endFrame(at);
  }

  /**
   * Writes the messages that the channel has released, and the acknowledgement if it is due. Returns true when
   * something remains for the next call. A message that is not in memory does not count: its arrival leads to another
   * call. Errors: MK_TOO_LARGE, when the peer accepts only shorter messages than it did when this one was sent.
   */
  fill(): boolean {
    const channel = this.channel;
    assert(channel !== undefined, "only an open session carries messages");
    const { output } = this;
    if (this.#mustAcknowledge(channel)) {
      this.#acknowledgementSent = channel.consumed;
      this.#isAcknowledgementDue = false;
      this.#unacknowledgedBytes = 0;
      this.#acknowledge(channel.consumed);
    }
    if (this.isBlockedByVersion) return false;
    if (this.#cursor <= channel.acknowledged) this.#cursor = channel.acknowledged + 1;
    while (this.#cursor <= channel.released && output.length < batchBytes) {
      const payload = channel.outbox.payloadOf(this.#cursor);
      if (payload === undefined) return false;
      if (payload.length > channel.peerMaxMessageBytes + frameOverheadBytes) throw tooLong(channel, payload.length);
      const trace = channel.traces.sent.of(this.#cursor);
      const fateAt = this.#fateAt(payload);
      if (trace !== undefined || fateAt > 0 || !this.#hasSentSkipTest)
        this.#announce(trace, fateAt > 0 ? payload[fateAt] : undefined);
      const at = this.#beginFrame(frameType.message);
      output.uint(this.#cursor++);
      const start = output.length;
      output.raw(payload);
      // A payload that a release up to 0.9.0 has stored may have a flag in its first byte, which a message must not have.
      if (payload[0]! > 0x7f) output.bytes[start] = payload[0]! & 0x7f;
      if (fateAt > 0) output.bytes[start + fateAt] = 0;
      this.#endFrame(at);
    }
    return this.#cursor <= channel.released;
  }

  /** Writes the optional frames that precede the next message. */
  #announce(trace: string | undefined, fate: number | undefined): void {
    if (!this.#hasSentSkipTest) this.#frame(skipTestFrame);
    this.#hasSentSkipTest = true;
    if (trace !== undefined) {
      const [parent, state] = splitTrace(trace);
      this.#frame(traceFrame, this.#cursor, parent);
      if (state !== "") this.#frame(traceStateFrame, this.#cursor, state);
    }
    if (fate !== undefined) this.#frame(fateFrame, this.#cursor, fate);
  }

  /**
   * Whether the acknowledgement is sent now. In a write of its own, it would cost both sides as much as a message does.
   */
  #mustAcknowledge({ consumed, released }: Channel): boolean {
    const unacknowledged = consumed - this.#acknowledgementSent;
    return (
      unacknowledged > 0 &&
      (this.#isAcknowledgementDue ||
        this.output.length > 0 ||
        this.#cursor <= released ||
        unacknowledged >= maxUnacknowledgedMessages ||
        this.#unacknowledgedBytes >= maxUnacknowledgedBytes)
    );
  }

  received(bytes: number): void {
    this.#unacknowledgedBytes += bytes;
  }

  /** Whether messages were consumed that the peer has no acknowledgement for. */
  get owesAcknowledgement(): boolean {
    return this.channel !== undefined && this.#acknowledgementSent < this.channel.consumed;
  }

  /** Makes the next `fill` send the delayed acknowledgement. */
  acknowledgeSoon(): void {
    this.#isAcknowledgementDue = true;
  }

  /** Repeats the acknowledgement, because a duplicate shows that the peer did not get it. */
  acknowledgeAgain(): void {
    this.#acknowledgementSent = 0;
    this.#isAcknowledgementDue = true;
  }

  /**
   * Sends a heartbeat that the peer has to answer by `dueAt`. If a ping is already open, this can only make its
   * deadline earlier.
   */
  ping(dueAt: number): void {
    const isAsked = this.answerDueAt !== Infinity;
    this.answerDueAt = Math.min(this.answerDueAt, dueAt);
    if (!isAsked) this.#frame(frameType.ping);
  }

  pong(): void {
    this.#frame(frameType.pong);
  }

  /** Whether nothing is in flight in either direction, and nothing was received for `idleMs`. */
  isIdle(now: number, idleMs: number): boolean {
    const { channel } = this;
    if (channel === undefined || this.congested || now - this.lastReceivedAt < idleMs) return false;
    return (
      channel.outbox.length === 0 &&
      channel.received === channel.consumed &&
      this.#acknowledgementSent === channel.consumed
    );
  }

  /** Tells the peer that this side closes the connection because it is idle. */
  rest(): void {
    this.#frame(frameType.rest);
  }

  /** Gives the reason why this side closes, so that the operator of the other side can read it too. */
  goodbye(code: string, message: string): void {
    this.#frame(frameType.goodbye, code, message.slice(0, 500));
  }

  #frame(type: number, ...fields: readonly (number | string)[]): void {
    const at = this.#beginFrame(type);
    for (const field of fields) {
      if (typeof field === "number") this.output.uint(field);
      else this.output.string(field);
    }
    this.#endFrame(at);
  }

  /** Begins a frame of this type. Returns the offset of its length prefix, for `#endFrame`. */
  #beginFrame(type: number): number {
    const at = this.output.leaveRoom(4);
    this.output.u8(type);
    return at;
  }

  #endFrame(at: number): void {
    this.output.patchU32(at, this.output.length - at - 4);
  }
}

function tooLong({ peer, peerMaxMessageBytes }: Channel, bytes: number): MaceKenError {
  return new MaceKenError(
    "MK_TOO_LARGE",
    `a message of ${bytes} bytes is waiting for ${peer}, which accepts at most ${peerMaxMessageBytes}`,
    {
      remedy: `Raise maxMessageBytes on ${peer} to its previous value: the messages that wait for it are then sent.`,
    },
  );
}
