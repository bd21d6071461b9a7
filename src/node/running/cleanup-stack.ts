/** What a node has opened, in order. Closes it once, the last first, whoever asks: a start that failed, `stop`, or a hand-over. */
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
