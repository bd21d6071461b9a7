/**
 * Turns the schemas of a program into JSON Schema, for one OpenAPI document. Each library describes one schema at a time,
 * with references into that description; here the parts that are referred to get names in the whole document. A schema that
 * cannot be described allows every value, one that JSON cannot carry allows none, and both say why.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { firstLine, messageOf } from "../../base/error.ts";

export type JsonSchema = Readonly<Record<string, unknown>>;

/** The use of a schema. A Date can be an answer, because it is sent as its text. */
export type Use = "argument" | "answer";

const target = "draft-2020-12";
const dateTime = { type: "string", format: "date-time" };

/** In the description of a part that JSON cannot carry: the name of its type. */
const notJsonKey = "x-maceken-not-json";
const noValue = { not: {} };

/** The types that JSON cannot carry, by the names that schema libraries use for them. */
const typesWithoutJson: ReadonlyMap<unknown, string> = new Map([
  ["date", "Date"],
  ["bigint", "bigint"],
  ["map", "Map"],
  ["set", "Set"],
  ["symbol", "symbol"],
  ["nan", "NaN"],
  ["file", "File"],
  ["blob", "Blob"],
  ["function", "function"],
]);

/** For a type that JSON does not have, given by a library's name for it or as a class; undefined for any other. */
function beyondJson(type: unknown, use: Use): JsonSchema | undefined {
  if (type === "undefined" || type === "void") return use === "argument" ? noValue : undefined;
  const name = typeof type === "function" ? type.name : typesWithoutJson.get(type);
  if (name === undefined || name === "Object" || name === "Array") return undefined;
  if (use === "answer" && name === "Date") return dateTime;
  if (use === "answer" && typeof type === "function" && "toJSON" in type.prototype) return undefined;
  return { ...noValue, [notJsonKey]: name };
}

/** The names of the types in a description that JSON cannot carry. */
function typesBeyondJson(description: unknown): string[] {
  const names = new Set<string>();
  JSON.stringify(description, (key, value: unknown) => {
    if (key === notJsonKey) names.add(String(value));
    return typeof value === "bigint" ? undefined : value;
  });
  return [...names];
}

interface ZodNode {
  readonly _zod: {
    readonly def: {
      readonly type: string;
      readonly coerce?: boolean;
      readonly values?: unknown[];
      readonly in?: ZodNode;
    };
    readonly bag?: { readonly Class?: unknown };
  };
}

/** Returns a correction of `generated`, which is Zod's JSON Schema for one part; undefined if `generated` is right. */
function correctedForZod({ _zod: { def, bag } }: ZodNode, generated: JsonSchema, use: Use): JsonSchema | undefined {
  if (use === "argument") {
    if (def.coerce === true && def.type === "date") return dateTime;
    if (def.coerce === true && def.type === "bigint") return { type: ["string", "integer"], pattern: "^-?\\d+$" };
    // `preprocess` and `catch` make their value of anything.
    const takesAnything = def.type === "catch" || def.in?._zod.def.type === "transform";
    if (takesAnything && typesBeyondJson(generated).length > 0) return {};
  }
  const isBigint = def.type === "literal" && def.values!.every((value) => typeof value === "bigint");
  return beyondJson(isBigint ? "bigint" : (bag?.Class ?? def.type), use);
}

/** The object with which ArkType reports a part that JSON Schema cannot express. */
interface ArkNode {
  readonly code: string;
  readonly base: unknown;
  readonly domain?: string;
  readonly proto?: unknown;
  readonly unit?: unknown;
}

/** With these options, a part that JSON Schema cannot express does not keep the other parts from being described. */
const lenient: Readonly<Record<string, (use: Use) => Record<string, unknown>>> = {
  zod: (use) => ({
    unrepresentable: "any",
    override({ zodSchema, jsonSchema }: { zodSchema: ZodNode; jsonSchema: Record<string, unknown> }): void {
      const corrected = correctedForZod(zodSchema, jsonSchema, use);
      if (corrected === undefined) return;
      for (const key of Object.keys(jsonSchema)) if (!annotations.has(key)) delete jsonSchema[key];
      Object.assign(jsonSchema, corrected);
    },
  }),
  valibot: (use) => ({
    errorMode: "ignore",
    overrideSchema: ({ valibotSchema: piece }: { valibotSchema: JsonSchema }) =>
      beyondJson(typeof piece["literal"] === "bigint" ? "bigint" : (piece["class"] ?? piece["type"]), use),
  }),
  arktype: (use) => ({
    fallback: {
      default: ({ code, base, domain, proto, unit }: ArkNode) =>
        beyondJson(code === "unit" ? typeof unit : (domain ?? proto ?? code), use) ?? base,
    },
  }),
};

