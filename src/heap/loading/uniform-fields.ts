/** Finds the new fields that every stored object gets alike: a primitive value, or an empty collection of its own. */
import { isPersistent } from "../objects/mark.ts";
import type { FieldSlot } from "./field-moves.ts";
import { isImmutable } from "../../codec/primitive.ts";

export type CollectionKind = "denseArray" | "map" | "set" | "object";

/** Undefined if the initialiser has to run for each object. `isConstant`: it is known to give the same value each time. */
export function uniformValueOf(
  { name, record }: FieldSlot,
  isConstant = false,
): { readonly value: unknown } | undefined {
  const make = record.initialisers[name];
  if (make === undefined) return { value: undefined };
  if (!isConstant && record.info?.uniform?.includes(name) !== true) return undefined;
  try {
    const value = make.call(undefined as never);
    return isImmutable(value) || (isEmpty(value) && value !== make.call(undefined as never)) ? { value } : undefined;
  } catch {
    // The turn that runs the initialiser will hit the same error, and report it with the field's name.
    return undefined;
  }
}

/** The value for one more object. */
export function copyOfUniform(value: unknown): unknown {
  const kind = collectionKind(value);
  return kind === undefined ? value : emptyOf(kind);
}

/** The kind of an empty collection; undefined for a primitive. */
export function collectionKind(value: unknown): CollectionKind | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  return Array.isArray(value) ? "denseArray" : value instanceof Map ? "map" : value instanceof Set ? "set" : "object";
}

export function emptyOf(kind: CollectionKind): object {
  return kind === "denseArray" ? [] : kind === "map" ? new Map() : kind === "set" ? new Set() : {};
}

function isEmpty(value: unknown): boolean {
  if (typeof value !== "object" || value === null || isPersistent(value)) return false;
  const prototype = Object.getPrototypeOf(value) as unknown;
  if (prototype === Map.prototype || prototype === Set.prototype) return (value as Set<unknown>).size === 0;
  if (prototype === Object.prototype) return Reflect.ownKeys(value).length === 0;
  return prototype === Array.prototype && (value as unknown[]).length === 0 && Reflect.ownKeys(value).length === 1;
}
