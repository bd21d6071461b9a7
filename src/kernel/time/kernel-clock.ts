/**
 * The node's own time: milliseconds since 1970, which never go back as long as the node exists. Timers, idempotency
 * keys and `this.turn.now()` go by it. While the process runs, the monotonic clock advances it. After a stop, it
 * advances by the time that has passed according to the machine's clocks (time-away.ts). When the wall clock is set,
 * node time follows: forward at once, in a turn that gives timers the time they had left (clock-keeper.ts); back by
 * running slower (slewing), since it never goes back. Reads no clock itself.
 */
import type { MachineRun, TimeOfStep } from "../contract/kernel-input.ts";
import type { Jump, StoredClock } from "../../turn/state/node-state.ts";
import { awayFor, certainlyBefore, lostAfter, withJump, type RecordedTime } from "./time-away.ts";

/** The recorded and stored times from which a restarted node continues. */
export interface ClockMemory extends RecordedTime {
  readonly stored: StoredClock | undefined;
}

/** How far timers have to be moved, so that each has the time left that it should have. */
export interface TimerShift {
  readonly ms: number;
  /** The shift for timers that existed when the node started. */
  readonly olderMs: number;
}

/** Smaller differences between the wall clock and node time are ignored. */
const toleratedMs = 2_000;
/** Node time follows a wall clock that was set once nobody has set it again for this long. */
const settledMs = 10_000;
/** If node time is further ahead than this, it stays ahead, because slewing would take too long. */
const maxSlewMs = 24 * 3_600_000;
/**
 * A machine without a good hardware clock gets the correct time within this period after its start. If the clock is set
 * forward in that period, it was behind from the start on.
 */
const clockSyncWindowMs = 10 * 60_000;
/**
 * Such a machine usually gets the correct time within this period. Until then, a timer waits if only the wall clock
 * says that it is due.
 */
const doubtedMs = 2 * 60_000;

export class KernelClock {
  now = 0;
  /**
   * How far the wall clock was ahead of `now` at the last step. It is recorded, so that a restart knows how long the
   * node was down.
   */
  skew = 0;
  #monotonicMs = 0;
  #wallMs = 0;
  /**
   * When the monotonic clock showed `#since`, node time was `#base`, and it was `#aheadMs` ahead of the machine's
   * clock.
   */
  #base = 0;
  #since = 0;
  #aheadMs = 0;
  /**
   * How far the wall clock is ahead of the monotonic one: `#agreedLead` is the value that node time goes by, `#lead`
   * the actual one. `#leadSince` is the monotonic time of the last step at which `#lead` was still different.
   */
  #agreedLead = 0;
  #lead = 0;
  #leadSince = 0;
  /** This node has seen that the machine's clock was set since the machine was started. */
  #wasSet = false;
  /** In the machine's previous run its clock was wrong at first, so it may be wrong now. */
  #isDoubted = false;
  /** The forward jumps of node time during which perhaps no real time has passed. */
  #jumps: readonly Jump[] = [];
  #machine: MachineRun | undefined;
  #startedAt = 0;
  /** How long the node was assumed to be away, according to a wall clock that may still be set. */
  #away: { readonly memory: ClockMemory; readonly wallMs: number; readonly lead: number; ms: number } | undefined;

