/**
 * Backpressure on peers, with a high and a low watermark: limits how much memory one peer's waiting messages may take.
 * When a peer's inbox holds more than its share, the node stops reading that peer's connection until the inbox is down
 * to half of the share. No message is refused. The peer's acknowledgements are not read either, so a message that waits
 * for room in the outbox to that peer always leaves the inbox (kernel/waiting/turn-queue.ts).
 */
import type { Session } from "../../protocol/session.ts";
import type { KernelContext } from "../context/kernel-context.ts";

/**
 * How often a peer whose connection is not read gets a pong as a heartbeat, so that it does not consider this node
 * dead.
 */
const heartbeatIntervalMs = 5_000;

export class InboxPressure {
  readonly #kernel: KernelContext;
  /** Sessions whose connections are not read, with the time of the last pong sent to them (at first, of the pause). */
  readonly #paused = new Map<Session, number>();

  constructor(kernel: KernelContext) {
    this.#kernel = kernel;
  }

  get size(): number {
    return this.#paused.size;
  }

  #limitBytes(): number {
    const { inboxMemoryBytes, nodeInboxMemoryBytes, inboxSpareBytes } = this.#kernel.limits;
    return this.#kernel.channels.inboxes.usedBytes > nodeInboxMemoryBytes ? inboxSpareBytes : inboxMemoryBytes;
  }

  isPaused(session: Session): boolean {
    return this.#paused.has(session);
  }

  /** Called when a message has arrived: stops reading the connection if the inbox is over its limit. */
  received(session: Session, now: number): void {
    if (session.channel!.inboxWeightBytes <= this.#limitBytes() || this.#paused.has(session)) return;
    this.#paused.set(session, now);
    this.#kernel.emit({ kind: "pause", connection: session.connection });
  }

  /** Called at the end of a step: reads connections again whose inboxes have drained. */
  flush(now: number): void {
    for (const session of this.#paused.keys()) {
      if (session.channel!.inboxWeightBytes > this.#limitBytes() / 2) continue;
      this.#paused.delete(session);
      // Nothing was read from this connection while it was paused, so the peer's silence says nothing about the peer.
      session.lastReceivedAt = now;
      session.answerDueAt = Infinity;
      this.#kernel.emit({ kind: "resume", connection: session.connection });
    }
  }

  /**
   * Queues a pong for each paused session that is due for one, and yields the sessions that now have something to
   * write.
   */
  *tick(now: number): Iterable<Session> {
    for (const [session, lastPongAt] of this.#paused) {
      if (now - lastPongAt < heartbeatIntervalMs) continue;
      this.#paused.set(session, now);
      session.pong();
      yield session;
    }
  }

  closed(session: Session): void {
    this.#paused.delete(session);
  }
}
