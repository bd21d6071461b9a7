/**
 * Maps request numbers to the callers that wait for their answers. Most requests are answered soon, so the latest ones
 * are in a ring buffer. Only older ones are in a Map, which would otherwise grow and shrink with each group of answers.
 */
const slotCount = 1024;

export class Callers<Caller> {
  /** The number of waiting callers. */
  size = 0;
  /** The number of the first request. */
  readonly #first: number;
  #count = 0;
  /** The ring buffer. It grows on demand, because most simulated nodes get few requests. */
  readonly #latest: (Caller | undefined)[] = [];
  /** The callers that have dropped out of the ring buffer, by the offset of their request from the first one. */
  readonly #earlier = new Map<number, Caller>();

  constructor(first: number) {
    this.#first = first;
  }

  /** Returns the number of the request. */
  add(caller: Caller): number {
    const at = this.#count++;
    const before = this.#latest[at % slotCount];
    if (before !== undefined) this.#earlier.set(at - slotCount, before);
    this.#latest[at % slotCount] = caller;
    this.size++;
    return this.#first + at;
  }

  has(request: number): boolean {
    const at = request - this.#first;
    if (at < 0 || at >= this.#count) return false;
    return at >= this.#count - slotCount ? this.#latest[at % slotCount] !== undefined : this.#earlier.has(at);
  }

  /** Removes and returns the caller of this request. Returns undefined if no caller waits for it in this process. */
  take(request: number): Caller | undefined {
    const at = request - this.#first;
    if (at < 0 || at >= this.#count) return undefined;
    let caller: Caller | undefined;
    if (at >= this.#count - slotCount) {
      caller = this.#latest[at % slotCount];
      this.#latest[at % slotCount] = undefined;
    } else {
      caller = this.#earlier.get(at);
      this.#earlier.delete(at);
    }
    if (caller !== undefined) this.size--;
    return caller;
  }

  /** Removes and returns all waiting callers, in the order of their requests. */
  takeAll(): Caller[] {
    const latest = Math.max(0, this.#count - slotCount);
    const all = [...this.#earlier.keys(), ...Array.from({ length: this.#count - latest }, (_, i) => latest + i)];
    return all.flatMap((at) => this.take(this.#first + at) ?? []);
  }
}