  /** Returns how far timers have to be moved. */
  begin(time: TimeOfStep, memory?: ClockMemory): TimerShift {
    const { monotonicMs, machine } = time;
    const wallMs = Math.floor(time.wallMs);
    this.#machine = machine;
    this.#monotonicMs = this.#startedAt = this.#since = this.#leadSince = monotonicMs;
    this.#lead = time.wallMs - monotonicMs;
    this.#base = wallMs;
    let waitMs = 0;
    let caughtUpMs = 0;
    if (memory !== undefined) {
      const { stored } = memory;
      const { ms, certainMs, wasSet, aheadMs } = awayFor(wallMs, memory, stored, machine);
      const isSameRun = certainMs === Infinity;
      this.#wasSet = wasSet || (isSameRun && stored!.wasSet);
      this.#isDoubted = !isSameRun && stored?.wasSet === true && this.#uptimeMs < doubtedMs;
      if (this.#isDoubted) waitMs = ms - certainMs;
      if (!isSameRun) this.#away = { memory, wallMs, lead: this.#lead, ms: ms - waitMs };
      // While the node was away, the machine's clock has caught up with node time by this much.
      caughtUpMs = Math.min(ms, aheadMs);
      this.#base = memory.now + ms - caughtUpMs;
      this.#aheadMs = aheadMs - caughtUpMs;
      this.#jumps = stored?.jumps ?? [];
      if (machine?.boot !== undefined) this.#jumps = withJump(this.#jumps, this.#base, ms - certainMs);
    }
    this.#agreedLead = this.#base - this.#aheadMs - monotonicMs;
    this.now = this.#base;
    this.advance(time);
    return { ms: 0, olderMs: waitMs - caughtUpMs };
  }

  advance({ monotonicMs, wallMs }: TimeOfStep): void {
    const before = this.#monotonicMs;
    this.#monotonicMs = monotonicMs;
    this.#wallMs = wallMs;
    const elapsedMs = Math.floor(monotonicMs - this.#since);
    const now = this.#base + elapsedMs - lostAfter(elapsedMs, this.#aheadMs);
    if (now > this.now) this.now = now;
    this.skew = Math.floor(wallMs) - this.now;
    const lead = wallMs - monotonicMs;
    if (Math.abs(lead - this.#lead) <= toleratedMs) return;
    this.#lead = lead;
    // If the node was idle, the clock may have been set at any time since the previous step, most likely long ago.
    this.#leadSince = before;
    this.#wasSet = true;
  }

  /** Whole ms since the process began. Setting the machine's clock does not change them. */
  get processMs(): number {
    return Math.floor(this.#monotonicMs - this.#startedAt);
  }

  /** Like `processMs`, for a time between two steps. */
  processMsAt({ monotonicMs }: TimeOfStep): number {
    return Math.floor(monotonicMs - this.#startedAt);
  }

  /** How far the wall clock is ahead of the value that node time goes by; 0 if the difference is tolerated. */
  get offMs(): number {
    const ms = Math.round(this.#lead - this.#agreedLead);
    return Math.abs(ms) > toleratedMs ? ms : 0;
  }

  /**
   * Whether node time should follow the wall clock now, because it was set and has been left alone since. A wall clock
   * that was behind when the machine was started, and has not been set since, may still be wrong, so node time does not
   * follow it. Also true when a clock in doubt has turned out to be right, so that the timers that waited for it can be
   * moved.
   */
  get isToBeSet(): boolean {
    const { offMs } = this;
    if (this.#machine === undefined) return false;
    if (offMs === 0) return this.#isDoubted && this.#uptimeMs >= doubtedMs;
    return this.#monotonicMs - this.#leadSince >= settledMs && (offMs > 0 || this.#wasSet);
  }

  /**
   * Makes node time follow the wall clock. Call it inside a turn that moves timers by the returned amounts and keeps
   * `stored`.
   */
  set(): TimerShift {
    const behindMs = Math.floor(this.#wallMs) - this.now;
    const ms = Math.max(0, behindMs);
    this.now = this.#base = this.now + ms;
    this.skew -= ms;
    this.#since = this.#monotonicMs;
    this.#aheadMs = behindMs < 0 && -behindMs <= maxSlewMs ? -behindMs : 0;
    this.#agreedLead = this.#lead;
    this.#isDoubted = false;
    this.#jumps = withJump(this.#jumps, this.now, ms);
    return { ms, olderMs: ms - this.#missedMs() };
  }

  /** How much longer the node was away than it assumed when it started. */
  #missedMs(): number {
    const away = this.#away;
    if (away === undefined) return 0;
    const { memory, wallMs, lead } = away;
    const { ms } = awayFor(Math.floor(wallMs + this.#lead - lead), memory, memory.stored, this.#machine);
    const missedMs = ms - away.ms;
    // Time is only added if the clock was right at the end of the machine's previous run, and was corrected soon after
    // the machine's start. If the assumed time was too long, the difference is always taken back.
    if (missedMs > 0 && (memory.stored?.wasSet !== true || this.#uptimeMs > clockSyncWindowMs)) return 0;
    away.ms = ms;
    return missedMs;
  }

  get #uptimeMs(): number {
    return (this.#machine?.uptimeMs ?? Infinity) + this.#monotonicMs - this.#startedAt;
  }

  /** How far node time is ahead of the machine's clock. It loses this lead by running slower. */
  get aheadMs(): number {
    return this.#aheadMs - lostAfter(Math.floor(this.#monotonicMs - this.#since), this.#aheadMs);
  }

  /** The facts that the next start needs; undefined if the machine gives no information about its own run. */
  get stored(): StoredClock | undefined {
    if (this.#machine === undefined) return undefined;
    const { now, aheadMs } = this;
    const { boot = "" } = this.#machine;
    return { boot, uptimeMs: Math.floor(this.#uptimeMs), now, aheadMs, wasSet: this.#wasSet, jumps: this.#jumps };
  }

  /** A node time that was certainly at least this long ago. */
  certainlyBefore(ms: number): number {
    return certainlyBefore(this.now, ms, this.#jumps);
  }
}
