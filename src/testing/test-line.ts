/**
 * The line of the test from which a system was asked for something. Errors arise later, where the test's line is not on
 * the stack any more.
 */
import { programFrames } from "../observe/words/program-frames.ts";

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
      this.place(error);
      throw error;
    }
  }

  place(error: unknown): void {
    if (error instanceof Error) error.stack = `${error.name}: ${error.message}\n${programFrames(this.stack ?? "")}`;
  }
}
