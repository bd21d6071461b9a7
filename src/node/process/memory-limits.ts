/**
 * Limits that depend on how much memory the process may use: limits that suit gigabytes would be many times too large
 * for a small heap. Sets nothing.
 */
import { getHeapStatistics } from "node:v8";

const mebibyte = 1024 * 1024;
/** The engine's limit includes its young generation, which long-lived objects never fill. */
const youngBytes = 48 * mebibyte;

export interface MemoryLimits {
  /** Memory for long-lived objects: `--max-old-space-size`. */
  readonly heapBytes: number;
  /** When more than this is in use, the node accepts no more requests. */
  readonly fullBytes: number;
  /** Limit for idempotency keys and sessions. */
  readonly keyBytes: number;
  /** Limit for dead letters. */
  readonly letterBytes: number;
  /** Limit for one request from outside, after parsing. */
  readonly parsedBytes: number;
  /** Limit for the bodies and answers of all requests in progress. */
  readonly bodiesBytes: number;
}

export function memoryLimits(limitBytes = getHeapStatistics().heap_size_limit): MemoryLimits {
  const heapBytes = Math.max(limitBytes / 2, limitBytes - youngBytes);
  return {
    heapBytes,
    // The rest is for work in progress; and the next start needs a little more than the state itself. If less than the
    // size of its young generation is free, the engine spends nearly all its time on garbage collection, and then gives
    // up.
    fullBytes: heapBytes - Math.max(32 * mebibyte, Math.min(heapBytes / 4, 64 * mebibyte + heapBytes / 8)),
    keyBytes: Math.min(heapBytes / 4, 512 * mebibyte),
    letterBytes: Math.min(heapBytes / 8, 256 * mebibyte),
    parsedBytes: heapBytes / 4,
    bodiesBytes: Math.min(heapBytes / 2, 256 * mebibyte),
  };
}
