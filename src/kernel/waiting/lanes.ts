/**
 * Round-robin scheduling of the inputs that wait to become turns. They are in lanes: one for each peer's channel, and
 * one each for timers, messages of the node to itself, deferred messages, outcomes of effects, outside requests and
 * system turns. Lanes that have inputs are served one after the other, so a flood in one does not starve the others.
 * Only deferred messages go first, so that no later message for the same method overtakes them.
 *
 * An input that fails or has to wait is postponed into a *side lane* (retry-lanes.ts, postponed-requests.ts). There may be
 * thousands, so all side lanes together get the turns of one lane. A lane pauses until a time, a condition, or the first of both.
 */
import { Queue } from "../../base/queue.ts";
import type { Channel } from "../../protocol/channel.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import { type Condition, Conditions, type ConditionWait } from "./conditions.ts";
import { TimerQueue } from "../../base/collections/timer-queue.ts";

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
  /** At most one lane is "first". */
  readonly rank: "first" | "main" | "side";
  /** The channel whose inbox this is. */
  channel: Channel | undefined;
  /** How often the head has failed. */
  attempts: number;
  /** How often the head was undone because its data were not cached. */
  misses: number;
  /** Node time until which the lane is paused at most; 0 when it is not paused. */
  pausedUntil: number;
  /** What the head waits for. It stays while the head is tried again, so that a lane which must go on waiting keeps its place. */
  wait: ConditionWait<Lane> | undefined;
  /** The lane is in a ready queue. */
  queued: boolean;
}

/** How many inputs are in a lane. */
export interface LaneSize {
  readonly lane: Lane;
  readonly count: number;
}

export function makeLane(
  name: string,
  retries: boolean,
  head: Pick<Lane, "isEmpty" | "peek" | "take">,
  rank: Lane["rank"] = "main",
): Lane {
  return {
    name,
    ...head,
    retries,
    rank,
    channel: undefined,
    attempts: 0,
    misses: 0,
    pausedUntil: 0,
    wait: undefined,
    queued: false,
  };
}

export class Lanes {
  readonly conditions = new Conditions<Lane>((lane) => this.resume(lane));
  /** Null stands for the next side lane. */
  readonly #ready = new Queue<Lane | null>();
  readonly #readySide = new Queue<Lane>();
  #first: Lane | undefined;
  /** The ends of pauses. An entry is outdated if its lane has resumed earlier. */
  readonly #deadlines = new TimerQueue<{ readonly dueAt: number; readonly id: number; readonly lane: Lane }>();
  #lastDeadlineId = 0;

  /** Puts the lane into the ready queue, because it may have an input now. */
  wake(lane: Lane): void {
    if (lane.queued || lane.pausedUntil !== 0) return;
    lane.queued = true;
    if (lane.rank === "main") this.#ready.push(lane);
    else if (lane.rank === "first") this.#first = lane;
    else {
      if (this.#readySide.length === 0) this.#ready.push(null);
      this.#readySide.push(lane);
    }
  }

  /** Takes the next lane out of the ready queue. `TurnQueue.done` puts it back, at the end. */
  next(): Lane | undefined {
    for (;;) {
      const chosen = this.#first ?? this.#ready.shift();
      const lane = chosen === null ? this.#nextSide() : chosen;
      this.#first = undefined;
      if (lane === undefined) return undefined;
      lane.queued = false;
      // A lane that has run out of turn, while the node was short of memory, may have paused since it was queued.
      if (lane.pausedUntil === 0) return lane;
    }
  }

  #nextSide(): Lane {
    if (this.#readySide.length > 1) this.#ready.push(null);
    return this.#readySide.shift()!;
  }

  /** Pauses the lane until the condition is signalled, or at most until the time `until`. */
  pause(lane: Lane, condition: Condition | undefined, until: number, now: number): void {
    if (condition !== undefined) this.conditions.add(lane, condition, now);
    else this.conditions.remove(lane);
    lane.pausedUntil = until;
    if (until !== Infinity) this.#deadlines.add({ dueAt: until, id: ++this.#lastDeadlineId, lane });
  }

  resume(lane: Lane): void {
    lane.pausedUntil = 0;
    this.wake(lane);
  }

  /** Wakes the lanes whose pause is over. */
  advance(now: number): void {
    while (this.#deadlines.dueAt <= now) {
      const { lane, dueAt } = this.#deadlines.shift()!;
      if (lane.pausedUntil === dueAt) this.resume(lane);
    }
    this.conditions.advance(now);
  }

  /** When `advance` has to be called next; Infinity when no lane is paused. */
  get nextResumeAt(): number {
    const deadlines = this.#deadlines;
    while (deadlines.first !== undefined && deadlines.first.lane.pausedUntil !== deadlines.dueAt) deadlines.shift();
    return Math.min(deadlines.dueAt, this.conditions.nextProbeAt);
  }

  get hasReady(): boolean {
    return this.#first !== undefined || this.#ready.length > 0;
  }
}
