/** Evaluates the option `headers` of a client. Web pages load this file too, so it uses nothing of Node. */
import { maxTimerMs } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";

/** The refresh of a token may hang. Errors: those of `ask`; MK_CLIENT_UNREACHABLE after `deadlineMs`. */
export function askForHeaders<T>(ask: () => T | Promise<T>, deadlineMs: number, url: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const asking = Promise.resolve(ask());
    const reason = "the function for `headers` has not returned in time, so nothing was sent";
    const expire = (): void =>
      reject(new MaceKenError("MK_CLIENT_UNREACHABLE", `${url}: ${reason}`, { details: { url, reason } }));
    const timer = setTimeout(expire, Math.min(deadlineMs, maxTimerMs));
    void asking.then(resolve, reject).then(() => clearTimeout(timer));
  });
}
