/**
 * Requests from outside that cannot run yet, because their key is being erased or a list that they read is being rebuilt
 * (needs.ts). Each service's requests wait in a lane of their own, in order, so that they hold up no others. They are
 * not durable: like every request that has had no turn, they are lost with the process.
 */
import { Queue } from "../../base/queue.ts";
import type { TurnInput } from "../../turn/running/turn-input.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";
import { type Lane, makeLane } from "./lanes.ts";

const maxRequests = 1_000;
/** After this time, the caller gets MK_HELD_BACK with the cause. */
const timeoutMs = 10_000;

interface Group {
  readonly lane: Lane;
  readonly requests: Queue<ExternalRequest>;
  /** Node time at which the first request of the lane was postponed. */
  readonly since: number;
}

export class PostponedRequests {
  /** The lanes by service, under the name that the callers used. */
  readonly #groups = new Map<string, Group>();
  readonly #byLane = new WeakMap<Lane, Group>();
  readonly #admit: (requests: Queue<ExternalRequest>) => TurnInput | undefined;

  /** `admit` returns the input of the first request that needs a turn, and removes those before it. */
  constructor(admit: (requests: Queue<ExternalRequest>) => TurnInput | undefined) {
    this.#admit = admit;
  }

  get length(): number {
    let length = 0;
    if (this.#groups.size > 0) for (const { requests } of this.#groups.values()) length += requests.length;
    return length;
  }

  get isFull(): boolean {
    return this.length >= maxRequests;
  }

  /** Whether the request must wait behind an earlier one for the same service. */
  isBehindOthers({ service }: ExternalRequest): boolean {
    return this.#groups.size > 0 && this.#groups.has(service);
  }

  has(lane: Lane): boolean {
    return this.#byLane.has(lane);
  }

  /** Whether the request at the head of the lane may be tried again. */
  mayWait(lane: Lane, now: number): boolean {
    const group = this.#byLane.get(lane);
    return group === undefined ? !this.isFull : now - group.since < timeoutMs;
  }

  /** Returns the lane in which the request waits now. */
  add(request: ExternalRequest, now: number): Lane {
    const group = this.#groups.get(request.service) ?? this.#addGroup(request.service, now);
    group.requests.push(request);
    return group.lane;
  }

  #addGroup(service: string, since: number): Group {
    const requests = new Queue<ExternalRequest>();
    const closeIfEmpty = (): void => {
      if (requests.length === 0 && this.#groups.get(service) === group) this.#groups.delete(service);
    };
    const lane = makeLane("external", false, {
      isEmpty: () => requests.length === 0,
      peek: () => {
        const input = this.#admit(requests);
        closeIfEmpty();
        return input;
      },
      take: () => {
        requests.shift();
        closeIfEmpty();
      },
    });
    const group: Group = { lane, requests, since };
    this.#groups.set(service, group);
    this.#byLane.set(lane, group);
    return group;
  }
}
