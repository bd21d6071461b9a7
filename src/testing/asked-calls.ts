/**
 * Reports the failure of a call to the test that made it: with the line of the test in the stack, and even if the test
 * never awaits the answer.
 */
import { programFrames } from "../observe/format/program-frames.ts";
import { messageOf } from "../base/error.ts";

class Answer<T> extends Promise<T> {
  /** `await`, Promise.all and assertions call `then`. */
  isObserved = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: this overrides the method of Promise, to record that the test uses the result.
  override then<R, S>(
    done?: ((value: T) => R | PromiseLike<R>) | null,
    failed?: ((reason: unknown) => S | PromiseLike<S>) | null,
  ): Promise<R | S> {
    this.isObserved = true;
    return super.then(done, failed);
  }
}

/**
 * Tracks the promises that clients return to a test. A test may await an answer long after it has come, so an early
 * failure must not be an unhandled rejection. If the test never awaits a failed call, `system.stop()` reports it.
 */
export class AskedCalls {
  readonly #failed: { readonly answer: Answer<unknown>; readonly error: unknown }[] = [];

  /** Returns a promise for the same answer that records whether the test awaits it. */
  pass<T>(answer: Promise<T>): Promise<T> {
    const passed = new Answer<T>((resolve, reject) => void answer.then(resolve, reject));
    Promise.prototype.then.call(passed, undefined, (error: unknown) => {
      this.#failed.push({ answer: passed as Answer<unknown>, error });
    });
    return passed;
  }

  /** The first failure that the test has not awaited. */
  get unseen(): { readonly error: unknown } | undefined {
    return this.#failed.find(({ answer }) => !answer.isObserved);
  }
}

/**
 * The line of the test from which a system was asked for something. Errors arise later, where the test's line is not on
 * the stack any more.
 */
export class TestLine {
  declare readonly stack?: string;

  constructor() {
    Error.captureStackTrace(this, TestLine);
  }

  /** Resolves and rejects as `work` does; the stack of an error is this line. */
  async of<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      this.locate(error);
      throw error;
    }
  }

  locate(error: unknown): void {
    if (error instanceof Error) error.stack = `${error.name}: ${error.message}\n${programFrames(this.stack ?? "")}`;
  }
}

const maxKept = 1_000;

/** What handlers have thrown. Callers and dead letters have only its message; a test needs the error, with its line. */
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
