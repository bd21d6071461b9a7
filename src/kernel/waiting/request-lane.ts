/**
 * The lane of the requests from outside: it answers those that need no turn, and postpones those that cannot run yet
 * (postponed-requests.ts). requests/request-queue.ts decides their order.
 *
 * Another owner's request needs several rounds of the event loop to arrive, run and be answered. So that it does not meet a slow request in
 * each of them, the lane *yields* for a few rounds before the request of a slow owner. Idle rounds take only microseconds.
 */
import { handlerName } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Queue } from "../../base/queue.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { TurnWatch } from "../../turn/contract/turn-ports.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import { backpressureOutcome, type ExternalRequest } from "../contract/kernel-input.ts";
import { type ClientRequests, keyOf } from "../requests/client-requests.ts";
import type { RequestQueue } from "../requests/request-queue.ts";
import type { Condition } from "./conditions.ts";
import { type Lane, type LaneSize, type Lanes, makeLane } from "./lanes.ts";
import { PostponedRequests, timeoutMsOf } from "./postponed-requests.ts";
import type { NeedPorts } from "./work-on-disk.ts";
import type { QueueContext } from "./queue-context.ts";

const yieldedRounds = 6;
/** Yielding ends earlier if the rounds are busy. */
const maxYieldMs = 10;

export interface RequestLanePorts extends QueueContext {
  readonly requests: ClientRequests;
  readonly turns: NeedPorts;
  readonly watch: TurnWatch | undefined;
  /** Answers a request that needs no turn. The answer may repeat one that is not durable yet. */
  answer(request: number, outcome: Outcome<unknown>): void;
}

export class RequestLane {
  readonly lane: Lane = makeLane("external", false, {
    isEmpty: () => this.#queue.length === 0,
    peek: () => (this.isYielding ? undefined : this.#admitFirst(this.#queue, this.lane)),
    take: () => void this.#queue.shift(),
  });
  readonly #ports: RequestLanePorts;
  readonly #lanes: Lanes;
  readonly #queue: RequestQueue;
  readonly #postponed = new PostponedRequests((requests, lane) => this.#admitFirst(requests, lane));
  #roundsLeft = 0;
  /** In node time. */
  #yieldsUntil = 0;

  constructor(ports: RequestLanePorts, lanes: Lanes) {
    this.#ports = ports;
    this.#lanes = lanes;
    this.#queue = ports.requests.queue;
  }

  add(request: ExternalRequest): void {
    const { mustRead } = request;
    if (mustRead instanceof LiveRead && this.#ports.watch?.lastTurnMs !== undefined) mustRead.turnMs = 0;
    this.#ports.requests.add(request);
    this.#lanes.wake(this.lane);
  }

  /** The next request that needs a turn. Requests before it that need none are answered here. */
  #admitFirst(queue: RequestQueue | Queue<ExternalRequest>, lane: Lane): TurnInput | undefined {
    for (let request = queue.peek(); request !== undefined; request = queue.peek()) {
      if (lane === this.lane && this.#postponed.isBehindOthers(request)) {
        this.#postponeBehindOthers(queue.shift()!);
        continue;
      }
      const admission = this.#ports.requests.admit(request, this.#ports.state());
      if (admission.kind === "run") return admission.input;
      if (admission.kind === "wait") {
        this.#ports.turns.wait(lane, admission.need);
        return undefined;
      }
      queue.shift();
      lane.misses = 0;
      this.#endWithoutTurn(request, admission.kind === "answer" ? admission.outcome : undefined);
    }
    return undefined;
  }

  /** For a request that has left its queue. Without an `outcome`, it gets its answer later. */
  #endWithoutTurn(request: ExternalRequest, outcome: Outcome<unknown> | undefined): void {
    if (request.session !== undefined) this.#ports.requests.lateCalls.remove(keyOf(request), false);
    if (outcome !== undefined) this.#ports.answer(request.request, outcome);
  }

