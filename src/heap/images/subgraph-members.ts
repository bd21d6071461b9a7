/** Numbers the objects in the image of a subgraph while it is written (subgraph-image.ts, copy-image.ts). */
import type { Shape } from "../objects/shapes.ts";

/** The array of the roots has the ID 1, and is no member. */
export const firstMemberId = 2;

/** Most keys have a few objects, and searching so short a list is faster than building a Map. */
const maxSearched = 64;

export class SubgraphMembers {
  /** In the order of their IDs. */
  readonly objects: object[] = [];
  readonly shapes: Shape[] = [];
  #indexes: Map<object, number> | undefined;

  /** Returns the object's ID. */
  add(object: object, shape: Shape): number {
    const index = this.objects.length;
    if (index === maxSearched) this.#indexes = new Map(this.objects.map((each, at) => [each, at]));
    this.#indexes?.set(object, index);
    this.objects.push(object);
    this.shapes.push(shape);
    return firstMemberId + index;
  }

  idOf(object: object): number | undefined {
    const index = this.#indexes === undefined ? this.objects.indexOf(object) : (this.#indexes.get(object) ?? -1);
    return index < 0 ? undefined : firstMemberId + index;
  }
}
