/**
 * Decides when the program in the old process has finished its work after a handover. A program can say so with `onMoved`.
 * But most do not track what they do after an answer, so their calls and open resources are watched as well.
 */
import { performance } from "node:perf_hooks";
import { messageOf } from "../../base/error.ts";
import type { OldNode } from "./old-process.ts";
import { waitUntil } from "../process/node-time.ts";
import { type OpenResources, resourcesAddedSince } from "../process/open-resources.ts";
import { afterMoveRemedy, type CutOff } from "../process/cut-off.ts";

/** The program is taken to be done when it has made no call for this long. Tests with many handovers shorten it. */
export const quietPeriod: { ms: number } = { ms: 3_000 };
const pollMs = 20;

export class ProgramWork {
  readonly #node: OldNode;
  /** The new process takes calls as long as this is open. */
  readonly #channel: { readonly isOpen: boolean };
  /** What the program had open when it began to serve. Undefined if resources say nothing about its work. */
  readonly #usualResources: OpenResources | undefined;
  #isInHook = false;
  #calls = 0;
  #calledAtMs = -Infinity;

  constructor(node: OldNode, channel: { readonly isOpen: boolean }) {
    this.#node = node;
    this.#channel = channel;
    // A process that goes on after its node has other jobs, which open resources too.
    const usual = node.options.exitsWhenTakenOver ? node.server?.usualResources : undefined;
    // The connections for a log in a database cannot be told from those of the program.
    this.#usualResources = usual && node.storage.log ? { ...usual, sockets: Infinity } : usual;
  }

  /** An error of the hook is only noted, because the open requests must still finish. */
  async runHook(): Promise<void> {
    this.#isInHook = true;
    try {
      await this.#node.callOnMoved();
    } catch (error) {
      this.#node.options.onNote({ level: "error", message: `\`onMoved\` has failed: ${messageOf(error)}` });
    }
    this.#isInHook = false;
  }

  markCalled(): void {
    this.#calls++;
    this.#calledAtMs = performance.now();
  }

  /** Call it when the last connection is gone. Resolves with the work that is left, at the latest after `timeoutMs`. */
  async finish(timeoutMs: number): Promise<CutOff> {
    let busyAtMs = performance.now();
    const isQuietSince = (atMs: number): boolean => performance.now() - atMs >= quietPeriod.ms;
    const isDone = (): boolean => {
      if (this.#isInHook) return false;
      if (!this.#channel.isOpen) return true;
      if (this.#hasCallers() || Object.values(this.#unfinished()).some(Boolean)) busyAtMs = performance.now();
      return isQuietSince(Math.max(busyAtMs, this.#calledAtMs));
    };
    await waitUntil(isDone, timeoutMs, pollMs);
    if (this.#channel.isOpen && !isQuietSince(this.#calledAtMs))
      this.#node.options.onNote({
        level: "warn",
        message: `the program is still calling the node at the end of the grace period: its calls are cut off after number ${this.#calls}`,
        fields: { remedy: afterMoveRemedy },
      });
    return this.#unfinished();
  }

  /** Whether a call waits for its answer, or an even older process may still pass one on. */
  #hasCallers(): boolean {
    return this.#node.driver.unanswered > 0 || this.#node.storage.old?.line?.channel.isOpen === true;
  }

  #unfinished(): CutOff {
    const usualResources = this.#usualResources;
    // A call that waits has a timer of the node (process/keep-alive.ts).
    const resources = usualResources === undefined || this.#hasCallers() ? {} : resourcesAddedSince(usualResources);
    return { ...resources, hooks: Number(this.#isInHook) };
  }
}
