/**
 * Lets running effects finish before a clean stop or a take-over, so that the next process does not repeat them. The node
 * starts no new tries, and goes on serving until each running try has ended or is as old as the grace. The age counts from
 * the start of the try, so a job of an hour delays nothing.
 */
import { performance } from "node:perf_hooks";
import type { Driver } from "../../driver/driver.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { noteCutOff } from "../process/cut-off.ts";
import { waitUntil } from "../process/node-time.ts";
import type { OutsideEffects } from "./outside-effects.ts";

/** Beyond the grace, the time for the syncs before a try's start and after its end. */
export const graceMarginMs = 1_000;

export interface EffectGracePorts {
  readonly kernel: KernelView;
  readonly driver: Pick<Driver, "step" | "failure">;
  readonly effects: Pick<OutsideEffects, "countUnfinished">;
  onNote(note: Note): void;
}

export class EffectGrace {
  /** With 0, a stop aborts all tries, and does not warn of that. */
  readonly ms: number;
  readonly #ports: EffectGracePorts;
  #beforeStop: Promise<void> | undefined;
  #isCutShort = false;

  constructor(ms: number, ports: EffectGracePorts) {
    this.ms = ms;
    this.#ports = ports;
  }

  get isStopping(): boolean {
    return this.#beforeStop !== undefined;
  }

  /** Like `settle`, but it cannot be undone, and later calls do not wait again. */
  async settleForStop(): Promise<void> {
    if (this.ms > 0) await (this.#beforeStop ??= this.settle());
  }

  /** Closes the queues, and resolves when no try is left that is younger than the grace. */
  async settle(): Promise<void> {
    const { kernel, driver, effects } = this.#ports;
    driver.step({ kind: "closeEffects", isClosed: true });
    // A run with `markStarts` may have its slot already. It starts when its mark is durable.
    const markTurn = kernel.options.durable ? kernel.executed : 0;
    const isSettled = (): boolean =>
      kernel.durable >= markTurn && effects.countUnfinished(performance.now() - this.ms) === 0;
    await waitUntil(() => this.#isCutShort || driver.failure !== undefined || isSettled(), this.ms + graceMarginMs);
  }

  /** Undoes `settle` after a take-over has failed. */
  reopen(): void {
    if (this.ms > 0 && !this.isStopping) this.#ports.driver.step({ kind: "closeEffects", isClosed: false });
  }

  /** Ends this wait and all later ones. */
  cutShort(): void {
    this.#isCutShort = true;
  }

  /** Call it after the last turn of this process. */
  noteUnfinished(): void {
    if (this.ms === 0) return;
    const remedy = `The next process runs these effects again. To let them finish, raise --effect-grace (\`effectGraceMs\`) above ${this.ms / 1_000} s.`;
    noteCutOff(this.#ports.onNote, { effects: this.#ports.effects.countUnfinished() }, remedy);
  }
}
