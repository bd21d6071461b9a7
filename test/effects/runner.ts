/** The runner of effects without a node, on a clock that the test moves. */
import { setImmediate as nextRound } from "node:timers/promises";
import type { Outcome } from "#maceken/index.js";
import type { EffectTimers } from "#maceken/node/effects/effect-try.js";
import { type EffectPorts, OutsideEffects } from "#maceken/node/effects/outside-effects.js";
import type { Outside } from "#maceken/service/turn-context.js";

interface TestTimer {
  readonly atMs: number;
  readonly action: () => void;
}

export function runnerOf(effects: Outside, ports: EffectPorts = {}) {
  const pending = new Set<TestTimer>();
  let nowMs = 0;
  const timers: EffectTimers = {
    after(ms, action) {
      const timer = { atMs: nowMs + ms, action };
      pending.add(timer);
      return timer;
    },
    cancel: (timer) => void pending.delete(timer as TestTimer),
    now: () => nowMs,
  };
  const outcomes: Outcome<unknown>[] = [];
  const abandoned: string[] = [];
  const runner = new OutsideEffects(
    effects,
    (_, outcome) => void outcomes.push(outcome),
    () => {},
    { timers, abandoned: (...words) => void abandoned.push(words.join(" ")), ...ports },
  );
  /** Fires the timers that are due within this time, and lets promises settle after each. */
  async function advance(ms = 0): Promise<void> {
    const endMs = nowMs + ms;
    for (;;) {
      await nextRound();
      const [first] = [...pending].sort((a, b) => a.atMs - b.atMs);
      if (first === undefined || first.atMs > endMs) break;
      pending.delete(first);
      nowMs = first.atMs;
      first.action();
    }
    nowMs = endMs;
  }
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => timers.after(ms, resolve));
  return { runner, outcomes, abandoned, advance, sleep, pending, now: timers.now };
}
