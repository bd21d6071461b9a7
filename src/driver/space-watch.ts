/**
 * Polls for disk space. While the log cannot grow, requests are refused (backpressure, in driver.ts). This file makes
 * the log retry periodically, and notifies the operator when the shortage begins and when it ends. If other programs
 * can take the space that the log counts on, polling continues even without a shortage.
 */
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { TurnLog } from "../log/writing/turn-log.ts";
import type { Scheduled, Scheduler } from "./ports.ts";

/** The poll interval is long, because on a full disk each try may write a whole segment of zeros. */
const pollMs = 1_000;

export class SpaceWatch {
  readonly #scheduler: Scheduler;
  readonly #onNote: (note: Note) => void;
  #timer: Scheduled | undefined;
  #log: TurnLog | null = null;

  constructor(scheduler: Scheduler, onNote: (note: Note) => void) {
    this.#scheduler = scheduler;
    this.#onNote = onNote;
  }

  /** Set this as soon as the log is open, because it may be out of space from the start. */
  set log(log: TurnLog) {
    this.#log = log;
    if (!log.reserved) this.reserved(false);
    else if (log.mayLoseRoom) this.#schedulePoll();
  }

  /** Called when the log has lost or regained the room to grow. */
  reserved(reserved: boolean): void {
    const log = this.#log;
    if (log === null) return;
    this.#scheduler.cancel(this.#timer);
    if (!reserved || log.mayLoseRoom) this.#schedulePoll();
    this.#onNote(
      reserved
        ? { level: "info", message: "the log can grow again; requests are accepted" }
        : {
            level: "warn",
            code: "MK_HELD_BACK",
            message: `${log.unavailableReason} (${log.reserveErrorCode}); requests are refused (503) until that changes`,
          },
    );
  }

  #schedulePoll(): void {
    this.#timer = this.#scheduler.after(pollMs, () => {
      // Set the next timer first: if there is room at once, `reserved` cancels it.
      this.#schedulePoll();
      this.#log?.tryReserve();
    });
  }

  stop(): void {
    this.#log = null;
    this.#scheduler.cancel(this.#timer);
  }
}
