/**
 * Remembers objects that are not what they look like: those with properties that no assignment makes (accessors, hidden
 * or read-only ones, symbols), proxies, and objects that got the prototype of another kind. The wrapped engine
 * functions (native-writers.ts) and compiled literals with accessors note them here when they are made. So the many
 * usual objects need only one look-up instead of a check of each property.
 */
import { noteIntendedPrototype } from "../../codec/turned-objects.ts";

const unusual = new WeakMap<object, string>();

let notes = 0;

/**
 * A counter that increases whenever an object is noted, for the first time or again. While it is unchanged, no usual
 * object has become unusual.
 */
export function noteCount(): number {
  return notes;
}

/** Notes that the object's properties need a full check when it persists. */
export function noteUnusual(object: unknown): void {
  // Count the object even if it was noted before: it may have changed since.
  notes++;
  if (typeof object === "object" && object !== null && !unusual.has(object)) unusual.set(object, "");
}

/** Notes that the object cannot persist, because it is `what`. */
export function notePretender(object: object, what: string): void {
  notes++;
  unusual.set(object, what);
}

const proxy = "a Proxy";

/** A proxy is a new object, so no usual object has become unusual. */
export function noteProxy(object: object): object {
  unusual.set(object, proxy);
  return object;
}

export function isProxy(object: object): boolean {
  return unusual.get(object) === proxy;
}

/**
 * Notes that a persistent object may have got a symbol as a key. If anything was noted, a turn checks the objects that
 * it changed more closely.
 */
export function noteOddKey(): void {
  notes++;
}

/** The prototype that an object had before a write that may have changed the prototype unnoticed. */
const firstPrototypes = new WeakMap<object, object | null>();

/** Notes the prototype of an object that does not persist yet, before a write that may change it. */
export function notePrototype(object: unknown): void {
  noteUnusual(object);
  // Inspecting a proxy would run code of the program.
  if (typeof object !== "object" || object === null || unusual.get(object) !== "" || firstPrototypes.has(object))
    return;
  firstPrototypes.set(object, Object.getPrototypeOf(object) as object | null);
}

/** Undefined if none was noted. */
export function firstPrototypeOf(object: object): object | null | undefined {
  return firstPrototypes.get(object);
}

/** Notes that the object has its original prototype again. */
export function noteGenuine(object: object): void {
  noteIntendedPrototype(object);
  if (unusual.has(object)) unusual.set(object, "");
}

/**
 * Undefined for a usual object, "" for one that needs a full check. Otherwise the object cannot persist, and the result
 * says what it is, such as "a Proxy".
 */
export function unusualness(object: object): string | undefined {
  return unusual.get(object);
}

/** Whether Object.defineProperty or a similar function was ever used on the object. */
export function isRedefined(object: object): boolean {
  return unusual.has(object);
}
