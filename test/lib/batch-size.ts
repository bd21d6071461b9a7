/** Makes the batches of a pass over keys small, so that a test with few keys meets the pass halfway. */
import { KeyBatch } from "#maceken/keys/pass/key-batch.js";

const isFull = Object.getOwnPropertyDescriptor(KeyBatch.prototype, "isFull")!;

/** Without a size, batches are as large as usual. */
export function limitBatches(size?: number): void {
  const counts = new WeakMap<KeyBatch, number>();
  function get(this: KeyBatch): boolean {
    counts.set(this, (counts.get(this) ?? 0) + 1);
    return isFull.get!.call(this) || counts.get(this) === size;
  }
  Object.defineProperty(KeyBatch.prototype, "isFull", size === undefined ? isFull : { get });
}
