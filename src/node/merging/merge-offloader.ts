/**
 * Has merges of sorted files computed by a thread (sorted-merge-thread.ts), which fills buffers of shared memory on request. The thread
 * starts with the first large merge, ends when it has been idle for a while, and keeps the process alive only during a merge.
 * Where it cannot start, as in a bundle without its file or without the permission, the log merges by itself.
 */
import type { Worker } from "node:worker_threads";
import { assert } from "../../base/assert.ts";
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { SortedMerge } from "../../base/sorted-files.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import type { MergedChunk, MergeOffloader, OffloadedMerge } from "../../log/sorted/merge-stream.ts";
import { endThread, reportMissingThread, startThread } from "../../system/threads.ts";
import { decodeMergeFailure, mergeProtocol, type MergeReply, type MergeRequest } from "./merge-messages.ts";

/** A smaller merge costs less than the start of a thread. */
const minSourceBytes = 1024 * 1024;
const bufferBytes = 1024 * 1024;
/** The thread fills one buffer while the log writes the other, and never gets further ahead. */
const buffersPerMerge = 2;
/** The log checks its limits of time and of unsynced bytes after each write. */
const maxWriteBytes = 128 * 1024;
const idleTimeoutMs = 60_000;
/** After a thread has failed, the log merges by itself for this long. That includes the next try of a failed merge. */
const restartDelayMs = 600_000;
/** The thread takes about 25 MB, which a smaller container may not have left. */
const minContainerBytes = 500_000_000;

export function startMergeWorker(onFailed: (why: string) => void): Worker {
  return startThread(new URL("./sorted-merge-thread.js", import.meta.url), {
    name: "merge",
    onFailed,
    workerData: mergeProtocol,
    // It prints nothing, and a pipe would add listeners to the streams of the process.
    stdout: true,
    stderr: true,
    resourceLimits: { maxYoungGenerationSizeMb: 3, codeRangeSizeMb: 16 },
  });
}

interface MergeThread {
  readonly worker: Worker;
  readonly merges: Map<number, ThreadedMerge>;
  /** The thread may still fill one of these for a closed merge, but does so before any later request. */
  readonly freeBuffers: Uint8Array[];
  idleTimer?: NodeJS.Timeout;
}

export class ThreadOffloader implements MergeOffloader {
  readonly #startWorker: typeof startMergeWorker;
  #thread: MergeThread | undefined;
  #lastId = 0;
  #noStartBeforeMs = -Infinity;

  constructor(startWorker: typeof startMergeWorker = startMergeWorker) {
    this.#startWorker = startWorker;
  }

  begin(directory: string, { isExpired, ...merge }: SortedMerge, onReady: () => void): OffloadedMerge | undefined {
    if ((merge.sourceBytes ?? 0) < minSourceBytes) return undefined;
    assert(isExpired === undefined || merge.expiry !== undefined, "the thread can tell which entries have expired");
    this.#thread ??= this.#start();
    const thread = this.#thread;
    if (thread === undefined) return undefined;
    this.#lastId++;
    const id = this.#lastId;
    const post = (request: MergeRequest): void => thread.worker.postMessage(request);
    const files = merge.files.map(({ number, salt }) => ({ number, salt }));
    post({ kind: "begin", id, directory, merge: { ...merge, files } });
    const buffers = Array.from({ length: buffersPerMerge }, () => thread.freeBuffers.pop() ?? newSharedBuffer());
    const threaded = new ThreadedMerge(buffers, {
      onReady,
      fill: (into) => post({ kind: "read", id, into }),
      close: () => {
        post({ kind: "close", id });
        this.#release(thread, id, buffers);
      },
    });
    thread.merges.set(id, threaded);
    thread.worker.ref();
    clearTimeout(thread.idleTimer);
    return threaded;
  }

