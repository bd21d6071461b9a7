/**
 * Bounds the memory of the errors of runs. That of a try which will be repeated is only for operators, so it may be shortened. That of a
 * last try is for the program, so further tries have to wait instead.
 */
import { bytesOfError, cutText } from "../../base/error.ts";
import type { Run, TryHistory } from "./effect-lane.ts";

/** A waiting outcome also keeps its key awake. */
const outcomeBytes = 2_000;
const shortLength = 100;
const notKept = "too many effects are failing to keep this error; the log has it";

export class KeptErrors {
  readonly #maxBytes: number;
  /** The characters in the histories of all runs. */
  #length = 0;
  /** The runs that have failed at every try, until a turn consumes that outcome. */
  readonly #outcomes = new Map<Run, number>();
  #outcomeBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether an owner with a waiting outcome has to wait with its further tries. */
  get isCrowded(): boolean {
    return this.#outcomeBytes > this.#maxBytes / 4;
  }

  get isFull(): boolean {
    return this.#outcomeBytes > this.#maxBytes / 2;
  }

  addOutcome(run: Run, error: Error): void {
    const bytes = outcomeBytes + bytesOfError(error);
    this.#outcomeBytes += bytes - (this.#outcomes.get(run) ?? 0);
    this.#outcomes.set(run, bytes);
  }

  forget(run: Run): void {
    this.setHistory(run, undefined);
    this.#outcomeBytes -= this.#outcomes.get(run) ?? 0;
    this.#outcomes.delete(run);
  }

  setHistory(run: Run, history: TryHistory | undefined): void {
    this.#length -= lengthOf(run.history);
    run.history = history && this.#fitted(history);
    this.#length += lengthOf(run.history);
  }

  #fitted(history: TryHistory): TryHistory {
    if (this.#length < this.#maxBytes / 16) return history;
    const error = this.#length < this.#maxBytes / 4 ? cutText(history.error, shortLength) : notKept;
    return { ...history, error, stack: undefined };
  }
}

function lengthOf(history: TryHistory | undefined): number {
  return history === undefined || history.error === notKept ? 0 : history.error.length + (history.stack?.length ?? 0);
}
