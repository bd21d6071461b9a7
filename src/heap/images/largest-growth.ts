/**
 * Remembers which of the node's own tables will need the most memory at once when it grows, so that the memory guard leaves room
 * for that. Any turn may add to these tables, also one that must not fail. changes/growth-guard.ts watches the program's collections.
 */
import { minLargeSize } from "../changes/hash-tables.ts";
import type { Shape } from "../objects/shapes.ts";
import { sizeOf } from "./large-image.ts";
import { growthBytes } from "./load-size.ts";

export class LargestGrowth {
  #id = 0;
  /** The result of the last `measure`. */
  #bytes = 0;
  #largest: { readonly collection: WeakRef<object>; readonly shape: Shape } | undefined;

  /** Call it for each Map or Set of the node that a turn has made larger. */
  see(collection: object, id: number, shape: Shape): void {
    if (id === this.#id) return;
    const size = sizeOf(collection, shape);
    if (size < minLargeSize || growthBytes(shape.kind, size) <= this.#bytes) return;
    this.#id = id;
    this.#largest = { collection: new WeakRef(collection), shape };
    this.measure();
  }

  /** How much memory the table needs when it grows next; 0 if that is not soon. */
  measure(): number {
    const largest = this.#largest;
    const collection = largest?.collection.deref();
    this.#bytes = collection === undefined ? 0 : growthBytes(largest!.shape.kind, sizeOf(collection, largest!.shape));
    return this.#bytes;
  }
}
