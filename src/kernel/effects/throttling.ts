/**
 * Acts on `Throttled`. It closes the gate of the effect or of a lane, tells the other parts, and stores a long pause for the next
 * process. A call that is throttled again and again while others pass gets a backoff of its own, so that it closes the gate less often.
 */
import { span } from "../../base/span.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type LastTry, ownerOfLane } from "../../turn/sorted/effect-entries.ts";
import { deleteExpiredPauses, isPauseOfLane } from "../../turn/state/node-state.ts";
import type { EffectPause, TryFailure } from "../contract/kernel-input.ts";
import { hashOfLane, type Run } from "./effect-lane.ts";
import type { EffectQueue } from "./effect-queue.ts";
import type { EffectQueuePorts } from "./queue-ports.ts";
import { turnOnState } from "./start-marks.ts";

/** A restart outlasts a pause of up to this length, so it is not worth a turn. */
const shortPauseMs = 1_000;
/** Further pauses of lanes end with the process. */
const maxStored = 10_000;
/** A call gets a *strike* if it is throttled again although most other calls have passed. Under an ordinary rate limit, one is just bad luck. */
const minStrikes = 2;
/** The backoff of a call is at most this many times the provider's pause, and at most this much longer. */
const maxBackoff = { factor: 64, ms: 10 * 60_000 };
/** A call that is throttled this often in a row is reported, whatever happens to the others. */
const reportedCount = 10;
const noteIntervalMs = 10 * 60_000;

type Streak = NonNullable<LastTry["throttled"]>;

export class Throttling {
  readonly #kernel: EffectQueuePorts;
  /** The changes of `state.throttled` that wait for a turn. A time of 0 deletes the entry. */
  #unwritten = new Map<string, number>();
  /** Pruning reads the whole table, so its cost is amortised over a quarter as many changes. */
  #writesUntilPruning = 0;
  /** By effect: when a call was last reported. */
  readonly #notedAt = new Map<string, number>();

  constructor(kernel: EffectQueuePorts) {
    this.#kernel = kernel;
  }

