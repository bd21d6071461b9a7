/**
 * Virtual time: holds the events of a world and runs them in order. It is true time, in ms since the world began; the
 * clocks of the nodes are in simulated-clock.ts. It also gives access to things that all parts of a world need:
 * choices, hash and trace.
 */
import type { ChoiceSource } from "./choices.ts";
import { EventQueue, type EventOwner, type WorldEvent } from "./event-queue.ts";
import { TraceHash } from "./trace-hash.ts";

/**
 * Something that happened in a simulated world.
 * @group Supporting types
 */
export interface TraceLine {
  /** In ms since the world began. */
  readonly atMs: number;
  /** Empty if the event does not belong to a particular node. */
  readonly node: string;
  /** What happened, in words. */
  readonly what: string;
}

export class Timeline {
  nowMs = 0;
  events = 0;
  readonly choices: ChoiceSource;
  readonly hash = new TraceHash();
  /** Undefined if nobody reads the trace. Then no lines are made. */
  readonly trace: ((line: TraceLine) => void) | undefined;
  readonly #queue = new EventQueue();

  constructor(choices: ChoiceSource, trace?: (line: TraceLine) => void) {
    this.choices = choices;
    this.trace = trace;
  }

  note(node: string, what: string): void {
    this.trace?.({ atMs: this.nowMs, node, what });
  }

  after(delayMs: number, process: EventOwner | undefined, action: () => void): WorldEvent {
    return this.#queue.add(this.nowMs + Math.max(0, delayMs), process, action);
  }

  get nextAtMs(): number {
    return this.#queue.nextAtMs;
  }

  /**
   * Runs the next event that is due by `untilMs`. If there is none, advances the time to `untilMs` and returns false.
   */
  step(untilMs: number): boolean {
    const queue = this.#queue;
    for (;;) {
      const atMs = queue.nextAtMs;
      if (atMs > untilMs) {
        this.nowMs = untilMs;
        return false;
      }
      const event = queue.take();
      if (event === undefined) return false;
      const { process } = event;
      if (event.cancelled || process?.isDead === true) continue;
      if (process !== undefined && process.busyUntilMs > atMs) {
        queue.postpone(event, process.busyUntilMs);
        continue;
      }
      this.nowMs = atMs;
      this.events++;
      this.hash.number(atMs);
      event.action();
      return true;
    }
  }
}
