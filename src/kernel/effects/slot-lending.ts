/**
 * Keeps effects from deadlocking on their slots. A run waits for another if it has called its own node, whose answer needs
 * the other; or if it is suspended at `yield`, and the body of its loop needs the other. Such a run lends its slot, and only
 * a run for which one waits may borrow a slot. So no more runs are active than there are slots, and a long queue stays where it is.
 *
 * A limit that the program has set is strict: no slot is lent, and a deadlock is reported instead.
 */
import type { Note } from "../contract/kernel-effect.ts";
import type { Run } from "./effect-lane.ts";
import type { EffectQueue } from "./effect-queue.ts";

const noteIntervalMs = 10 * 60_000;

/** The keys of the effects that wait for a run, the latest first. Those of `callers` may be of other nodes. */
export interface Waiters {
  readonly callers: readonly string[];
  readonly loops: readonly string[];
}

export interface LendingPorts {
  find(key: string): Run | undefined;
  now(): number;
  note(note: Note): void;
}

export class SlotLending {
  readonly #ports: LendingPorts;
  readonly #waiters = new Map<Run, Waiters>();
  /** By the key of an effect: the runs that it waits for through calls, and through its loop. */
  readonly #called = new Map<string, Set<Run>>();
  readonly #looped = new Map<string, Set<Run>>();
  /** The running runs that wait for others. */
  readonly #waiting = new Set<Run>();
  /** When each deadlock was last reported. */
  readonly #notedAt = new Map<string, number>();

  constructor(ports: LendingPorts) {
    this.#ports = ports;
  }

  add(run: Run, waiters: Waiters): void {
    if (waiters.callers.length + waiters.loops.length === 0) return;
    this.#waiters.set(run, waiters);
    for (const key of waiters.callers) this.#link(this.#called, key, run);
    for (const key of waiters.loops) this.#link(this.#looped, key, run);
  }

  #link(table: Map<string, Set<Run>>, key: string, run: Run): void {
    table.set(key, (table.get(key) ?? new Set<Run>()).add(run));
    const waiter = this.#ports.find(key);
    if (waiter !== undefined) this.review(waiter);
  }

  /** Call it when nobody waits for the run any more. */
  remove(run: Run): void {
    this.#waiting.delete(run);
    const waiters = this.#waiters.get(run);
    if (waiters === undefined) return;
    this.#waiters.delete(run);
    for (const key of waiters.callers) this.#unlink(this.#called, key, run);
    for (const key of waiters.loops) this.#unlink(this.#looped, key, run);
  }

  #unlink(table: Map<string, Set<Run>>, key: string, run: Run): void {
    const runs = table.get(key);
    runs?.delete(run);
    if (runs?.size === 0) table.delete(key);
    const waiter = this.#ports.find(key);
    if (waiter !== undefined) this.review(waiter);
  }

  /** Call it when a try of the run has started, ended, been suspended or resumed. */
  review(run: Run): void {
    if (this.#waiters.size === 0 && this.#waiting.size === 0) return;
    const { key } = run.effect;
    const waits = this.#called.has(key) || (run.activity?.isSuspended === true && this.#looped.has(key));
    if (waits && run.phase === "running") this.#waiting.add(run);
    else this.#waiting.delete(run);
  }

  get hasLenders(): boolean {
    return this.#waiting.size > 0;
  }

  /** The effects that have called the node and wait for this run, which passes their keys on if it calls a node itself. */
  callersOf(run: Run): readonly string[] {
    return this.#waiters.get(run)?.callers ?? [];
  }

  /** Whether an effect of this node waits for the run. */
  isAwaited(run: Run): boolean {
    const waiters = this.#waiters.get(run);
    return waiters !== undefined && [...waiters.callers, ...waiters.loops].some((key) => this.#ports.find(key));
  }

  /** How many of the queue's slots are taken, where a lender and its borrower share one. */
  takenIn(queue: EffectQueue): number {
    const lenders = this.#lendersIn(queue);
    if (lenders === 0) return queue.slots.size;
    const borrowers = [...queue.slots].filter(({ activity }) => activity!.isBorrower).length;
    return queue.slots.size - Math.min(lenders, borrowers);
  }

  #lendersIn({ name, policy }: EffectQueue): number {
    if (policy.isLimited || this.#waiting.size === 0) return 0;
    return [...this.#waiting].filter(({ effect }) => effect.name === name).length;
  }

  /** A run that can start in a slot of this queue which is lent. */
  findBorrower(queue: EffectQueue): Run | undefined {
    if (queue.slots.size - this.#lendersIn(queue) >= queue.policy.concurrency) return undefined;
    for (const { effect } of this.#waiting)
      for (const table of [this.#called, this.#looped])
        for (const run of table.get(effect.key) ?? [])
          if (run.effect.name === queue.name && queue.mayJump(run)) return run;
    return undefined;
  }

  /** Reports it if all slots that the program allows, for the effect or for one key, are taken by runs that need another. */
  noteDeadlock(queue: EffectQueue): void {
    const { isLimited, concurrency, perKey } = queue.policy;
    if (!isLimited && perKey === undefined) return;
    const blockers = new Map<object, number>();
    for (const { effect, lane } of this.#waiting) {
      if (effect.name !== queue.name) continue;
      const isBlocked = (run: Run): boolean => run.phase === "queued" && run.effect.name === queue.name;
      const blocked = [...(this.#called.get(effect.key) ?? [])].filter(isBlocked);
      const count = (scope: object, run: Run | undefined, limit: number): void => {
        if (run === undefined) return;
        blockers.set(scope, (blockers.get(scope) ?? 0) + 1);
        if (blockers.get(scope) === limit) this.#note(run, limit);
      };
      const inLane = blocked.find((run) => run.lane === lane);
      count(queue, blocked[0], isLimited ? concurrency : Infinity);
      count(lane, inLane, perKey?.concurrency ?? Infinity);
    }
  }

  #note(run: Run, limit: number): void {
    const { name } = run.effect;
    const names = this.callersOf(run).flatMap((key) => this.#ports.find(key)?.effect.name ?? []);
    const circle = [...names.slice(0, names.indexOf(name) + 1).reverse(), name].join(" → ");
    const now = this.#ports.now();
    if (now < (this.#notedAt.get(circle) ?? -Infinity) + noteIntervalMs) return;
    this.#notedAt.set(circle, now);
    const which = limit === 1 ? "its only place is" : `all its ${limit} places are`;
    this.#ports.note({
      level: "warn",
      message: `effect ${name} waits for itself: ${which} taken by tries that have called a node and need it again (${circle})`,
      fields: { remedy: "Remove its `concurrency`: then a try lends its place to the one that it waits for." },
    });
  }
}
