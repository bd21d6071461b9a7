/**
 * Limits notes that could come in floods, so that nobody can fill the log by connecting again and again. The first is
 * printed at once, then at most one in each pause, with the number left out. The last note of a flood is printed too,
 * at the end of its pause. While the flood lasts, the pauses double, up to a limit. No invariant depends on it.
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
  let lengthMs = intervalMs;
  let leftOut = 0;
  let last: Note | undefined;
  const pause = (): void => {
    isPause = true;
    later(end, lengthMs);
  };
  const end = (): void => {
    isPause = false;
    const note = last;
    if (note === undefined) {
      lengthMs = intervalMs;
      return;
    }
    onNote(
      leftOut === 1
        ? note
        : {
            ...note,
            message: `${note.message} (and ${leftOut - 1} more such ${leftOut === 2 ? "note" : "notes"} in ${Math.round(lengthMs / 100) / 10} s)`,
          },
    );
    last = undefined;
    leftOut = 0;
    lengthMs = Math.min(lengthMs * 2, maxIntervalMs);
    pause();
  };
  return (note) => {
    if (isPause) {
      leftOut++;
      last = note;
      return;
    }
    onNote(note);
    pause();
  };
}
