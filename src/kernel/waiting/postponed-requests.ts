/**
 * Requests from outside that cannot run yet, because their key is being erased or a list that they read is being rebuilt (needs.ts).
 * A request that only reads waits alone. Behind any other stay the later requests to its service, in order. They are not durable: like
 * every request that has had no turn, they are lost with the process.
 */
import { Queue } from "../../base/queue.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";
import type { ConditionKind } from "./conditions.ts";
import { type Lane, type LaneSize, makeLane } from "./lanes.ts";

const maxRequests = 1_000;

/** After this time, the caller gets MK_HELD_BACK with the cause. An index grows with each try, and a live query is asked again anyway. */
export function timeoutMsOf(kind: ConditionKind, isLive: boolean): number {
  if (kind === "index") return isLive ? 1_000 : 60_000;
  return isLive ? 0 : 10_000;
}

interface SideQueue {
  readonly lane: Lane;
  readonly requests: Queue<ExternalRequest>;
  /** Node time since which the requests of the lane wait. */
  readonly since: number;
}

export class PostponedRequests {
  length = 0;
  /** Node time until which no request may wait. */
  refusesUntil = 0;
  /** The lanes behind which later requests stay, by service, under the name that the callers used. */
  readonly #queues = new Map<string, SideQueue>();
  readonly #byLane = new Map<Lane, SideQueue>();
  readonly #admit: (requests: Queue<ExternalRequest>, lane: Lane) => TurnInput | undefined;

  /** `admit` returns the input of the first request that needs a turn, and removes those before it. */
  constructor(admit: (requests: Queue<ExternalRequest>, lane: Lane) => TurnInput | undefined) {
    this.#admit = admit;
  }

  get isFull(): boolean {
    return this.length >= maxRequests;
  }

  /** Whether the request must wait behind an earlier one for the same service. */
  isBehindOthers({ service }: ExternalRequest): boolean {
    return this.#queues.size > 0 && this.#queues.has(service);
  }

  /** Whether the request at the head of the lane may wait once more. */
  mayWait(lane: Lane, now: number, timeoutMs: number): boolean {
    if (now < this.refusesUntil || timeoutMs === 0) return false;
    const queue = this.#byLane.get(lane);
    return queue === undefined ? !this.isFull : now < queue.since + timeoutMs;
  }

  lanes(): Iterable<Lane> {
    return this.#byLane.keys();
  }

  *sizes(): Iterable<LaneSize> {
    for (const { lane, requests } of this.#byLane.values()) yield { lane, count: requests.length };
  }

  waitsSince(lane: Lane): number {
    return this.#byLane.get(lane)!.since;
  }

  /** Returns the lane in which the request waits now. */
  add(request: ExternalRequest, now: number, onlyReads: boolean): Lane {
    const { service } = request;
    const queue = this.#queues.get(service) ?? this.#makeQueue(service, now);
    if (!onlyReads) this.#queues.set(service, queue);
    queue.requests.push(request);
    this.length++;
    return queue.lane;
  }

  #makeQueue(service: string, since: number): SideQueue {
    const requests = new Queue<ExternalRequest>();
    const removed = (count: number): void => {
      this.length -= count;
      if (requests.length > 0) return;
      this.#byLane.delete(lane);
      if (this.#queues.get(service) === queue) this.#queues.delete(service);
    };
    const peek = (): TurnInput | undefined => {
      const { length } = requests;
      const input = this.#admit(requests, lane);
      removed(length - requests.length);
      return input;
    };
    const take = (): void => {
      requests.shift();
      removed(1);
    };
    const lane: Lane = makeLane("external", false, { isEmpty: () => requests.length === 0, peek, take }, "side");
    const queue: SideQueue = { lane, requests, since };
    this.#byLane.set(lane, queue);
    return queue;
  }
}
