/**
 * Lets the retry of a request win, by holding back the other commits of this process. Otherwise a stolen session or API
 * key could prevent its own revocation, by changing its records during every try.
 */
import type { LoginsClient } from "../adapter/adapter.ts";

/** A retry that waits for a provider delays the others only for this long. */
const maxHoldMs = 2_000;

export class WriteGate {
  #hold: { readonly request: object; readonly ended: Promise<void> } | undefined;

  /** Retries run one at a time, so there is one holder. Returns the function that ends the hold. */
  hold(request: object): () => void {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#hold = { request, ended };
    setTimeout(end, maxHoldMs).unref();
    return end;
  }

  guard(connect: LoginsClient, currentRequest: () => object | undefined): LoginsClient {
    return (options) => ({
      read: (step) => connect(options).read(step),
      unchanged: (versions, stamp) => connect(options).unchanged(versions, stamp),
      write: async (batch) => {
        if (!batch.isTrial && this.#hold?.request !== currentRequest()) await this.#hold?.ended;
        return connect(options).write(batch);
      },
    });
  }
}
