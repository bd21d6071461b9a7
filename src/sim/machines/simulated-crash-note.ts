/**
 * The crash note of a simulated node. In it a process writes down what it is running, so that the next process knows
 * what may have killed it. The note outlives the processes, and only the latest of them writes it.
 */
import type { CrashNote, Ending } from "../../kernel/contract/crash-note.ts";

export class SimulatedCrashNote {
  #running: Ending | undefined;
  #latest: CrashNote | undefined;

  /** Opens the note for one process. Its first access finds what earlier processes wrote, and makes it the latest process. */
  open(): CrashNote {
    let found: { readonly death: Ending | undefined } | undefined;
    const take = (): Ending | undefined => {
      const death = this.#running;
      this.#running = undefined;
      this.#latest = note;
      found = { death };
      return death;
    };
    const note: CrashNote = {
      get found() {
        return found === undefined ? take() : found.death;
      },
      write: (running) => {
        if (this.#latest === note) this.#running = running;
      },
    };
    return note;
  }
}
