/**
 * Rate-limits notes that could come in floods, so that nobody can fill the log by connecting again and again. The first note is
 * printed at once. After that, the last note of each interval is printed at its end, with the number that were left out. While the
 * flood lasts, the intervals double up to a limit (exponential backoff). No invariant depends on this file.
 */
import { setTimeout } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";

export interface RareNotesOptions {
  /** Default 10 s. */
  readonly intervalMs?: number;
  /** Default: `intervalMs`. */
  readonly maxIntervalMs?: number;
  /** Runs `action` after `afterMs`. Default: a timer that does not keep the process alive. */
  readonly later?: (action: () => void, afterMs: number) => unknown;
}

export function rareNotes(onNote: (note: Note) => void, options: RareNotesOptions = {}): (note: Note) => void {
  const {
    intervalMs = 10_000,
    maxIntervalMs = intervalMs,
    later = (action, afterMs) => setTimeout(action, afterMs).unref(),
  } = options;
  let isPause = false;
  let leftOut = 0;
  let last: Note | undefined;

  const printAndPause = (note: Note, lengthMs: number): void => {
    onNote(note);
    isPause = true;
    later(() => endPause(lengthMs), lengthMs);
  };
  const endPause = (lengthMs: number): void => {
    isPause = false;
    if (last === undefined) return;
    const others = ` (and ${leftOut - 1} more such ${leftOut === 2 ? "note" : "notes"} in ${Math.round(lengthMs / 100) / 10} s)`;
    const note = leftOut === 1 ? last : { ...last, message: last.message + others };
    last = undefined;
    leftOut = 0;
    printAndPause(note, Math.min(lengthMs * 2, maxIntervalMs));
  };
  return (note) => {
    if (!isPause) return printAndPause(note, intervalMs);
    leftOut++;
    last = note;
  };
}
