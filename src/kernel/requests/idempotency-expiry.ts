/** Lets idempotency keys and sessions expire, in system turns of a limited size. */
import { expireOnDisk, oldestOnDiskAt } from "../../turn/sorted/idempotency-counts.ts";
import { expireKeys, oldestKeyAt } from "../../turn/state/request-keys.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import type { KernelContext } from "../context/kernel-context.ts";

const intervalMs = 60_000;
const expiredPerTurn = 10_000;

export class IdempotencyExpiry {
  readonly #ports: KernelContext;
  #nextAt = 0;
  /** Nothing expires before this node time, so an idle node need not wake up every minute. */
  #firstExpiryAt = 0;

  constructor(ports: KernelContext) {
    this.#ports = ports;
  }

  /** When `advance` has to be called, in node time. An idle node without keys or sessions needs no alarm. */
  get dueAt(): number {
    const { state } = this.#ports;
    const hasEntries = state.keys.size + state.sessions.size > 0 || oldestOnDiskAt(state) < Infinity;
    return hasEntries ? Math.max(this.#nextAt, this.#firstExpiryAt) : Infinity;
  }

  advance(): void {
    const { clock } = this.#ports;
    if (clock.now < this.#nextAt) return;
    const { state, limits, queue } = this.#ports;
    this.#nextAt = clock.now + intervalMs;
    const dueUpTo = clock.certainlyBefore(limits.idempotencyKeepMs);
    const oldestAt = Math.min(oldestKeyAt(state, dueUpTo), oldestOnDiskAt(state));
    this.#firstExpiryAt = Math.min(oldestAt, clock.now) + limits.idempotencyKeepMs;
    if (oldestAt <= dueUpTo) queue.addSystem(this.turn());
  }

  /** The turn that removes a batch of what has expired by now. */
  turn(): SystemInput {
    const { state, limits, clock } = this.#ports;
    const keepMs = limits.idempotencyKeepMs;
    const before = clock.certainlyBefore(keepMs);
    const run = (): void => {
      expireOnDisk(state, before, clock.now);
      const gone = expireKeys(state, before + keepMs, keepMs, expiredPerTurn);
      // More keys may have expired: after a start, the keys of a whole day may be due.
      if (gone === expiredPerTurn) this.#nextAt = clock.now;
    };
    return { kind: "system", what: "keys expire", run };
  }
}
