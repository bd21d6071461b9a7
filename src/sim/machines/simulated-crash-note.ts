/** The crash note of a simulated node, which outlives its processes. Only the latest of them writes it. */
import type { CrashNote, Ending } from "../../kernel/contract/crash-note.ts";

export class SimulatedCrashNote {
  #running: Ending | undefined;
  #latest: CrashNote | undefined;

  /** For a process. It finds what was written when it first looks, and is the latest from then on. */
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
