/**
 * The crash note in a file of the data directory. It names the input or effect that is running, so that the next start
 * knows what has ended the process. A write takes some microseconds, because it goes only to the page cache, which
 * outlives the process. If the file cannot be written, a poison message is identified later, or not at all.
 */
import { closeSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { CrashNote, Ending } from "../../kernel/contract/crash-note.ts";
import { retryWhileHeld } from "../../system/files.ts";
import { type DiskFile, withFile } from "../../log/disk/disk.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";

export const crashNoteName = "maceken.running";

export class CrashNoteFile implements CrashNote {
  readonly #path: string;
  #file: number | undefined;
  #found: { readonly death: Ending | undefined } | undefined;
  #isClosed = false;

  constructor(directory: string) {
    this.#path = join(directory, crashNoteName);
  }

  /** Read lazily, because the previous process may still be running when this object is made. */
  get found(): Ending | undefined {
    this.#found ??= { death: takeNote(this.#path) };
    return this.#found.death;
  }

  write(running: Ending | undefined): void {
    if (this.#isClosed) return;
    // The file is not truncated. Readers use only its first line, and ignore the rest of a longer, earlier text.
    const text = running === undefined ? "\n" : `${JSON.stringify(running)}\n`;
    try {
      this.#file ??= retryWhileHeld(() => openSync(this.#path, "w", 0o600));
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

/**
 * Removes the remains of earlier notes, which name keys, from behind the first line. Returns whether that line names an input.
 * Errors: those of a disk.
 */
export function trimCrashNote(directory: string): boolean {
  const disk = new NodeDisk();
  const path = join(directory, crashNoteName);
  const trim = (file: DiskFile): boolean => {
    const bytes = Buffer.alloc(disk.size(file));
    disk.read(file, 0, bytes);
    const length = bytes.indexOf("\n") + 1;
    disk.truncate(file, length);
    return length > 1;
  };
  return withLogErrors(() => disk.kind(path) !== null && withFile(disk, path, "write", trim));
}

/** Reads and removes the note of the previous process, because this process may never overwrite it. */
function takeNote(path: string): Ending | undefined {
  try {
    const [line = ""] = retryWhileHeld(() => readFileSync(path, "utf8")).split("\n", 1);
    retryWhileHeld(() => rmSync(path));
    return line === "" ? undefined : (JSON.parse(line) as Ending);
  } catch {
    return undefined;
  }
}
