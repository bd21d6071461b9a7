/**
 * Who waits for the answer to which request. Most are answered soon, so the latest requests have fixed places, and only
 * the others are in a Map, which would otherwise grow and shrink with each group of answers.
 */
const places = 1024;

export class Callers<Caller> {
  /** The number of the first request. */
  readonly #first: number;
  #count = 0;
  /** Grows to its length as requests come: most simulated nodes have few. */
  readonly #latest: (Caller | undefined)[] = [];
  /** By how many requests came before. */
  readonly #earlier = new Map<number, Caller>();
  #waiting = 0;

  constructor(first: number) {
    this.#first = first;
  }

  /** How many wait. */
  get size(): number {
    return this.#waiting;
  }

  /** Returns the number of the request. */
  add(caller: Caller): number {
    const at = this.#count++;
    const before = this.#latest[at % places];
    if (before !== undefined) this.#earlier.set(at - places, before);
    this.#latest[at % places] = caller;
    this.#waiting++;
    return this.#first + at;
  }

  has(request: number): boolean {
    const at = request - this.#first;
    if (at < 0 || at >= this.#count) return false;
    return at >= this.#count - places ? this.#latest[at % places] !== undefined : this.#earlier.has(at);
  }

  /** Undefined if nobody waits here for the answer to this request. */
  take(request: number): Caller | undefined {
    const at = request - this.#first;
    if (at < 0 || at >= this.#count) return undefined;
    let caller: Caller | undefined;
    if (at >= this.#count - places) {
      caller = this.#latest[at % places];
      this.#latest[at % places] = undefined;
    } else {
      caller = this.#earlier.get(at);
      this.#earlier.delete(at);
    }
    if (caller !== undefined) this.#waiting--;
    return caller;
  }

  /** All who wait, in the order of their requests. */
  takeAll(): Caller[] {
    const latest = Math.max(0, this.#count - places);
    const all = [...this.#earlier.keys(), ...Array.from({ length: this.#count - latest }, (_, i) => latest + i)];
    return all.flatMap((at) => this.take(this.#first + at) ?? []);
  }
}
