/**
 * How the log names a constant of the program (constants.ts). The object is stored with its content, like any other,
 * and the definition of its shape (shapes.ts) has the name in a slot that nothing else reads. So versions of MaceKen
 * that do not know constants load an ordinary object.
 * - An instance has an extra entry in the list of its classes.
 * - Frozen data are stored as an array or dictionary, whose keys are part of the content. The keys in the shape have no
 *   effect, and their values are undefined.
 */
import { constantNamed, instanceOf, staticNamed } from "../classes/constants.ts";
import type { Constant, StoredClass } from "./shapes.ts";

/** No class has this name, and dictionaries and arrays otherwise have no keys in their shapes. */
const marker = "=";
const staticMarker = "=static";

/** Returns the extra entry for the list of an instance's classes. */
export function classEntryOf({ name, fingerprint, isStatic }: Constant): StoredClass {
  return { className: isStatic ? staticMarker : marker, privates: [], fields: [name, fingerprint] };
}

/** Returns the keys for the shape of frozen data. */
export function keysOf({ name, fingerprint }: Constant): readonly string[] {
  return [marker, name, fingerprint];
}

/** The constant that the list of a shape's classes names. */
export function constantOfClasses([first]: readonly StoredClass[]): Constant | undefined {
  const isStatic = first?.className === staticMarker;
  return isStatic || first?.className === marker ? find(first!.fields, isStatic) : undefined;
}

/** The constant that the keys of a shape of this kind name. */
export function constantOfKeys(keys: readonly string[], kind: string): Constant | undefined {
  return keys[0] === marker && (kind === "denseArray" || kind === "dictionary" || kind === "nullDictionary")
    ? find(keys.slice(1), false)
    : undefined;
}

function find([name = "", fingerprint = ""]: readonly string[], isStatic: boolean): Constant {
  const object = isStatic ? staticNamed(name) : constantNamed(name, fingerprint);
  const now = isStatic && object !== undefined ? instanceOf(object)?.fingerprint : undefined;
  const hasChanged = isStatic ? now !== undefined && now !== fingerprint : object === undefined;
  return { name, fingerprint, isStatic, object, hasChanged };
}
