/**
 * The time of a system under test. Time is counted in whole milliseconds, and everything that can happen within one of
 * them happens before the next begins, so the system is idle in between. Time passes only when the test asks for it.
 *
 * The test, its fakes of effects and the system take turns on the event loop: what the test does between two awaits
 * happens at one moment of the system.
 */
import { MaceKenError, messageOf } from "../base/error.ts";
import { clearTimeout, setImmediate } from "../base/timers-node.ts";
import { SimulatedCrash } from "../sim/machines/memory-disk.ts";
import type { Timeline } from "../sim/time/timeline.ts";
import { installTraps, withTraps } from "../sim/time/turn-traps.ts";
import { startStallTimer } from "./stall-timer.ts";
import type { Next } from "./what-is-next.ts";

/** The parts of the system that are not events on its timeline. */
export interface Surroundings {
  /** Submits the calls that had to wait for a node. Returns whether there were any. */
  send(): boolean;
  /** Whether a fake of an effect is at work: time does not pass then. */
  isBusy(): boolean;
  /** Passes answers on to the test. `onlyAwaited`: only those for which a fake may be waiting. Returns whether there were any. */
  answer(onlyAwaited: boolean): boolean;
  /** Whether a call has no answer yet. */
  isAwaited(): boolean;
  /**
   * Fails the open calls. Either the system has failed with `failure`, or they have waited for a second of real time
   * while the system was idle.
   */
  giveUp(failure: Error | undefined): void;
  /** The test has got what it waited for. */
  testGoesOn(): void;
  /** What happens next, and when, for messages. */
  next(): Next;
}

type Goal =
  | { readonly kind: "idle" }
  | { readonly kind: "time"; readonly atMs: number }
  | { readonly kind: "state"; readonly holds: () => boolean };

/**
 * After this many events the system yields to the event loop, so that the test runner gets a chance, for example to report that
 * a test takes too long.
 */
const eventsPerRound = 5_000;

export class Progress {
  readonly #timeline: Timeline;
  readonly #surroundings: Surroundings;
  #atMs = 0;
  readonly #tasks: { readonly goal: Goal; resolve(): void; reject(error: unknown): void }[] = [];
  #isRoundScheduled = false;
  #isYielding = false;
  #isOver = false;
  #stallTimer: NodeJS.Timeout | undefined;
  /** The traps replace globals such as `Date.now` during turns (sim/time/turn-traps.ts). */
  readonly #traps = installTraps();
  /** Why the system cannot go on. */
  failure: Error | undefined;
  /** The test knows of the failure. */
  isFailureReported = false;

  constructor(timeline: Timeline, around: Surroundings) {
    this.#timeline = timeline;
    this.#surroundings = around;
  }

  /** In ms since the start. */
  get nowMs(): number {
    return this.#atMs;
  }

  /** Whether the test waits for a condition, which has to be evaluated after each turn. */
  get watchesTurns(): boolean {
    return this.#tasks[0]?.goal.kind === "state";
  }

  /** Goes on until the goal is reached. Goals are reached one after the other. */
  reach(goal: Goal): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#tasks.push({ goal, resolve, reject });
      this.wake();
    });
  }

  /** Schedules a round of events. The round begins when the test next awaits something. */
  wake(): void {
    clearTimeout(this.#stallTimer);
    if (this.#isRoundScheduled || this.#isOver) return;
    this.#isRoundScheduled = true;
    setImmediate(() => {
      this.#isRoundScheduled = false;
      if (this.#isOver) return;
      try {
        withTraps(() => this.#round());
      } catch (error) {
        // Describing what a node waits for may read its disk, where a crash may be planted.
        if (error instanceof SimulatedCrash) this.wake();
        else this.fail(error);
      }
    });
  }

  /** Makes the round yield to the event loop, because promises that have just settled may cause more events at this time. */
  yield(): void {
    this.#isYielding = true;
  }

  fail(error: unknown): void {
    this.failure ??= error instanceof Error ? error : new Error(messageOf(error), { cause: error });
    this.wake();
  }

  end(): void {
    this.#isOver = true;
    this.#traps.dispose();
    clearTimeout(this.#stallTimer);
  }

  #round(): void {
    const around = this.#surroundings;
    for (let events = 0; events < eventsPerRound; events++) {
      if (this.failure !== undefined) return this.#report(this.failure);
      const task = this.#tasks[0];
      if (task?.goal.kind === "state") {
        try {
          if (task.goal.holds()) return this.#done();
        } catch (error) {
          return this.#done({ error });
        }
      }
      if (this.#step() || around.send()) {
        if (!this.#isYielding) continue;
        this.#isYielding = false;
        return this.wake();
      }
      if (around.isBusy()) {
        if (around.answer(true)) this.wake();
        return;
      }
      // The test gets its answers before simulated time advances.
      if (around.answer(false)) {
        around.testGoesOn();
        return this.wake();
      }
      if (task === undefined) return this.#waitForTest();
      const { goal } = task;
      if (goal.kind === "idle") return this.#done();
      if (goal.kind === "state") return this.#done({ error: this.#neverHeld() });
      const nextMs = Math.floor(this.#timeline.nextAtMs);
      this.#atMs = Math.min(nextMs, goal.atMs);
      if (nextMs <= goal.atMs) continue;
      this.#timeline.step(goal.atMs);
      return this.#done();
    }
    this.wake();
  }

  /** Runs the next event of this millisecond. Returns false if there is none. */
  #step(): boolean {
    const { nextAtMs } = this.#timeline;
    if (nextAtMs >= this.#atMs + 1) return false;
    try {
      this.#timeline.step(nextAtMs);
    } catch (error) {
      // The process died while an event called into it. Its machine knows already.
      if (!(error instanceof SimulatedCrash)) this.fail(error);
    }
    return true;
  }

  #neverHeld(): MaceKenError {
    const { words, remedy = "Let time pass with `advance`, or correct the condition." } = this.#surroundings.next();
    const what = `the system is at rest, and what the test waits for does not hold${words}`;
    return new MaceKenError("MK_TIMED_OUT", what, { remedy });
  }

  /** Settles the first task. */
  #done(failed?: { readonly error: unknown }): void {
    const task = this.#tasks.shift()!;
    this.#surroundings.testGoesOn();
    if (failed === undefined) task.resolve();
    else task.reject(failed.error);
    if (this.#tasks.length > 0 || this.#surroundings.isAwaited()) this.wake();
  }

  #waitForTest(): void {
    if (!this.#surroundings.isAwaited()) return;
    clearTimeout(this.#stallTimer);
    this.#stallTimer = startStallTimer(() => this.#surroundings.giveUp(undefined));
  }

  #report(error: Error): void {
    for (const task of this.#tasks.splice(0)) {
      this.isFailureReported = true;
      task.reject(error);
    }
    this.#surroundings.giveUp(error);
  }
}
