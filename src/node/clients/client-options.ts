/** Checks and evaluates the options of `client`. Its versions for Node and for a web page share this file, so it uses nothing of Node. */
import { type OptionTypes, validateOptions } from "../../base/options.ts";
import type { ClientOptions } from "./client.ts";
import { maxTimerMs } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";

const clientOptionTypes: OptionTypes<ClientOptions> = {
  deadlineMs: "a duration",
  reportWaiting: "a boolean",
  retryDelayMs: "a duration",
  maxConnections: ["a number", "digits"],
  headers: ["an object", "a function"],
  idempotencyKey: "a string",
};

/** Errors: MK_USAGE. */
export function validateClientOptions(options: unknown): void {
  validateOptions("the client", options, clientOptionTypes);
}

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
