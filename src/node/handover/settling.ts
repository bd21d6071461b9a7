/** The new process's side of the step "settle" (conversation.ts): decides when it may ask the old process to end. */
import { graceMarginMs } from "../effects/effect-grace.ts";
import { performance } from "node:perf_hooks";
import type { DeploymentGate } from "./deployment-gate.ts";

/** An old process that answers this much too late is asked to end anyway, which has its own timeout. */
const lateMs = 5_000;

export class Settling {
  readonly #graceMs: number | undefined;
  readonly #ask: () => void;
  /** Undefined until the old process is asked. */
  #untilMs: number | undefined;

  /** `graceMs` is undefined if the old process has not offered the step. */
  constructor(graceMs: number | undefined, ask: () => void) {
    this.#graceMs = graceMs;
    this.#ask = ask;
  }

  /** Call it when the old process says "settled". */
  settled(): void {
    this.#untilMs = 0;
  }

  /** Call it repeatedly once this process has caught up. It asks the old process to settle as soon as the gate allows that. */
  mayEnd(gate: DeploymentGate | undefined): boolean {
    // The gate may have opened without this step, if the old process has connected late or the deployment is committed.
    const isOpen = gate?.isOpen ?? true;
    if (!isOpen && !gate!.maySettle) return false;
    if (this.#graceMs !== undefined && this.#untilMs === undefined) {
      this.#untilMs = performance.now() + this.#graceMs + graceMarginMs + lateMs;
      this.#ask();
    }
    if (performance.now() < (this.#untilMs ?? 0)) return false;
    if (!isOpen) gate!.settled();
    return isOpen;
  }
}
