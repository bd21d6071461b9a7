/**
 * A timeout, by default of one second. It counts ticks of the event loop instead of time, because the test cannot make progress either
 * while the machine is overloaded or suspended.
 */
import { clearInterval, setInterval } from "../base/timers-node.ts";

const maxTickMs = 50;

/** `clearInterval` or `clearTimeout` cancels the timer. */
export function startStallTimer(then: () => void, timeoutMs = 1_000): NodeJS.Timeout {
  const maxTicks = Math.max(1, Math.ceil(timeoutMs / maxTickMs));
  let ticks = 0;
  const timer = setInterval(() => {
    if (++ticks < maxTicks) return;
    clearInterval(timer);
    then();
  }, timeoutMs / maxTicks);
  return timer;
}
