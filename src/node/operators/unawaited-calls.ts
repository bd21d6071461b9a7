/**
 * Counts the suspended calls that no code awaits, such as a job that was started with `void`. No table lists those
 * of awake keys, so they are found from the timers, replies and events that they wait for. A large state is searched in
 * the background, and its count is that of the last search.
 */
import { delay, wallMs } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type WaitingCall, waitingCallsByStep } from "../../turn/state/waiting-calls.ts";
import { inSlices } from "../process/slices.ts";

/** This many steps, which are timers, awaited replies and objects, are searched without a break. */
const maxSearchedAtOnce = 10_000;
/** In a larger state, the pause between two searches is this many times as long as a search. */
const searchPauseFactor = 20;

const counters = new WeakMap<KernelView, UnawaitedCalls>();

export class UnawaitedCalls {
  readonly #kernel: KernelView;
  #last: number | undefined;
  #nextSearchAtMs = 0;
  #searching: Promise<void> | undefined;

  private constructor(kernel: KernelView) {
    this.#kernel = kernel;
  }

  static of(kernel: KernelView): UnawaitedCalls {
    return counters.getOrInsertComputed(kernel, () => new UnawaitedCalls(kernel));
  }

  /** For readers that poll. It is undefined until the first search has ended. */
  count(): number | undefined {
    if (wallMs() >= this.#nextSearchAtMs) this.#search();
    return this.#last;
  }

  /** Like `count`, but it skips the pause, and waits for the search. */
  async countNow(timeoutMs?: number): Promise<number | undefined> {
    this.#search();
    const timeouts = timeoutMs === undefined ? [] : [delay(timeoutMs, undefined, { ref: false })];
    await Promise.race([this.#searching, ...timeouts]);
    return this.#last;
  }

  #search(): void {
    if (this.#searching !== undefined) return;
    const { state, keys } = this.#kernel;
    const beginMs = wallMs();
    const steps = waitingCallsByStep(state);
    let count = keys.asleep.countWork(["unawaitedCall"]);
    const visit = (found: WaitingCall | undefined): void => {
      if (found !== undefined && found.call === undefined) count++;
    };
    for (let i = 0; i < maxSearchedAtOnce; i++) {
      const step = steps.next();
      if (step.done === true) {
        this.#last = count;
        this.#nextSearchAtMs = 0;
        return;
      }
      visit(step.value);
    }
    this.#searching = inSlices(steps, visit).then(() => {
      this.#last = count;
      this.#nextSearchAtMs = wallMs() + searchPauseFactor * (wallMs() - beginMs);
      this.#searching = undefined;
    });
  }
}
