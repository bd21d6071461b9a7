/**
 * Limits that depend on how much memory the process may use: limits that suit gigabytes would be many times too large
 * for a small heap. Sets nothing.
 */
import { machineBytes, maxOldGenerationBytes, oldGenerationBytes } from "./heap-size.ts";

const mebibyte = 1024 * 1024;
/** About what a small program needs without any state. */
const programBytes = 16 * mebibyte;

export interface MemoryLimits {
  /** Memory for long-lived objects: `--max-old-space-size`. */
  readonly heapBytes: number;
  /** When more than this is in use, the node accepts no more requests. */
  readonly fullBytes: number;
  /** Limit for idempotency keys and sessions. */
  readonly keyBytes: number;
  /** Limit for the keys that are awake and could sleep. */
  readonly awakeBytes: number;
  /** The largest limit for these keys that an operator can choose. */
  readonly maxAwakeBytes: number;
  /** When waiting work takes more than this, the timers and messages of the owners with the most of it wait. */
  readonly backlogBytes: number;
  /** The cache for blocks of sorted files. It lies outside the heap. */
  readonly cacheBytes: number;
  /** Limit for dead letters. */
  readonly letterBytes: number;
  /** Limit for the open calls of peers that outlast a restore. They take at most a tenth of the heap. */
  readonly openCalls: number;
  /** Limit for answers that wait for a sync, by their encoded length. As objects they may take far more. */
  readonly unsentAnswerBytes: number;
  /** Limit for one request from outside, after parsing. */
  readonly parsedBytes: number;
  /** Limit for the bodies and answers of all requests in progress. */
  readonly bodiesBytes: number;
}

let heapBytesOfProcess: number | undefined;

/** The limits for a heap of the given size, by default for the heap of this process. */
export function memoryLimits(givenBytes?: number): MemoryLimits {
  heapBytesOfProcess ??= oldGenerationBytes();
  const heapBytes = givenBytes ?? heapBytesOfProcess;
  // The margin is for work in progress. The engine needs some of it too: in a heap that is nearly full, it spends most
  // of its time on garbage collection, and then gives up.
  const marginBytes = Math.max(32 * mebibyte, Math.min(heapBytes / 4, 64 * mebibyte + heapBytes / 8));
  const fullBytes = heapBytes - Math.min(marginBytes, heapBytes / 2);
  // A sweep that is behind lets the awake keys exceed their limit by half, which must not fill a small heap.
  const awakeRoomBytes = Math.max(heapBytes / 16, (fullBytes - programBytes) / 2.5);
  return {
    heapBytes,
    fullBytes,
    keyBytes: Math.min(heapBytes / 4, 512 * mebibyte),
    awakeBytes: Math.min(heapBytes / 4, awakeRoomBytes),
    maxAwakeBytes: awakeRoomBytes,
    backlogBytes: 0.75 * Math.max(fullBytes - programBytes, fullBytes / 2),
    cacheBytes: Math.min(heapBytes / 8, 128 * mebibyte),
    letterBytes: Math.min(heapBytes / 8, 256 * mebibyte),
    openCalls: Math.min(Math.floor(heapBytes / 800), 4_000_000),
    unsentAnswerBytes: heapBytes / 64,
    parsedBytes: heapBytes / 4,
    bodiesBytes: Math.min(heapBytes / 2, 256 * mebibyte),
  };
}

/** The limits beyond which the engine certainly aborts a start. Bun's engine has no such limit. */
export function loadLimits(): MemoryLimits | undefined {
  return process.versions["bun"] === undefined ? memoryLimits(maxOldGenerationBytes()) : undefined;
}

/** The share of one process in the node's `--select-memory`. The indexes lie outside the heap, so its default follows the container's memory. */
export function selectBudget(nodeBytes: number | undefined, partCount: number, ofMachine = machineBytes()): number {
  return Math.floor(Math.min((nodeBytes ?? ofMachine / 8) / partCount, nodeBytes ?? 1024 * mebibyte));
}

/** With a smaller share, a part would write a sorted file and a snapshot for every few turns. */
const minShareBytes = 4 * mebibyte;

/** The share of one process in the node's `--awake-memory`, as far as its heap allows. */
export function awakeBudget(nodeBytes: number, partCount: number, limits: MemoryLimits = memoryLimits()): number {
  const shareBytes = Math.max(nodeBytes / partCount, Math.min(nodeBytes, minShareBytes));
  return Math.floor(Math.min(shareBytes, limits.maxAwakeBytes));
}
