/**
 * Turns the schemas of a program into JSON Schema, for one OpenAPI document. Each library describes one schema at a time,
 * with references into that description; here the parts that are referred to get names in the whole document. A schema that
 * cannot be described allows every value, one that JSON cannot carry allows none, and both say why.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";
import { firstLine, messageOf } from "../../base/error.ts";
import { type JsonSchema, mapPieces, withReferences } from "./schema-pieces.ts";
import { annotations, undefinedMark, withUndefinedAsJson } from "./undefined-in-json.ts";
import { widensPattern, wideningFor, withVisibleFallbacks } from "./wider-answers.ts";

/** The use of a schema. A Date can be an answer, because it is sent as its text. */
export type Use = "argument" | "answer";

const target = "draft-2020-12";
const dateTime = { type: "string", format: "date-time" };

/** In the description of a part that JSON cannot carry: the name of its type. */
const notJsonKey = "x-maceken-not-json";
const noValue = { not: {} };
const onlyUndefined = { type: "null", [undefinedMark]: true };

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
  if (type === "undefined" || type === "void") return use === "argument" ? noValue : onlyUndefined;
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
      readonly discriminator?: string;
      readonly pattern?: unknown;
      readonly checks?: readonly {
        readonly _zod: { readonly def: { readonly check: string; readonly pattern?: unknown } };
      }[];
    };
    readonly bag?: { readonly Class?: unknown };
  };
}

/** Returns a correction of `generated`, which is Zod's JSON Schema for one part; undefined if `generated` is right. */
function correctedForZod({ _zod: { def, bag } }: ZodNode, generated: JsonSchema, use: Use): JsonSchema | undefined {
  // `preprocess` and `catch` make their value of anything.
  const takesAnything = def.type === "catch" || def.in?._zod.def.type === "transform";
  if (use === "answer") {
    // An answer is sent as the handler has returned it, and not as the schema would convert it.
    if (takesAnything || def.coerce === true) return {};
    const checks = (def.checks ?? []).map(({ _zod }) => _zod.def);
    const isInexact = checks.some(({ check, pattern }) => check === "overwrite" || hasFlags(pattern));
    if (isInexact && (def.type === "string" || def.type === "number")) return { type: def.type };
    if (hasFlags(def.pattern)) return { ...generated, pattern: undefined, allOf: undefined };
    // Values that the schema tells apart, such as a Date and a string, may be the same in JSON.
    if (def.type === "union" && def.discriminator === undefined && "oneOf" in generated)
      return { anyOf: generated["oneOf"] };
  } else {
    if (def.coerce === true && def.type === "date") return dateTime;
    if (def.coerce === true && def.type === "bigint") return { type: ["string", "integer"], pattern: "^-?\\d+$" };
    if (takesAnything && typesBeyondJson(generated).length > 0) return {};
  }
  const isBigint = def.type === "literal" && def.values!.every((value) => typeof value === "bigint");
  return beyondJson(isBigint ? "bigint" : (bag?.Class ?? def.type), use);
}

/** Whether the value is a regular expression that matches more than its source does, because JSON Schema has no flags. */
function hasFlags(pattern: unknown): boolean {
  return pattern instanceof RegExp && widensPattern(pattern.flags);
}

interface ValibotNode {
  readonly type: string;
  readonly literal?: unknown;
  readonly class?: unknown;
  readonly fallback?: unknown;
}

/** As `correctedForZod`. */
function correctedForValibot(piece: ValibotNode, use: Use): JsonSchema | undefined {
  if (use === "answer" && "fallback" in piece) return {};
  return beyondJson(typeof piece.literal === "bigint" ? "bigint" : (piece.class ?? piece.type), use);
}

/** In the description of a pipe: what it was before its first transformation. JSON leaves symbols out. */
const untransformed = Symbol("untransformed");

interface ValibotStep {
  readonly valibotAction: { readonly kind: string; readonly type: string; readonly requirement?: unknown };
  readonly jsonSchema: JsonSchema & { readonly [untransformed]?: JsonSchema };
}

/** These transformations of Valibot change only the type. */
const typeActions: ReadonlySet<string> = new Set(["brand", "flavor", "readonly"]);

/** Corrects the description of an answer after one action of a pipe. Checks of a transformed value say nothing about the answer. */
function correctedAfterAction({ valibotAction: action, jsonSchema }: ValibotStep): object | undefined {
  const before = jsonSchema[untransformed];
  if (before !== undefined) return action.kind === "metadata" ? undefined : { ...before, [untransformed]: before };
  if (action.kind === "transformation" && !typeActions.has(action.type))
    return { ...jsonSchema, [untransformed]: jsonSchema };
  return hasFlags(action.requirement) ? { ...jsonSchema, pattern: undefined, allOf: undefined } : undefined;
}

function markOf(piece: object): JsonSchema {
  return { [undefinedMark]: complaintOf(piece as StandardSchemaV1, undefined) === undefined };
}

interface ArkSchema extends StandardSchemaV1 {
  readonly in: { toJsonSchema(options: object): JsonSchema };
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
      if (corrected !== undefined)
        for (const key of Object.keys(jsonSchema)) if (!annotations.has(key)) delete jsonSchema[key];
      Object.assign(jsonSchema, corrected, use === "answer" && markOf(zodSchema));
    },
  }),
  valibot: (use) => ({
    errorMode: "ignore",
    overrideAction: use === "answer" ? correctedAfterAction : undefined,
    overrideSchema({ valibotSchema, jsonSchema }: { valibotSchema: ValibotNode; jsonSchema: JsonSchema }) {
      const corrected = correctedForValibot(valibotSchema, use);
      return use === "answer" ? { ...(corrected ?? jsonSchema), ...markOf(valibotSchema) } : corrected;
    },
  }),
  arktype: (use) => ({
    fallback: {
      default: ({ code, base, domain, proto, unit }: ArkNode) =>
        beyondJson(code === "unit" ? typeof unit : (domain ?? proto ?? code), use) ?? base,
    },
  }),
};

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
  // ArkType's description of an input leaves out `undefined`, which an answer may have.
  if (vendor === "arktype" && use === "answer")
    return (schema as ArkSchema).in.toJsonSchema({ target, ...libraryOptions });
  if (jsonSchema !== undefined) return jsonSchema.input({ target, libraryOptions });
  const shown = vendor === "valibot" && use === "answer" ? withVisibleFallbacks(schema) : schema;
  if (Object.hasOwn(describers, vendor)) return describers[vendor]!(shown, libraryOptions);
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

/** The description of what JSON makes of the answers that `schema` accepts. */
function asSent(definitions: Definitions, schema: StandardSchemaV1): Definitions {
  const resolve = (reference: string): unknown => {
    const [piece, rest] = split(reference, definitions);
    return rest === "" ? definitions.get(piece) : undefined;
  };
  const widen = wideningFor(schema);
  return new Map(
    Array.from(definitions, ([name, piece]) => [name, mapPieces(withUndefinedAsJson(piece, resolve), widen)]),
  );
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
      const given = definitionsOf(described(schema, use));
      const definitions = use === "answer" ? asSent(given, schema) : given;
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
