/**
 * Questions about the past of a running node, which a thread answers from its log (past-thread.ts). The thread starts with
 * the first question, has a copy of the state in memory, and ends when nobody has asked for a while.
 */
import type { Worker } from "node:worker_threads";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { clearTimeout, setTimeout } from "../../base/timers-node.ts";
import { endThread, startThread } from "../../system/threads.ts";
import type { ControlRequest } from "./command-table.ts";
import { errorOfNode, type SentError } from "./control-socket.ts";
import type { StoredQuestion } from "./find-stored.ts";

/** `turn`: the state after this turn, or the last durable one. */
export type PastQuestion =
  | StoredQuestion
  | { readonly command: "turns"; readonly text?: string; readonly name?: string; readonly upTo: number }
  | { readonly command: "key turns"; readonly service: string; readonly upTo: number }
  | { readonly command: "search"; readonly text: string; readonly turn?: number | undefined }
  | (ControlRequest<"inspect"> & { readonly turn?: number | undefined });

const idleMs = 60_000;
const maxWaiting = 20;

export class Past {
  readonly #directory: string;
  readonly #waiting = new Map<number, { resolve(json: string): void; reject(error: MaceKenError): void }>();
  #thread: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #last = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the answer as JSON. Errors: those of the question, MK_HELD_BACK if there is not enough memory for a copy of the state. */
  ask(question: PastQuestion): Promise<string> {
    if (this.#waiting.size >= maxWaiting)
      return Promise.reject(new MaceKenError("MK_HELD_BACK", "too many questions about the past wait already"));
    const thread = (this.#thread ??= this.#start());
    clearTimeout(this.#idle);
    const number = ++this.#last;
    return new Promise((resolve, reject) => {
      this.#waiting.set(number, { resolve, reject });
      thread.postMessage({ number, question });
    });
  }

  async stop(): Promise<void> {
    clearTimeout(this.#idle);
    const thread = this.#thread;
    await endThread(thread);
    this.#lose(thread, "the node stops");
  }

  /** A question that comes while the thread ends starts a new one. */
  #endIdle(thread: Worker): void {
    if (this.#thread === thread) this.#thread = undefined;
    void endThread(thread);
  }

  #start(): Worker {
    assertFreeMemory();
    let thread: Worker;
    try {
      thread = startThread(new URL("./past-thread.js", import.meta.url), {
        name: "past",
        directory: this.#directory,
        workerData: { directory: this.#directory },
        onFailed: (why) => this.#lose(thread, why),
      });
    } catch (error) {
      throw unreadable(messageOf(error));
    }
    thread.on("message", ({ number, json, error }: { number: number; json?: string; error?: SentError }) => {
      const asked = this.#waiting.get(number);
      this.#waiting.delete(number);
      if (json !== undefined) asked?.resolve(json);
      else asked?.reject(errorOfNode(error!, "MK_HELD_BACK"));
      if (this.#waiting.size === 0) this.#idle = setTimeout(() => this.#endIdle(thread), idleMs).unref();
    });
    return thread;
  }

  #lose(thread: Worker | undefined, why: string): void {
    if (this.#thread !== thread) return;
    this.#thread = undefined;
    for (const { reject } of this.#waiting.values()) reject(unreadable(why));
    this.#waiting.clear();
  }
}

function unreadable(why: string): MaceKenError {
  return new MaceKenError("MK_HELD_BACK", `the log could not be read beside the node: ${why}`, {
    remedy: "Use `maceken log` and `maceken inspect` with a backup.",
  });
}

/** A node must not be killed for its memory because somebody looked at it. */
function assertFreeMemory(): void {
  const { heapUsed } = process.memoryUsage();
  if (process.availableMemory() > 1.5 * heapUsed) return;
  throw new MaceKenError("MK_HELD_BACK", "there is not enough memory for a second copy of the state", {
    remedy: "Make a backup, and use `maceken log` and `maceken inspect` with it on another machine.",
  });
}
