/** An archive in a directory, such as one on a mounted volume. */
import { mkdir, readdir, readFile, rename, rmdir, stat, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { wallMs } from "../base/timers-node.ts";
import { type ObjectStore, type StoredObject, archiveUnavailable } from "./object-store.ts";
import { gitIgnoreName, ignoreInGit, retryWhileHeldLater, syncDirectoryLater } from "../system/files.ts";

/** A partly written object of this age belongs to a process that was killed. */
const abandonedMs = 3_600_000;
/** The name of an object begins with a dot while it is being written. */
const isPartial = (name: string): boolean => name.startsWith(".");

export class DirectoryStore implements ObjectStore {
  readonly shown: string;

  constructor(path: string) {
    this.shown = path;
  }

  folders(): Promise<string[]> {
    return this.#use(async () => {
      const entries = await readdir(this.shown, { withFileTypes: true }).catch(unlessMissing);
      return (entries ?? []).filter((entry) => entry.isDirectory()).map(({ name }) => name);
    });
  }

  makeFolder(folder: string): Promise<void> {
    return this.#use(async () => {
      await mkdir(join(this.shown, folder), { recursive: true, mode: 0o700 });
      // Not in the archive's root, which may have other files too.
      ignoreInGit(join(this.shown, folder));
      await syncDirectoryLater(this.shown);
    });
  }

  list(folder: string, prefix: string, after = ""): Promise<StoredObject[]> {
    return this.#use(async () => {
      const names = ((await readdir(join(this.shown, folder)).catch(unlessMissing)) ?? [])
        .filter((name) => name.startsWith(prefix) && name > after && !isPartial(name))
        .sort();
      const found: StoredObject[] = [];
      for (const name of names) {
        // The object may have expired since the folder was read.
        const stats = await stat(join(this.shown, folder, name)).catch(unlessMissing);
        if (stats !== undefined) found.push({ name, bytes: stats.size });
      }
      return found;
    });
  }

  /** Never creates the folder: if the volume is not mounted, the objects would end up hidden below its mount point. */
  put(folder: string, name: string, bytes: Uint8Array): Promise<void> {
    return this.#use(async () => {
      const directory = join(this.shown, folder);
      const partial = join(directory, `.${name}`);
      await writeFile(partial, bytes, { mode: 0o600, flush: true });
      await rename(partial, join(directory, name));
      await syncDirectoryLater(directory);
    });
  }

  get(folder: string, name: string): Promise<Uint8Array | undefined> {
    return this.#use(() => readFile(join(this.shown, folder, name)).catch(unlessMissing));
  }

  remove(folder: string, name: string): Promise<void> {
    return this.#use(() => unlink(join(this.shown, folder, name)).catch(unlessMissing));
  }

  tidy(folder: string): Promise<void> {
    return this.#use(async () => {
      const directory = join(this.shown, folder);
      const names = ((await readdir(directory).catch(unlessMissing)) ?? []).filter((name) => name !== gitIgnoreName);
      for (const name of names.filter(isPartial)) {
        const path = join(directory, name);
        const { mtimeMs = Infinity } = (await stat(path).catch(unlessMissing)) ?? {};
        if (wallMs() - mtimeMs > abandonedMs) await unlink(path).catch(unlessMissing);
      }
      if (names.every(isPartial)) await unlink(join(directory, gitIgnoreName)).catch(unlessMissing);
      // This fails, as intended, if the folder is not empty.
      await rmdir(directory).catch(() => ignoreInGit(directory));
    });
  }

  async #use<T>(action: () => Promise<T>): Promise<T> {
    try {
      return await retryWhileHeldLater(action);
    } catch (error) {
      throw archiveUnavailable(this.shown, error);
    }
  }
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
