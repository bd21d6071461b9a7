/**
 * Goal: it is known which values `check` generates for an argument, and it names whatever it cannot generate.
 * Method: a table with a row for each construct of TypeScript, Zod, Valibot and ArkType, and one app whose report is read.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { findRaces } from "#maceken/check/generate/find-races.js";
import { type Parameter, parameterWithSchema, valuesOfParameter } from "#maceken/check/generate/parameters.js";
import { unsupportedIn } from "#maceken/check/generate/shapes.js";
import { Sources } from "#maceken/check/generate/sources.js";
import { noHints, valuesOfShape } from "#maceken/check/generate/values.js";
import { app, Service } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("generated-values");
let files = 0;

function fileWith(text: string): string {
  files++;
  const file = join(folder, `app-${files}.ts`);
  writeFileSync(file, text);
  return file;
}

function assertGenerates(parameter: Parameter, values: readonly unknown[], unsupported: readonly string[] = []): void {
  assert.deepEqual(valuesOfParameter(parameter, noHints), values);
  assert.deepEqual(unsupportedIn(parameter.shape), unsupported);
}

const declarations = `
  type Id = string & { readonly brand: "id" };
  type Box<T> = { content: T };
  interface Base { on: true }
  interface Line extends Base { sku: "pen"; note?: string }
  enum Colour { Red = "red", Blue = "blue" }
  enum Level { Low, High }
  class Money {}
  const prices = { pen: 2, ink: 5 };
  const sizes = ["s", "m"] as const;`;

const types: readonly [type: string, values: unknown[], unsupported?: string[]][] = [
  ["string", ["a", "b"]],
  ["number", [1, 100]],
  ["boolean", [true, false]],
  ["bigint", [1n, 100n]],
  ["unknown", ["a", "b"]],
  ["Date", [new Date("2030-01-01")]],
  ["Duration", ["1 min"]],
  ['null | "x" | 7', ["x", 7, null]],
  ["string | number | undefined", ["a", 1, undefined, "b", 100]],
  ["readonly string[]", [["a"], ["b"]]],
  ["Array<number>", [[1], [100]]],
  [
    "[first: 1, second: boolean]",
    [
      [1, true],
      [1, false],
    ],
  ],
  ["{ who: string }", [{ who: "ann" }, { who: "ben" }]],
  ["{ orderId: number }", [{ orderId: 1 }, { orderId: 2 }, { orderId: 0 }]],
  ["Id", ["a", "b"]],
  ["Line", [{ sku: "pen", on: true }]],
  ["Base & { n: 1 }", [{ on: true, n: 1 }]],
  ['Line["sku"]', ["pen"]],
  ['Pick<Line, "sku">', [{ sku: "pen" }]],
  ['Omit<Line, "sku">', [{ on: true }]],
  ["Partial<Base>", [{ on: true }]],
  ["Record<string, 1>", [{ a: 1 }]],
  ['Record<"x" | "y", 1>', [{ x: 1, y: 1 }]],
  ["Colour", ["red", "blue"]],
  ["Level", [0, 1]],
  ["keyof typeof prices", ["pen", "ink"]],
  ["(typeof sizes)[number]", ["s", "m"]],
  ["any", [], ["any"]],
  ["Map<string, number>", [], ["Map"]],
  ["Money", [], ["Money"]],
  ["Box<string>", [], ["T"]],
  ["z.infer<typeof schema>", [], ["z.infer"]],
  ["keyof Line", [], ["keys of a type"]],
  ["() => void", [], ["function type"]],
  ["string | Set<string>", ["a", "b"], ["Set"]],
  ["Uint8Array[]", [[]], ["Uint8Array"]],
  ["{ [key: string]: number }", [{}], ["index signature"]],
];

for (const [text, values, unsupported] of types)
  test(`TypeScript: ${text}`, () => {
    const sources = new Sources(fileWith(`${declarations} class S { m(value: ${text}) {} }`));
    assertGenerates(sources.parameters("S", "m")![0]!, values, unsupported);
  });

const emails = ["a@example.org", "b@example.org"];
const schemas: readonly [title: string, schema: StandardSchemaV1, values: unknown[], unsupported?: string[]][] = [
  ["Zod: string", z.string(), ["a", "b"]],
  ["Zod: minimum length", z.string().min(10), ["axxxxxxxxx", "bxxxxxxxxx"]],
  ["Zod: email", z.email(), emails],
  ["Zod: pattern", z.string().regex(/^X\d$/), ["X8", "X9"]],
  ["Zod: range", z.int().min(5).max(50), [5, 50]],
  ["Zod: boolean", z.boolean(), [true, false]],
  ["Zod: enum", z.enum(["x", "y"]), ["x", "y"]],
  ["Zod: nullable", z.literal(3).nullable(), [3, null]],
  ["Zod: union", z.union([z.string(), z.boolean()]), ["a", true, "b", false]],
  ["Zod: array", z.array(z.literal(1)).min(3), [[1, 1, 1]]],
  ["Zod: tuple", z.tuple([z.literal(1), z.null()]), [[1, null]]],
  ["Zod: object", z.object({ n: z.literal(1), note: z.string().optional() }), [{ n: 1 }]],
  ["Zod: bigint", z.bigint(), [1n]],
  ["Zod: date", z.date(), [new Date("2030-01-08")]],
  ["Zod: custom check", z.number().refine((n) => n >= 500, "at least 500"), [500]],
  ["Zod: record", z.record(z.string(), z.number()), [{}], ["entries of a record"]],
  ["Zod: array of anything", z.array(z.any()), [[]], ["any"]],
  ["Zod: map", z.map(z.string(), z.number()), []],
  ["Valibot: string", v.string(), ["a", "b"]],
  ["Valibot: email", v.pipe(v.string(), v.email()), emails],
  ["Valibot: minimum", v.pipe(v.number(), v.minValue(500)), [500]],
  ["Valibot: boolean", v.boolean(), [true, false]],
  ["Valibot: picklist, of which only the first is found", v.picklist(["x", "y"]), ["x"]],
  ["Valibot: array", v.array(v.number()), [[1], [100]]],
  ["Valibot: object", v.object({ who: v.string(), note: v.optional(v.string()) }), [{ who: "ann" }, { who: "ben" }]],
  ["Valibot: set", v.set(v.string()), []],
  ["ArkType: string", type("string"), ["a", "b"]],
  ["ArkType: email", type("string.email"), emails],
  ["ArkType: pattern", type(/^X\d$/), ["X8", "X9"]],
  ["ArkType: minimum", type("number >= 500"), [500]],
  ["ArkType: literals", type("'x' | 'y'"), ["x", "y"]],
  ["ArkType: array", type("string[]"), [["a"], ["b"]]],
  ["ArkType: object", type({ n: "1", "note?": "string" }), [{ n: 1 }]],
  ["Zod: a reworded minimum", z.number().min(500, "too small"), [500]],
  ["Zod: a reworded pattern", z.string().regex(/^X\d$/, "no code"), ["X8", "X9"]],
  ["Valibot: a reworded minimum", v.pipe(v.number(), v.minValue(500, "too small")), [500]],
  ["Valibot: a reworded pattern", v.pipe(v.string(), v.regex(/^X\d$/, "no code")), ["X8", "X9"]],
  ["Valibot: a reworded picklist", v.picklist(["x", "y"], "no such choice"), ["x"]],
  ["ArkType: a reworded pattern", type(/^X\d$/).describe("a code"), ["X8", "X9"]],
];

for (const [title, schema, values, unsupported] of schemas)
  test(title, () => assertGenerates(parameterWithSchema(schema, undefined, []), values, unsupported));

test("a declared type supplies the branches that a schema does not describe", () => {
  const [declared] = new Sources(fileWith('class S { m(value: "x" | "y") {} }')).parameters("S", "m")!;
  assertGenerates(parameterWithSchema(v.picklist(["x", "y"]), declared, []), ["x", "y"]);
});

test("exports, users and effects are read from the syntax tree, not from the text", () => {
  const commented = new Sources(fileWith("// export class S reads sender.user\nclass S {}"));
  assert.equal(commented.exports("S"), false);
  assert.equal(commented.user("S"), undefined);

  const sources = new Sources(
    fileWith(`class S { m() { return this.turn.sender?.user; } }
      export { S };
      const other = 1, effects = { async ping() { return true; } };`),
  );
  assert.equal(sources.exports("S"), true);
  assert.deepEqual(sources.user("S"), { kind: "string" });
  assert.deepEqual(valuesOfShape(sources.result("ping"), "result", noHints), [true]);
});

test("the values of an effect that yields are read from its type, or from what it yields", () => {
  const sources = new Sources(
    fileWith(`const effects = {
      typed: effect(async function* (): AsyncGenerator<"a" | "b"> {}),
      async *untyped() { yield "c"; yield "d"; },
    };`),
  );
  const valuesOf = (effect: string) => valuesOfShape(sources.result(effect), "result", noHints).flat();
  assert.deepEqual(
    [valuesOf("typed"), valuesOf("untyped").sort()],
    [
      ["a", "b"],
      ["c", "d"],
    ],
  );
});

test("the search names each argument that it could not make", async () => {
  class Desk extends Service {
    static readonly messages = { sort: true, find: true, file: { args: [z.string(), z.never()] } } as const;
    sort(): void {}
    find(_what: unknown): void {}
    file(): void {}
  }
  const file = fileWith(`class Desk {
    sort(piles: Map<string, number>, how) {}
    find(what: string | RegExp) {}
    file(title: string, stamp: never) {}
  }`);
  const desk = app({ version: 1 }).service("desk", () => new Desk());
  const { leftOut, missingValues } = await findRaces([{ name: "office", file, app: desk as never }], {});
  assert.deepEqual(
    leftOut.map(({ what }) => what),
    ["office/desk.sort", "office/desk.file"],
  );
  assert.deepEqual(
    missingValues.map(({ what, why }) => `${what}: ${why}`),
    [
      "argument 1 (piles) of office/desk.sort: no values are made for: Map",
      "argument 2 (how) of office/desk.sort: it has no schema and no type",
      "argument 1 (what) of office/desk.find: no values are made for: RegExp",
      "argument 2 (stamp) of office/desk.file: its schema refuses every value that was tried",
    ],
  );
});
