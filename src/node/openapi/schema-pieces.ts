/** Walks the subschemas of a JSON Schema, without mistaking data or the names of properties for keywords. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** The keywords whose values are data, even if they look like schemas. */
const dataKeywords: ReadonlySet<string> = new Set(["const", "default", "enum", "example", "examples"]);
/** The keywords whose values have names as keys, even if these look like keywords. */
const nameKeywords: ReadonlySet<string> = new Set(["properties", "patternProperties", "dependentSchemas", "$defs"]);

/** Returns a copy in which `change` has mapped each subschema. A schema is mapped before those inside it. */
export function mapPieces(piece: unknown, change: (piece: JsonSchema) => JsonSchema, hasNames = false): unknown {
  if (Array.isArray(piece)) return piece.map((each) => mapPieces(each, change));
  if (typeof piece !== "object" || piece === null) return piece;
  const copy = (key: string, value: unknown): unknown => {
    if (hasNames) return mapPieces(value, change);
    return dataKeywords.has(key) ? value : mapPieces(value, change, nameKeywords.has(key));
  };
  const changed = hasNames ? piece : change(piece as JsonSchema);
  return Object.fromEntries(Object.entries(changed).map(([key, value]) => [key, copy(key, value)]));
}

/** Returns a copy in which each `$ref` is mapped by `replace`. */
export function withReferences(piece: unknown, replace: (reference: string) => string): unknown {
  return mapPieces(piece, (each) => {
    const { $ref } = each;
    return typeof $ref === "string" ? { ...each, $ref: replace($ref) } : each;
  });
}
