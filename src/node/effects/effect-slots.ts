/**
 * The places of one effect: so many of it run at once, and the others wait in a queue. An effect may call the
 * node, whose answer needs the same effect again. Then the second uses the place of the first, which only waits: so they
 * never all wait for each other, and no more of them are at work than there are places. A limit that the program has set
 * holds in any case: then a circle is reported.
 */
import { Queue } from "../../base/queue.ts";
import type { EffectPolicy } from "../../service/effect.ts";

export interface SlotUser {
  isAbandoned: boolean;
  /** It waits for a place. */
  isQueued: boolean;
}

interface Slot {
  /** One that is at work, and those that wait for it. */
  users: number;
}

interface Below<R> {
  readonly run: R;
  /** Those of the same effect that wait for it, the latest first. */
  readonly above: readonly R[];
}

export interface SlotPorts<R> {
  /** Resolves when the run needs its place no more. */
  start(run: R): Promise<void>;
  /** Then no run starts until `next` is called. */
  isStopped(): boolean;
  after(ms: number, action: () => void): object;
  /** All places are taken by runs that wait for others of the same effect. `run`: one of these. */
  stuck(run: R): void;
}

export class EffectSlots<R extends SlotUser> {
  readonly policy: EffectPolicy;
  readonly #ports: SlotPorts<R>;
  readonly #waiting = new Queue<R>();
  #below: Below<R>[] = [];
  readonly #running = new Map<R, Slot>();
  #taken = 0;
  /** Until it ends, no other try may start. */
  spacing: object | undefined;

  constructor(policy: EffectPolicy, ports: SlotPorts<R>) {
    this.policy = policy;
    this.#ports = ports;
  }

  /** `above`: finds those of the same effect that wait for this one, the latest first. */
  add(run: R, above: () => readonly R[]): void {
    run.isQueued = true;
    this.#waiting.push(run);
    if (this.#taken >= this.policy.concurrency || this.spacing !== undefined) {
      const found = above();
      if (found.length > 0) this.#below.push({ run, above: found });
    }
    this.next();
  }

  clear(): void {
    this.#waiting.clear();
    this.#below = [];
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

  /** A run for which another one waits, and the place of that one, if nobody else uses it. */
  #lent(): { readonly run: R; readonly slot: Slot } | undefined {
    if (this.#below.length === 0) return undefined;
    this.#below = this.#below.filter(({ run }) => run.isQueued && !run.isAbandoned);
    const lenders = new Set<R>();
    for (const { run, above } of this.#below) {
      const at = above.findIndex((each) => this.#running.has(each));
      if (at < 0) continue;
      const lender = above[at]!;
      lenders.add(lender);
      const slot = this.#running.get(lender)!;
      // Those above wait in the same place. If it has more users, another one is at work there.
      const waiting = above.filter((each) => this.#running.get(each) === slot).length;
      if (!this.policy.isLimited && slot.users === waiting) return { run, slot };
    }
    if (this.policy.isLimited && lenders.size === this.#running.size) this.#ports.stuck(this.#below[0]!.run);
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
    void this.#ports.start(run).finally(() => {
      this.#running.delete(run);
      if (--slot.users === 0) this.#taken--;
      this.next();
    });
  }
}
