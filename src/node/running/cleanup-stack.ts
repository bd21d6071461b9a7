/**
 * The resources that a node has opened. They are closed once, in reverse order, after a failed start, a stop or a
 * hand-over.
 */
export class CleanupStack {
  readonly #steps: (() => unknown)[] = [];
  #closed: Promise<void> | undefined;

  closeWith(...steps: readonly (() => unknown)[]): void {
    this.#steps.push(...steps);
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) await step();
  }
}
