/**
 * Turns the schemas of a program into JSON Schema, for one OpenAPI document. Each library describes one schema at a time,
 * with references into that description; here the parts that are referred to get names in the whole document. A schema that
 * cannot be described allows every value, and says why.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { firstLine, messageOf } from "../../base/error.ts";

export type JsonSchema = Readonly<Record<string, unknown>>;

/** What a schema is for. A Date can be an answer, because it is sent as its text. */
export type Use = "argument" | "answer";

const target = "draft-2020-12";
const dateTime = { type: "string", format: "date-time" };

/** With these options, a part that JSON Schema cannot express allows every value, and the other parts are still described. */
const lenient: Readonly<Record<string, (use: Use) => Record<string, unknown>>> = {
  zod: (use) => ({
    unrepresentable: "any",
    override({ zodSchema, jsonSchema }: { zodSchema: { _zod: { def: JsonSchema } }; jsonSchema: object }): void {
      const { type, coerce } = zodSchema._zod.def;
      if (type === "date" && (use === "answer" || coerce === true)) Object.assign(jsonSchema, dateTime);
    },
  }),
  valibot: (use) => ({
    errorMode: "ignore",
    overrideSchema: ({ valibotSchema }: { valibotSchema: JsonSchema }) =>
      valibotSchema["type"] === "date" && use === "answer" ? dateTime : undefined,
  }),
  arktype: (use) => ({
    fallback: { default: ({ base }: { base: unknown }) => base, ...(use === "answer" && { date: () => dateTime }) },
  }),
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

/** Of the values that the schema accepts. Throws what the library throws. */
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
    return [...path.map((part) => String(typeof part === "object" ? part.key : part)), message].join(": ");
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
/** Their values are data, whatever they look like. */
const ofData: ReadonlySet<string> = new Set(["const", "default", "enum", "example", "examples"]);
/** Their keys are names, whatever they look like. */
const ofNames: ReadonlySet<string> = new Set(["properties", "patternProperties", "dependentSchemas", "$defs"]);

/** A copy in which each reference is what `replace` makes of it. */
function withReferences(part: unknown, replace: (reference: string) => string, hasNames = false): unknown {
  if (Array.isArray(part)) return part.map((each) => withReferences(each, replace));
  if (typeof part !== "object" || part === null) return part;
  const copy = (key: string, value: unknown): unknown => {
    if (hasNames) return withReferences(value, replace);
    if (key === "$ref" && typeof value === "string") return replace(value);
    return ofData.has(key) ? value : withReferences(value, replace, ofNames.has(key));
  };
  return Object.fromEntries(Object.entries(part).map(([key, value]) => [key, copy(key, value)]));
}

/** The parts of a description by the references to them. */
type Parts = ReadonlyMap<string, unknown>;

function partsOf(description: JsonSchema): Parts {
  // JSON drops what is undefined, and refuses what the document could not hold.
  const { $schema: _, $id: __, $defs = {}, ...whole } = JSON.parse(JSON.stringify(description)) as JsonSchema;
  const defined = Object.entries($defs as object).map(([name, part]) => [`#/$defs/${name}`, part] as const);
  return new Map<string, unknown>([[wholeSchema, whole], ...defined]);
}

/** The part in which a reference ends, and the way within it. */
function split(reference: string, parts: Parts): readonly [part: string, rest: string] {
  const [, name = "", rest = ""] = /^#\/\$defs\/([^/]*)(.*)$/.exec(reference) ?? [];
  const spellings = [name, decodeURIComponent(name).replaceAll("~1", "/").replaceAll("~0", "~")];
  const part = spellings.map((each) => `#/$defs/${each}`).find((each) => parts.has(each));
  if (part !== undefined) return [part, rest];
  return parts.has(reference) ? [reference, ""] : [wholeSchema, reference.slice(1)];
}

export class Schemas {
  /** For `components.schemas`. */
  readonly named: Map<string, unknown>;
  /** Which schemas are not described, and why. */
  readonly warnings: string[] = [];
  /** By content, so that a part which many messages use has one name. */
  readonly #names = new Map<string, string>();

  constructor(own: Readonly<Record<string, JsonSchema>>) {
    this.named = new Map(Object.entries(own));
  }

  /** `what`: such as `orders.place argument 1`. */
  of(schema: StandardSchemaV1, use: Use, what: string): JsonSchema {
    try {
      const parts = partsOf(described(schema, use));
      return this.#placed(wholeSchema, parts, what) as JsonSchema;
    } catch (error) {
      const why = firstLine(messageOf(error));
      this.warnings.push(`${what} has no type: ${why}`);
      return { description: "The service checks this value with a schema that could not be described." };
    }
  }

  #placed(part: string, parts: Parts, what: string): unknown {
    return withReferences(parts.get(part), (reference) => {
      if (!reference.startsWith("#")) return reference;
      const [referred, rest] = split(reference, parts);
      return `#/components/schemas/${this.#nameOf(referred, parts, what)}${rest}`;
    });
  }

  #nameOf(part: string, parts: Parts, what: string): string {
    const content = contentOf(part, parts);
    let name = this.#names.get(content);
    if (name !== undefined) return name;
    const own = part.slice("#/$defs/".length);
    // Libraries number the parts that the program has not named.
    name = unusedName(/^(?:__schema|intersection|union)?\d*$/.test(own) ? what : own, this.named);
    this.#names.set(content, name);
    // The part may refer to itself.
    this.named.set(name, {});
    this.named.set(name, this.#placed(part, parts, what));
    return name;
  }
}

/** The part with all that it refers to, as text. */
function contentOf(part: string, parts: Parts): string {
  const reached = new Set([part]);
  const reach = (reference: string): string => {
    if (reference.startsWith("#")) reached.add(split(reference, parts)[0]);
    return reference;
  };
  // The loop also visits the entries that it adds.
  for (const each of reached) withReferences(parts.get(each), reach);
  return JSON.stringify(Array.from(reached, (each) => [each, parts.get(each)]));
}
