/** Evaluates the option `headers` of a client. Web pages load this file too, so it uses nothing of Node. */
import { maxTimerMs } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";

/**
 * Returns the headers, and what remains of the call's time. The refresh of a token may hang.
 * Errors: those of the function; MK_CLIENT_UNREACHABLE after `deadlineMs`.
 */
export function askForHeaders<T>(
  ask: () => T | Promise<T>,
  deadlineMs: number,
  url: string,
): Promise<[given: T, leftMs: number]> {
  return new Promise((resolve, reject) => {
    const untilMs = performance.now() + deadlineMs;
    const asking = Promise.resolve(ask());
    const reason = "the function for `headers` has not returned in time, so nothing was sent";
    const expire = (): void =>
      reject(new MaceKenError("MK_CLIENT_UNREACHABLE", `${url}: ${reason}`, { details: { url, reason } }));
    const timer = setTimeout(expire, Math.min(Math.max(0, untilMs - performance.now()), maxTimerMs));
    // The timer cannot fire while the function blocks the thread.
    const finish = (given: T): void => {
      const leftMs = untilMs - performance.now();
      if (leftMs > 0) resolve([given, leftMs]);
      else expire();
    };
    void asking.then(finish, reject).then(() => clearTimeout(timer));
  });
}
