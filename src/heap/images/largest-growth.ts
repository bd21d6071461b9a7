/**
 * Remembers the collection that will need the most memory at once when it grows. The engine makes a larger table while
 * the old one still exists, so one more entry in a large Map can take more than is left in a heap that is half empty.
 */
import { keyCountOf } from "../objects/key-counts.ts";
import type { Shape } from "../objects/shapes.ts";
import { sizeOf } from "./large-image.ts";
import { growthBytes } from "./load-size.ts";

/** A smaller collection needs a few megabytes at most. */
const minSize = 50_000;

export class LargestGrowth {
  #id = 0;
  /** The result of the last `measure`. */
  #bytes = 0;
  #largest: { readonly collection: WeakRef<object>; readonly shape: Shape } | undefined;

  /** Call it for each array, Map, Set or dictionary that a turn has changed. */
  see(collection: object, id: number, shape: Shape): void {
    if (id === this.#id) return;
    const size = countOf(collection, shape);
    if (size < minSize || growthBytes(shape.kind, size) <= this.#bytes) return;
    this.#id = id;
    this.#largest = { collection: new WeakRef(collection), shape };
    this.measure();
  }

  /** How much memory the collection needs when it grows next; 0 if that is not soon. */
  measure(): number {
    const largest = this.#largest;
    const collection = largest?.collection.deref();
    this.#bytes = collection === undefined ? 0 : growthBytes(largest!.shape.kind, countOf(collection, largest!.shape));
    return this.#bytes;
  }
}

function countOf(collection: object, shape: Shape): number {
  const isDictionary = shape.kind === "dictionary" || shape.kind === "nullDictionary";
  return isDictionary ? keyCountOf(collection) : sizeOf(collection, shape);
}
