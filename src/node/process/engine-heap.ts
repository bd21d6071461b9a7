/** The engine's heap: how much of it is in use, and its garbage collector. */
import type { HeapSpaceInfo } from "node:v8";
import type { EngineHeap } from "../../driver/heap-pressure.ts";
import { oldGenerationBytes } from "./heap-size.ts";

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

let isNearlyFullAllowed = false;

function sumOfOldSpaces(bytesOf: (space: HeapSpaceInfo) => number): number {
  const spaces = process.getBuiltinModule("node:v8").getHeapSpaceStatistics();
  return spaces.reduce((sum, space) => sum + (space.space_name.startsWith("new_") ? 0 : bytesOf(space)), 0);
}

export const engineHeap: EngineHeap = {
  usedBytes: () => process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size,
  oldBytes: () => sumOfOldSpaces((space) => space.space_used_size),
  freeInPagesBytes: () => sumOfOldSpaces((space) => space.space_size - space.space_used_size),
  allowNearlyFull() {
    if (isNearlyFullAllowed) return;
    isNearlyFullAllowed = true;
    process.getBuiltinModule("node:v8").setFlagsFromString("--no-detect-ineffective-gcs-near-heap-limit");
  },
  collectYoung: () => collector()({ type: "minor" }),
  collectAll: collectGarbage,
};

/** Garbage counts too. */
export function isHalfFull(): boolean {
  return engineHeap.usedBytes() > oldGenerationBytes() / 2;
}
