/**
 * Decides whether requests from outside are accepted: not while the node is stopping or lacks memory, nor while too
 * many are already waiting. A full outbox only refuses the requests that would send to that peer, which is found out
 * when they run; here it is only reported to the operator. Connections of peers are read in any case, or two full nodes
 * would wait for each other (docs/internals/protocol.md).
 */
import type { Outbox } from "../../protocol/outbox.ts";
import type { OutboxWatch } from "../../protocol/outbox-watch.ts";
import type { Note } from "../contract/kernel-effect.ts";

export class Intake {
  readonly #outboxes: OutboxWatch;
  readonly #maxWaiting: number;
  readonly #note: (note: Note) => void;
  #stopping = false;
  /** Why there is no memory for more requests; undefined while there is. */
  memoryShortage: string | undefined;
  /** Outboxes that were reported as too full. */
  readonly #full = new Set<Outbox>();

  constructor(outboxes: OutboxWatch, maxWaiting: number, note: (note: Note) => void) {
    this.#outboxes = outboxes;
    this.#maxWaiting = maxWaiting;
    this.#note = note;
  }

  stop(): void {
    this.#stopping = true;
  }

  /** Why a request is refused when `waiting` others wait for their turns; undefined when it is accepted. */
  refusal(waiting: number): string | undefined {
    if (this.#stopping) return "the node is stopping";
    if (this.memoryShortage !== undefined) return this.memoryShortage;
    return waiting < this.#maxWaiting ? undefined : `${waiting} requests wait for their turns`;
  }

  /**
   * Called at the end of a step: reports when an outbox becomes too full, and when it has drained to half of that
   * again.
   */
  noteChange(): void {
    const { crowded, softBytes } = this.#outboxes;
    if (crowded.size === 0 && this.#full.size === 0) return;
    for (const outbox of crowded) {
      if (this.#full.has(outbox)) continue;
      this.#full.add(outbox);
      const { peer, length, payloadBytes } = outbox;
      this.#note({
        level: "warn",
        code: "MK_OUTBOX_FULL",
        message: `requests from clients that send to ${peer} are refused: it has not acknowledged ${length} messages of ${payloadBytes} bytes, more than half of its quota`,
        fields: { peer },
      });
    }
    for (const outbox of this.#full) {
      if (outbox.weightBytes > softBytes / 2) continue;
      this.#full.delete(outbox);
      this.#note({
        level: "info",
        message: `requests from clients that send to ${outbox.peer} are accepted again: it has caught up`,
        fields: { peer: outbox.peer },
      });
    }
  }
}