  /** Continues the pauses of the last process. Call it before any run is queued. */
  restore(queueOf: (name: string) => EffectQueue): void {
    const { state, clock, options } = this.#kernel;
    for (const [key, until] of state.throttled ?? []) {
      const hash = key.slice(0, key.indexOf(" "));
      const effect = key.slice(hash.length + 1);
      const leftMs = until - clock.now;
      if (leftMs <= 0 || !Object.hasOwn(options.app.effects, effect)) continue;
      if (hash !== "") {
        queueOf(effect).throttleHashed(clock.processMs + leftMs, hash);
        continue;
      }
      queueOf(effect).throttle(clock.processMs + leftMs, undefined);
      this.#kernel.note({
        level: "warn",
        message: `effect ${effect} is still throttled by its provider, for ${span(leftMs)}`,
        fields: { effect, remedy: "`maceken effects retry` ends the pause." },
      });
    }
  }

  /** Call it while the run still has its slot and its earlier history. */
  throttled(queue: EffectQueue, run: Run, failure: TryFailure): { streak: Streak; backoffMs: number } {
    const afterMs = Math.ceil(failure.afterMs);
    const lane = failure.cause === "throttledKey" ? run.lane.name : undefined;
    this.#announce(queue, { name: queue.name, lane, afterMs });
    const balance = (lane === undefined ? queue.gate : run.lane.gate!).countThrottled();
    const last = run.history?.throttled;
    // The run's own try has lowered the balance by one.
    const ofOthers = last === undefined ? 0 : balance + 1 - last.balance;
    const strikes = ofOthers < 0 ? 0 : (last?.strikes ?? 0) + Math.sign(ofOthers);
    const streak: Streak = { count: (last?.count ?? 0) + 1, strikes, balance, work: workOf(run, failure) };
    if (strikes >= minStrikes || streak.count >= reportedCount) this.#report(run, streak);
    if (strikes < minStrikes || ofOthers === 0) return { streak, backoffMs: 0 };
    const factor = Math.min(2 ** (strikes + 1), maxBackoff.factor);
    return { streak, backoffMs: Math.min(afterMs * factor, afterMs + maxBackoff.ms) };
  }

  #report({ effect: { name, call } }: Run, { count, strikes }: Streak): void {
    const now = this.#kernel.clock.processMs;
    if (now < (this.#notedAt.get(name) ?? -Infinity) + noteIntervalMs) return;
    this.#notedAt.set(name, now);
    const others = strikes >= minStrikes ? " while other calls have passed" : "";
    this.#kernel.note({
      level: "warn",
      message: `call ${call} of effect ${name} was throttled ${count} times in a row${others}. Each time it pauses other calls, and it never becomes a dead letter`,
      fields: {
        effect: name,
        remedy:
          'If the provider limits only this call, throw an error with `retryAfterMs`, which counts as a try. If it limits one tenant, pass `{ only: "key" }` to `Throttled`. `maceken effects drop` gives the call up.',
      },
    });
  }

  /** Ends the pauses that delay a run. */
  end(queue: EffectQueue, { lane }: Run): void {
    const { name, gate } = queue;
    if (gate.isClosed) this.#announce(queue, { name, lane: undefined, afterMs: 0 });
    if (lane.gate?.isClosed === true) this.#announce(queue, { name, lane: lane.name, afterMs: 0 });
  }

  #announce(queue: EffectQueue, pause: EffectPause): void {
    this.apply(queue, pause);
    // An owner lives in one part.
    const isShared = pause.lane === undefined || ownerOfLane(pause.lane) === undefined;
    if (isShared && this.#kernel.options.part !== undefined) this.#kernel.emit({ kind: "throttled", pause });
  }

  /** Begins or ends a pause in this part. */
  apply(queue: EffectQueue, { name, lane, afterMs }: EffectPause): void {
    const { clock, state, options } = this.#kernel;
    if (afterMs === 0) queue.unthrottle(lane);
    else queue.throttle(clock.processMs + afterMs, lane);
    if (!options.durable || (afterMs > 0 && afterMs <= shortPauseMs)) return;
    const key = `${lane === undefined ? "" : hashOfLane(lane)} ${name}`;
    const stored = this.#unwritten.get(key) ?? state.throttled?.get(key) ?? 0;
    if (afterMs === 0 && stored > 0) this.#unwritten.set(key, 0);
    else if (afterMs > 0 && clock.now + afterMs > stored) this.#unwritten.set(key, clock.now + afterMs);
  }

  /** Runs a turn that stores the changed pauses, if there are any. */
  write(): void {
    if (this.#unwritten.size === 0) return;
    const { state, clock, turns } = this.#kernel;
    const { now } = clock;
    const changes = this.#unwritten;
    this.#unwritten = new Map();
    const prunes = this.#writesUntilPruning <= 0;
    const turn = turnOnState(state, "the throttling of effects is stored", (written) => {
      if (written.throttled === undefined) touch(written).throttled = new Map();
      const table = written.throttled!;
      if (prunes) deleteExpiredPauses(written, now);
      for (const [key, until] of changes)
        if (until === 0) table.delete(key);
        else if (table.size < maxStored || table.has(key) || !isPauseOfLane(key)) table.set(key, until);
    });
    turns.runNow(turn);
    this.#writesUntilPruning = prunes ? state.throttled!.size / 4 : this.#writesUntilPruning - changes.size;
  }
}

function workOf({ activity, history }: Run, { certainlyDidNotRun, keepsValues }: TryFailure): Streak["work"] {
  if (keepsValues) return "possible";
  if (activity!.mayHaveRun) return history?.throttled?.work === "unlikely" ? "unlikely" : "possible";
  return certainlyDidNotRun === true ? "none" : "unlikely";
}
