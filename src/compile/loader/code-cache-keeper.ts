/**
 * Lets a started node ask code-cache.ts to write V8's code cache. That file is bundled separately from the node, so the
 * two communicate through a global.
 */

/**
 * A "birth" is a node's first start, and a "recovery" a start from stored data. The cache has the functions that have
 * run. A recovery runs more of those that a restart needs, so its cache replaces that of a birth.
 */
export type StartKind = "birth" | "recovery";

export type CodeCacheKeeper = (kind: StartKind) => void;

export const codeCacheKeeper: unique symbol = Symbol.for("maceken.codeCacheKeeper");

/** Takes some milliseconds if it writes. Does nothing if the cache is good already, cannot be written, or is not in use. */
export function keepCodeCache(kind: StartKind): void {
  (globalThis as { [codeCacheKeeper]?: CodeCacheKeeper })[codeCacheKeeper]?.(kind);
}
