/**
 * The state that the outboxes of a node share: their limits for backpressure and for spilling to disk, and which
 * outboxes need attention. Each outbox registers itself here, and the kernel acts on that.
 */
import type { Outbox } from "./outbox.ts";

export interface OutboxLimits {
  /**
   * The limit for the messages to one peer, in memory and on disk together. Above it, requests from outside cannot send
   * more to that peer.
   */
  readonly softBytes: number;
  /** The limit for the messages to one peer in memory. */
  readonly memoryBytes: number;
  /** The limit for the messages to all peers in memory. Above it, each outbox keeps only `spareBytes`. */
  readonly nodeMemoryBytes: number;
  readonly spareBytes: number;
}

export class OutboxWatch {
  readonly limits: OutboxLimits;
  /** The memory that all outboxes take. */
  usedBytes = 0;
  /** Outboxes above `softBytes`: requests from outside cannot add to them. */
  readonly crowded = new Set<Outbox>();
  /** Outboxes that have more in memory than they should. */
  readonly overfull = new Set<Outbox>();
  /** Outboxes that need a block to be read. */
  readonly wanting = new Set<Outbox>();
  /** Blocks that no outbox needs any more. */
  dropped: number[] = [];
  /**
   * Set whenever an outbox or a block is added to the collections above. The kernel clears it when it has handled them
   * all.
   */
  hasWork = false;

  constructor(limits: OutboxLimits) {
    this.limits = limits;
  }

  /** What one outbox may keep in memory at the moment. */
  get memoryLimitBytes(): number {
    const { memoryBytes, nodeMemoryBytes, spareBytes } = this.limits;
    return this.usedBytes > nodeMemoryBytes ? spareBytes : memoryBytes;
  }

  enter(outbox: Outbox, among: "crowded" | "overfull" | "wanting"): void {
    this[among].add(outbox);
    this.hasWork = true;
  }

  drop(block: number): void {
    this.dropped.push(block);
    this.hasWork = true;
  }

  takeDropped(): readonly number[] {
    const { dropped } = this;
    if (dropped.length > 0) this.dropped = [];
    return dropped;
  }
}
