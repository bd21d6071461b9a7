/**
 * The transitions that a search found: from each state, in order, the state that a transition leads to and the source
 * of its action. A transition takes 8 bytes.
 */

export class StateGraph {
  /** The index of the first transition of each state. A state that was never expanded has no transitions. */
  readonly #begins: number[] = [];
  #targets = new Int32Array(1024);
  #sources = new Int32Array(1024);
  readonly #expanded: boolean[] = [];
  #count = 0;

  /** Begins the transitions of a state. States must come in the order of their numbers. */
  begin(state: number): void {
    while (this.#begins.length <= state) this.#begins.push(this.#count);
    this.#expanded[state] = true;
  }

  add(target: number, source: number): void {
    if (this.#count === this.#targets.length) {
      const targets = this.#targets;
      const sources = this.#sources;
      this.#targets = new Int32Array(this.#count * 2);
      this.#sources = new Int32Array(this.#count * 2);
      this.#targets.set(targets);
      this.#sources.set(sources);
    }
    this.#targets[this.#count] = target;
    this.#sources[this.#count++] = source;
  }

  /** Returns false for a state at which the search stopped, so that its successors are not known. */
  isExpanded(state: number): boolean {
    return this.#expanded[state] === true;
  }

  /** The state's transitions are those from index `begins(state)` up to, but not including, `begins(state + 1)`. */
  begins(state: number): number {
    return this.#begins[state] ?? this.#count;
  }

  target(transition: number): number {
    return this.#targets[transition]!;
  }

  source(transition: number): number {
    return this.#sources[transition]!;
  }
}