  #start(): MergeThread | undefined {
    if (performance.now() < this.#noStartBeforeMs) return undefined;
    const why = reasonAgainstThread();
    if (why !== undefined) {
      reportMissingThread({ name: "merge", why, isIntended: true });
      return undefined;
    }
    let thread: MergeThread;
    try {
      const onFailed = (reason: string): void => this.#lose(thread, reason);
      thread = { freeBuffers: [newSharedBuffer()], merges: new Map(), worker: this.#startWorker(onFailed) };
    } catch (error) {
      reportMissingThread({ name: "merge", why: messageOf(error) });
      this.#noStartBeforeMs = performance.now() + restartDelayMs;
      return undefined;
    }
    thread.worker.on("message", ({ id, result }: MergeReply) => thread.merges.get(id)?.received(result));
    return thread;
  }

  #lose(thread: MergeThread, reason: string): void {
    if (thread !== this.#thread) return;
    this.#thread = undefined;
    this.#noStartBeforeMs = performance.now() + restartDelayMs;
    for (const merge of thread.merges.values()) merge.threadEnded(reason);
  }

  #release(thread: MergeThread, id: number, buffers: readonly Uint8Array[]): void {
    assert(thread.merges.has(id), "a merge is closed once");
    thread.merges.delete(id);
    thread.freeBuffers.push(...buffers);
    if (thread.merges.size > 0) return;
    thread.worker.unref();
    thread.idleTimer = setTimeout(() => this.#end(thread), idleTimeoutMs).unref();
  }

  #end(thread: MergeThread): void {
    if (thread === this.#thread) this.#thread = undefined;
    void endThread(thread.worker);
  }
}

function reasonAgainstThread(): string | undefined {
  // Only Node is known to share the memory behind a view in a message. With a copy, the log would write wrong bytes.
  if ("Bun" in globalThis || "Deno" in globalThis) return "it needs Node.js";
  const isSmall = (process.constrainedMemory() || Infinity) < minContainerBytes;
  return isSmall ? `the container has less than ${minContainerBytes / 1e6} MB` : undefined;
}

function newSharedBuffer(): Uint8Array {
  return new Uint8Array(new SharedArrayBuffer(bufferBytes));
}

interface ThreadedMergePorts {
  onReady(): void;
  fill(buffer: Uint8Array): void;
  close(): void;
}

class ThreadedMerge implements OffloadedMerge {
  readonly #ports: ThreadedMergePorts;
  /** In the order in which the thread fills them. */
  readonly #buffers: Uint8Array[];
  /** The thread's answers for the first buffers. */
  readonly #results: (MergedChunk | Error | "declined")[] = [];
  /** How much of the first buffer was taken. */
  #offset = 0;
  #hasAnswered = false;

  constructor(buffers: readonly Uint8Array[], ports: ThreadedMergePorts) {
    this.#ports = ports;
    this.#buffers = [...buffers];
    for (const buffer of buffers) ports.fill(buffer);
  }

  get isReady(): boolean {
    return this.#results.length > 0;
  }

  received(result: MergeReply["result"]): void {
    this.#hasAnswered = true;
    this.#results.push("code" in result ? decodeMergeFailure(result) : result);
    this.#ports.onReady();
  }

  threadEnded(reason: string): void {
    this.#results.push(this.#hasAnswered ? lostThread(reason) : "declined");
    this.#ports.onReady();
  }

  take(write: (bytes: Uint8Array) => void): ReturnType<OffloadedMerge["take"]> {
    const result = this.#results[0];
    assert(result !== undefined, "bytes are taken only from a merge that is ready");
    if (result === "declined") return result;
    if (result instanceof Error) throw result;
    const buffer = this.#buffers[0]!;
    const start = this.#offset;
    this.#offset = Math.min(result.length, start + maxWriteBytes);
    if (this.#offset > start) write(buffer.subarray(start, this.#offset));
    if (this.#offset < result.length) return undefined;
    this.#offset = 0;
    this.#results.shift();
    this.#buffers.shift();
    this.#buffers.push(buffer);
    if (result.size === undefined) this.#ports.fill(buffer);
    return result.size;
  }

  close(): void {
    this.#ports.close();
  }
}

function lostThread(reason: string): MaceKenError {
  return new MaceKenError("MK_LOG_WRITE_FAILED", `the thread that merges sorted files has ended: ${reason}`, {
    remedy: "Nothing is lost. The node tries again by itself, without that thread; repeat a command that has failed.",
  });
}
