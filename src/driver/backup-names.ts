/**
 * Finds the unused names of properties (heap/objects/unused-names.ts) for the backup of a log in PostgreSQL. Such a log keeps
 * them, because a standby may use their shapes again. So the node only reports the blanks, and the backup puts them into its copy.
 */
import { type CopyBlanks, type Kernel, NameSearch } from "../kernel/kernel.ts";

export interface BackupNamesPorts {
  readonly kernel: Kernel;
  /** Takes a snapshot that begins after this call. */
  snapshot(): Promise<void>;
  /** Lets turns run between two slices of the search. */
  pause(): Promise<void>;
}

export class BackupNames {
  readonly #ports: BackupNamesPorts;
  #search: NameSearch | undefined;

  constructor(ports: BackupNamesPorts) {
    this.#ports = ports;
  }

  /** Resolves when the newest snapshot has all turns so far and fits `blanks`, or when that has failed. */
  async search(): Promise<void> {
    const { kernel, snapshot, pause } = this.#ports;
    NameSearch.clearMarks(kernel);
    await snapshot();
    const search = NameSearch.begin(kernel, { isForCopy: true });
    if (search === undefined) return;
    while (search.slice()) await pause();
    this.#search = search;
    // The first snapshot may have a sleeping key that was erased before the search reached it.
    if ((search.blanks()?.definitions.size ?? 0) > 0) await snapshot();
  }

  /** Undefined if the last search has failed, or another has begun. */
  blanks(): CopyBlanks | undefined {
    return this.#search?.blanks();
  }
}
