/** Describes the queues of effects and their runs for operators. It changes nothing in them. */
import { countSleepingEffects, findEffectOfSleeper, placeOfEffect } from "../../turn/sorted/effect-entries.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { EffectPause } from "../contract/kernel-input.ts";
import type { Run, TryHistory } from "./effect-lane.ts";
import type { EffectQueue } from "./effect-queue.ts";

/** An outage counts as over when a later try has run for this long. A try that waits for rows may run for days. */
const outageOverMs = 30_000;

/** What the running process knows of an effect that is under way. */
export interface EffectProgress {
  readonly isRunning: boolean;
  readonly tries: number;
  readonly error?: string;
  /** The stack of the error, with only the program's own frames. */
  readonly stack?: string;
  /** Node time. */
  readonly nextTryAt?: number;
}

export interface EffectBacklog {
  readonly name: string;
  /** How many runs wait for a slot, for their time or for an operator, awake or asleep, and how many have a slot. */
  readonly waiting: number;
  readonly running: number;
  /** Node time at which the oldest of them was asked for; undefined if there is none. */
  readonly oldestAt: number | undefined;
  /** How many of those that sleep have failed at their last try, and one of the errors. Absent if none has. */
  readonly failedAsleep?: { readonly count: number; readonly error: string };
}

export interface QueuedEffectsView {
  /** Undefined for an effect that has ended, and in a node that does not run. With its `call`, it also finds one that sleeps, and may throw MK_LOG_DAMAGED. */
  progressOf(key: string, call?: number): EffectProgress | undefined;
  /** One entry for each effect of the app, and for each other that has had runs in this process. It reads no file. */
  backlog(): EffectBacklog[];
  /** Whether the kernel wants the input `rate`. */
  readonly hasGrantedRates: boolean;
  /** The effects that are throttled as a whole. */
  pauses(): EffectPause[];
}

export class EffectFigures {
  isRunning = false;
  readonly #kernel: KernelContext;
  readonly #runs: ReadonlyMap<string, Run>;
  readonly #queues: ReadonlyMap<string, EffectQueue>;
  readonly #queueOf: (name: string) => EffectQueue;
  readonly #failedAsleep = new Map<string, NonNullable<EffectBacklog["failedAsleep"]>>();

  constructor(
    kernel: KernelContext,
    runs: ReadonlyMap<string, Run>,
    queues: ReadonlyMap<string, EffectQueue>,
    queueOf: (name: string) => EffectQueue,
  ) {
    this.#kernel = kernel;
    this.#runs = runs;
    this.#queues = queues;
    this.#queueOf = queueOf;
  }

  /** Call it for a run that falls asleep or wakes. */
  countFailedAsleep({ effect, history }: Run, change: 1 | -1): void {
    if (history === undefined) return;
    const count = (this.#failedAsleep.get(effect.name)?.count ?? 0) + change;
    if (count > 0) this.#failedAsleep.set(effect.name, { count, error: history.error });
    else this.#failedAsleep.delete(effect.name);
  }

  /**
   * An erasure or `maceken forget` removes sleeping effects without waking them, so it is unknown which of them had failed. This caps each count at the number
   * of effects that still sleep, and drops the error with the last of them, because it may quote erased data.
   */
  forgetGone(): void {
    for (const [name, { count, error }] of this.#failedAsleep) {
      const asleep = countSleepingEffects(this.#kernel.state, name);
      if (asleep === 0) this.#failedAsleep.delete(name);
      else this.#failedAsleep.set(name, { count: Math.min(count, asleep), error });
    }
  }

  pauses(): EffectPause[] {
    return [...this.#queues.values()].flatMap(({ name, gate }) => {
      const afterMs = gate.throttledUntil - this.#kernel.clock.processMs;
      return afterMs > 0 ? [{ name, lane: undefined, afterMs }] : [];
    });
  }

  progressOf(key: string, call?: number): EffectProgress | undefined {
    const run = this.#runs.get(key);
    if (run === undefined) return call === undefined ? undefined : this.#progressAsleep(call);
    const { phase, history, activity, effect } = run;
    if (phase === "ended" && activity?.hasSender !== true) return undefined;
    const isRunning = phase === "running";
    const tries = (history?.tries ?? 0) + (isRunning || phase === "ended" ? 1 : 0);
    const outageAt = history?.outages?.at ?? Infinity;
    if (isRunning && this.#kernel.clock.processMs - outageAt > outageOverMs) return { isRunning, tries };
    return { isRunning, tries, ...this.#describe(history, this.#queueOf(effect.name).nextTryAt(run)) };
  }

  #progressAsleep(call: number): EffectProgress | undefined {
    const store = this.#kernel.executor.sorted;
    const found = this.isRunning ? findEffectOfSleeper(store, call) : undefined;
    const place = found && placeOfEffect(store, found);
    if (place === undefined) return undefined;
    const queue = this.#queueOf(place.effect);
    const lastTry = queue.sleeping.lastTryOf(place);
    const nextTryAt = queue.nextTryIn(place.lane, queue.sleeping.dueAtOf(place));
    return { isRunning: false, tries: lastTry?.tries ?? 0, ...this.#describe(lastTry, nextTryAt) };
  }

  #describe(
    history: TryHistory | undefined,
    nextTryAt: number | undefined,
  ): Omit<EffectProgress, "isRunning" | "tries"> {
    const { now, processMs } = this.#kernel.clock;
    const { error, stack } = history ?? {};
    return {
      ...(error === undefined ? {} : { error }),
      ...(stack === undefined ? {} : { stack }),
      ...(nextTryAt === undefined ? {} : { nextTryAt: now + nextTryAt - processMs }),
    };
  }

  backlog(): EffectBacklog[] {
    this.forgetGone();
    for (const name of Object.keys(this.#kernel.options.app.effects)) this.#queueOf(name);
    return Array.from(this.#queues.values(), (queue) => {
      const { name } = queue;
      const asleep = countSleepingEffects(this.#kernel.state, name);
      const oldestAt = Math.min(queue.oldestAt, asleep === 0 ? Infinity : queue.sleeping.oldestAt);
      const failedAsleep = this.#failedAsleep.get(name);
      return {
        name,
        waiting: queue.waitingCount + asleep,
        running: queue.slots.size,
        oldestAt: oldestAt === Infinity ? undefined : oldestAt,
        ...(failedAsleep !== undefined && { failedAsleep }),
      };
    });
  }
}
