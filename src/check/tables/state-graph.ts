/**
 * The transitions that a search found: from each state, in order, the state that a transition leads to and the source
 * of its action. A transition takes 8 bytes.
 */

export class StateGraph {
  /** By state, the index of its first transition. A state that was never expanded has none. */
  readonly #begins: number[] = [];
  #targets = new Int32Array(1024);
  #sources = new Int32Array(1024);
  readonly #expanded: boolean[] = [];
  #count = 0;

  /** The transitions that are added next are from this state. States must come in the order of their numbers. */
  begin(state: number): void {
    while (this.#begins.length <= state) this.#begins.push(this.#count);
    this.#expanded[state] = true;
  }

  add(target: number, source: number): void {
    if (this.#count === this.#targets.length) {
      const [targets, sources] = [this.#targets, this.#sources];
      this.#targets = new Int32Array(this.#count * 2);
      this.#sources = new Int32Array(this.#count * 2);
      this.#targets.set(targets);
      this.#sources.set(sources);
    }
    this.#targets[this.#count] = target;
    this.#sources[this.#count++] = source;
  }

  /** False for states from which the search did not go on: what comes after them is not known. */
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
