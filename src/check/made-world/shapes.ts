/**
 * Shapes: as much of a type or a schema as is needed to make small values of it. Makes no values for a message by
 * itself; small-values.ts does.
 */

export type ValueShape =
  | { readonly kind: "string" }
  | { readonly kind: "number"; readonly limits?: readonly number[] }
  | { readonly kind: "one of"; readonly values: readonly unknown[] }
  | { readonly kind: "array"; readonly item: ValueShape }
  | { readonly kind: "tuple"; readonly items: readonly ValueShape[] }
  /** Only the properties that a value must have. */
  | { readonly kind: "object"; readonly fields: Readonly<Record<string, ValueShape>> }
  | { readonly kind: "union"; readonly options: readonly ValueShape[] }
  | { readonly kind: "unknown" };

export const unknownShape: ValueShape = { kind: "unknown" };

/** Types and schemas may contain themselves. */
export const deepestShape = 8;

export function choiceOf(...values: unknown[]): ValueShape {
  return { kind: "one of", values };
}

/** Leaves out options that are not known, and puts null and undefined last. */
export function unionOf(all: readonly ValueShape[]): ValueShape {
  const isNothing = (shape: ValueShape): boolean => shape.kind === "one of" && (shape.values[0] ?? null) === null;
  const known = all.filter(isKnown);
  const options = [...known.filter((each) => !isNothing(each)), ...known.filter(isNothing)];
  if (options.length <= 1) return options[0] ?? unknownShape;
  return options.every((each) => each.kind === "one of")
    ? choiceOf(...new Set(options.flatMap(({ values }) => values)))
    : { kind: "union", options };
}

export function objectOf(fields: Iterable<readonly [string, ValueShape]>): ValueShape {
  return { kind: "object", fields: Object.fromEntries(fields) };
}

/** Whether a value can be made. An array of something unknown can be empty. */
export function isKnown(shape: ValueShape): boolean {
  if (shape.kind === "tuple") return shape.items.every(isKnown);
  return shape.kind === "object" ? Object.values(shape.fields).every(isKnown) : shape.kind !== "unknown";
}

/** Whether a program is likely to branch on a value: it has booleans, literals or unions in it. */
export function hasChoice(shape: ValueShape): boolean {
  if (shape.kind === "array") return hasChoice(shape.item);
  return shape.kind === "object"
    ? Object.values(shape.fields).some(hasChoice)
    : shape.kind === "one of" || shape.kind === "union";
}

export function isPlain(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

export function shapeOfValue(value: unknown): ValueShape {
  if (typeof value === "string") return { kind: "string" };
  if (typeof value === "number") return { kind: "number" };
  if (typeof value === "boolean") return choiceOf(true, false);
  if (Array.isArray(value)) return { kind: "tuple", items: value.map(shapeOfValue) };
  return isPlain(value)
    ? objectOf(Object.entries(value).map(([key, each]) => [key, shapeOfValue(each)]))
    : choiceOf(value);
}
