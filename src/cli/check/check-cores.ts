/**
 * Starts the threads that share a large search of `check`. Each thread loads the world's file again (check-core.ts).
 */
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { Cores } from "../../check/cores/core-helper.ts";

/** There is a limit because each thread keeps its own tables of turns. */
export const mostCores = 64;

/**
 * By default, uses all cores up to that limit. The threads have the loader, and everything else that Node was started
 * with.
 */
export function coresFor(file: string, count = Math.min(mostCores, availableParallelism())): Cores {
  return {
    count,
    start: (start) => new Worker(new URL("./check-core.js", import.meta.url), { workerData: { file, start } }),
  };
}
