/**
 * Decides when the program in the old process has finished its work after a handover. A program can say so with `onMoved`.
 * But most do not track what they do after an answer, so their calls and open resources are watched as well.
 */
import { performance } from "node:perf_hooks";
import { messageOf } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { waitUntil } from "../process/node-time.ts";
import { type OpenResources, resourcesAddedSince } from "../process/open-resources.ts";
import { afterMoveRemedy, type CutOff } from "../process/cut-off.ts";

/** The program is taken to be done when it has made no call for this long. Tests with many handovers shorten it. */
export const quietPeriod: { ms: number } = { ms: 3_000 };
const pollMs = 20;

export interface ProgramWorkPorts {
  /** What the program had open when it began to serve. Undefined if resources say nothing about its work. */
  readonly usualResources: OpenResources | undefined;
  /** Whether a call waits for its answer. */
  hasOpenCalls(): boolean;
  /** Whether an even older process may still pass a call on. */
  hasPredecessor(): boolean;
  /** Whether the new process still takes calls. */
  canCall(): boolean;
  onNote(note: Note): void;
}

export class ProgramWork {
  readonly #ports: ProgramWorkPorts;
  #isInHook = false;
  #calls = 0;
  #calledAtMs = -Infinity;

  constructor(ports: ProgramWorkPorts) {
    this.#ports = ports;
  }

  /** An error of the hook is only noted, because the open requests must still finish. */
  async runHook(onMoved: () => unknown): Promise<void> {
    this.#isInHook = true;
    try {
      await onMoved();
    } catch (error) {
      this.#ports.onNote({ level: "error", message: `\`onMoved\` has failed: ${messageOf(error)}` });
    }
    this.#isInHook = false;
  }

  markCalled(): void {
    this.#calls++;
    this.#calledAtMs = performance.now();
  }

  /** Call it when the last connection is gone. Resolves with the work that is left, at the latest after `timeoutMs`. */
  async finish(timeoutMs: number): Promise<CutOff> {
    const { canCall, onNote } = this.#ports;
    let busyAtMs = performance.now();
    const isQuietSince = (atMs: number): boolean => performance.now() - atMs >= quietPeriod.ms;
    const isDone = (): boolean => {
      if (this.#isInHook) return false;
      if (!canCall()) return true;
      if (this.#hasCallers() || Object.values(this.#unfinished()).some(Boolean)) busyAtMs = performance.now();
      return isQuietSince(Math.max(busyAtMs, this.#calledAtMs));
    };
    await waitUntil(isDone, timeoutMs, pollMs);
    if (canCall() && !isQuietSince(this.#calledAtMs))
      onNote({
        level: "warn",
        message: `the program is still calling the node at the end of the grace period: its calls are cut off after number ${this.#calls}`,
        fields: { remedy: afterMoveRemedy },
      });
    return this.#unfinished();
  }

  #hasCallers(): boolean {
    return this.#ports.hasOpenCalls() || this.#ports.hasPredecessor();
  }

  #unfinished(): CutOff {
    const { usualResources } = this.#ports;
    // A call that waits has a timer of the node (process/keep-alive.ts).
    const resources = usualResources === undefined || this.#hasCallers() ? {} : resourcesAddedSince(usualResources);
    return { ...resources, hooks: Number(this.#isInHook) };
  }
}
