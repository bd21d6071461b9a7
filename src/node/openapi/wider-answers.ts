/**
 * Widens the description of an answer where a schema library accepts more than its own JSON Schema says. undefined-in-json.ts does the same for
 * undefined. An object with named properties, and a record, stay objects, although a Date or an array may pass them: generated clients could not
 * read their properties otherwise.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { JsonSchema } from "./schema-pieces.ts";
import { annotations } from "./undefined-in-json.ts";

/** Returns the correction for each subschema of the description of `schema`. */
export function wideningFor(schema: StandardSchemaV1): (piece: JsonSchema) => JsonSchema {
  const { vendor } = schema["~standard"];
  if (vendor !== "zod" && vendor !== "valibot" && vendor !== "arktype") return (piece) => piece;
  const withFlags = vendor === "arktype" ? patternsWithFlags(schema) : [];
  return (piece) => {
    const { pattern, format, minLength, prefixItems, minItems = 0 } = piece;
    const wider: Record<string, unknown> = { ...piece };
    // Only Zod tells an array from an object. A Date is sent as a string.
    if (isAnyObject(piece)) wider["type"] = vendor === "zod" ? ["object", "string"] : ["object", "array", "string"];
    // JSON Schema and Zod count code points. The others count UTF-16 units, of which a code point has up to two.
    if (typeof minLength === "number" && vendor !== "zod") wider["minLength"] = Math.ceil(minLength / 2);
    // ArkType does not say whether an optional element may be undefined, which is sent as null.
    if (vendor === "arktype" && Array.isArray(prefixItems))
      wider["prefixItems"] = prefixItems.map((item, at) =>
        at < Number(minItems) ? item : { anyOf: [item, { type: "null" }] },
      );
    if (typeof pattern !== "string") return wider;
    // Zod describes `includes` from a position with a dot, which matches no line break.
    const skipsCharacters = format === "includes" && pattern.startsWith("^.");
    if (withFlags.includes(pattern) || countsAnyCharacters(pattern) || skipsCharacters) delete wider["pattern"];
    return wider;
  };
}

/** Whether the piece describes an object and names nothing that it has. */
function isAnyObject({
  type,
  properties = {},
  required = [],
  additionalProperties = {},
  ...others
}: JsonSchema): boolean {
  const isEmpty = (value: unknown): boolean => Object.keys(value as object).length === 0;
  if (type !== "object" || ![properties, required, additionalProperties].every(isEmpty)) return false;
  return Object.keys(others).every((key) => annotations.has(key));
}

/** Whether a regular expression with these flags matches more than its source does. JSON Schema has no flags. */
export function widensPattern(flags: string): boolean {
  return /[ims]/.test(flags);
}

/** The node of a type of ArkType, and those of its parts. */
interface ArkNodes {
  readonly references?: readonly { readonly kind: string; readonly rule?: unknown; readonly flags?: string }[];
}

function patternsWithFlags(schema: StandardSchemaV1): unknown[] {
  const { references = [] } = schema as ArkNodes;
  return references
    .filter(({ kind, flags = "" }) => kind === "pattern" && widensPattern(flags))
    .map(({ rule }) => rule);
}

/**
 * Whether the pattern asks for two arbitrary characters in a row, as `.{2,}` does. One emoji is two characters to JavaScript, and one to
 * JSON Schema.
 */
function countsAnyCharacters(pattern: string): boolean {
  const isArbitrary = (atom: string): boolean => /^\.$|^\[\^|\\[SWD]/.test(atom);
  const outline = pattern.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]|\./gs, (atom) => (isArbitrary(atom) ? "." : "a"));
  return /\.\)?\{(?:[2-9]|\d\d)|\.\+?\.(?![*?])/.test(outline);
}

/** The properties in which a schema of Valibot has other schemas: one, or an array or an object of them. */
const valibotParts = ["wrapped", "item", "items", "rest", "entries", "key", "value", "options", "pipe"];

type ValibotSchema = Readonly<Record<string, unknown>>;

/**
 * A copy of a schema of Valibot in which no schema with a fallback has a pipe. Valibot describes a pipe by its items, so the fallback would
 * go unnoticed. `copies` has the schemas and the functions of `lazy` that are copied already, so that a recursive schema stays recursive.
 */
export function withVisibleFallbacks(schema: object, copies = new Map<object, object>()): object {
  const known = copies.get(schema);
  if (known !== undefined) return known;
  const copy: Record<string, unknown> = { ...schema };
  copies.set(schema, copy);
  if ("fallback" in schema) delete copy["pipe"];
  const isSchema = (part: unknown): part is object => (part as ValibotSchema | null | undefined)?.["kind"] === "schema";
  const copyOf = (part: unknown): unknown => (isSchema(part) ? withVisibleFallbacks(part, copies) : part);
  for (const name of valibotParts.filter((each) => each in copy)) {
    const part = copy[name];
    if (Array.isArray(part)) copy[name] = part.map(copyOf);
    else if (name !== "entries") copy[name] = copyOf(part);
    else copy[name] = Object.fromEntries(Object.entries(part as object).map(([key, entry]) => [key, copyOf(entry)]));
  }
  const { getter } = copy;
  if (typeof getter !== "function") return copy;
  if (!copies.has(getter)) copies.set(getter, (input: unknown) => copyOf(getter(input)));
  copy["getter"] = copies.get(getter);
  return copy;
}
