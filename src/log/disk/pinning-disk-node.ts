/**
 * A disk that keeps sorted files open, so that a command can still read them after the node has replaced them. A file exists
 * from before the record that lists it, so pin the files right before and after reading the log.
 */
import { type DiskFile, pathIn } from "./disk.ts";
import { NodeDisk } from "./disk-node.ts";
import { isSortedFile, sortedName } from "./file-names.ts";
import { withLogErrors, hasVanished } from "./log-error.ts";

/** The sorted files of a directory, if they are not in it but are fetched as they are read. */
export interface RemoteFiles {
  readonly names: Iterable<string>;
  size(name: string): number;
  read(name: string, position: number, into: Uint8Array): number;
  /** The files can be read until each `retain` has been followed by a `release`. */
  retain(): void;
  release(): void;
}

/** By directory. */
export const remoteFiles = new Map<string, RemoteFiles>();

interface PinnedFile extends DiskFile {
  readonly remote?: { readonly files: RemoteFiles; readonly name: string };
}

export class PinningDisk extends NodeDisk {
  readonly #directories = new Set<string>();
  readonly #pinned = new Map<string, PinnedFile>();

  /** Pins the sorted files of the directory, and the new ones in the directories of earlier calls. Errors: MK_LOG_READ_FAILED. */
  pin(directory: string): void {
    this.#directories.add(directory);
    const files = remoteFiles.get(directory);
    for (const name of files?.names ?? []) {
      const path = pathIn(directory, name);
      if (this.#pinned.has(path)) continue;
      files!.retain();
      this.#pinned.set(path, { path, remote: { files: files!, name } });
    }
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

  override size(file: PinnedFile): number {
    return file.remote === undefined ? super.size(file) : file.remote.files.size(file.remote.name);
  }

  override read(file: PinnedFile, position: number, into: Uint8Array): number {
    const { remote } = file;
    return remote === undefined ? super.read(file, position, into) : remote.files.read(remote.name, position, into);
  }

  override close(file: DiskFile): void {
    if (this.#pinned.get(file.path) !== file) super.close(file);
  }

  /** Closes all pinned files, which frees the space of those that were removed. */
  unpin(): void {
    for (const file of this.#pinned.values()) {
      if (file.remote === undefined) super.close(file);
      else file.remote.files.release();
    }
    this.#pinned.clear();
    this.#directories.clear();
  }
}

function unlessGone<T>(action: () => T): T | undefined {
  try {
    return withLogErrors(action);
  } catch (error) {
    if (hasVanished(error)) return undefined;
    throw error;
  }
}
