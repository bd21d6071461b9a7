/**
 * The memory budget of live queries. It is a bounded share of the budget for bodies, so that listeners cannot starve
 * calls.
 */
import type { BodyMemory } from "../http/http-body.ts";

export class LiveMemory {
  usedBytes = 0;
  readonly #all: BodyMemory;
  readonly #maxBytes: number;

  constructor(all: BodyMemory, maxBytes: number) {
    this.#all = all;
    this.#maxBytes = maxBytes;
  }

  hasRoom(bytes: number): boolean {
    return this.usedBytes + bytes <= this.#maxBytes;
  }

  /** A negative number gives memory back. */
  count(bytes: number): void {
    this.usedBytes += bytes;
    this.#all.count(bytes);
  }
}
