/**
 * A disk that keeps sorted files open, so that a command can still read them after the node has replaced them. A file exists
 * from before the record that lists it, so pin the files right before and after reading the log.
 */
import { DiskError, type DiskFile, pathIn } from "./disk.ts";
import { NodeDisk } from "./disk-node.ts";
import { isSortedFile, sortedName } from "./file-names.ts";
import { withLogErrors } from "./log-error.ts";

export class PinningDisk extends NodeDisk {
  readonly #directories = new Set<string>();
  readonly #pinned = new Map<string, DiskFile>();

  /** Pins the sorted files of the directory, and the new ones in the directories of earlier calls. Errors: MK_LOG_READ_FAILED. */
  pin(directory: string): void {
    this.#directories.add(directory);
    for (const each of this.#directories)
      for (const name of unlessGone(() => this.list(each)) ?? []) {
        const path = pathIn(each, name);
        if (!isSortedFile(name) || this.#pinned.has(path)) continue;
        const file = unlessGone(() => super.open(path, "read"));
        if (file !== undefined) this.#pinned.set(path, file);
      }
  }

  /** The size of a pinned file; undefined if it is not pinned. */
  pinnedBytes(directory: string, number: number): number | undefined {
    const file = this.#pinned.get(pathIn(directory, sortedName(number)));
    return file && withLogErrors(() => this.size(file));
  }

  override open(path: string, mode: "read" | "write"): DiskFile {
    return this.#pinned.get(path) ?? super.open(path, mode);
  }

  override close(file: DiskFile): void {
    if (this.#pinned.get(file.path) !== file) super.close(file);
  }

  /** Closes all pinned files, which frees the space of those that were removed. */
  unpin(): void {
    for (const file of this.#pinned.values()) super.close(file);
    this.#pinned.clear();
    this.#directories.clear();
  }
}

function unlessGone<T>(action: () => T): T | undefined {
  return withLogErrors(() => {
    try {
      return action();
    } catch (error) {
      if (error instanceof DiskError && error.code === "ENOENT") return undefined;
      throw error;
    }
  });
}
