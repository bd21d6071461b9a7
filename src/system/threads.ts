/**
 * Starts all of MaceKen's threads, and keeps the list of those that are missing, for a node's notes and for `maceken status`. A
 * thread is missing from its failure until another one of its name sends a message. Each caller has its own fallback and backoff.
 */
import { Worker, type WorkerOptions } from "node:worker_threads";
import { messageOf } from "../base/error.ts";
import { setImmediate } from "../base/timers-node.ts";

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

// Keeps preloaded modules (`--require`, `--import`, `--loader`) out of a new thread, where they would run a second time and, for
// example, fail to bind their port. An empty `execArgv` is not enough, because a thread also reads NODE_OPTIONS.

/** An option with its value, if that is a word of its own. */
type NodeOption = readonly string[];

const loadsModule = /^(?:-r|--(?:require|import|(?:experimental[-_])?loader))(?:=|$)/;
const hasValue = /^(?:-[rC]|--(?:require|import|(?:experimental[-_])?loader|conditions))$/;
/** The files of Plug'n'Play. Without them, a thread finds no package, and cannot even read its own file. */
const isResolver = /(?:^|[\\/=])\.pnp\.(?:c?js|loader\.mjs)$/;
const changesResolution =
  /^(?:-C|--(?:no-)?(?:conditions|preserve-symlinks|addons|warnings|experimental-(?:\w+-modules?|\w+-types|import-meta-resolve)))/;

/**
 * Calls `start`, which must create a thread with this `execArgv` and the default `env`. NODE_OPTIONS is changed during the call,
 * because Node refuses an explicit `env` that has options for the whole process, such as `--use-openssl-ca`.
 */
function withoutPreloads<T>(start: (execArgv: string[]) => T): T {
  const inherited = allOptions().filter(isForResolution);
  const options = optionsOfEnvironment();
  const others = options.filter(([name]) => !loadsModule.test(name!));
  if (others.length === options.length) return start(inherited.flat());
  const before = process.env["NODE_OPTIONS"];
  const quoted = others.flat().map((word) => `"${word.replace(/["\\]/g, "\\$&")}"`);
  process.env["NODE_OPTIONS"] = quoted.join(" ");
  try {
    return start(inherited.flat());
  } finally {
    process.env["NODE_OPTIONS"] = before;
  }
}

function isForResolution(option: NodeOption): boolean {
  return loadsModule.test(option[0]!) ? !isPreload(option) : changesResolution.test(option[0]!);
}

function isPreload(option: NodeOption): boolean {
  return !isResolver.test(option.at(-1)!);
}

function allOptions(): NodeOption[] {
  return [...optionsOfEnvironment(), ...withValues(process.execArgv)];
}

/** Like Node, this splits at spaces outside of double quotes, and knows backslashes only inside them. */
function optionsOfEnvironment(): NodeOption[] {
  const words = process.env["NODE_OPTIONS"]?.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/gs) ?? [];
  const unquoted = (word: string): string =>
    word.replace(/"((?:\\.|[^"\\])*)"/gs, (_, text: string) => text.replace(/\\(.)/gs, "$1"));
  return withValues(words.map(unquoted));
}

function withValues(words: readonly string[]): NodeOption[] {
  const options: NodeOption[] = [];
  for (let at = 0; at < words.length; at += options.at(-1)!.length)
    options.push(words.slice(at, at + (hasValue.test(words[at]!) ? 2 : 1)));
  return options;
}
