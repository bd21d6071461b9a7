/**
 * Fair, round-robin scheduling of the inputs that wait to become turns. They are in lanes: one for each peer's channel,
 * and one each for timers, messages of the node to itself, deferred messages, outcomes of effects, outside requests and
 * system turns. Lanes that have inputs are served one after the other, so a flood in one does not starve the others.
 * Only deferred messages go first, so that no later message for the same method overtakes them. An input that fails
 * steps aside, into a lane of its own (retry-lanes.ts), which pauses until the next try.
 */
import { Queue } from "../../base/queue.ts";
import type { Channel } from "../../protocol/channel.ts";
import type { TurnInput } from "../../turn/running/turn-input.ts";

export interface Lane {
  readonly name: string;
  /** This check is cheap, but may return false although `peek` then finds no input that can run. */
  isEmpty(): boolean;
  /** The input at the head, which stays there until `take`; undefined when none can run now. */
  peek(): TurnInput | undefined;
  /** Removes this input, the head of the lane, because its turn has consumed it. */
  take(input: TurnInput): void;
  /** Whether a failed input of this lane is tried again before it is parked. */
  readonly retries: boolean;
  /** Whether this lane comes before all others. At most one lane does. */
  readonly goesFirst: boolean;
  /** The channel whose inbox this is. */
  channel: Channel | undefined;
  /** How often the head has failed. */
  attempts: number;
  /** How often the head was undone because its data were not cached. */
  misses: number;
  /** Node time until which the lane is paused; 0 when it is not. */
  pausedUntil: number;
  /** The lane is in the ready queue. */
  queued: boolean;
}

export function makeLane(
  name: string,
  retries: boolean,
  head: Pick<Lane, "isEmpty" | "peek" | "take">,
  goesFirst = false,
): Lane {
  return {
    name,
    ...head,
    retries,
    goesFirst,
    channel: undefined,
    attempts: 0,
    misses: 0,
    pausedUntil: 0,
    queued: false,
  };
}

export class Lanes {
  readonly #ready = new Queue<Lane>();
  #first: Lane | undefined;
  readonly #paused = new Set<Lane>();
  /** The paused lanes whose last try did not count as a failure. */
  readonly #uncounted = new Set<Lane>();
  /** The lanes that wait for the disk, or for room in the heap. */
  readonly #unready = new Set<Lane>();

  /** Puts the lane into the ready queue, because it may have an input now. */
  wake(lane: Lane): void {
    if (lane.queued || lane.pausedUntil !== 0) return;
    lane.queued = true;
    if (lane.goesFirst) this.#first = lane;
    else this.#ready.push(lane);
  }

  /** Takes the next lane out of the ready queue. `TurnQueue.done` puts it back, at the end. */
  next(): Lane | undefined {
    const lane = this.#first ?? this.#ready.shift();
    this.#first = undefined;
    if (lane !== undefined) lane.queued = false;
    return lane;
  }

  /** Called when the input at the head has failed again. `counts`: the try counts towards the input's limit. */
  pause(lane: Lane, until: number, counts: boolean): void {
    if (counts) lane.attempts++;
    lane.pausedUntil = until;
    this.#paused.add(lane);
    if (!counts) this.#uncounted.add(lane);
  }

  /** Whether the lane is paused although its input has not failed, but waits for something else. */
  isWaiting(lane: Lane): boolean {
    return this.#uncounted.has(lane);
  }

  /** Ends the pauses of the lanes whose input has not failed, but waits for something else. */
  resumeUncounted(): void {
    for (const lane of this.#uncounted) this.#resume(lane);
  }

  /** Pauses a lane whose head waits for the disk, or for room in the heap. */
  pauseUnready(lane: Lane): void {
    lane.pausedUntil = Infinity;
    this.#unready.add(lane);
  }

  resumeUnready(): void {
    for (const lane of this.#unready) this.#resume(lane);
    this.#unready.clear();
  }

  #resume(lane: Lane): void {
    lane.pausedUntil = 0;
    this.#paused.delete(lane);
    this.#uncounted.delete(lane);
    this.wake(lane);
  }

  /** Wakes the lanes whose pause is over. */
  resume(now: number): void {
    if (this.#paused.size === 0) return;
    for (const lane of this.#paused) if (lane.pausedUntil <= now) this.#resume(lane);
  }

  /** When the next pause is over; Infinity when no lane is paused. */
  get nextResumeAt(): number {
    if (this.#paused.size === 0) return Infinity;
    let next = Infinity;
    for (const lane of this.#paused) next = Math.min(next, lane.pausedUntil);
    return next;
  }

  get hasReady(): boolean {
    return this.#first !== undefined || this.#ready.length > 0;
  }
}
