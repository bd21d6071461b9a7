/**
 * Provides the time for a kernel's steps. Timers count all time that has passed, even while the machine was suspended,
 * but the monotonic clock of Linux and macOS stands still then. Only the machine's uptime counts that time. Reading it
 * costs a system call or two, so this is done only when the wall clock and the monotonic clock have come apart. If
 * uptime shows no suspension, somebody has set the wall clock, which does not affect timers.
 */
import type { TimeOfStep } from "../kernel/contract/kernel-input.ts";

export interface MachineTime {
  monotonicMs(): number;
  wallMs(): number;
  /** Returns the uptime, which also advances while the machine is suspended. */
  uptimeMs(): number;
  readonly uptimeGrainMs: number;
  /** A name that no other run of the machine has; undefined if the system provides none. */
  readonly boot?: string | undefined;
}

/** If the clocks come apart by less than this, they were adjusted, and the machine was not suspended. */
const apartMs = 2_000;

export class MachineClock {
  readonly #time: MachineTime;
  #suspendedMs = 0;
  /** The monotonic clock at its last reading. It does not count time in which the machine was suspended. */
  readMs = 0;
  /** How far the wall clock and uptime were ahead of the monotonic clock when they were last compared. */
  #wallLead: number;
  #uptimeLead: number;

  constructor(time: MachineTime) {
    this.#time = time;
    const monotonicMs = time.monotonicMs();
    this.#wallLead = time.wallMs() - monotonicMs;
    this.#uptimeLead = time.uptimeMs() - monotonicMs;
  }

  /** Returns the time for the start of a node, with the facts about the machine's current boot. */
  atStart(): TimeOfStep {
    return { ...this.now(), machine: { boot: this.#time.boot, uptimeMs: Math.floor(this.#time.uptimeMs()) } };
  }

  now(): TimeOfStep {
    const monotonicMs = this.#time.monotonicMs();
    const wallMs = this.#time.wallMs();
    this.readMs = monotonicMs;
    const lead = wallMs - monotonicMs;
    if (Math.abs(lead - this.#wallLead) > apartMs) {
      this.#wallLead = lead;
      this.#countSuspend(monotonicMs);
    }
    return { monotonicMs: monotonicMs + this.#suspendedMs, wallMs };
  }

  #countSuspend(monotonicMs: number): void {
    const uptimeLead = this.#time.uptimeMs() - monotonicMs;
    if (uptimeLead - this.#uptimeLead < apartMs / 2) return;
    // Uptime may be slightly too high, and a timer must not be early.
    const suspendedMs = uptimeLead - this.#uptimeLead - this.#time.uptimeGrainMs;
    this.#suspendedMs += suspendedMs;
    this.#uptimeLead += suspendedMs;
  }
}
