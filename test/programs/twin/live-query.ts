/** A live query on a simulated node. Like the node's own, it runs again only when the kernel says that something it has read has changed. */
import type { SimulatedProcess } from "#maceken/sim/machines/simulated-process.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { storedName, type TwinNode } from "./node.ts";
import { linesOf } from "./services.ts";

export class LiveQuery {
  /** The latest answer or error. */
  lines: readonly string[] = ["no answer"];
  /** All answers, without the errors. */
  readonly answers: (readonly string[])[] = [];
  readonly #node: TwinNode;
  readonly #path: string;
  readonly #method: string;
  readonly #args: unknown[];
  /** Undefined if the page has to ask again. */
  #process: SimulatedProcess | undefined;
  #read: LiveRead | undefined;

  constructor(node: TwinNode, path: string, method: string, args: unknown[]) {
    this.#node = node;
    this.#path = path;
    this.#method = method;
    this.#args = args;
  }

  /** Asks again if the process has ended, or has told the page to retry. */
  reconnect(): void {
    const { process } = this.#node.machineOf(this.#path);
    if (process === this.#process) return;
    this.#process = process;
    this.#node.timeline.after(0, process, () => this.#ask(process!));
  }

  /** The driver queues a request that is made during a step, so the query can run between any two steps. */
  #ask(process: SimulatedProcess): void {
    const read = new LiveRead(() => this.#ask(process));
    this.#read?.cancel();
    this.#read = read;
    const request = { service: storedName(this.#path), method: this.#method, args: structuredClone(this.#args) };
    process.driver!.submit({ ...request, via: "http", mustRead: read }, (outcome) => {
      if (outcome.ok) this.answers.push(linesOf(outcome));
      if (read !== this.#read) return;
      this.lines = linesOf(outcome);
      if (!outcome.ok && outcome.error.code === "MK_HELD_BACK") this.#process = undefined;
    });
  }
}
