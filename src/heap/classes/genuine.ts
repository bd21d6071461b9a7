/**
 * Checks that an object is what its prototype suggests: `Object.create(Map.prototype)` is not a Map, and an object
 * whose class has private fields may never have got them. Done once for each object, when it first persists.
 */
import { builtInOfPrototype } from "../../codec/built-in.ts";
import { type ClassRecord, recordOfPrototype } from "./class-record.ts";
import { firstPrototypeOf } from "./unusual-objects.ts";

/** By kind: a method of the engine that throws for an object of any other kind. */
const probes: Readonly<Record<string, (this: never) => unknown>> = {
  map: getter(Map.prototype, "size"),
  set: getter(Set.prototype, "size"),
  date: Date.prototype.getTime,
  regexp: getter(RegExp.prototype, "source"),
  arrayBuffer: getter(ArrayBuffer.prototype, "byteLength"),
};

function getter(prototype: object, name: string): (this: object) => unknown {
  return Object.getOwnPropertyDescriptor(prototype, name)!.get!;
}

/** `kind` is that of the object's shape. */
export function isGenuine(object: object, kind: string, record: ClassRecord | undefined): boolean {
  if (record !== undefined && record.withPrivates.length > 0) {
    for (const { info } of record.withPrivates) if (!info!.privates!.has(object)) return false;
  }
  switch (kind) {
    case "object":
    case "nullObject":
    case "instance":
    case "error":
      return true;
    case "array":
    case "denseArray":
      return Array.isArray(object);
    case "typedArray":
      return ArrayBuffer.isView(object);
    default:
      return accepts(probes[kind]!, object);
  }
}

/** Whether objects with this prototype have nothing but properties, so that they may get another prototype. */
export function isPlainPrototype(prototype: object | null): boolean {
  const record = prototype === null ? undefined : recordOfPrototype.get(prototype);
  const kind = builtInOfPrototype(prototype);
  return record === undefined
    ? kind === "object" || kind === "nullObject"
    : record.base.kind === "object" && record.withPrivates.length === 0;
}

/** Whether a new object was a built-in, or had private fields, before its prototype was changed. */
export function isDisguised(object: object): boolean {
  const first = firstPrototypeOf(object);
  return first !== undefined && first !== Object.getPrototypeOf(object) && !isPlainPrototype(first);
}

function accepts(method: (this: never) => unknown, object: object): boolean {
  try {
    method.call(object as never);
    return true;
  } catch {
    return false;
  }
}
