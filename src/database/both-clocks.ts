/**
 * The two clocks by which a lease is measured, in ms. Both are needed, because on some systems the monotonic clock
 * stands still while the machine is suspended.
 */
import type { DatabasePorts } from "./ports.ts";

export interface BothClocks {
  readonly steadyMs: number;
  readonly wallMs: number;
}

export const longAgo: BothClocks = { steadyMs: -Infinity, wallMs: -Infinity };

/** Returns the elapsed time by whichever clock has advanced more. */
export function msSince({ steadyMs, wallMs }: BothClocks, ports: DatabasePorts): number {
  const now = readBoth(ports);
  return Math.max(now.steadyMs - steadyMs, now.wallMs - wallMs);
}

export function readBoth(ports: DatabasePorts): BothClocks {
  return { steadyMs: ports.sharedMs(), wallMs: ports.wallMs() };
}
