/** What the scheduler can tell an operator about the inputs that wait. It changes nothing, and costs no more than what waits. */
import { topOfName } from "../../base/service-key.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { PinnedBytes } from "./owner-load.ts";
import type { ConditionKind } from "./conditions.ts";
import type { SleepingTimerSource } from "./timer-lane.ts";
import { isUpToDate } from "../collections/timer-queue.ts";
import type { TurnQueue, TurnQueuePorts } from "./turn-queue.ts";

/** Counting the due timers of sleeping keys reads the disk, so it stops at this number. */
const maxCountedTimers = 10_000;

export interface WaitingCount {
  readonly count: number;
  /** Since when the oldest has waited, in node time. Undefined if nothing waits. */
  readonly oldestAt: number | undefined;
}

export class WaitingInputs {
  readonly #queue: TurnQueue;
  readonly #ports: Pick<TurnQueuePorts, "state" | "now" | "receiverOf"> & { sleep(): SleepingTimerSource | undefined };

  constructor(queue: TurnQueue, ports: TurnQueuePorts) {
    this.#queue = queue;
    this.#ports = ports;
  }

  /** The messages of the node to itself. After a start, their age counts from that start. */
  get messages(): WaitingCount {
    return { count: this.#ports.state().local.size, oldestAt: this.#queue.local.oldestAt };
  }

  /** The timers that are due and have not been tried. Of a sleeping key, only the first counts, and at most 10,000 such keys. */
  get dueTimers(): WaitingCount {
    const now = this.#ports.now();
    let count = 0;
    let oldestAt = Infinity;
    for (const { dueAt } of [...this.#dueAwake(this.#ports.state(), now), ...this.#dueAsleep(now)]) {
      count++;
      oldestAt = Math.min(oldestAt, dueAt);
    }
    return { count, oldestAt: count === 0 ? undefined : oldestAt };
  }

  #dueAwake({ timers }: NodeState, now: number): Iterable<{ readonly dueAt: number }> {
    const due = new Map<number, { readonly dueAt: number }>();
    for (const entry of this.#queue.timers.dueEntries(now)) if (isUpToDate(entry, timers)) due.set(entry.id, entry);
    return due.values();
  }

  *#dueAsleep(now: number): Iterable<{ readonly dueAt: number }> {
    const cursor = this.#ports.sleep()?.timersFrom("");
    for (let count = 0; count < maxCountedTimers; count++) {
      const timer = cursor?.peek();
      if (timer === undefined || timer.dueAt > now) return;
      yield timer;
      cursor!.shift();
    }
  }

  /** For each stored input that waits for a condition: which one, and the owner of its service. Inputs behind it are not listed. */
  *conditions(): Iterable<{ readonly kind: ConditionKind; readonly owner: string }> {
    for (const [kind, lanes] of this.#queue.lanes.conditions.all())
      for (const lane of lanes.values()) {
        const input = this.#queue.aside.headOf(lane);
        if (input !== undefined) yield { kind, owner: topOfName(this.#ports.receiverOf(input) ?? "") };
      }
  }

  /** An estimate of the memory that each owner's waiting work takes. The owners with very little may be together under the empty name. */
  get pinned(): ReadonlyMap<string, Readonly<PinnedBytes>> {
    return this.#queue.countPinned();
  }

  get hasHeavyOwners(): boolean {
    return this.#queue.ownerLoad.hasHeavyOwners;
  }

  /** Whether the owner's timers and messages wait, because it has more than its share of the waiting work in memory. */
  isHeavy(owner: string): boolean {
    return this.#queue.ownerLoad.isHeavy(owner);
  }
}
