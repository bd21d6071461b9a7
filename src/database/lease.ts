/**
 * The time for which this process certainly owns its log. No fence stops what writes nothing: a process that was paused
 * while another took over could answer from its old state. So answers wait until the lease holds. It counts from when the
 * last acknowledged beat was sent; whoever wants to take over counts from when it saw that beat, which is later.
 */
import type { BeatEvents } from "./beat-thread.ts";
import { type BothClocks, msSince } from "./both-clocks.ts";
import type { DatabasePorts } from "./ports.ts";

/** A bit shorter than what others wait for, because clocks differ. */
const ownShare = 0.8;

export class Lease {
  readonly #ports: DatabasePorts;
  readonly #mostMs: number;
  readonly #stopBeats: () => void;
  /** When the last acknowledged beat was sent. */
  #sentAt: BothClocks;
  /** Until when the lease holds, on the monotonic clock and the wall clock: both are read for each answer. */
  #steadyEndMs = -Infinity;
  #wallEndMs = -Infinity;
  readonly #waiting: (() => void)[] = [];
  /** Why the last beat failed, for people; empty if it did not. */
  trouble = "";
  /** Whether a beat has been acknowledged since the claim. */
  hasBeaten = false;
  #lost: { readonly error: unknown } | undefined;
  #whenLost: ((error: unknown) => void) | undefined;

  /**
   * `startBeats` returns what ends them. `shutOut` makes the error for a beat that met another owner. `claimed`: when the claim was sent, which counts
   * like a beat.
   */
  constructor(
    ports: DatabasePorts,
    leaseMs: number,
    startBeats: (events: Omit<BeatEvents, "asked">) => () => void,
    shutOut: (why: "taken over" | "set back") => unknown,
    claimed: BothClocks,
  ) {
    this.#ports = ports;
    this.#sentAt = claimed;
    this.#mostMs = leaseMs * ownShare;
    this.#stopBeats = startBeats({
      proved: (sent) => {
        this.hasBeaten = true;
        this.#proved(sent);
      },
      failing: (trouble) => void (this.trouble = trouble),
      shutOut: (why) => this.lose(shutOut(why)),
      failed: (error) => this.lose(error),
    });
    this.#proved(claimed);
  }

  /** How long ago the last acknowledged beat was sent. */
  get silentMs(): number {
    return msSince(this.#sentAt, this.#ports);
  }

  #isInTime(): boolean {
    return this.#ports.nowMs() < this.#steadyEndMs && this.#ports.wallMs() < this.#wallEndMs;
  }

  /** Whether it holds, and nothing waits for it. */
  get isOurs(): boolean {
    return this.#waiting.length === 0 && this.#isInTime();
  }

  #proved(sent: BothClocks): void {
    if (this.#lost !== undefined) return;
    this.#sentAt = sent;
    this.trouble = "";
    // Read first: if the process is suspended just now, the lease must not begin when it goes on.
    const [steadyNowMs, wallNowMs] = [this.#ports.nowMs(), this.#ports.wallMs()];
    const leftMs = this.#mostMs - this.silentMs;
    this.#steadyEndMs = steadyNowMs + leftMs;
    this.#wallEndMs = wallNowMs + leftMs;
    if (this.#isInTime()) for (const action of this.#waiting.splice(0)) action();
  }

  /** Runs the action while the lease holds: now, when it holds again, or never. */
  whenOurs(action: () => void): void {
    if (this.isOurs) action();
    else if (this.#lost === undefined) this.#waiting.push(action);
  }

  get isLost(): boolean {
    return this.#lost !== undefined;
  }

  /** The lease is over for good. Only the first reason counts. */
  lose(error: unknown): void {
    if (this.#lost !== undefined) return;
    this.#lost = { error };
    this.#steadyEndMs = -Infinity;
    this.#stopBeats();
    this.#whenLost?.(error);
  }

  /** Calls back with the reason when the lease is lost for good, at once if that has happened. */
  whenLost(callback: (error: unknown) => void): void {
    this.#whenLost = callback;
    if (this.#lost !== undefined) callback(this.#lost.error);
  }

  /** Ends the beats of an owner that gives the log up by itself. */
  stop(): void {
    this.#whenLost = undefined;
    this.lose(undefined);
  }
}
