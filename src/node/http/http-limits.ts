/**
 * Limits of the HTTP server, with their defaults. Each comment says what happens at the limit. Contains no behaviour.
 */
import { connectionBounds } from "../../transport/connection-bounds.ts";
import { memoryLimits } from "../process/memory-limits.ts";

export interface HttpLimits {
  /** A longer body is refused with 413, without being kept. */
  readonly maxBodyBytes: number;
  /** A body that would take more memory after parsing is refused with 413. */
  readonly maxParsedBytes: number;
  /**
   * Memory for the bodies of all unanswered requests, and for long answers that clients have not read. Beyond it a
   * request gets 503 with Retry-After.
   */
  readonly maxBodiesBytes: number;
  /**
   * When unread answers have raised that memory to this size, requests that were already accepted get 503 too. At twice
   * this size, an error replaces each further long answer.
   */
  readonly maxUnreadBytes: number;
  /** A longer answer is encoded in chunks, which is slower but needs no room in the heap. */
  readonly maxJsonTextLength: number;
  /** If a client reads nothing of a long answer for this long, its connection is closed. */
  readonly unfetchedMs: number;
  /**
   * JSON that is nested deeper is refused with 400 before it is parsed. An answer that is nested deeper counts as one
   * that JSON cannot represent.
   */
  readonly maxDepth: number;
  /** Longer request heads are refused with 431. */
  readonly maxHeaderBytes: number;
  /**
   * If the head of a request, or the whole request, has not arrived after this long, it is refused with 408 and the
   * connection is closed.
   */
  readonly headTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /**
   * Idle connections are closed after this long. If a load balancer sends a request at that moment, its client gets a
   * 502. So this is longer than balancers keep their connections: up to 600 s. When all connections are taken, idle
   * ones are closed at once.
   */
  readonly keepAliveMs: number;
  /** Further connections are closed immediately. */
  readonly maxConnections: number;
  /** Requests that listen to live queries. Further ones get 503, so that connections are left for calls. */
  readonly maxListeners: number;
  /** Different live queries, counted for each user. A request that would add more gets 503. */
  readonly maxLiveQuestions: number;
}

/** A node takes this many connections in any heap, and half as many listeners. More need a larger heap. */
const baseConnections = 10_000;
/** A listener with one query takes about a quarter of this (`npm run bench -- streams`). */
const heapBytesPerListener = 48 * 1024;
/** So many connections are always left for calls, if the process may open them. */
const connectionsForCalls = 2_500;

const { http } = connectionBounds();
const maxListeners = Math.floor(
  Math.max(
    Math.min(http, baseConnections) / 2,
    Math.min(http - connectionsForCalls, memoryLimits().heapBytes / heapBytesPerListener),
  ),
);

export const defaultHttpLimits: HttpLimits = {
  maxBodyBytes: 16 * 1024 * 1024,
  maxParsedBytes: memoryLimits().parsedBytes,
  maxBodiesBytes: memoryLimits().bodiesBytes,
  maxUnreadBytes: memoryLimits().heapBytes,
  maxJsonTextLength: memoryLimits().heapBytes / 64,
  unfetchedMs: 60_000,
  maxDepth: 1000,
  maxHeaderBytes: 16 * 1024,
  headTimeoutMs: 10_000,
  requestTimeoutMs: 30_000,
  keepAliveMs: 620_000,
  maxConnections: Math.min(http, Math.max(baseConnections, maxListeners + connectionsForCalls)),
  maxListeners,
  maxLiveQuestions: Math.max(20_000, 4 * maxListeners),
};
