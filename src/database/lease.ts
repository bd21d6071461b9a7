/**
 * The lease: the time for which this process certainly owns its log. Fencing only stops writes, so a process that was
 * paused while another took over could answer reads from its old state. Answers therefore wait until the lease is
 * valid. The owner counts from when it sent its last acknowledged heartbeat. A standby counts from when it saw that
 * heartbeat, which is later.
 */
import type { HeartbeatEvents } from "./heartbeat-thread.ts";
import { type BothClocks, msSince, type DatabasePorts } from "./ports.ts";

/** The owner's lease is a little shorter than the time that others wait, because clocks drift. */
const ownShare = 0.8;

export class Lease {
  readonly #ports: DatabasePorts;
  readonly #maxMs: number;
  readonly #stopHeartbeats: () => void;
  /** When the last acknowledged heartbeat was sent. */
  #sentAt: BothClocks;
  /** When the lease expires, on the monotonic clock and on the wall clock. Both are read for each answer. */
  #steadyEndMs = -Infinity;
  #wallEndMs = -Infinity;
  readonly #waiting: (() => void)[] = [];
  /** Why the last heartbeat failed, for the operator; empty if it did not. */
  trouble = "";
  /** Whether a heartbeat has been acknowledged since the claim. */
  hasHeartbeat = false;
  #lost: { readonly error: unknown } | undefined;
  #whenLost: ((error: unknown) => void) | undefined;

  /**
   * `startHeartbeats` returns the function that ends the heartbeats. `shutOut` makes the error for a heartbeat that met
   * another owner: a later one ("taken over"), or an earlier one because the database has lost commits ("set back").
   * `claimed` is when the claim was sent, which counts as a heartbeat.
   */
  constructor(
    ports: DatabasePorts,
    leaseMs: number,
    startHeartbeats: (events: Omit<HeartbeatEvents, "asked">) => () => void,
    shutOut: (why: "taken over" | "set back") => unknown,
    claimed: BothClocks,
  ) {
    this.#ports = ports;
    this.#sentAt = claimed;
    this.#maxMs = leaseMs * ownShare;
    this.#stopHeartbeats = startHeartbeats({
      acknowledged: (sent) => {
        this.hasHeartbeat = true;
        this.#renew(sent);
      },
      failing: (trouble) => {
        this.trouble = trouble;
      },
      shutOut: (why) => this.lose(shutOut(why)),
      failed: (error) => this.lose(error),
    });
    this.#renew(claimed);
  }

  /** How long ago the last acknowledged heartbeat was sent. */
  get silentMs(): number {
    return msSince(this.#sentAt, this.#ports);
  }

  #isInTime(): boolean {
    return this.#ports.nowMs() < this.#steadyEndMs && this.#ports.wallMs() < this.#wallEndMs;
  }

  /** Whether the lease is valid, and no action is waiting for it. */
  get isOurs(): boolean {
    return this.#waiting.length === 0 && this.#isInTime();
  }

  #renew(sent: BothClocks): void {
    if (this.#lost !== undefined) return;
    this.#sentAt = sent;
    this.trouble = "";
    // The clocks are read first, so that a suspension at this point cannot extend the lease.
    const steadyNowMs = this.#ports.nowMs();
    const wallNowMs = this.#ports.wallMs();
    const leftMs = this.#maxMs - this.silentMs;
    this.#steadyEndMs = steadyNowMs + leftMs;
    this.#wallEndMs = wallNowMs + leftMs;
    if (this.#isInTime()) for (const action of this.#waiting.splice(0)) action();
  }

  /** Runs the action while the lease is valid: now, after its renewal, or never. */
  whenOurs(action: () => void): void {
    if (this.isOurs) action();
    else if (this.#lost === undefined) this.#waiting.push(action);
  }

  get isLost(): boolean {
    return this.#lost !== undefined;
  }

  /** Ends the lease for good. Only the first reason counts. */
  lose(error: unknown): void {
    if (this.#lost !== undefined) return;
    this.#lost = { error };
    this.#steadyEndMs = -Infinity;
    this.#stopHeartbeats();
    this.#whenLost?.(error);
  }

  /** Calls back with the reason when the lease is lost for good, at once if that has happened. */
  whenLost(callback: (error: unknown) => void): void {
    this.#whenLost = callback;
    if (this.#lost !== undefined) callback(this.#lost.error);
  }

  /** Ends the heartbeats of an owner that gives the log up voluntarily. */
  stop(): void {
    this.#whenLost = undefined;
    this.lose(undefined);
  }
}
