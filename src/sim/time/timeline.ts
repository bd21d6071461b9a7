/**
 * Virtual time: runs the events of a world in order. This is true time, in ms since the world began; the clocks of the
 * nodes are in simulated-clock.ts. All parts of a world also get their choices here, and write to its trace.
 */
import type { ChoiceSource } from "./choices.ts";
import { DueHeap } from "../../base/collections/due-heap.ts";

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

export interface WorldEvent {
  dueAt: number;
  /** Events of the same time happen in the order of these numbers, which is the order in which they were queued. */
  order: number;
  /** The owner. An event of a process that has died does not happen. */
  readonly process: EventOwner | undefined;
  readonly action: () => void;
  /** Set to true to cancel the event. */
  cancelled: boolean;
}

export interface EventOwner {
  readonly isDead: boolean;
  /** No event of this owner happens before this time. */
  readonly busyUntilMs: number;
}

export class Timeline {
  nowMs = 0;
  events = 0;
  /** How many random values handlers have taken from `crypto`. */
  cryptoCalls = 0;
  readonly choices: ChoiceSource;
  readonly hash = new TraceHash();
  /** Undefined if nobody reads the trace. Then no lines are made. */
  readonly trace: ((line: TraceLine) => void) | undefined;
  readonly #queue = new DueHeap<WorldEvent>((a, b) => (a.dueAt === b.dueAt ? a.order < b.order : a.dueAt < b.dueAt));
  #lastOrder = 0;

  constructor(choices: ChoiceSource, trace?: (line: TraceLine) => void) {
    this.choices = choices;
    this.trace = trace;
  }

  note(node: string, what: string): void {
    this.trace?.({ atMs: this.nowMs, node, what });
  }

  after(delayMs: number, process: EventOwner | undefined, action: () => void): WorldEvent {
    const dueAt = this.nowMs + Math.max(0, delayMs);
    const event = { dueAt, order: ++this.#lastOrder, process, action, cancelled: false };
    this.#queue.add(event);
    return event;
  }

  get nextAtMs(): number {
    return this.#queue.dueAt;
  }

  /**
   * Runs the next event that is due by `untilMs`. If there is none, advances the time to `untilMs` and returns false.
   */
  step(untilMs: number): boolean {
    const queue = this.#queue;
    for (;;) {
      const atMs = queue.dueAt;
      if (atMs > untilMs) {
        this.nowMs = untilMs;
        return false;
      }
      const event = queue.shift();
      if (event === undefined) return false;
      const { process } = event;
      if (event.cancelled || process?.isDead === true) continue;
      if (process !== undefined && process.busyUntilMs > atMs) {
        queue.add(Object.assign(event, { dueAt: process.busyUntilMs, order: ++this.#lastOrder }));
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

const float = new Float64Array(1);
const words = new Uint32Array(float.buffer);

/** Of a long value, only this many bytes at each end are hashed. */
const endBytes = 24;

/**
 * A hash over everything that happens in a run: two runs with the same hash did the same. `simulate` returns it, so its
 * values must not change. Two lanes of 32 bits, like base/hash.ts.
 */
class TraceHash {
  #a = 0x9e3779b9 | 0;
  #b = 0x85ebca6b | 0;

  int(value: number): void {
    this.#a = Math.imul(this.#a ^ value, 0x01000193);
    this.#b = (Math.imul(this.#b ^ value, 0x5bd1e995) + (this.#b >>> 15)) | 0;
    // Without this, high bits would never affect the low ones.
    this.#a ^= this.#a >>> 13;
  }

  /** For times, which are not integers. */
  number(value: number): void {
    float[0] = value;
    this.int(words[0]!);
    this.int(words[1]!);
  }

  /** Only the ends of long values count: a difference in the middle soon shows elsewhere. */
  bytes(bytes: Uint8Array): void {
    let a = this.#a;
    let b = this.#b;
    for (let i = 0; i < bytes.length; i++) {
      if (i === endBytes && bytes.length > 2 * endBytes) i = bytes.length - endBytes;
      a = Math.imul(a ^ bytes[i]!, 0x01000193);
      b = (Math.imul(b ^ bytes[i]!, 0x5bd1e995) + (b >>> 15)) | 0;
    }
    this.#a = a;
    this.#b = b;
    this.int(bytes.length);
  }

  get text(): string {
    return (this.#a >>> 0).toString(16).padStart(8, "0") + (this.#b >>> 0).toString(16).padStart(8, "0");
  }
}
