/** Counts the messages of one source of a heavy owner, to decide whether that source adds to the owner's backlog (producers.ts). */

/** A handler that makes only a few calls is no producer, so it finishes. */
const minProducedMessages = 16;
/** The allowance of a heavy owner lets this many messages add work (admission.ts), so a slower source makes none pile up. */
const admittedPerMs = 20 / 1_000;

export class Producer {
  readonly owner: string;
  #sent = 0;
  /** How many messages to the owner it has caused, by their method. */
  readonly #returned = new Map<string, number>();
  /** A leaky bucket of its messages to other parts and nodes, because nobody knows which of those come back. */
  #remote = 0;
  #remoteAt = 0;

  constructor(owner: string) {
    this.owner = owner;
  }

  get hasSentMany(): boolean {
    return this.#sent >= minProducedMessages;
  }

  countSent(count: number): void {
    this.#sent += count;
  }

  countReturned(method: string): void {
    this.#returned.set(method, (this.#returned.get(method) ?? 0) + 1);
  }

  countRemote(count: number, now: number): void {
    this.#remote = this.#remoteLevel(now) + count;
    this.#remoteAt = now;
  }

  /** `effectMethods`: the owner's methods that are known to add effects. */
  addsToBacklog(effectMethods: ReadonlySet<string>, now: number): boolean {
    let count = this.#remoteLevel(now);
    for (const method of effectMethods) count += this.#returned.get(method) ?? 0;
    return count >= minProducedMessages;
  }

  #remoteLevel(now: number): number {
    return Math.max(0, this.#remote - (now - this.#remoteAt) * admittedPerMs);
  }
}
