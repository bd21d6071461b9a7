/**
 * Checks that an object is what its prototype suggests: `Object.create(Map.prototype)` is not a Map, and an object
 * whose class has private fields may never have got them. Done once for each object, when it first persists.
 */
import { builtInOfPrototype } from "../../codec/built-in.ts";
import { type ClassRecord, recordOf } from "./class-registry.ts";
import { firstPrototypeOf } from "./unusual-objects.ts";

const mapSize = getter(Map.prototype, "size");
const setSize = getter(Set.prototype, "size");
const byteLength = getter(ArrayBuffer.prototype, "byteLength");
const source = getter(RegExp.prototype, "source");
const { getTime } = Date.prototype;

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
      return answers(
        kind === "map"
          ? mapSize
          : kind === "set"
            ? setSize
            : kind === "date"
              ? getTime
              : kind === "regexp"
                ? source
                : byteLength,
        object,
      );
  }
}

/** Whether objects with this prototype have nothing but properties, so that they may get another prototype. */
export function isPlainPrototype(prototype: object | null): boolean {
  const record = prototype === null ? undefined : recordOf(prototype);
  const kind = builtInOfPrototype(prototype);
  return record === undefined
    ? kind === "object" || kind === "nullObject"
    : record.base.kind === "object" && record.withPrivates.length === 0;
}

/** Whether a new object was something else before it got the prototype that it has. */
export function isDisguised(object: object): boolean {
  const first = firstPrototypeOf(object);
  return first !== undefined && first !== Object.getPrototypeOf(object) && !isPlainPrototype(first);
}

/** Whether an engine method accepts the object: it throws for an object of another kind. */
function answers(method: (this: never) => unknown, object: object): boolean {
  try {
    method.call(object as never);
    return true;
  } catch {
    return false;
  }
}