/** The keywords that are kept when the description of a part is replaced. */
const annotations: ReadonlySet<string> = new Set(["id", "title", "description", "deprecated", "default", "examples"]);

/** What happens to a caller over HTTP, and how to avoid it. */
const consequences: Readonly<Record<Use, string>> = {
  argument: "so callers over HTTP cannot send it (400): take a text or an array, and convert it",
  answer: "so callers over HTTP get 406 instead: return a text, an array or a plain object",
};

/** Valibot and Zod Mini leave the description to another module, to keep bundles small. */
const describers: Readonly<Record<string, (schema: object, options: object) => JsonSchema>> = {
  valibot: (schema, options) =>
    required("@valibot/to-json-schema").toJsonSchema!(schema, { target, typeMode: "input", ...options }),
  zod(schema, options) {
    if (!("_zod" in schema)) throw new Error("schemas of Zod 3 have no JSON Schema; use Zod 4");
    return required("zod/v4/core").toJSONSchema!(schema, { target, io: "input", ...options });
  },
};

function required(name: string): Record<string, (schema: object, options: object) => JsonSchema> {
  for (const from of [join(process.cwd(), "package.json"), import.meta.url]) {
    try {
      return createRequire(from)(name) as never;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "MODULE_NOT_FOUND") throw error;
    }
  }
  throw new Error(`the package ${name} is needed to describe it, and is not installed`);
}

/** The JSON Schema of the values that a schema accepts. Throws the library's errors. */
function described(schema: StandardSchemaV1, use: Use): JsonSchema {
  const { vendor, jsonSchema } = schema["~standard"] as Partial<StandardJSONSchemaV1.Props> & { vendor: string };
  const libraryOptions = Object.hasOwn(lenient, vendor) ? lenient[vendor]!(use) : {};
  if (jsonSchema !== undefined) return jsonSchema.input({ target, libraryOptions });
  if (Object.hasOwn(describers, vendor)) return describers[vendor]!(schema, libraryOptions);
  throw new Error(`schemas of ${vendor} have no Standard JSON Schema`);
}

/** The first complaint of the schema; undefined if it accepts the value. Never throws. */
export function complaintOf(schema: StandardSchemaV1, value: unknown): string | undefined {
  try {
    const result = schema["~standard"].validate(value);
    if ("then" in result) {
      result.then(undefined, () => {});
      return "the schema has thrown an error, or is asynchronous";
    }
    if (result.issues === undefined) return undefined;
    const [{ path = [], message } = { message: "invalid" }] = result.issues;
    return [...path.map((piece) => String(typeof piece === "object" ? piece.key : piece)), message].join(": ");
  } catch (error) {
    return messageOf(error);
  }
}

/** `wanted` in the characters that all tools accept, with a number if `taken` has it. */
export function unusedName(wanted: string, taken: { has(name: string): boolean }): string {
  const plain = wanted.replaceAll(/\W/g, "_");
  let name = plain;
  for (let number = 2; taken.has(name); number++) name = `${plain}_${number}`;
  return name;
}

const wholeSchema = "#";
/** The keywords whose values are data, even if they look like schemas. */
const dataKeywords: ReadonlySet<string> = new Set(["const", "default", "enum", "example", "examples"]);
/** The keywords whose values have names as keys, even if these look like keywords. */
const nameKeywords: ReadonlySet<string> = new Set(["properties", "patternProperties", "dependentSchemas", "$defs"]);

