/**
 * Replaces objects by others wherever loaded objects refer to them: the stored form of encoded values by the decoded
 * values (decode-loaded.ts), and a constant of the program by an ordinary object if a turn has changed it.
 */
import { replaceBy, type ReplacedBy, replaceInside } from "../../codec/decoded-values.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import { propertyNames } from "../objects/key-counts.ts";
import { ownNames } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import type { ListedObjects } from "./loaded-objects.ts";

/**
 * Whether objects of this shape are typed arrays with only elements. `replaceInObject` would find nothing in one, after
 * it has listed the name of each element, which takes about a second for a million.
 */
export function isBareView({ kind, keys, hasPrivates }: Shape): boolean {
  return kind === "typedArray" && keys.length === 0 && !hasPrivates;
}

/** The objects must not be frozen yet. */
export function replaceReferences(loaded: ListedObjects, others: ReplacedBy, which: "all" | "new"): void {
  const replace = replaceBy(others);
  loaded.each(which, (object, shape) => {
    if (shape.isUsual && !shape.hasPrivates) replaceInside(object, shape.keys, replace);
    else if (!isBareView(shape)) replaceInObject(object, replace);
  });
}

/** Calls `replace` with each value that the object holds, and puts the result in its place. */
export function replaceInObject(object: object, replace: (value: unknown) => unknown): void {
  if (refAddress(object) !== undefined) return;
  const isView = ArrayBuffer.isView(object);
  replaceInside(object, isView ? ownNames(object, "typedArray", undefined) : propertyNames(object), replace);
  for (const { info } of classOfInstance(object)?.withPrivates ?? []) {
    const before = info!.privates!.get(object);
    const after = before.map(replace);
    if (after.some((value, i) => !Object.is(value, before[i]))) info!.privates!.set(object, after);
  }
}
