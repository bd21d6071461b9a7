/** The memory of live questions. It counts as that of bodies, but takes only a part of it, so that listeners cannot keep calls out. */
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
