/**
 * A reliable, ordered channel between this node and one peer, with sequence numbers and cumulative acknowledgements.
 * Outgoing: numbered messages kept until the peer's acknowledgement (K6), released only when the turn that sent them is
 * durable (K2). Incoming: exactly the next number is accepted (K3, K4), and acknowledged only when the turn that
 * consumed it is durable (K5). The watermarks only rise (K7), until `reset` begins the channel again at 1. Payloads are
 * opaque. Sessions come and go (session.ts); a channel lasts as long as the incarnations at both ends, that is, until
 * either node starts with new or restored data.
 */
import { assert } from "../base/assert.ts";
import { Queue } from "../base/queue.ts";
import { KeptBytes } from "../codec/kept-bytes.ts";
import type { StoredBlock } from "./outbox-block.ts";
import { MessageTraces } from "./message-traces.ts";
import { Outbox } from "./outbox.ts";
import type { OutboxWatch } from "./outbox-watch.ts";

/**
 * Stands in for the peer's incarnation after that has changed, while the messages that the peer never acknowledged are
 * still being moved to the dead letters.
 */
export const endingIncarnation = "ending";

/** The memory that the inboxes of a node use, each message counted with its overhead. */
export interface InboxShare {
  usedBytes: number;
}

/** The memory that a message uses in addition to its payload. */
const inboxOverheadBytes = 128;

/** A message in an inbox. Its payload is `bytes` from `start` on. */
interface Received {
  bytes: Uint8Array;
  start: number;
}

export type Receipt = "accepted" | "duplicate" | "gap";

/** The watermarks of a channel after a turn that may not be durable yet. */
export interface ChannelMarks {
  readonly channel: Channel;
  /** How often the channel's numbers had started again at 1. */
  readonly beginnings: number;
  readonly sent: number;
  readonly executed: number;
}

export class Channel {
  readonly peer: string;
  /** The peer's incarnation; empty until they have met. */
  incarnation = "";
  /** The fingerprint of the peer's key; empty until it is pinned. */
  key = "";
  /** The last turn that stored the peer's key or incarnation: no messages are exchanged before it is durable. */
  metTurn = 0;
  /** The number by which records name this channel; -1 until a record has introduced it. */
  recordIndex = -1;

  /** The longest message that the peer accepts, as its last greeting said. */
  peerMaxMessageBytes = Infinity;

  /** The highest number ever written to a connection. Used to count the messages that are sent again. */
  transmitted = 0;

  // Incoming
  /** In part 0: the messages of another part up to this number come from a backup, as its last connection said. */
  sentBeforeRestore = 0;
  /** The highest number accepted. */
  received = 0;
  /** The highest number consumed by an executed turn. */
  executed = 0;
  /** The highest number consumed by a durable turn: what may be acknowledged. */
  consumed = 0;
  readonly inbox = new Queue<Received>();
  /** The highest number whose bytes have been copied, unless it was consumed before. */
  #copied = 0;
  readonly #kept = new KeptBytes();
  inboxWeightBytes = 0;

  /** The messages from `acknowledged + 1` to `sent`. */
  readonly outbox: Outbox;
  /** The traces of the messages in the outbox and in the inbox. */
  readonly traces = { sent: new MessageTraces(), received: new MessageTraces() };
  #beginnings = 0;
  /** A turn of the current step has sent or consumed a message. */
  hasNewMarks = false;
  /** The next record has to say how many messages are acknowledged. */
  hasNewAcknowledgement = false;
  readonly #inboxes: InboxShare;

  constructor(peer: string, watch: OutboxWatch, inboxes: InboxShare) {
    this.peer = peer;
    this.#inboxes = inboxes;
    this.outbox = new Outbox(peer, watch);
  }

  /** The highest number given out. */
  get sent(): number {
    return this.outbox.sent;
  }

  /** The highest number whose turn is durable. */
  get released(): number {
    return this.outbox.released;
  }

  /** The highest number the peer has durably consumed. */
  get acknowledged(): number {
    return this.outbox.acknowledged;
  }

  // ---- incoming

  /** Accepts the next message. Its payload is `bytes` from `start` on, and must stay unchanged until `copyInbox`. */
  receive(number: number, bytes: Uint8Array, start: number): Receipt {
    if (number <= this.received) return "duplicate";
    if (number !== this.received + 1) return "gap";
    this.received = number;
    this.inbox.push({ bytes, start });
    this.#count(bytes.length - start + inboxOverheadBytes);
    return "accepted";
  }

  /**
   * Copies the messages that still wait out of the buffers in which they came, which may be large or used again. Most
   * messages are consumed before, and are never copied.
   */
  copyInbox(): void {
    for (let at = Math.max(0, this.#copied - this.executed); at < this.inbox.length; at++) {
      const message = this.inbox.at(at)!;
      message.bytes = this.#kept.copy(message.bytes, message.start);
      message.start = 0;
    }
    this.#copied = this.received;
  }

  #count(bytes: number): void {
    this.inboxWeightBytes += bytes;
    this.#inboxes.usedBytes += bytes;
  }

  /** The oldest message of the inbox was consumed. */
  consume(): void {
    const message = this.inbox.shift();
    assert(message !== undefined, "only a received message is consumed (K3)");
    this.#count(message.start - message.bytes.length - inboxOverheadBytes);
    if (this.inbox.length === 0) this.#kept.allReleased();
    this.executed++;
    this.traces.received.forget(this.executed);
    assert(this.executed <= this.received, "a channel is consumed in sequence (K4)");
  }

  // ---- durability

  /**
   * Returns the watermarks that the channel reaches when the turns of this step are durable. Called at the end of the
   * step.
   */
  takeMarks(): ChannelMarks {
    this.hasNewMarks = false;
    return { channel: this, beginnings: this.#beginnings, sent: this.sent, executed: this.executed };
  }

  /**
   * Called when everything up to these watermarks is durable: sent messages may leave, and consumed ones may be
   * acknowledged.
   */
  becomeDurable({ beginnings, sent, executed }: ChannelMarks): void {
    if (beginnings !== this.#beginnings) return;
    this.outbox.release(sent);
    this.consumed = Math.max(this.consumed, executed);
    assert(this.consumed <= this.executed && this.released <= this.sent, "durable marks stay below executed ones (K7)");
  }

  /** Frees the memory that only a session needs. Called when the session has closed. */
  disconnected(): void {
    this.outbox.unload();
    this.#kept.forget();
  }

  // ---- recovery

  /** Restores a channel from a snapshot, in which everything is durable. */
  restore(state: {
    incarnation: string;
    key: string;
    consumed: number;
    acknowledged: number;
    blocks: readonly StoredBlock[];
    outbox: readonly Uint8Array[];
  }): void {
    this.incarnation = state.incarnation;
    this.key = state.key;
    this.received = this.executed = this.consumed = state.consumed;
    this.outbox.restore(state.acknowledged, state.blocks, state.outbox);
  }

  restoreConsumed(): void {
    this.received++;
    this.consumed = this.executed = this.received;
  }

  /**
   * Restarts both directions at 1, because the peer has other data now or was forgotten. The caller has taken out the
   * unacknowledged messages.
   */
  reset(incarnation: string): void {
    this.outbox.reset();
    this.inbox.clear();
    this.traces.sent.clear();
    this.traces.received.clear();
    this.#beginnings++;
    this.#count(-this.inboxWeightBytes);
    this.received = this.executed = this.consumed = this.transmitted = this.#copied = 0;
    this.incarnation = incarnation;
  }
}
