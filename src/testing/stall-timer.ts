/**
 * Calls back after a second. It counts how often this process was at work, and not the time: a machine that is busy or suspended for a moment
 * has not let the test go on either.
 */
import { clearInterval, setInterval } from "../base/timers-node.ts";

const tickMs = 50;
const maxTicks = 20;

/** `clearInterval` or `clearTimeout` ends it before. */
export function startStallTimer(then: () => void): NodeJS.Timeout {
  let ticks = 0;
  const timer = setInterval(() => {
    if (++ticks < maxTicks) return;
    clearInterval(timer);
    then();
  }, tickMs);
  return timer;
}
