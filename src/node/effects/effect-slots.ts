/**
 * The concurrency limit of one effect: a semaphore with a queue. An effect may call the node, whose answer needs the
 * same effect again. The second run then borrows the slot of the first, which only waits. So the runs cannot deadlock,
 * and no more of them are active than there are slots. A limit that the program has set is strict: no slot is lent, and
 * a deadlock is reported instead. The same holds for the limit of each key (fair-queue.ts).
 */
import { Queue } from "../../base/queue.ts";
import type { EffectPolicy } from "../../service/effect.ts";
import { FairQueue } from "./fair-queue.ts";

export interface SlotUser {
  /** The key for `perKey`. */
  readonly queueKey: string;
  isAbandoned: boolean;
  /** Whether the run waits for a slot. */
  isQueued: boolean;
}

interface Slot {
  /** The runs that share the slot: one that is active, and the runs that wait for it. */
  users: number;
}

/** A queued run for which other runs of the same effect wait. */
interface NestedRun<R> {
  readonly run: R;
  /** The runs of the same effect that wait for `run`, the latest first. */
  readonly above: readonly R[];
}

export interface SlotPorts<R> {
  /** Resolves when the run no longer needs its slot. */
  start(run: R): Promise<void>;
  /** While this returns true, no run starts. Call `next` when it has changed. */
  isStopped(): boolean;
  after(ms: number, action: () => void): object;
  /**
   * Called on a deadlock: all slots are taken by runs that wait for queued runs of the same effect. `run` is one of the
   * queued runs, and `concurrency` the limit that keeps it waiting.
   */
  stuck(run: R, concurrency: number): void;
}

export class EffectSlots<R extends SlotUser> {
  readonly policy: EffectPolicy;
  readonly #ports: SlotPorts<R>;
  /** Undefined unless the effect has `perKey`. Then it is also `#waiting`. */
  readonly #byKey: FairQueue<R> | undefined;
  readonly #waiting: Queue<R> | FairQueue<R>;
  #nested: NestedRun<R>[] = [];
  readonly #running = new Map<R, Slot>();
  #taken = 0;
  /** The timer that spaces tries. No other try may start until it has fired. */
  spacing: object | undefined;

  constructor(policy: EffectPolicy, ports: SlotPorts<R>) {
    this.policy = policy;
    this.#ports = ports;
    this.#byKey = policy.perKey && new FairQueue(policy.perKey.concurrency);
    this.#waiting = this.#byKey ?? new Queue();
  }

  /** `above` returns the runs of the same effect that wait for this one, the latest first. */
  add(run: R, above: () => readonly R[]): void {
    run.isQueued = true;
    this.#waiting.push(run);
    if (this.#taken >= this.policy.concurrency || this.spacing !== undefined || !this.#keyHasRoom(run)) {
      const found = above();
      const maxOfKey = this.policy.perKey?.concurrency ?? Infinity;
      const ofKey = found.filter((each) => each.queueKey === run.queueKey && this.#running.has(each));
      if (ofKey.length >= maxOfKey) this.#ports.stuck(run, maxOfKey);
      else if (found.length > 0) this.#nested.push({ run, above: found });
    }
    this.next();
  }

  #keyHasRoom(run: R): boolean {
    return this.#byKey?.hasRoomFor(run) !== false;
  }

  clear(): void {
    this.#waiting.clear();
    this.#nested = [];
  }

  next(): void {
    while (this.spacing === undefined && !this.#ports.isStopped()) {
      const isFull = this.#taken >= this.policy.concurrency;
      const slot = isFull ? this.#lent() : { run: this.#first(), slot: { users: 0 } };
      if (slot?.run === undefined) return;
      this.#begin(slot.run, slot.slot);
    }
  }

  #first(): R | undefined {
    for (let run = this.#waiting.shift(); run !== undefined; run = this.#waiting.shift())
      if (run.isQueued && !run.isAbandoned) return run;
    return undefined;
  }

  /** Finds a queued run that can borrow the slot of a run that waits for it. */
  #lent(): { readonly run: R; readonly slot: Slot } | undefined {
    if (this.#nested.length === 0) return undefined;
    this.#nested = this.#nested.filter(({ run }) => run.isQueued && !run.isAbandoned);
    const lenders = new Set<R>();
    for (const { run, above } of this.#nested) {
      const at = above.findIndex((each) => this.#running.has(each));
      if (at < 0) continue;
      const lender = above[at]!;
      lenders.add(lender);
      const slot = this.#running.get(lender)!;
      // The runs above this one share the slot. If the slot has further users, one of them is active.
      const waiting = above.filter((each) => this.#running.get(each) === slot).length;
      if (!this.policy.isLimited && slot.users === waiting && this.#keyHasRoom(run)) return { run, slot };
    }
    if (this.policy.isLimited && lenders.size === this.#running.size)
      this.#ports.stuck(this.#nested[0]!.run, this.policy.concurrency);
    return undefined;
  }

  #begin(run: R, slot: Slot): void {
    run.isQueued = false;
    const { spacingMs } = this.policy;
    if (spacingMs > 0)
      this.spacing = this.#ports.after(spacingMs, () => {
        this.spacing = undefined;
        this.next();
      });
    if (slot.users++ === 0) this.#taken++;
    this.#running.set(run, slot);
    this.#byKey?.began(run);
    void this.#ports.start(run).finally(() => {
      this.#running.delete(run);
      this.#byKey?.ended(run);
      if (--slot.users === 0) this.#taken--;
      this.next();
    });
  }
}
