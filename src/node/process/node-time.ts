/**
 * The driver's ports for time, implemented with this machine's clocks (see driver/machine-clock.ts) and Node's event
 * loop. Like all files for Node, it imports timers and `performance`: tests that replace the global ones do not stop a
 * node that way.
 */
import { performance } from "node:perf_hooks";
import { uptime } from "node:os";
import { clearTimeout, setImmediate, setTimeout, wallMs, delay } from "../../base/timers-node.ts";
import type { MachineTime } from "../../driver/machine-clock.ts";
import type { Scheduled, Scheduler } from "../../driver/ports.ts";
import { bootId } from "../../system/processes.ts";

const boot = bootId();

export const machineTime: MachineTime = {
  monotonicMs: () => performance.now(),
  wallMs,
  uptimeMs: () => uptime() * 1000,
  // On Linux the uptime comes from a file with hundredths of a second; elsewhere it is in whole seconds.
  uptimeGrainMs: boot === undefined ? 1_000 : 10,
  boot,
};

export const nodeScheduler: Scheduler = {
  nowMs: () => performance.now(),
  after: (delayMs, action): Scheduled => setTimeout(action, delayMs).unref(),
  cancel: (scheduled) => clearTimeout(scheduled as NodeJS.Timeout | undefined),
  nextRound: (action) => void setImmediate(action),
  pause: (delayMs, action) => void setTimeout(action, delayMs),
};

/** Waits until `isDone`, but at most for `maxMs`. With `ref: false`, the wait does not keep the process alive. */
export async function waitUntil(
  isDone: () => boolean | Promise<boolean>,
  maxMs: number,
  everyMs = 5,
  { ref = true } = {},
): Promise<void> {
  const untilMs = performance.now() + maxMs;
  while (!(await isDone()) && performance.now() < untilMs) await delay(everyMs, undefined, { ref });
}

/** A pause that an event can end early. It has one waiter at a time. */
export class Pause {
  end = (): void => {};

  async for(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, ms);
    this.end = resolve;
    await promise;
    clearTimeout(timer);
  }
}
