/**
 * Threads that make the blocking system calls of the disk. Node's own pool is first come, first served, so a sync there would wait for all
 * password hashes and compressions that the program has queued. The threads start on demand, and keep the process alive only during a call.
 * Until the first one is ready, calls block by default, so a start does not wait the 40 ms that a thread needs.
 * Where no thread can start, the calls go to Node's pool after all.
 *
 * A call is never made twice: the system reports a lost write to only one sync, so a second one would succeed without the data (K1).
 */
import * as fs from "node:fs";
import type { Worker } from "node:worker_threads";
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import { setImmediate, setTimeout } from "../../base/timers-node.ts";
import { endThread, startThread } from "../../system/threads.ts";

/** `count` is the number of bytes read. */
type CallDone = (error: Error | null, count?: number) => void;

export type DiskCall = { readonly fd: number; readonly done: CallDone } & (
  | { readonly name: "fdatasync" | "fsync" }
  | { readonly name: "read"; readonly position: number; readonly into: Uint8Array }
);

/** A thread posts null when it is ready and after a sync, the bytes after a read, and the error after a failure. */
type ThreadReport = null | Uint8Array | { readonly code: string | undefined; readonly message: string };

const callNumbers = { fdatasync: 1, fsync: 2, read: 3 } as const;

/**
 * This is text, so that a bundled program needs no further file. A call arrives in shared memory: a round trip then takes 24 us of
 * processor time on a RAM disk, against 32 us with a message.
 */
const program = `
const fs = require("node:fs");
const { parentPort, workerData: { signal, operands } } = require("node:worker_threads");
function perform(call, fd, position, length) {
  if (call === ${callNumbers.read}) {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, fs.readSync(fd, bytes, 0, length, position));
  }
  if (call === ${callNumbers.fsync}) fs.fsyncSync(fd);
  else fs.fdatasyncSync(fd);
  return null;
}
let report = null;
for (;;) {
  parentPort.postMessage(report, report instanceof Uint8Array ? [report.buffer] : undefined);
  while (Atomics.load(signal, 0) === 0) Atomics.wait(signal, 0, 0);
  const call = Atomics.exchange(signal, 0, 0);
  try {
    report = perform(call, operands[0], operands[1], operands[2]);
  } catch ({ code, message }) {
    report = { code, message };
  }
}`;

/** Only Node is known to share its file descriptors between threads. */
const sharesDescriptors = !("Bun" in globalThis || "Deno" in globalThis);
/** After a thread has failed to start, for example for lack of file descriptors, the next try waits this long. */
const restartDelayMs = 10_000;

interface DiskThread {
  readonly worker: Worker;
  /** The number of the call that the thread should make next, or 0. */
  readonly signal: Int32Array;
  /** The descriptor, and the position and length of a read. */
  readonly operands: Float64Array;
  call: DiskCall | undefined;
}

interface DiskThreadOptions {
  /** Calls wait for the first thread and never block, because they may take long. */
  readonly waitsForStart?: boolean;
  /** The threads end after this time without a call, which returns 8 MB each on Node 20. By default they stay. */
  readonly idleTimeoutMs?: number;
}

export class DiskThreads {
  readonly #maxThreads: number;
  readonly #options: DiskThreadOptions;
  #idleTimer: NodeJS.Timeout | undefined;
  readonly #threads = new Set<DiskThread>();
  #idle: DiskThread[] = [];
  #starting: DiskThread | undefined;
  /** The callers bound this queue: each has a few calls for a file that it has open. */
  readonly #waiting = new Queue<DiskCall>();
  #noStartBeforeMs = sharesDescriptors ? -Infinity : Infinity;

  constructor(maxThreads: number, options: DiskThreadOptions = {}) {
    this.#maxThreads = maxThreads;
    this.#options = options;
  }

