/** Code that a node needs long after its start, or never. */
import { MaceKenError } from "../../base/error.ts";
import { setTimeout } from "../../base/timers-node.ts";

const soonMs = 1_000;

/**
 * Loads it soon after the start, which need not wait for it: an upgrade of the package may remove its files while the node runs. `isWanted`: the node
 * has not been stopped meanwhile. Errors: MK_HELD_BACK if the files are gone already.
 */
export function loadedSoon<T>(load: () => Promise<T>, isWanted: () => boolean): () => Promise<T> {
  let loaded: Promise<T> | undefined;
  const get = (): Promise<T> =>
    (loaded ??= load().catch((cause: unknown) => {
      loaded = undefined;
      throw filesAreGone(cause);
    }));
  // Whoever needs it later gets the error.
  setTimeout(() => void (isWanted() && get().catch(() => {})), soonMs).unref();
  return get;
}

export function filesAreGone(cause: unknown): MaceKenError {
  return new MaceKenError("MK_HELD_BACK", "files of maceken are gone since this process started", {
    cause,
    remedy: "If maceken was upgraded or installed again, start the node again.",
  });
}
