/**
 * Numbers the calls of one session, and knows up to which number all are answered: a node recognises a call that is sent
 * again, and keeps only the answers that the session has not acknowledged (K10).
 */
import type { ClientSession } from "../http/http-protocol.ts";

export class CallNumbers {
  last = 0;
  readonly #id: string;
  #acknowledged = 0;
  /** Answered calls with numbers above `acknowledged`: those that overtook an older call. */
  readonly #answered = new Set<number>();

  constructor(id: string) {
    this.#id = id;
  }

  get unacknowledged(): number {
    return this.last - this.#acknowledged;
  }

  begin(): number {
    return ++this.last;
  }

  /**
   * Returns the session header of a call. It is made again for each attempt, because more calls may have been answered
   * since the last one.
   */
  head(number: number): ClientSession {
    return { id: this.#id, number, acknowledged: this.#acknowledged };
  }

  end(number: number): void {
    this.#answered.add(number);
    while (this.#answered.delete(this.#acknowledged + 1)) this.#acknowledged++;
  }
}
