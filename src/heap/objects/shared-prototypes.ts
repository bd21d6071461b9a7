/**
 * A defence against prototype pollution. Keeps data out of what all objects of a process share: the prototypes of the
 * engine and of the program's classes, and the engine's functions. A name like `__proto__` or `constructor` in data
 * from a caller leads there, when a program merges the data into an object or follows a path of names. Neither undo nor
 * the log knows these objects, so a turn that puts data into one is refused, and the data are taken out again. Only
 * writes with computed names count, and functions may be added: libraries do both when they are loaded late.
 */
import { MaceKenError } from "../../base/error.ts";
import { builtInPrototypes } from "../../codec/built-in.ts";
import { checkNames } from "../../codec/turned-objects.ts";
import { type ClassRecord, trackingPrototypes } from "../classes/class-record.ts";
import { mark, shapeIn } from "./mark.ts";
import { nativeDefineProperty, nativeSetPrototypeOf } from "./own-properties.ts";
import { Shape } from "./shapes.ts";

/** Marks prototypes, which all objects of the process share. This shape belongs to no heap. */
export const sharedShape = new Shape(undefined as never, 0, { kind: "dictionary" });

/** Call it for each new heap, with the classes that are new. */
export function markPrototypes(classes: readonly ClassRecord[]): void {
  const ofClasses = classes.map(({ type }) => type.prototype);
  for (const prototype of [...builtInPrototypes, ...trackingPrototypes.keys(), ...ofClasses])
    if (shapeIn(prototype) === undefined) mark(prototype, 0, sharedShape);
}

/** Whether a write to the value with any name may concern other objects. */
export function isShared(value: unknown): boolean {
  return typeof value === "function" || (typeof value === "object" && value !== null && shapeIn(value) === sharedShape);
}

type Descriptors = ReadonlyMap<string, PropertyDescriptor>;

/** The properties that shared objects had before the open turn wrote to them. */
const written = new Map<object, Descriptors>();

/** Called before a turn writes a property with a computed name to a shared prototype or to any function. */
export function noteSharedWrite(object: object): void {
  if (typeof object === "function" && !isOfEngine(object)) return;
  writeCount++;
  if (!written.has(object)) written.set(object, descriptorsOf(object));
}

let writeCount = 0;

/** How many writes to shared objects were noted in this process. Only the end of a turn takes their data out again. */
export function sharedWriteCount(): number {
  return writeCount;
}

let engineFunctions: ReadonlySet<unknown> | undefined;

/** Whether the function belongs to the engine, so that property names lead to it from any value. */
function isOfEngine(method: object): boolean {
  if (engineFunctions === undefined) {
    const owners = [...builtInPrototypes, Function.prototype].flatMap((each) => [each, each.constructor]);
    engineFunctions = new Set([
      ...owners,
      ...owners.flatMap((each) => Array.from(descriptorsOf(each).values(), ({ value }) => value as unknown)),
    ]);
  }
  return engineFunctions.has(method);
}

/**
 * The result has no prototype: a property that the turn has put into Object.prototype would count as part of each
 * descriptor.
 */
function descriptorsOf(object: object): Descriptors {
  return new Map(
    Object.getOwnPropertyNames(object).map((key) => [
      key,
      nativeSetPrototypeOf(Object.getOwnPropertyDescriptor(object, key)!, null) as PropertyDescriptor,
    ]),
  );
}

interface SharedProperty {
  readonly object: object;
  readonly key: string;
}

/**
 * Removes the data that the turn has put into shared objects. Call it before the turn ends. Returns one of the
 * properties.
 */
export function restoreShared(): SharedProperty | undefined {
  if (written.size === 0) return undefined;
  let found: SharedProperty | undefined;
  for (const [object, before] of written) {
    const now = descriptorsOf(object);
    for (const key of new Set([...now.keys(), ...before.keys()])) {
      if (!isData(now.get(key), before.get(key))) continue;
      found ??= { object, key };
      if (before.has(key)) nativeDefineProperty(object, key, before.get(key)!);
      else delete (object as Record<string, unknown>)[key];
    }
  }
  written.clear();
  return found;
}

/** Whether the property has got another value that may come from a caller, or none. */
function isData(now: PropertyDescriptor | undefined, before: PropertyDescriptor | undefined): boolean {
  if (now === undefined) return true;
  const isCode = typeof now.value === "function" || now.get !== undefined || now.set !== undefined;
  return !isCode && (before === undefined || !Object.is(before.value, now.value));
}

/** Errors: MK_VALUE_NOT_PERSISTENT, if the open turn has put data into a shared object. */
export function requireNothingShared(): void {
  const found = written.size === 0 ? undefined : restoreShared();
  if (found !== undefined) throw changedShared(found);
}

function changedShared({ object, key }: SharedProperty): MaceKenError {
  const owner = typeof object === "function" ? object : (object as { constructor?: unknown }).constructor;
  const name = typeof owner === "function" ? owner.name : "an object";
  return new MaceKenError(
    "MK_VALUE_NOT_PERSISTENT",
    `the turn changed ${JSON.stringify(key)} of ${typeof object === "function" ? `the function ${name}` : `the prototype of ${name}`}, which all objects of the process share`,
    { remedy: checkNames, details: { key } },
  );
}
