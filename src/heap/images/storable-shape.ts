/**
 * Decides whether an object can be stored, and with which shape (objects/shapes.ts). An object is *unusual* if it is a
 * proxy, or may have properties that no assignment makes (classes/unusual-objects.ts). `integrity` is 0 for an
 * extensible object, 2 for a sealed one and 3 for a frozen one. Throws Refused, with the reason, for one that recovery
 * could not make again as it is, or that undo could not restore.
 */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { builtInOf, isDense, viewLength } from "../../codec/built-in.ts";
import { checkNames, turnedByName, wasTurnedByName } from "../../codec/turned-objects.ts";
import type { ClassRecord } from "../classes/class-record.ts";
import { classOfInstance, isMadeLate } from "../classes/class-registry.ts";
import { registerConstructors } from "../classes/constructor-functions.ts";
import { isDisguised, isGenuine } from "../classes/genuine.ts";
import { unusualness } from "../classes/unusual-objects.ts";
import {
  attributesOf,
  fixed,
  hidden,
  isMemo,
  nativeTrySetPrototypeOf,
  ownNames,
  readOnly,
  trackingMethods,
} from "../objects/own-properties.ts";
import { isConstantInstance } from "../objects/referenced-constants.ts";
import type { DefinedKind, Integrity, Shape, ShapeTable } from "../objects/shapes.ts";
import { type ImagedHeap, Refused } from "./image-writer.ts";

/** The reason for refusing an object that the next start could not load. */
const lateClass =
  "an instance of a class that a function has made since the start. The next start would not find the class: declare it at the top level of a module";
const lateClassRemedy =
  "Declare the class at the top level of a module. If the program makes it at every start before the node starts, give it a static persistentName.";

/** A result of `JSON.rawJSON` looks like a frozen object, and would be loaded as one. */
const { isRawJSON } = JSON as unknown as { isRawJSON: (value: unknown) => boolean };
const rawJson = "a result of JSON.rawJSON";
const rawJsonRemedy = "Store the text, and call JSON.rawJSON where you write the JSON.";

/** Gives an error from another copy of maceken the class of this copy. Returns whether it was such an error. */
function adoptError(object: object): boolean {
  const type = [Rejection, MaceKenError].find((each) => object instanceof each);
  return type !== undefined && nativeTrySetPrototypeOf(object, type.prototype as object);
}

/** The shape of an object that was never written before, if other objects recently had the same one. */
export function usualShapeOf(shapes: ShapeTable, object: object): Shape | undefined {
  // This comes first because a proxy is unusual, and any other operation on it would run code of the program.
  if (unusualness(object) !== undefined) return undefined;
  if (Array.isArray(object)) return isUsualArray(object) ? shapes.fixed["denseArray"] : undefined;
  const shape = shapes.findUsual(object);
  if (shape === undefined || !Object.isExtensible(object)) return undefined;
  if (shape.mayBeOdd && isOdd(object, shape)) return undefined;
  return !shape.hasPrivates || isGenuine(object, shape.kind, shape.record) ? shape : undefined;
}

/**
 * Whether an array has only elements and a length. One list of its keys shows it, because indexes come first and
 * symbols last.
 */
function isUsualArray(array: readonly unknown[]): boolean {
  if (Object.getPrototypeOf(array) !== Array.prototype || !Object.isExtensible(array)) return false;
  const { length } = array;
  const keys = Reflect.ownKeys(array);
  return keys.length === length + 1 && (length === 0 || keys[length - 1] === String(length - 1));
}

/** The shape of an object as it is now. `fresh`: it was never written before, so it is checked more closely. */
export function shapeOf(heap: ImagedHeap, object: object, fresh: boolean): Shape {
  const unusual = unusualness(object);
  if (unusual !== undefined && unusual !== "") throw new Refused(object, unusual);
  if (wasTurnedByName(object)) throw new Refused(object, turnedByName, checkNames);
  const record = classOfInstance(object);
  const kind = record === undefined ? builtInOf(object) : kindOf(object, record);
  if (kind === undefined) {
    if (registerConstructors() || adoptError(object)) return shapeOf(heap, object, fresh);
    throw new Refused(object, engineClass(object));
  }
  if (record !== undefined && isMadeLate(record, heap.classCount))
    throw new Refused(object, lateClass, lateClassRemedy);
  if (fresh) {
    if (kind === "nullObject" && isRawJSON(object)) throw new Refused(object, rawJson, rawJsonRemedy);
    refuseSymbols(object);
    if (unusual !== undefined && isDisguised(object))
      throw new Refused(object, "an object whose prototype was changed");
    if (!isGenuine(object, kind, record)) throw new Refused(object, "an object with a prototype that is not its own");
  }
  refuseDetached(object, kind);
  const { shapes } = heap;
  const mayHaveAttributes = unusual !== undefined || record?.base.kind === "error";
  if (kind !== "array") return ownShape(shapes, object, kind, record, mayHaveAttributes);
  const integrity = integrityOf(object);
  const names = Object.getOwnPropertyNames(object);
  // The strings of a tagged template are frozen, with a hidden property that no wrapped function made.
  if (
    (mayHaveAttributes || integrity === 3) &&
    attributesOf(object, names, knownBits(integrity)) !== lengthOnly(names, knownBits(integrity))
  )
    throw new Refused(object, "an array with elements or properties that Object.defineProperty made");
  if (!fresh) refuseSymbols(object);
  const form = isDense(object as unknown[], names) ? "denseArray" : "array";
  return record === undefined && integrity === 0 ? shapes.fixed[form]! : shapes.find(form, record, [], integrity)!;
}

