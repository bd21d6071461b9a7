/**
 * Calculates how long a node was away, from what it has stored about the machine's clocks. The result is never too long
 * if there is any way to know. The wall clock may have been wrong when the node last ran, or may be wrong now. The
 * machine's uptime is right, but says nothing across a restart of the machine. Reads no clock and writes nothing.
 */

import type { MachineRun } from "../contract/kernel-input.ts";
import type { Jump, StoredClock } from "../../turn/state/node-state.ts";

/** The node time in the last record, and how far the wall clock was ahead of it. */
export interface RecordedTime {
  readonly now: number;
  readonly skew: number;
}

/** While node time is ahead of the machine's clock, it is slewed: it skips one in this many milliseconds. */
const slowedBy = 20;
/**
 * If the wall clock and uptime differ by more than this, the wall clock was set: they do not drift apart so far on
 * their own.
 */
const apartMs = 10_000;
/** Uptime may be too high by this much. */
const uptimeGrainMs = 20;
const maxJumps = 16;

/** How much of its lead node time has lost, this long after the lead began. */
export function lostAfter(elapsedMs: number, aheadMs: number): number {
  return aheadMs === 0 ? 0 : Math.min(aheadMs, Math.floor(elapsedMs / slowedBy));
}

/** How long the clock had been running when node time had advanced by this much. */
function elapsedFor(gainedMs: number, aheadMs: number): number {
  const slowed = Math.floor((gainedMs * slowedBy) / (slowedBy - 1));
  return slowed - gainedMs < aheadMs ? slowed : gainedMs + aheadMs;
}

export interface Away {
  readonly ms: number;
  /** At least this much time has certainly passed. Infinity if the machine was not restarted: then `ms` is certain. */
  readonly certainMs: number;
  /** The machine was not restarted, but its wall clock was set in the meantime. */
  readonly wasSet: boolean;
  /** How far node time was ahead of the machine's clock when it was last recorded. */
  readonly aheadMs: number;
}

export function awayFor(
  wallMs: number,
  recorded: RecordedTime,
  stored: StoredClock | undefined,
  machine: MachineRun | undefined,
): Away {
  const byWallMs = wallMs - recorded.now - recorded.skew;
  const ranMs = stored === undefined ? 0 : elapsedFor(recorded.now - stored.now, stored.aheadMs);
  const aheadMs = stored === undefined ? 0 : stored.aheadMs - lostAfter(ranMs, stored.aheadMs);
  const isSameRun = stored !== undefined && machine?.boot === stored.boot;
  if (isSameRun) {
    const byUptimeMs = machine.uptimeMs - stored.uptimeMs - ranMs;
    // If this does not hold, the uptime is that of a container that was restarted.
    if (byUptimeMs > -uptimeGrainMs) {
      // The wall clock is more precise, and counts the time of a suspended machine to the millisecond.
      const isWallRight = byWallMs < byUptimeMs + uptimeGrainMs && byWallMs > byUptimeMs - apartMs;
      const ms = Math.max(0, isWallRight ? byWallMs : byUptimeMs - uptimeGrainMs);
      return { ms, certainMs: Infinity, wasSet: !isWallRight, aheadMs };
    }
  }
  const certainMs = stored === undefined || machine?.boot === undefined || isSameRun ? 0 : machine.uptimeMs;
  // The wall clock may have been wrong then and be right now, or the other way round. In that case one of these values
  // is impossible, or the longer one, so take the shortest that is possible.
  const possible = [byWallMs, wallMs - recorded.now + aheadMs].filter((ms) => ms >= certainMs);
  return { ms: possible.length === 0 ? certainMs : Math.min(...possible), certainMs, wasSet: false, aheadMs };
}

/**
 * Adds a *jump*: at `now`, node time went forward by `ms`, although perhaps no real time had passed. `certainlyBefore`
 * ignores those that are too old to matter.
 */
export function withJump(jumps: readonly Jump[], now: number, ms: number): readonly Jump[] {
  if (ms <= 0) return jumps;
  const more: Jump[] = [...jumps, [now, ms]];
  if (more.length <= maxJumps) return more;
  // Merge the two oldest, as if the first had happened together with the second. Older times then only seem more
  // recent.
  const [[, first], [at, second], ...others] = more as [Jump, Jump, ...Jump[]];
  return [[at, first + second], ...others];
}

/** A node time that was certainly at least `ms` ago. */
export function certainlyBefore(now: number, ms: number, jumps: readonly Jump[]): number {
  let then = now - ms;
  for (const [at, jumpedMs] of jumps.toReversed()) if (at > then) then -= jumpedMs;
  return then;
}