  /** This lane, and those of the postponed requests. */
  sizes(): LaneSize[] {
    return [{ lane: this.lane, count: this.#queue.length }, ...this.#postponed.sizes()];
  }

  // ---- yielding

  /** Call it when a request from outside has had its turn, in this lane or in a side lane. */
  consumed(lane: Lane, { mustRead, request: { origin } }: Extract<TurnInput, { kind: "request" }>): void {
    if (origin.kind === "external") this.#ports.requests.lateCalls.remove(origin.key, true);
    const { watch } = this.#ports;
    if (watch?.lastTurnMs === undefined) return;
    if (mustRead instanceof LiveRead) mustRead.turnMs = watch.lastTurnMs;
    if (lane !== this.lane) return;
    this.#queue.noteDuration(watch.lastTurnMs);
    if (!this.#queue.isNextSlow) return;
    this.#roundsLeft = yieldedRounds;
    this.#yieldsUntil = this.#ports.now() + watch.lastTurnMs + maxYieldMs;
  }

  /** Whether the lane waits for ticks. A long queue does not, because a program may make any number of calls in one round. */
  get isYielding(): boolean {
    const queue = this.#queue;
    return this.#roundsLeft > 0 && queue.isNextSlow && queue.length < this.#ports.limits.maxWaitingRequests / 2;
  }

  /** Call it at each tick. The first one may come in the same round as the last request. */
  tick(): void {
    if (this.#roundsLeft === 0) return;
    const isOver = this.#roundsLeft < yieldedRounds && this.#ports.now() >= this.#yieldsUntil;
    this.#roundsLeft = isOver ? 0 : this.#roundsLeft - 1;
    this.#lanes.wake(this.lane);
  }

  // ---- refusing

  /** Refuses the requests that were accepted before memory became short. */
  refuseAll(why: string): void {
    for (let request = this.#queue.shift(); request !== undefined; request = this.#queue.shift())
      this.#endWithoutTurn(request, backpressureOutcome(request, why));
  }

  /** Refuses a request that can wait no longer for an earlier deferred message. Returns false for a live query, which has no order. */
  refuseOvertaking(input: TurnInput): boolean {
    if (input.kind !== "request" || input.mustRead instanceof LiveRead) return false;
    const { origin, service, method } = input.request;
    assert(origin.kind === "external", "only requests from outside are not retried");
    const why = `an earlier message for ${handlerName(service, method)} still waits`;
    this.#ports.answer(origin.request, backpressureOutcome({ key: origin.key ?? undefined }, why));
    return true;
  }

  // ---- postponing

  get postponedCount(): number {
    return this.#postponed.length;
  }

  /** Whether this is a request from outside that may wait until its key or list is ready. */
  mayPostpone(lane: Lane, input: TurnInput, { kind }: Condition): boolean {
    if (lane.retries || input.kind !== "request" || this.#ports.requests.isStopping) return false;
    return this.#postponed.mayWait(lane, this.#ports.now(), timeoutMsOf(kind, input.mustRead instanceof LiveRead));
  }

  /** Lets the request at the head of the lane wait for the condition. If it `onlyReads`, it holds up no other request. */
  postpone(lane: Lane, condition: Condition, onlyReads: boolean): void {
    const now = this.#ports.now();
    const isNew = lane === this.lane;
    const waiting = isNew ? this.#postponed.add(this.#queue.shift()!, now, onlyReads) : lane;
    if (isNew) this.#lanes.conditions.remove(lane);
    this.#lanes.pause(
      waiting,
      condition,
      this.#postponed.waitsSince(waiting) + timeoutMsOf(condition.kind, false),
      now,
    );
  }

  #postponeBehindOthers(request: ExternalRequest): void {
    if (!this.#postponed.isFull) this.#postponed.add(request, this.#ports.now(), false);
    else this.#endWithoutTurn(request, backpressureOutcome(request, "too many requests wait for lists or erasures"));
  }

  refusePostponed(forMs: number): void {
    this.#postponed.refusesUntil = this.#ports.now() + forMs;
    for (const lane of this.#postponed.lanes()) if (lane.pausedUntil !== 0) this.#lanes.resume(lane);
  }
}
