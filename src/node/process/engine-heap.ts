/** The engine's heap: how much of it is in use, and its garbage collector. */
import type { HeapSpaceInfo } from "node:v8";
import { keepCodeCache } from "../../compile/loader/code-cache-keeper.ts";
import type { EngineHeap } from "../../driver/heap-pressure.ts";

type Collect = (options?: { readonly type: "minor" }) => void;

/** The engine's own function for garbage collection, which it provides only with a flag. */
let collect: Collect | undefined;

function collector(): Collect {
  if (collect === undefined) {
    process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    collect = process.getBuiltinModule("node:vm").runInNewContext("gc") as Collect;
  }
  return collect;
}

/** Collects all garbage now, so that the engine does not do it at a worse moment. */
export function collectGarbage(): void {
  collector()();
}

/** By default the engine ends the process when several collections in a row free little. The driver applies backpressure instead. */
let isNearlyFullAllowed = false;

function sumOfOldSpaces(bytesOf: (space: HeapSpaceInfo) => number): number {
  const spaces = process.getBuiltinModule("node:v8").getHeapSpaceStatistics();
  return spaces.reduce((sum, space) => sum + (space.space_name.startsWith("new_") ? 0 : bytesOf(space)), 0);
}

/** The value that `programBytes` measured after its last collection. */
let collectedProgramBytes = 0;

/**
 * Returns the bytes that the program uses before a node is loaded.
 *
 * An earlier node of this process may have left much garbage. A collection for each start would be slow in a process with
 * many nodes, so there is one only if the heap has grown much since the last.
 */
function programBytes(): number {
  const oldBytes = (): number => sumOfOldSpaces((space) => space.space_used_size);
  const maxGrowthBytes = Math.max(32 * 1024 * 1024, engineLimitBytes() / 16);
  if (oldBytes() <= collectedProgramBytes + maxGrowthBytes) return oldBytes();
  collectGarbage();
  collectedProgramBytes = oldBytes();
  return collectedProgramBytes;
}

function engineLimitBytes(): number {
  return process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
}

let isPretenuring = true;

function stopPretenuring(): void {
  // Bun has another engine.
  if (!isPretenuring || process.versions["bun"] !== undefined) return;
  isPretenuring = false;
  // The next start would reject a code cache that was made under other flags.
  keepCodeCache("recovery");
  process.getBuiltinModule("node:v8").setFlagsFromString("--no-allocation-site-pretenuring");
}

export const engineHeap: EngineHeap = {
  usedBytes: () => process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size,
  externalBytes: () => process.getBuiltinModule("node:v8").getHeapStatistics().external_memory,
  programBytes,
  freeInPagesBytes: () => sumOfOldSpaces((space) => space.space_size - space.space_used_size),
  allowNearlyFull() {
    if (isNearlyFullAllowed) return;
    isNearlyFullAllowed = true;
    process.getBuiltinModule("node:v8").setFlagsFromString("--no-detect-ineffective-gcs-near-heap-limit");
  },
  stopPretenuring,
  collectYoung: () => collector()({ type: "minor" }),
  collectAll: collectGarbage,
};
