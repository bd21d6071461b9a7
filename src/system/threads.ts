/**
 * Starts all of MaceKen's threads, and keeps the list of those that are missing, for a node's notes and for `maceken status`. A
 * thread is missing from its failure until another one of its name sends a message. Each caller has its own fallback and backoff.
 */
import { Worker, type WorkerOptions } from "node:worker_threads";
import { messageOf } from "../base/error.ts";
import { setImmediate } from "../base/timers-node.ts";
import { withoutPreloads } from "./preloads.ts";

export type ThreadName = "archive" | "database" | "disk" | "heartbeat" | "merge" | "past" | "watchdog";

export interface ThreadIdentity {
  readonly name: ThreadName;
  /** The directory of the node that the thread works for. Undefined if it works for the whole process. */
  readonly directory?: string | undefined;
}

export interface ThreadFailure extends ThreadIdentity {
  readonly why: string;
  /** True if the thread was left out on purpose, because it does not suit this process. */
  readonly isIntended?: boolean;
}

/** A thread with an `env` gets no options of Node, so it can load only Node's own modules. */
export interface ThreadOptions extends ThreadIdentity, Omit<WorkerOptions, "name" | "eval" | "execArgv"> {
  /** Called once if the thread ends, except after `endThread` or `expectEnd`. */
  onFailed?(why: string): void;
}

const failures = new Map<string, ThreadFailure>();
const listeners = new Set<(failure: ThreadFailure) => void>();
const ending = new WeakSet<Worker>();

/**
 * `program` is a module, or the text of a CommonJS module. The thread keeps the process alive until the caller calls `unref`. Throws if
 * Node or the system refuses the thread at once.
 */
export function startThread(program: URL | string, { name, directory, onFailed, ...given }: ThreadOptions): Worker {
  const options = { ...given, name: `maceken-${name}`, eval: typeof program === "string" };
  const start = (execArgv: string[]): Worker => new Worker(program, { ...options, execArgv });
  let thread: Worker;
  try {
    thread = given.env === undefined ? withoutPreloads(start) : start([]);
  } catch (error) {
    reportMissingThread({ name, directory, why: messageOf(error) });
    throw error;
  }
  let thrown: string | undefined;
  thread.once("message", () => failures.delete(keyOf({ name, directory })));
  // The event "exit" follows each error.
  thread.on("error", (error) => {
    thrown ??= messageOf(error);
  });
  thread.once("exit", (code) => {
    if (ending.has(thread) && thrown === undefined) return;
    const why = thrown ?? `it ended with code ${code}`;
    reportMissingThread({ name, directory, why });
    onFailed?.(why);
  });
  return thread;
}

/** Declares that the thread will end by itself. */
export function expectEnd(thread: Worker): void {
  ending.add(thread);
}

export async function endThread(thread: Worker | undefined): Promise<void> {
  if (thread === undefined) return;
  expectEnd(thread);
  await thread.terminate();
}

/** Tells the listeners, unless the thread is missing already. */
export function reportMissingThread(failure: ThreadFailure): void {
  const isKnown = failures.has(keyOf(failure));
  failures.set(keyOf(failure), failure);
  if (isKnown) return;
  // A turn may be on the stack, and a listener may do anything.
  for (const listener of listeners) setImmediate(listener, failure);
}

/** Calls back for each thread that is missing now or later. Returns a function that ends this. */
export function watchThreads(listener: (failure: ThreadFailure) => void): () => void {
  listeners.add(listener);
  for (const failure of failures.values()) setImmediate(listener, failure);
  return () => void listeners.delete(listener);
}

export function threadFailures(): ThreadFailure[] {
  return [...failures.values()];
}

/** Call this when the node in the directory has ended. */
export function forgetThreadsOf(directory: string): void {
  for (const [key, failure] of failures) if (failure.directory === directory) failures.delete(key);
}

function keyOf({ name, directory = "" }: ThreadIdentity): string {
  return `${name} ${directory}`;
}
