/** Which handlers have thrown lately, and how often: for the dashboard. Carries no invariant. */
import { messageOf } from "../../base/error.ts";
import { wallMs } from "../../base/timers-node.ts";

export interface FailingHandler {
  /** Such as `bank.transfer`; the last one of its group. */
  readonly handler: string;
  readonly count: number;
  /** When the first and the last of these failures were, in ms since 1970. */
  readonly sinceMs: number;
  readonly lastMs: number;
  /** The last error, for people. */
  readonly error: string;
}

/** A handler that has not failed for so long counts as repaired. */
const forgottenAfterMs = 10 * 60_000;

export class FailingHandlers {
  readonly #all = new Map<string, FailingHandler>();

  /** `group`: what it is counted under, of which there are as many as the program has handlers. */
  add(handler: string, error: unknown, nowMs: number = wallMs(), group: string = handler): void {
    const known = this.#all.get(group);
    const isOver = known === undefined || known.lastMs < nowMs - forgottenAfterMs;
    const [count, sinceMs] = isOver ? [1, nowMs] : [known.count + 1, known.sinceMs];
    this.#all.set(group, { handler, count, sinceMs, lastMs: nowMs, error: messageOf(error) });
  }

  /** Those that failed last come first. */
  lately(nowMs: number): FailingHandler[] {
    return [...this.#all.values()]
      .filter(({ lastMs }) => lastMs >= nowMs - forgottenAfterMs)
      .sort((a, b) => b.lastMs - a.lastMs);
  }
}
