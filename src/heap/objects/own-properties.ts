/**
 * Sets the own data properties of any object exactly: in their order and with their attributes, whatever their names
 * are and whatever the prototype has under the same names. Used to undo changes (own-before.ts) and to load objects
 * from the log (image-reader.ts).
 */
import type { ClassRecord } from "../classes/class-record.ts";
import { propertyNames } from "./key-counts.ts";
import { type Kind, sameKeys, type Shape } from "./shapes.ts";

export type Properties = Record<string, unknown>;

/**
 * The engine's original functions, for the heap's own writes. native-writers.ts wraps the public ones, to track writes
 * of the program.
 */
export const nativeDefineProperty = Object.defineProperty;
export const nativeSetPrototypeOf = Object.setPrototypeOf;
export const nativeTrySetPrototypeOf = Reflect.setPrototypeOf;
export const NativeProxy = Proxy;
export const nativeDefineProperties = Object.defineProperties;
const { freeze, seal, preventExtensions } = Object;

/**
 * Bits for the attributes of one property. An assignment makes a property without any, which is "0" in a shape's
 * `attributes`.
 */
export const hidden = 1;
export const readOnly = 2;
export const fixed = 4;

/** Whether a key is an integer from 0 to 2^32 - 2. The engine lists these before all other keys. */
export function isIndex(key: string): boolean {
  const first = key.charCodeAt(0);
  return first >= 48 && first <= 57 && String(Number(key) >>> 0) === key && key !== "4294967295";
}

/**
 * Methods that the heap puts on each Map, Set, Date or RegExp to track it (tracked-collections.ts). These methods do
 * not count as properties of the program.
 */
export const trackingMethods = new WeakSet<object>();
export const trackingDescriptors = new Map<object | null, PropertyDescriptorMap>();

/**
 * Names of own properties, without those that every object of this kind has, such as an array's `length`, and without
 * volatile fields and hidden private ones.
 */
export function ownNames(object: object, kind: Kind, record: ClassRecord | undefined): string[] {
  let names = propertyNames(object);
  if (names.length === 0) return names;
  switch (kind) {
    case "denseArray":
    case "array":
      names = names.filter((name) => name !== "length");
      break;
    case "regexp":
      names = names.filter(
        (name) => name !== "lastIndex" && !trackingMethods.has((object as Properties)[name] as object),
      );
      break;
    case "typedArray":
      // A DataView has no elements, so a number is an ordinary name there.
      if (!(object instanceof DataView)) names = names.filter((name) => !isIndex(name));
      break;
    case "map":
    case "set":
    case "date":
      names = names.filter((name) => !trackingMethods.has((object as Properties)[name] as object));
      break;
  }
  return record === undefined || record.omitted.size === 0 ? names : names.filter((name) => !record.omitted.has(name));
}

/**
 * Whether a property only keeps the result of an inherited method: a hidden function in front of it, under a symbol that
 * a library registered. The library effect keeps hashes so. Such a property is neither stored nor undone: without it,
 * the method runs again.
 */
export function isMemo(object: object, key: unknown, descriptor: PropertyDescriptor | undefined): boolean {
  if (typeof key !== "symbol" || typeof descriptor?.value !== "function" || descriptor.enumerable === true)
    return false;
  if (Symbol.keyFor(key) === undefined) return false;
  return typeof (Object.getPrototypeOf(object) as Record<symbol, unknown> | null)?.[key] === "function";
}

/** Gives the object exactly these own properties, in this order. */
export function restoreKeys(
  object: object,
  kind: Kind,
  record: ClassRecord | undefined,
  keys: readonly string[],
  values: readonly unknown[],
  attributes = "",
): void {
  const names = ownNames(object, kind, record);
  for (const symbol of Object.getOwnPropertySymbols(object))
    if (!isMemo(object, symbol, Object.getOwnPropertyDescriptor(object, symbol)))
      delete (object as Record<symbol, unknown>)[symbol];
  // Delete the last one first: the engine then keeps the object in its fast form.
  if (!sameKeys(names, keys)) for (let i = names.length - 1; i >= 0; i--) delete (object as Properties)[names[i]!];
  // The program may have replaced the tracking methods by its own.
  const tracking =
    kind === "map" || kind === "set" || kind === "date" || kind === "regexp"
      ? trackingDescriptors.get(Object.getPrototypeOf(object) as object)
      : undefined;
  if (tracking !== undefined) nativeDefineProperties(object, tracking);
  if (attributes === "") for (let i = 0; i < keys.length; i++) setOwn(object, keys[i]!, values[i]);
  else
    for (let i = 0; i < keys.length; i++)
      nativeDefineProperty(object, keys[i]!, descriptor(values[i], attributes.charCodeAt(i) - 48));
}

/** The stack of an error, or the one that `Error.captureStackTrace` adds, is an accessor with this getter. */
export const stackGetter = Object.getOwnPropertyDescriptor(new Error(), "stack")?.get ?? null;

/**
 * The attributes of the properties, one digit each; "" if all are as an assignment makes them, undefined if one is an
 * accessor. `known`: bits to leave out, because they follow from the object being frozen or sealed.
 */
export function attributesOf(object: object, names: readonly string[], known: number): string | undefined {
  let text = "";
  let any = false;
  for (const name of names) {
    const { enumerable, writable, configurable, get, set } = Object.getOwnPropertyDescriptor(object, name)!;
    const isAccessor = get !== undefined || set !== undefined;
    if (isAccessor && !(name === "stack" && (object instanceof Error || get === stackGetter))) return undefined;
    if (get === stackGetter) formatStack(object);
    const bits =
      ((enumerable ? 0 : hidden) | (writable || isAccessor ? 0 : readOnly) | (configurable ? 0 : fixed)) & ~known;
    any ||= bits !== 0;
    text += String(bits);
  }
  return any ? text : "";
}

/** The engine formats a stack when it is first read, which throws if the error's message cannot become a text. Such a stack is dropped. */
function formatStack(error: object): void {
  try {
    Reflect.get(error, "stack");
  } catch {
    Reflect.set(error, "stack", undefined);
  }
}

function descriptor(value: unknown, bits: number): PropertyDescriptor {
  return {
    value,
    enumerable: (bits & hidden) === 0,
    writable: (bits & readOnly) === 0,
    configurable: (bits & fixed) === 0,
  };
}

/** Sets an own data property whatever its name and whatever the prototype has under it. */
export function setOwn(object: object, key: string, value: unknown): void {
  if (Object.hasOwn(object, key) || !(key in object)) (object as Properties)[key] = value;
  else nativeDefineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
}

export function restoreIntegrity(object: object, { integrity, kind, keys }: Shape): void {
  if (integrity === 3) freeze(object);
  else if (integrity === 2 && kind === "typedArray") sealView(object, keys);
  else if (integrity === 2) seal(object);
  else if (integrity === 1) preventExtensions(object);
}

/** `Object.seal` throws for a typed array with elements, although `Object.isSealed` can be true. */
function sealView(view: object, keys: readonly string[]): void {
  for (const key of keys) nativeDefineProperty(view, key, { configurable: false });
  preventExtensions(view);
}
