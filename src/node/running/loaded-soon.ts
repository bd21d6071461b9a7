/** Lazy loading of code that a node needs long after its start, or never. */
import { MaceKenError } from "../../base/error.ts";
import { setTimeout } from "../../base/timers-node.ts";

const soonMs = 1_000;

/**
 * Returns a function that loads a module once. The module is also prefetched soon after the start, unless `isWanted`
 * returns false by then, because an upgrade of the package may remove its files while the node runs. Errors:
 * MK_HELD_BACK if the files are gone already.
 */
export function loadedSoon<T>(load: () => Promise<T>, isWanted: () => boolean): () => Promise<T> {
  let loaded: Promise<T> | undefined;
  const get = (): Promise<T> =>
    (loaded ??= load().catch((cause: unknown) => {
      loaded = undefined;
      throw filesAreGone(cause);
    }));
  // A failure is ignored here. The caller that needs the module later gets the error.
  setTimeout(() => {
    if (isWanted()) get().catch(() => {});
  }, soonMs).unref();
  return get;
}

export function filesAreGone(cause: unknown): MaceKenError {
  return new MaceKenError("MK_HELD_BACK", "files of maceken are gone since this process started", {
    cause,
    remedy: "If maceken was upgraded or installed again, start the node again.",
  });
}
