/** Notes the calls that clients make to real nodes, and when they were answered, so that they can be judged together afterwards. */
import type { Outcome } from "../../base/rejection.ts";
import { unexplained, type SequentialModel, type TimedCall } from "./linearizability.ts";

/**
 * Notes the calls of clients, to find out whether their answers fit together (linearizability). For tests with real nodes; worlds declare
 * `linearizable`.
 * @example
 * const history = new CallHistory();
 * const ann = history.of(client<Bank>("http://127.0.0.1:8080/bank"), "ann");
 * await ann.balance("ann");
 * console.log(history.unexplained({ start: () => ({}), calls: { balance: () => 3 } }) ?? "the answers fit together");
 */
export class CallHistory {
  /** What was called so far. */
  readonly calls: TimedCall[] = [];

  /**
   * The same client, whose calls are noted from now on. A client of a service makes one call after the other here, or several at the same time.
   */
  of<T extends object>(client: T, name: string): T {
    return new Proxy(client, {
      get: (target, method) => {
        const call = Reflect.get(target, method) as unknown;
        if (typeof call !== "function" || typeof method !== "string") return call;
        return (...args: unknown[]) => this.#noted(name, method, args, () => Reflect.apply(call, target, args));
      },
    });
  }

  async #noted(client: string, method: string, args: readonly unknown[], call: () => unknown): Promise<unknown> {
    const asked: TimedCall = { client, method, args, askedAtMs: performance.now() };
    const at = this.calls.push(asked) - 1;
    const answered = (outcome: Outcome<unknown>): void =>
      void (this.calls[at] = { ...asked, answeredAtMs: performance.now(), outcome });
    try {
      const value = await call();
      answered({ ok: true, value });
      return value;
    } catch (error) {
      answered({ ok: false, error: error as Exclude<Outcome<unknown>["error"], undefined> });
      throw error;
    }
  }

  /**
   * Whether the services behaved as if all calls had been made one after the other, each at some time between its question and its answer. Returns
   * undefined if so, and otherwise the answer that no such order explains. Calls without an answer may have happened or not.
   */
  unexplained(model: SequentialModel): string | undefined {
    return unexplained(this.calls, model);
  }
}
