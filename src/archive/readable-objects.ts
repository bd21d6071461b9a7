/** A view of an archive without the snapshots and pieces of the log that were found damaged by a restore. */
import type { MaceKenError } from "../base/error.ts";
import { snapshotPrefix, turnInName } from "./archive-names.ts";
import { type ObjectStore, storeWith } from "./object-store.ts";

export class ReadableObjects {
  readonly store: ObjectStore;
  /** The beginnings of `FOLDER/NAME` of the objects that are left out, each with the error that the restore has met. */
  readonly #damaged = new Map<string, MaceKenError>();

  constructor(store: ObjectStore) {
    const isReadable = (path: string): boolean => ![...this.#damaged.keys()].some((start) => path.startsWith(start));
    this.store = storeWith(store, {
      list: async (folder, prefix, after) =>
        (await store.list(folder, prefix, after)).filter(({ name }) => isReadable(`${folder}/${name}`)),
    });
  }

  /** Why objects were left out. */
  get problems(): MaceKenError[] {
    return [...this.#damaged.values()];
  }

  /** Leaves out the object that the error names, or the snapshot to which it belongs. Returns false if that changes nothing. */
  leaveOut(error: MaceKenError, alsoLog: boolean): boolean {
    if (error.code !== "MK_ARCHIVE_DAMAGED") return false;
    const [folder, name] = (error.details as { readonly object?: string } | undefined)?.object?.split("/") ?? [];
    if (name === undefined || !(alsoLog || /^(?:snapshot|part)-/.test(name))) return false;
    const start = `${folder}/${name.startsWith("part-") ? snapshotPrefix(turnInName({ name })) : name}`;
    if (this.#damaged.has(start)) return false;
    this.#damaged.set(start, error);
    return true;
  }
}
