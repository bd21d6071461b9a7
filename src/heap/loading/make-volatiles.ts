/** Makes the volatile fields of an object that was loaded. */
import { setOwn } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";

export function makeVolatiles(object: object, shape: Shape): void {
  for (const [name, make] of shape.record!.volatiles) {
    const value = make.call(object);
    // For a private field, `make` has already set the field.
    if (!name.startsWith("#")) setOwn(object, name, value);
  }
}
