/**
 * Corrects the description of an answer for what JSON makes of undefined: null in an array, and nothing in an object.
 * JSON Schema has no undefined, so json-schemas.ts marks the subschemas that accept it, and this file removes the marks.
 */
import { type JsonSchema, mapPieces } from "./schema-pieces.ts";

export const undefinedMark = "x-maceken-accepts-undefined";

/** The keywords that do not restrict a value. They are kept when the description of a part is replaced. */
export const annotations: ReadonlySet<string> = new Set([
  "id",
  "title",
  "description",
  "deprecated",
  "default",
  "examples",
]);

const onlyNull = { type: "null" };

/** `resolve` returns the subschema to which a `$ref` points. */
export function withUndefinedAsJson(schema: unknown, resolve: (reference: string) => unknown): unknown {
  const accepts = (piece: unknown): boolean => acceptsUndefined(piece, resolve, new Set());
  return mapPieces(schema, ({ [undefinedMark]: _, ...piece }) => correctObject(correctArray(piece, accepts), accepts));
}

function acceptsUndefined(piece: unknown, resolve: (reference: string) => unknown, seen: Set<unknown>): boolean {
  if (typeof piece !== "object" || piece === null || seen.has(piece)) return piece === true;
  seen.add(piece);
  const { [undefinedMark]: mark, $ref, anyOf } = piece as JsonSchema;
  if (typeof mark === "boolean") return mark;
  if (typeof $ref === "string") return acceptsUndefined(resolve($ref), resolve, seen);
  if (Array.isArray(anyOf)) return anyOf.some((each) => acceptsUndefined(each, resolve, seen));
  return allowsAnything(piece);
}

function allowsAnything(piece: unknown): boolean {
  return Object.keys(piece as object).every((key) => annotations.has(key) || key === undefinedMark);
}

function allowsNull(piece: unknown): boolean {
  const { type, anyOf } = piece as JsonSchema;
  return type === "null" || allowsAnything(piece) || (Array.isArray(anyOf) && anyOf.some(allowsNull));
}

/** An element that is undefined becomes null, and such elements may be missing at the end of a tuple. */
function correctArray(piece: JsonSchema, accepts: (piece: unknown) => boolean): JsonSchema {
  const { items, prefixItems, minItems } = piece;
  const orNull = (item: unknown): unknown => (accepts(item) && !allowsNull(item) ? { anyOf: [item, onlyNull] } : item);
  const corrected: Record<string, unknown> = { ...piece };
  if (items !== undefined) corrected["items"] = orNull(items);
  if (!Array.isArray(prefixItems)) return corrected;
  corrected["prefixItems"] = prefixItems.map(orNull);
  if (typeof minItems === "number" && minItems <= prefixItems.length)
    corrected["minItems"] = prefixItems.slice(0, minItems).findLastIndex((item) => !accepts(item)) + 1;
  return corrected;
}

/** A property that is undefined is left out. */
function correctObject(piece: JsonSchema, accepts: (piece: unknown) => boolean): JsonSchema {
  const { required, minProperties, additionalProperties = true } = piece;
  const properties = (piece["properties"] ?? {}) as JsonSchema;
  const corrected: Record<string, unknown> = { ...piece };
  if (Array.isArray(required))
    corrected["required"] = required.filter(
      (name: string) => !accepts(Object.hasOwn(properties, name) ? properties[name] : additionalProperties),
    );
  if (minProperties !== undefined && [additionalProperties, ...Object.values(properties)].some(accepts))
    delete corrected["minProperties"];
  return corrected;
}
