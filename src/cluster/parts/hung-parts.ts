/**
 * A failure detector for children: notices missed heartbeats, and kills hung children so that they are replaced. It
 * counts heartbeats and reads no clock, so a machine that was suspended as a whole loses no process.
 */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { PartChild } from "./part-child.ts";
import { heartbeatMs } from "./part-messages.ts";
import { whatStopped } from "../../system/processes.ts";

/** Both thresholds count missed heartbeats. */
const noteAfter = 4;
const killSuspendedAfter = 8;
/**
 * A child's own watchdog ends a turn that is too long, and names the turn. The child gets this much extra time for
 * that.
 */
const watchdogMarginMs = 5_000;
/** A large heap or a slow disk may block a process for longer than its turns may take. */
const minBusyMs = 30_000;

export interface WatchedChild {
  readonly child: PartChild;
  /** The child's name in notes, such as "part 3". */
  readonly title: string;
  /** Whether the child runs its part. Only then must it send heartbeats, because loading blocks a process for as long as it takes. */
  readonly isOwner: boolean;
  /** Whether another part of this parent reports the hang (node/parts/part-watch.ts). */
  readonly isReported: boolean;
}

export class HungParts {
  readonly #killBusyAfter: number;
  readonly #onNote: (note: Note) => void;

  /** `maxTurnMs` is 0 if turns may take any time. */
  constructor(maxTurnMs: number, onNote: (note: Note) => void) {
    const isDebugged = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].some((text) =>
      text.includes("--inspect"),
    );
    const busyMs = Math.max(maxTurnMs, minBusyMs) + watchdogMarginMs;
    this.#killBusyAfter = maxTurnMs === 0 || isDebugged ? Infinity : busyMs / heartbeatMs;
    this.#onNote = onNote;
  }

  /** Call this for each child, once in each heartbeat interval. Returns whether its `isHung` has changed. */
  check(watched: WatchedChild): boolean {
    const { child, title, isOwner, isReported } = watched;
    const missed = child.missedHeartbeats++;
    const isSuspended = missed >= noteAfter && whatStopped(child.pid) === "signal";
    const isHung = missed >= noteAfter && (isOwner || isSuspended);
    const wasHung = child.isHung;
    const killAfter = isSuspended ? killSuspendedAfter : this.#killBusyAfter;
    if (isHung && !wasHung && !isReported) this.#noteHung(watched, isSuspended, killAfter - missed);
    if (wasHung && missed < noteAfter && !isReported)
      this.#onNote({ level: "info", message: `${title} answers again` });
    child.isHung = isHung;
    if (isHung && missed >= killAfter) {
      const message = `${title} has hung for ${seconds(missed)} s: process ${child.pid} is killed, which loses nothing`;
      this.#onNote({ level: "warn", message });
      child.kill();
    }
    return isHung !== wasHung;
  }

  #noteHung({ child, title }: WatchedChild, isSuspended: boolean, heartbeatsLeft: number): void {
    const cause = isSuspended ? "is suspended by a signal such as SIGSTOP" : "is busy or blocked, as in a long turn";
    const remedy =
      heartbeatsLeft === Infinity
        ? "Kill the process if it does not recover. It starts again, and nothing is lost."
        : `It is replaced in ${seconds(Math.max(heartbeatsLeft, 0))} s, unless it recovers. Nothing is lost.`;
    this.#onNote({ level: "warn", message: `${title} hangs: process ${child.pid} ${cause}`, fields: { remedy } });
  }
}

function seconds(heartbeats: number): number {
  return Math.ceil((heartbeats * heartbeatMs) / 1000);
}
