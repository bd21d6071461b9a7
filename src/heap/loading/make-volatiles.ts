/** Makes the volatile fields of an object that was loaded. */
import type { ClassRecord } from "../classes/class-record.ts";
import { setOwn } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import { idOf, shapeIn } from "../objects/mark.ts";

export function makeVolatiles(object: object, { record }: Pick<Shape, "record">): void {
  for (const [name, make] of record!.volatiles) {
    const value = make.call(object);
    // For a private field, `make` has already set the field.
    if (!name.startsWith("#")) setOwn(object, name, value);
  }
}

/** Whether the class has a volatile field that does not simply begin as a literal or an empty collection. */
export function hasComputedVolatiles({ chain }: ClassRecord): boolean {
  return chain.some(({ info }) => info?.volatiles !== undefined && info.literalVolatiles !== true);
}

/** Between turns: makes the volatile fields of persistent objects again, without counting that as a change. */
export function renewVolatiles(heap: { uncounted(run: () => void): void }, objects: Iterable<object>): void {
  heap.uncounted(() => {
    for (const object of objects) {
      const shape = idOf(object) === 0 ? undefined : shapeIn(object);
      if (shape?.record !== undefined && shape.integrity === 0) makeVolatiles(object, shape);
    }
  });
}