/** Returns a copy in which each `$ref` is mapped by `replace`. */
function withReferences(piece: unknown, replace: (reference: string) => string, hasNames = false): unknown {
  if (Array.isArray(piece)) return piece.map((each) => withReferences(each, replace));
  if (typeof piece !== "object" || piece === null) return piece;
  const copy = (key: string, value: unknown): unknown => {
    if (hasNames) return withReferences(value, replace);
    if (key === "$ref" && typeof value === "string") return replace(value);
    return dataKeywords.has(key) ? value : withReferences(value, replace, nameKeywords.has(key));
  };
  return Object.fromEntries(Object.entries(piece).map(([key, value]) => [key, copy(key, value)]));
}

/** The parts of a description by the references to them. */
type Definitions = ReadonlyMap<string, unknown>;

function definitionsOf(description: JsonSchema): Definitions {
  // JSON drops what is undefined, and refuses what the document could not hold.
  const { $schema: _, $id: __, $defs = {}, ...whole } = JSON.parse(JSON.stringify(description)) as JsonSchema;
  const defined = Object.entries($defs as object).map(([name, piece]) => [`#/$defs/${name}`, piece] as const);
  return new Map<string, unknown>([[wholeSchema, whole], ...defined]);
}

/** Splits a reference into the definition that it points into, and the JSON pointer within that definition. */
function split(reference: string, definitions: Definitions): readonly [piece: string, rest: string] {
  const [, name = "", rest = ""] = /^#\/\$defs\/([^/]*)(.*)$/.exec(reference) ?? [];
  const spellings = [name, decodeURIComponent(name).replaceAll("~1", "/").replaceAll("~0", "~")];
  const piece = spellings.map((each) => `#/$defs/${each}`).find((each) => definitions.has(each));
  if (piece !== undefined) return [piece, rest];
  return definitions.has(reference) ? [reference, ""] : [wholeSchema, reference.slice(1)];
}

export class Schemas {
  /** For `components.schemas`. */
  readonly named: Map<string, unknown>;
  /** Which schemas are not described or cannot be met over HTTP, and why. */
  readonly warnings: string[] = [];
  /** By content, so that a part which many messages use has one name. */
  readonly #names = new Map<string, string>();

  constructor(own: Readonly<Record<string, JsonSchema>>) {
    this.named = new Map(Object.entries(own));
  }

  /** `what`: such as `orders.place argument 1`. */
  of(schema: StandardSchemaV1, use: Use, what: string): JsonSchema {
    try {
      const definitions = definitionsOf(described(schema, use));
      const types = typesBeyondJson([...definitions.values()]);
      if (types.length > 0)
        this.warnings.push(`${what} has a type that JSON lacks (${types.join(", ")}), ${consequences[use]}`);
      return this.#placed(wholeSchema, definitions, what) as JsonSchema;
    } catch (error) {
      const why = firstLine(messageOf(error));
      this.warnings.push(`${what} has no type: ${why}`);
      return { description: "The service checks this value with a schema that could not be described." };
    }
  }

  #placed(piece: string, definitions: Definitions, what: string): unknown {
    return withReferences(definitions.get(piece), (reference) => {
      if (!reference.startsWith("#")) return reference;
      const [referred, rest] = split(reference, definitions);
      return `#/components/schemas/${this.#nameOf(referred, definitions, what)}${rest}`;
    });
  }

  #nameOf(piece: string, definitions: Definitions, what: string): string {
    const content = contentOf(piece, definitions);
    let name = this.#names.get(content);
    if (name !== undefined) return name;
    const own = piece.slice("#/$defs/".length);
    // Libraries number the parts that the program has not named.
    name = unusedName(/^(?:__schema|intersection|union)?\d*$/.test(own) ? what : own, this.named);
    this.#names.set(content, name);
    // The part may refer to itself.
    this.named.set(name, {});
    this.named.set(name, this.#placed(piece, definitions, what));
    return name;
  }
}

/** The part with all that it refers to, as text. */
function contentOf(piece: string, definitions: Definitions): string {
  const reached = new Set([piece]);
  const reach = (reference: string): string => {
    if (reference.startsWith("#")) reached.add(split(reference, definitions)[0]);
    return reference;
  };
  // The loop also visits the entries that it adds.
  for (const each of reached) withReferences(definitions.get(each), reach);
  return JSON.stringify(Array.from(reached, (each) => [each, definitions.get(each)]));
}
