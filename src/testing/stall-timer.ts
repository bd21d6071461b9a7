/**
 * A timeout of one second. It counts ticks of the event loop instead of time, because the test cannot make progress either
 * while the machine is overloaded or suspended.
 */
import { clearInterval, setInterval } from "../base/timers-node.ts";

const tickMs = 50;
const maxTicks = 20;

/** `clearInterval` or `clearTimeout` cancels the timer. */
export function startStallTimer(then: () => void): NodeJS.Timeout {
  let ticks = 0;
  const timer = setInterval(() => {
    if (++ticks < maxTicks) return;
    clearInterval(timer);
    then();
  }, tickMs);
  return timer;
}
