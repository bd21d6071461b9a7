/** The barrier announces an assignment to a volatile field like any other write to its object. This file tells the two apart afterwards. */
import { isRedefined } from "../classes/unusual-objects.ts";
import { shapeIn, stateOf } from "../objects/mark.ts";
import { OwnBefore } from "../objects/own-before.ts";
import { ownNames } from "../objects/own-properties.ts";
import { areSame } from "../objects/shapes.ts";

/**
 * Whether the object has volatile fields, and all its other fields are as the turn has found them. False if it is among the first
 * `dirtyCount` objects that the turn has written, because those have had other values in between.
 */
export function hasOnlyVolatileWrites(object: object, dirtyCount: number): boolean {
  const shape = shapeIn(object);
  if (shape?.kind !== "instance" || !shape.record?.volatiles.size) return false;
  const index = ~stateOf(object);
  const before = index >= dirtyCount ? shape.heap.dirty.befores[index] : undefined;
  if (!(before instanceof OwnBefore) || !Object.isExtensible(object) || isRedefined(object)) return false;
  const now = new OwnBefore(object, ownNames(object, shape.kind, shape.record), shape.record);
  if (now.prototype !== before.prototype || !areSame(now.keys, before.keys)) return false;
  return (
    areSame(now.values, before.values) && now.privates.every((values, at) => areSame(values, before.privates[at]!))
  );
}
