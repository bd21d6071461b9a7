/**
 * The events that are going to happen in a world, ordered by time. Events at the same time stay in the order in which
 * they were added.
 *
 * The queue is a 4-ary heap, whose times are in an array of their own. In a world of ten thousand nodes most events are
 * not in the processor's cache, and reading the time from each would take longer than running them.
 */
export interface WorldEvent {
  /** The owner. An event of a process that has died does not happen. */
  readonly process: EventOwner | undefined;
  readonly action: () => void;
  /** Set to true to cancel the event. */
  cancelled: boolean;
}

export interface EventOwner {
  readonly isDead: boolean;
  /** No event of this owner happens before this time. */
  readonly busyUntilMs: number;
}

const branches = 4;
const initialCapacity = 1024;

export class EventQueue {
  readonly #events: WorldEvent[] = [];
  /** For each event in the heap, its time and its number in the order of adding. */
  #times = new Float64Array(initialCapacity);
  #numbers = new Float64Array(initialCapacity);
  #lastNumber = 0;

  get nextAtMs(): number {
    return this.#events.length === 0 ? Infinity : this.#times[0]!;
  }

  add(atMs: number, process: EventOwner | undefined, action: () => void): WorldEvent {
    const event: WorldEvent = { process, action, cancelled: false };
    this.postpone(event, atMs);
    return event;
  }

  /** Adds an event that is not in the queue. Among events of the same time, it comes last. */
  postpone(event: WorldEvent, atMs: number): void {
    const number = ++this.#lastNumber;
    let at = this.#events.push(event) - 1;
    if (at === this.#times.length) this.#grow();
    while (at > 0) {
      const above = Math.floor((at - 1) / branches);
      // The new event has the highest number, so it comes after all others of the same time.
      if (this.#times[above]! <= atMs) break;
      this.#move(above, at);
      at = above;
    }
    this.#put(event, atMs, number, at);
  }

  take(): WorldEvent | undefined {
    const first = this.#events[0];
    if (first === undefined) return undefined;
    const last = this.#events.pop()!;
    const end = this.#events.length;
    if (end > 0) this.#sink(last, this.#times[end]!, this.#numbers[end]!);
    return first;
  }

  #grow(): void {
    this.#times = doubled(this.#times);
    this.#numbers = doubled(this.#numbers);
  }

  #sink(event: WorldEvent, atMs: number, number: number): void {
    const times = this.#times;
    const numbers = this.#numbers;
    const { length } = this.#events;
    let at = 0;
    for (;;) {
      const below = at * branches + 1;
      if (below >= length) break;
      let next = below;
      for (let other = below + 1; other < Math.min(below + branches, length); other++) {
        if (times[other]! < times[next]! || (times[other]! === times[next]! && numbers[other]! < numbers[next]!))
          next = other;
      }
      if (times[next]! > atMs || (times[next]! === atMs && numbers[next]! > number)) break;
      this.#move(next, at);
      at = next;
    }
    this.#put(event, atMs, number, at);
  }

  #move(from: number, to: number): void {
    this.#put(this.#events[from]!, this.#times[from]!, this.#numbers[from]!, to);
  }

  #put(event: WorldEvent, atMs: number, number: number, at: number): void {
    this.#events[at] = event;
    this.#times[at] = atMs;
    this.#numbers[at] = number;
  }
}

function doubled(values: Float64Array<ArrayBuffer>): Float64Array<ArrayBuffer> {
  const more = new Float64Array(2 * values.length);
  more.set(values);
  return more;
}
