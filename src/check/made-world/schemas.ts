/**
 * Finds values that a Standard Schema accepts. Reads the schema as JSON Schema where its library offers that, and
 * otherwise, or for what JSON Schema does not say, tries values against `validate` at the places of its issues.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { deepestShape, isPlain, objectOf, choiceOf, type ValueShape, unionOf, unknownShape } from "./shapes.ts";

// biome-ignore lint/suspicious/noExplicitAny: JSON Schema is read loosely
type Json = Readonly<Record<string, any>>;
type Path = readonly PropertyKey[];

/** How many places of one value are corrected. */
const mostCorrections = 30;

/** Unknown if the library has no Standard JSON Schema, or cannot express this schema. */
export function shapeOfSchema(schema: StandardSchemaV1): ValueShape {
  try {
    const root: Json = (schema["~standard"] as Json)["jsonSchema"].input({ target: "draft-2020-12" });
    return shapeOfJson(root, root, 0);
  } catch {
    return unknownShape;
  }
}

function shapeOfJson(json: Json | undefined, root: Json, depth: number): ValueShape {
  if (typeof json !== "object" || depth > deepestShape) return unknownShape;
  const inner = (next: Json | undefined): ValueShape => shapeOfJson(next, root, depth + 1);
  const { $ref, type, anyOf = json["oneOf"], prefixItems, items, properties = {}, required = [] } = json;
  if ($ref !== undefined) return inner(root["$defs"]?.[$ref.split("/").at(-1)]);
  if ("const" in json) return choiceOf(json["const"]);
  if ("enum" in json) return choiceOf(...json["enum"]);
  if (anyOf !== undefined) return unionOf(anyOf.map(inner));
  if (Array.isArray(type)) return unionOf(type.map((each) => inner({ ...json, type: each })));
  switch (type) {
    case "string":
      return { kind: "string" };
    case "number":
    case "integer":
      return { kind: "number", limits: [json["minimum"], json["maximum"]].filter((each) => each !== undefined) };
    case "boolean":
      return choiceOf(true, false);
    case "null":
      return choiceOf(null);
    case "array":
      return prefixItems ? { kind: "tuple", items: prefixItems.map(inner) } : { kind: "array", item: inner(items) };
    case "object":
      return objectOf((required as string[]).map((name) => [name, inner(properties[name])]));
    default:
      return unknownShape;
  }
}

/** The value, or one like it, that the schema accepts; undefined if none is found. `literals`: more values to try. */
export function accepted(
  schema: StandardSchemaV1,
  wish: unknown,
  literals: readonly unknown[],
): { readonly value: unknown } | undefined {
  let value = wish;
  for (let round = 0; round < mostCorrections; round++) {
    const [issue] = issuesOf(schema, value);
    if (issue === undefined) return { value };
    const { path, message } = issue;
    const place = JSON.stringify(path.map(String));
    const before = value;
    // About a missing value, a library may not say what it expects.
    const expected = issuesOf(schema, withPart(before, path, "?")).find(
      (other) => JSON.stringify(other.path.map(String)) === place,
    );
    value = [
      ...replacements(
        path.reduce((part, key) => (part as Json)?.[key as string], value),
        `${message} ${expected?.message}`,
      ),
      ...literals,
    ]
      .map((each) => withPart(before, path, each))
      .find((each) => issuesOf(schema, each).every((other) => JSON.stringify(other.path.map(String)) !== place));
    if (value === undefined) return undefined;
  }
  return undefined;
}

function issuesOf(schema: StandardSchemaV1, value: unknown): { readonly path: Path; readonly message: string }[] {
  try {
    const result = schema["~standard"].validate(value);
    if ("then" in result) result.then(undefined, () => {});
    else
      return Array.from(result.issues ?? [], ({ path = [], message }) => ({
        path: Array.from(path, (part) => (typeof part === "object" ? part.key : part)),
        message,
      }));
  } catch {
    // A node refuses the value too.
  }
  return [{ path: [], message: "" }];
}

/** Different texts get different replacements, so that two users stay two. */
function replacements(wrong: unknown, message: string): unknown[] {
  const text = typeof wrong === "string" ? wrong : "a";
  const digit = 1 + ((text.codePointAt(0) ?? 0) % 9);
  const named = Array.from(message.matchAll(/["']([^"']+)["']/g), ([, quoted]) => quoted);
  const numbers = (message.match(/\d+/g) ?? []).map(Number).filter((each) => each <= 1_000_000);
  const lengths = [3, 8, ...numbers.filter((each) => each <= 100)];
  const upper = text.toUpperCase();
  return [
    ...(Array.isArray(wrong) ? lengths.map((length) => Array.from({ length }, () => wrong[0])) : []),
    text,
    1,
    true,
    ...numbers.flatMap((each) => [each, each + 1]),
    ...lengths.flatMap((length) => [text.padEnd(length, "x"), upper.padEnd(length, "X"), `${digit}`.repeat(length)]),
    `${text}@example.org`,
    `https://example.org/${text}`,
    `00000000-0000-4000-8000-00000000000${digit}`,
    `2030-01-0${digit}`,
    `2030-01-0${digit}T00:00:00Z`,
    `${upper[0]}${digit}`,
    `${upper.padEnd(3, "X")}-${digit}`,
    ...named,
    ...Array.from(message.matchAll(/\/(\^.*?\$)\/|matched by (\S+)/g), ([, one, other]) =>
      exampleOf(one ?? other!, digit),
    ),
    {},
    [undefined],
    [],
    1n,
    new Date(Date.UTC(2030, 0, digit)),
    null,
  ];
}

/** A text for a simple pattern such as `^[A-Z]{3}-\d+$`. */
function exampleOf(pattern: string, digit: number): string {
  const firstChoices = pattern.replaceAll(/\((?:\?:)?([^|()]*)[^()]*\)/g, "$1").replaceAll(/^\^|\$$/g, "");
  return firstChoices.replaceAll(
    /(\[[^\]]*\]|\\.|.)(?:\{(\d{1,2})[^}]*\}|([?*])|\+)?/g,
    (_, atom: string, count = "1", optional?: string) => {
      const one = /^\[?\\d|^\[[01]-9/.test(atom)
        ? `${digit}`
        : /^\[?\\[wS]|^\.$|^\[\^/.test(atom)
          ? "a"
          : atom.replace(/^[[\\]/, "")[0]!;
      return optional === undefined ? one.repeat(Number(count)) : "";
    },
  );
}

function withPart(whole: unknown, [key, ...rest]: Path, part: unknown): unknown {
  if (key === undefined) return part;
  const inner = withPart((whole as Json)?.[key as string], rest, part);
  return Array.isArray(whole)
    ? Object.assign([...whole], { [key]: inner })
    : { ...(isPlain(whole) && whole), [key]: inner };
}
