/**
 * The crash note of a node whose log is in PostgreSQL: beside the names of its files, because the next process may be on
 * another machine. The thread of the beats writes it, and this one waits for it, for a millisecond or so.
 */
import type { CrashNote, Ending } from "../kernel/contract/crash-note.ts";
import type { BeatThread } from "./beat-thread.ts";
import type { FileIds } from "./commit-plan.ts";

/** It has no content: what it says is in the place of the id. Earlier versions see an empty file. */
export const runningName = "maceken.running";

export class RunningNote implements CrashNote {
  readonly isSlow = true;
  readonly found: Ending | undefined;
  readonly #beats: BeatThread;

  constructor(beats: BeatThread, files: FileIds) {
    this.#beats = beats;
    this.found = readNote(files.get(runningName));
    // The present process may write nothing more.
    if (this.found !== undefined) this.write(undefined);
  }

  prepare(): Promise<void> {
    return this.#beats.prepareToKeep();
  }

  write(running: Ending | undefined): void {
    if (running === undefined) this.#beats.keep("", false);
    else this.#beats.keep(JSON.stringify(running), true);
  }
}

function readNote(text = ""): Ending | undefined {
  return text === "" ? undefined : (JSON.parse(text) as Ending);
}