  /** `call.done` is called later, never during this call. */
  run(call: DiskCall): void {
    const thread = this.#idle.pop();
    if (thread !== undefined) return begin(thread, call);
    this.#startThread();
    if (this.#threads.size === 0) runInPool(call);
    else if (this.#threads.size === 1 && this.#starting !== undefined && !this.#options.waitsForStart)
      runBlocking(call);
    else this.#waiting.push(call);
  }

  #startThread(): void {
    if (this.#starting !== undefined || this.#threads.size === this.#maxThreads) return;
    if (performance.now() < this.#noStartBeforeMs) return;
    const thread: DiskThread | undefined = tryToMakeThread(() => this.#ended(thread!));
    if (thread === undefined) return this.#postponeStarts();
    thread.worker.on("message", (report: ThreadReport) => this.#reported(thread, report));
    if (!this.#options.waitsForStart) thread.worker.unref();
    this.#threads.add(thread);
    this.#starting = thread;
  }

  #postponeStarts(): void {
    this.#noStartBeforeMs = performance.now() + restartDelayMs;
  }

  #reported(thread: DiskThread, report: ThreadReport): void {
    const { call } = thread;
    assert((call === undefined) === (thread === this.#starting), "a disk thread reports its start and each call once");
    if (call === undefined) this.#starting = undefined;
    thread.call = undefined;
    const next = this.#waiting.shift();
    if (next !== undefined) begin(thread, next);
    else {
      thread.worker.unref();
      this.#idle.push(thread);
      this.#restartIdleTimer();
    }
    // A port delivers up to 1,000 messages without returning to the event loop. If `done` ran here, began the next sync and then ran turns
    // until that had ended, sockets and timers would starve.
    if (call !== undefined) setImmediate(() => finish(call, report));
  }

  #restartIdleTimer(): void {
    const { idleTimeoutMs } = this.#options;
    if (idleTimeoutMs === undefined) return;
    this.#idleTimer ??= setTimeout(() => this.#endIdleThreads(), idleTimeoutMs).unref();
    this.#idleTimer.refresh();
  }

  #endIdleThreads(): void {
    for (const thread of this.#idle.splice(0)) {
      this.#threads.delete(thread);
      void endThread(thread.worker);
    }
  }

  #ended(thread: DiskThread): void {
    this.#threads.delete(thread);
    this.#idle = this.#idle.filter((other) => other !== thread);
    if (thread === this.#starting) this.#starting = undefined;
    this.#postponeStarts();
    for (let left = this.#waiting.length; left > 0; left--) this.run(this.#waiting.shift()!);
    if (thread.call !== undefined) finish(thread.call, { code: "EIO", message: "the disk's thread has ended" });
  }
}

export function runInPool(call: DiskCall): void {
  if (call.name === "read") fs.read(call.fd, call.into, 0, call.into.length, call.position, call.done);
  else if (call.name === "fsync") fs.fsync(call.fd, call.done);
  else fs.fdatasync(call.fd, call.done);
}

function runBlocking(call: DiskCall): void {
  try {
    let count = 0;
    if (call.name === "read") count = fs.readSync(call.fd, call.into, 0, call.into.length, call.position);
    else if (call.name === "fsync") fs.fsyncSync(call.fd);
    else fs.fdatasyncSync(call.fd);
    setImmediate(() => call.done(null, count));
  } catch (error) {
    setImmediate(() => call.done(error as Error));
  }
}

/** Returns undefined if the process may start no thread. */
function tryToMakeThread(onFailed: () => void): DiskThread | undefined {
  try {
    const signal = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const operands = new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT));
    const worker = startThread(program, {
      name: "disk",
      onFailed,
      env: {},
      workerData: { signal, operands },
      // The thread prints nothing, and a pipe would add listeners to the streams of the process.
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 16 },
    });
    return { worker, signal, operands, call: undefined };
  } catch {
    return undefined;
  }
}

function begin(thread: DiskThread, call: DiskCall): void {
  const { worker, signal, operands } = thread;
  assert(thread.call === undefined, "a disk thread makes one call at a time");
  thread.call = call;
  operands[0] = call.fd;
  if (call.name === "read") operands.set([call.position, call.into.length], 1);
  Atomics.store(signal, 0, callNumbers[call.name]);
  Atomics.notify(signal, 0);
  worker.ref();
}

function finish(call: DiskCall, report: ThreadReport): void {
  if (report === null) return call.done(null);
  if ("message" in report) return call.done(Object.assign(new Error(report.message), { code: report.code }));
  assert(call.name === "read", "only a read returns bytes");
  call.into.set(report);
  call.done(null, report.length);
}
