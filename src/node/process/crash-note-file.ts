/**
 * The crash note in a file of the data directory. A write takes some microseconds, because it ends in the page cache, which
 * outlives the process. If it cannot be written, what ends the process is only found later, or not at all.
 */
import { closeSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { CrashNote, Ending } from "../../kernel/contract/crash-note.ts";

export const crashNoteName = "maceken.running";

export class CrashNoteFile implements CrashNote {
  readonly #path: string;
  #file: number | undefined;
  #found: { readonly death: Ending | undefined } | undefined;
  #isClosed = false;

  constructor(directory: string) {
    this.#path = join(directory, crashNoteName);
  }

  /** Read when it is first asked for: the process before may live until then. */
  get found(): Ending | undefined {
    this.#found ??= { death: takeNote(this.#path) };
    return this.#found.death;
  }

  write(running: Ending | undefined): void {
    if (this.#isClosed) return;
    // A shorter text leaves the end of a longer one behind, after its own line.
    const text = running === undefined ? "\n" : `${JSON.stringify(running)}\n`;
    try {
      this.#file ??= openSync(this.#path, "w", 0o600);
      writeSync(this.#file, text, 0);
    } catch {
      this.close();
    }
  }

  close(): void {
    this.#isClosed = true;
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }
}

/** Reads what the last process has written, and removes it: the present one may write nothing. */
function takeNote(path: string): Ending | undefined {
  try {
    const [line = ""] = readFileSync(path, "utf8").split("\n", 1);
    rmSync(path);
    return line === "" ? undefined : (JSON.parse(line) as Ending);
  } catch {
    return undefined;
  }
}
