/**
 * Makes deep copies for code that runs outside of turns, so that this code may keep and change the values that it
 * receives or passes in. Shares only what nobody can change: primitives and refs. Shared parts and cycles keep their
 * identity, and instances of compiled classes their class and private fields. Containers are copied breadth first, so
 * nesting is limited by memory, never by the call stack.
 */
import {
  builtInOf,
  errorNumber,
  errors,
  isDense,
  makeView,
  setSparseLength,
  typedArrayNumber,
  viewLength,
} from "../codec/built-in.ts";
import { refAddress } from "../codec/ref-value.ts";
import { codecOf, decodeContent, encodeValue } from "../codec/value-codec.ts";
import { makeBare } from "./classes/bare-instances.ts";
import { classOfInstance } from "./classes/class-registry.ts";
import { shapeIn, stateOf } from "./objects/mark.ts";

type Copy = (child: unknown) => unknown;

/**
 * Objects that the heap could not store, such as functions and sockets, stay what they are, and so do all parts after
 * `maxObjects`. Throws what a getter or the `encode` of persistent(…) throws.
 */
export function ownCopy<T>(value: T, maxObjects = Infinity): T {
  if (typeof value !== "object" || value === null) return value;
  const copies = new Map<object, object>();
  const copy: Copy = (child) => {
    if (typeof child !== "object" || child === null) return child;
    let known = copies.get(child);
    if (known === undefined) {
      known = copies.size < maxObjects ? begin(child, copy) : child;
      copies.set(child, known);
    }
    return known;
  };
  copy(value);
  // The loop also visits the entries that it adds.
  for (const [from, to] of copies) if (to !== from) complete(from, to, copy);
  return copies.get(value) as T;
}

/** The copy without the parts that may hold further objects; the object itself if it cannot be copied. */
function begin(object: object, copy: Copy): object {
  switch (builtInOf(object)) {
    case "object":
      return { ...object };
    case "nullObject":
      return Object.assign(Object.create(null) as object, object);
    case "array":
      return Array.isArray(object) ? [] : object;
    case "map":
      return new Map();
    case "set":
      return new Set();
    case "date":
      return new Date(Date.prototype.getTime.call(object));
    case "regexp": {
      const { source, flags, lastIndex } = object as RegExp;
      const pattern = new RegExp(source, flags);
      pattern.lastIndex = lastIndex;
      return pattern;
    }
    case "arrayBuffer":
      return (object as ArrayBuffer).slice(0);
    case "typedArray": {
      const view = object as ArrayBufferView;
      const buffer = copy(view.buffer);
      if (buffer === view.buffer) return view;
      return makeView(typedArrayNumber(view), buffer as ArrayBuffer, view.byteOffset, viewLength(view));
    }
    case "error":
      // The empty list is the argument that AggregateError needs. The properties are replaced later.
      return Reflect.construct(errors[errorNumber(object)!]!, [[]]) as object;
    default:
      return refAddress(object) === undefined ? beginInstance(object) : object;
  }
}

function beginInstance(object: object): object {
  const codec = codecOf(object);
  if (codec !== undefined) return decodeContent(codec, ownCopy(encodeValue(codec, object)));
  const record = classOfInstance(object);
  const isKnown = record !== undefined && (record.base.kind === "object" || record.base.kind === "error");
  return isKnown ? makeBare(record) : object;
}

function complete(from: object, to: object, copy: Copy): void {
  switch (builtInOf(from)) {
    case "object":
    case "nullObject":
      return replaceChildren(to as Record<string, unknown>, Object.keys(to), copy);
    case "array":
      return completeArray(from as unknown[], to as unknown[], copy);
    case "map":
      for (const [key, value] of from as Map<unknown, unknown>)
        (to as Map<unknown, unknown>).set(copy(key), copy(value));
      return;
    case "set":
      for (const value of from as Set<unknown>) (to as Set<unknown>).add(copy(value));
      return;
    case "error":
      return completeInstance(from, to, copy);
    case undefined:
      if (codecOf(from) === undefined) completeInstance(from, to, copy);
  }
}

function replaceChildren(object: Record<string, unknown>, names: readonly string[], copy: Copy): void {
  for (const name of names) {
    const value = object[name];
    if (typeof value === "object" && value !== null) object[name] = copy(value);
  }
}

function completeArray(from: readonly unknown[], to: unknown[], copy: Copy): void {
  // Listing the names of a long array takes most of the time, and the heap already knows that this one is dense.
  const isKnown = shapeIn(from)?.kind === "denseArray" && stateOf(from) >= 0;
  const names = isKnown ? [] : Object.getOwnPropertyNames(from);
  if (isKnown || isDense(from, names)) {
    for (let i = 0; i < from.length; i++) to.push(copy(from[i]));
    return;
  }
  setSparseLength(to, from.length);
  for (const name of names)
    if (name !== "length") (to as unknown as Record<string, unknown>)[name] = copy(from[name as never]);
}

function completeInstance(from: object, to: object, copy: Copy): void {
  for (const name of Reflect.ownKeys(to)) Reflect.deleteProperty(to, name);
  for (const { info } of classOfInstance(from)?.withPrivates ?? [])
    info!.privates!.set(to, info!.privates!.get(from).map(copy));
  for (const name of Reflect.ownKeys(from)) {
    const property = Object.getOwnPropertyDescriptor(from, name)!;
    // Some engines make the stack of an error by a getter that works for this error only.
    if (name === "stack" || "value" in property) {
      const { enumerable = false } = property;
      const value = copy((from as Record<string | symbol, unknown>)[name]);
      Object.defineProperty(to, name, { value, enumerable, writable: true, configurable: true });
    } else Object.defineProperty(to, name, property);
  }
}
