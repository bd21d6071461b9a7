/**
 * What handlers of a system under test have thrown. Callers and dead letters have only its message; a test needs the error,
 * with its line.
 */
import { messageOf } from "../base/error.ts";

const maxKept = 1_000;

export class ThrownErrors {
  readonly #thrown: { readonly message: string; readonly error: unknown }[] = [];
  /** The errors with which calls of the test have failed. */
  readonly #reported = new Set<unknown>();

  add(error: unknown): void {
    if (this.#thrown.length === maxKept) this.#thrown.shift();
    this.#thrown.push({ message: messageOf(error), error });
  }

  /** The latest error whose message is in the text; undefined if there is none. */
  in(text: string): unknown {
    return this.#thrown.findLast(({ message }) => message !== "" && text.includes(message))?.error;
  }

  /** A call of the test has failed with this error. Gives it what was thrown as its cause. */
  markReported(error: Error): void {
    const thrown = this.in(error.message);
    if (thrown === undefined) return;
    this.#reported.add(thrown);
    if (error.cause === undefined && thrown !== error) error.cause = thrown;
  }

  isReported(error: unknown): boolean {
    return this.#reported.has(error);
  }
}
