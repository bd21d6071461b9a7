/** What the two sides of a granted rate share. Their times are ms since the start of the process. */
import type { RateMessage } from "../contract/kernel-input.ts";

export interface RatePorts {
  now(): number;
  wallMs(): number;
  /** The message is lost if that connection has closed. */
  send(connection: number, kind: RateMessage["kind"], ms?: number): void;
  /** Stores the present state of the rate, and runs the action when that is durable. */
  store(whenDurable?: () => void): void;
  /** Has the effect's queue filled again. */
  changed(): void;
}

export const minAllowanceMs = 1_000;
const maxAllowanceMs = 60_000;

/** How long to allow for messages and syncs that took `lastMs` the last time. A fixed time would stop an effect on a slower disk. */
export function allowanceMs(lastMs: number): number {
  return Math.min(Math.max(2 * lastMs, minAllowanceMs), maxAllowanceMs);
}
