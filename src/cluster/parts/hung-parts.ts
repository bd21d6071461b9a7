/**
 * A failure detector for children: notices missed heartbeats, and kills hung children so that they are replaced. It
 * counts heartbeats and reads no clock, so a machine that was suspended as a whole loses no process.
 */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { PartChild } from "./part-child.ts";
import { heartbeatMs } from "./part-messages.ts";
import type { PartSlot } from "./part-slot.ts";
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

const isDebugged = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].some((text) => text.includes("--inspect"));

/** Call this once in each heartbeat interval. Returns whether any `isHung` has changed. `maxTurnMs` is 0 if turns may take any time. */
export function checkHeartbeats(slots: readonly PartSlot[], maxTurnMs: number, onNote: (note: Note) => void): boolean {
  const busyMs = Math.max(maxTurnMs, minBusyMs) + watchdogMarginMs;
  const killBusyAfter = maxTurnMs === 0 || isDebugged ? Infinity : busyMs / heartbeatMs;
  const answering = slots.filter(({ run }) => run?.state === "owning" && run.child.missedHeartbeats <= 1);
  let hasChanged = false;
  for (const { run, title } of slots) {
    if (run === undefined) continue;
    const { child } = run;
    // Only an owner must send heartbeats, because loading blocks a process for as long as it takes.
    const isOwner = run.state === "owning";
    // Another part of this parent reports the hang of an owner (node/parts/part-watch.ts).
    const isReported = isOwner && answering.some((other) => other.run !== run);
    const missed = child.missedHeartbeats++;
    const isSuspended = missed >= noteAfter && whatStopped(child.pid) === "signal";
    const isHung = missed >= noteAfter && (isOwner || isSuspended);
    const killAfter = isSuspended ? killSuspendedAfter : killBusyAfter;
    if (isHung && !child.isHung && !isReported) onNote(hungNote(title, child, isSuspended, killAfter - missed));
    if (child.isHung && missed < noteAfter && !isReported) onNote({ level: "info", message: `${title} answers again` });
    hasChanged ||= isHung !== child.isHung;
    child.isHung = isHung;
    if (isHung && missed >= killAfter) {
      const message = `${title} has hung for ${seconds(missed)} s: process ${child.pid} is killed, which loses nothing`;
      onNote({ level: "warn", message });
      child.kill();
    }
  }
  return hasChanged;
}

function hungNote(title: string, { pid }: PartChild, isSuspended: boolean, heartbeatsLeft: number): Note {
  const cause = isSuspended ? "is suspended by a signal such as SIGSTOP" : "is busy or blocked, as in a long turn";
  const remedy =
    heartbeatsLeft === Infinity
      ? "Kill the process if it does not recover. It starts again, and nothing is lost."
      : `It is replaced in ${seconds(Math.max(heartbeatsLeft, 0))} s, unless it recovers. Nothing is lost.`;
  return { level: "warn", message: `${title} hangs: process ${pid} ${cause}`, fields: { remedy } };
}

function seconds(heartbeats: number): number {
  return Math.ceil((heartbeats * heartbeatMs) / 1000);
}
