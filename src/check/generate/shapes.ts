/**
 * A shape is as much of a type or a schema as is needed to generate small values of it. type-shapes.ts reads shapes from
 * TypeScript, schemas.ts reads them from schemas, and values.ts generates the values.
 */
import { isPlainObject } from "../../codec/primitive.ts";

export type ValueShape = (
  | { readonly kind: "string" }
  | { readonly kind: "number"; readonly limits?: readonly number[] }
  | { readonly kind: "one of"; readonly values: readonly unknown[] }
  | { readonly kind: "array"; readonly item: ValueShape }
  | { readonly kind: "tuple"; readonly items: readonly ValueShape[] }
  /** `fields` has only the required properties. */
  | { readonly kind: "object"; readonly fields: Readonly<Record<string, ValueShape>> }
  | { readonly kind: "union"; readonly options: readonly ValueShape[] }
  | { readonly kind: "unknown" }
) & {
  /** The constructs at this level for which no value is generated, such as `Map`. Only the report uses these names. */
  readonly unsupported?: readonly string[];
};

export const unknownShape: ValueShape = { kind: "unknown" };

/** Types and schemas may be recursive, so they are read only to this depth. */
export const maxShapeDepth = 8;
export const tooDeep = unsupportedShape("deeper nesting");

export function unsupportedShape(construct: string): ValueShape {
  return { kind: "unknown", unsupported: [construct] };
}

export function choiceOf(...values: unknown[]): ValueShape {
  return { kind: "one of", values };
}

/** Drops the options that are unknown, but remembers them for the report. Null and undefined come last. */
export function unionOf(all: readonly ValueShape[]): ValueShape {
  const known = all.filter(isKnown);
  const union = unionOfKnown([...known.filter((each) => !isNullish(each)), ...known.filter(isNullish)]);
  const unsupported = all.flatMap((each) => (isKnown(each) ? (each.unsupported ?? []) : unsupportedIn(each)));
  return { ...union, unsupported };
}

function unionOfKnown(options: readonly ValueShape[]): ValueShape {
  if (options.length <= 1) return options[0] ?? unknownShape;
  if (options.every((each) => each.kind === "one of"))
    return choiceOf(...new Set(options.flatMap(({ values }) => values)));
  return { kind: "union", options };
}

function isNullish(shape: ValueShape): boolean {
  return shape.kind === "one of" && (shape.values[0] === null || shape.values[0] === undefined);
}

export function objectOf(fields: Iterable<readonly [string, ValueShape]>): ValueShape {
  return { kind: "object", fields: Object.fromEntries(fields) };
}

/** Whether a value can be generated. An array of unknown items is known, because it can be empty. */
export function isKnown(shape: ValueShape): boolean {
  if (shape.kind === "tuple" || shape.kind === "object") return childrenOf(shape).every(isKnown);
  return shape.kind !== "unknown";
}

/** The constructs anywhere in a shape for which no value is generated. */
export function unsupportedIn(shape: ValueShape): string[] {
  return [...new Set([...(shape.unsupported ?? []), ...childrenOf(shape).flatMap(unsupportedIn)])];
}

/** Whether a program is likely to branch on a value, because the value contains booleans, literals or unions. */
export function hasChoice(shape: ValueShape): boolean {
  if (shape.kind === "array" || shape.kind === "object") return childrenOf(shape).some(hasChoice);
  return shape.kind === "one of" || shape.kind === "union";
}

function childrenOf(shape: ValueShape): readonly ValueShape[] {
  switch (shape.kind) {
    case "array":
      return [shape.item];
    case "tuple":
      return shape.items;
    case "object":
      return Object.values(shape.fields);
    case "union":
      return shape.options;
    default:
      return [];
  }
}

export function shapeOfValue(value: unknown): ValueShape {
  if (typeof value === "string") return { kind: "string" };
  if (typeof value === "number") return { kind: "number" };
  if (typeof value === "boolean") return choiceOf(true, false);
  if (Array.isArray(value)) return { kind: "tuple", items: value.map(shapeOfValue) };
  if (isPlainObject(value)) return objectOf(Object.entries(value).map(([key, each]) => [key, shapeOfValue(each)]));
  return choiceOf(value);
}
