/**
 * Lets a started node ask code-cache.ts to write the cache. That file is bundled separately from the node, so the two
 * communicate through a global.
 */

/** The cache has the functions that have run. A recovery runs more of those that a restart needs, so its cache replaces a birth's. */
export type StartKind = "birth" | "recovery";

export type CodeCacheKeeper = (kind: StartKind) => void;

export const codeCacheKeeper: unique symbol = Symbol.for("maceken.codeCacheKeeper");

/** Takes some milliseconds if it writes. Does nothing if the cache is good already, cannot be written, or is not in use. */
export function keepCodeCache(kind: StartKind): void {
  (globalThis as { [codeCacheKeeper]?: CodeCacheKeeper })[codeCacheKeeper]?.(kind);
}