/** Throws Refused for a buffer that was transferred away, and for a view of one. */
export function refuseDetached(object: object, kind: string): void {
  if (kind !== "arrayBuffer" && kind !== "typedArray") return;
  if (!isGenuine(object, kind, undefined)) return;
  const buffer = kind === "arrayBuffer" ? object : (object as ArrayBufferView).buffer;
  if (buffer instanceof ArrayBuffer && buffer.detached) {
    const what = kind === "arrayBuffer" ? "an ArrayBuffer" : "a view of an ArrayBuffer";
    throw new Refused(object, `${what} that was transferred away`, "Store the result of the transfer, or a copy.");
  }
}

function ownShape(
  shapes: ShapeTable,
  object: object,
  kind: DefinedKind,
  record: ClassRecord | undefined,
  mayHaveAttributes: boolean,
): Shape {
  const names = kind === "typedArray" && hasOnlyElements(object as Uint8Array) ? [] : ownNames(object, kind, record);
  refuseSymbols(object);
  const integrity = integrityOf(object);
  let attributes = "";
  if (mayHaveAttributes || kind === "error") {
    const found = attributesOf(object, names, knownBits(integrity));
    if (found === undefined) throw accessorOf(object, names);
    if (/[4-7]/.test(found))
      throw new Refused(
        object,
        "an object with a property that is not configurable, so that undo could not put its keys back in order",
      );
    attributes = found;
  }
  const isBuiltIn = kind !== "object" && kind !== "nullObject" && kind !== "instance" && kind !== "error";
  if (isBuiltIn && record === undefined && names.length === 0 && integrity === 0) return shapes.fixed[kind]!;
  const shape = shapes.find(kind, record, names, integrity, attributes);
  if (shape !== undefined) return shape;
  if (attributes !== "")
    throw new Refused(
      object,
      "an object with properties made by Object.defineProperty, after very many with other names,",
    );
  const form = kind === "object" ? "dictionary" : "nullDictionary";
  return integrity === 0 ? shapes.fixed[form]! : shapes.find(form, undefined, [], integrity)!;
}

/** Whether a new object that looks usual is a constant of the program, or has symbols. */
function isOdd(object: object, { record }: Shape): boolean {
  return Object.getOwnPropertySymbols(object).length > 0 || (record !== undefined && isConstantInstance(object));
}

/**
 * Typed arrays with more elements than this are not searched for other properties, because the engine would list every
 * index.
 */
const maxSearched = 10_000;

/** Whether a typed array has only elements. Also false if only a list of its property names could show that. */
function hasOnlyElements(view: Uint8Array): boolean {
  if (view instanceof DataView) return false;
  const length = viewLength(view);
  if (length > maxSearched) return true;
  // Listing values is a hundred times faster than listing names. Properties missing there were noted
  // (unusual-objects.ts).
  return length > 0 && unusualness(view) === undefined && Object.values(view).length === length;
}

/**
 * The kind of a class's instances, such as "map" if it extends Map. If it extends something unknown, they cannot
 * persist.
 */
function kindOf(object: object, { base }: ClassRecord): DefinedKind {
  if (base.kind === "foreign")
    throw new Refused(object, `an instance of a class that extends ${base.foreign}, which the heap cannot make again`);
  return base.kind === "object" || base.kind === "error" ? "instance" : base.kind;
}

const engineClasses: Readonly<Record<string, string>> = {
  Buffer: "a Buffer: keep a Uint8Array of its own, Uint8Array.from(buffer)",
  SharedArrayBuffer: "shared memory, which changes without a turn",
  Number: "a boxed number: keep the number itself",
  String: "a boxed string: keep the string itself",
  Boolean: "a boxed boolean: keep the boolean itself",
  Symbol: "a boxed symbol",
  BigInt: "a boxed bigint: keep the bigint itself",
};

/** Names an object of the engine that people are likely to store, and says what to store instead. */
function engineClass(object: object): string | undefined {
  const constructor = (Object.getPrototypeOf(object) as { constructor?: { name?: string } }).constructor;
  const name = constructor?.name ?? "";
  return Object.hasOwn(engineClasses, name) &&
    /\[native code\]|function Buffer/.test(Function.prototype.toString.call(constructor))
    ? engineClasses[name]
    : undefined;
}

/** Attributes that all properties have because the object is frozen or sealed. */
function knownBits(integrity: Integrity): number {
  return integrity === 3 ? readOnly | fixed : integrity === 2 ? fixed : 0;
}

/** The result of `attributesOf` for an array with usual properties: only its length is hidden and fixed. */
function lengthOnly(names: readonly string[], known: number): string {
  return names.map((name) => (name === "length" ? String((hidden | fixed) & ~known) : "0")).join("");
}

function accessorOf(object: object, names: readonly string[]): Refused {
  for (const name of names) {
    const { get, set } = Object.getOwnPropertyDescriptor(object, name)!;
    if (get !== undefined || set !== undefined) return new Refused(get ?? set, "an own accessor");
  }
  return new Refused(object);
}

function refuseSymbols(object: object): void {
  for (const symbol of Object.getOwnPropertySymbols(object))
    if (
      !trackingMethods.has((object as Record<symbol, object>)[symbol]!) &&
      !isMemo(object, symbol, Object.getOwnPropertyDescriptor(object, symbol))
    )
      throw new Refused(symbol);
}

function integrityOf(object: object): Integrity {
  if (Object.isExtensible(object)) return 0;
  if (Object.isFrozen(object)) return 3;
  if (Object.isSealed(object)) return 2;
  throw new Refused(object, "closed to new properties but not sealed, so that undo could not put a deleted one back");
}
