/**
 * Notices when one of some files changes, appears or disappears. Looks at them several times a second, because the
 * notifications of operating systems do not reach into containers and across networks.
 */
import { type Stats, unwatchFile, watchFile } from "node:fs";

const lookMs = 200;
/** Several files that are saved together are one change. */
const settleMs = 50;

export class FileWatch {
  readonly #changed: () => void;
  #files: ReadonlySet<string> = new Set();
  #timer: NodeJS.Timeout | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Replaces the files that are watched. Changes that were noticed before are not reported any more. */
  watch(files: ReadonlySet<string>): void {
    clearTimeout(this.#timer);
    for (const file of this.#files) if (!files.has(file)) unwatchFile(file, this.#look);
    for (const file of files) if (!this.#files.has(file)) watchFile(file, { interval: lookMs }, this.#look);
    this.#files = files;
  }

  readonly #look = (now: Stats, before: Stats): void => {
    // The first look at a file that does not exist is reported, too.
    if (now.mtimeMs === before.mtimeMs && now.size === before.size) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#changed, settleMs);
  };
}
