/**
 * Goal: the OpenAPI document allows what JSON makes of every answer that its schema accepts, and still refuses other values. Method: a real node
 * gives each answer over HTTP, and a validator of JSON Schema checks the response against the document that the node serves.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { Ajv2020 } from "ajv/dist/2020.js";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import * as mini from "zod/mini";
import { app, Service } from "#maceken/index.js";
import { anyPort, started } from "../lib/started-node.ts";

/** `wrong` is JSON that the document must refuse. An answer that JSON cannot carry gets 406, which the document describes too. */
type Case = readonly [schema: StandardSchemaV1, answers: readonly unknown[], wrong: unknown];

const date = new Date(0);
const hole = Object.assign(new Array<string>(2), { 1: "a" });
const inArray = [["a", undefined], hole];
const inObject = [{ a: undefined, b: 1 }];
const maybeText = z.string().optional().meta({ id: "MaybeText" });
const item = z.object({ a: z.unknown(), b: z.number() }).meta({ id: "Item" });
const tree: z.ZodType = z.lazy(() => z.object({ below: z.array(tree.optional()) }));
const valibotTree: v.GenericSchema = v.lazy(() => v.object({ below: v.array(v.optional(valibotTree)) }));
const arkTree = type.module({ Tree: { below: "(Tree | undefined)[]" } }).Tree;
const trees = [{ below: [undefined, { below: [undefined] }] }];

const emoji = "😀";
const withFallback = v.fallback(v.pipe(v.string(), v.minLength(3)), "abc");
const branch = (): v.GenericSchema => v.object({ name: withFallback, below: v.array(v.lazy(branch)) });
const arkNames = type.module({ Names: { "below?": "Names", name: /^a$/i } }).Names;

const cases: Readonly<Record<string, Case>> = {
  "zod: undefined as the answer": [z.string().optional(), [undefined, "a"], 1],
  "zod: void": [z.void(), [undefined], 1],
  "zod: optional elements": [z.array(z.string().optional()), inArray, [1]],
  "zod: elements with a default": [z.array(z.string().default("a")).describe("texts"), inArray, [1]],
  "zod: a union with undefined": [z.array(z.union([z.string(), z.undefined()])), inArray, [1]],
  "zod: literals with undefined": [z.array(z.literal(["a", undefined])), inArray, ["b"]],
  "zod: elements that are not optional": [z.array(z.string().optional().nonoptional()), [["a"]], [null]],
  "zod: named elements": [
    z.tuple([maybeText, item.optional()]),
    [
      [undefined, undefined],
      ["a", inObject[0]],
    ],
    [1],
  ],
  "zod: a tuple": [
    z.tuple([z.string().optional(), z.number()], z.date().optional()),
    [[undefined, 1, undefined, date]],
    [],
  ],
  "zod: a recursive schema": [tree, trees, { below: [1] }],
  "zod: an unknown property": [item, inObject, {}],
  "zod: a property that may be undefined": [
    z.object({ a: z.union([z.string(), z.undefined()]), b: z.number() }),
    inObject,
    { a: 1, b: 1 },
  ],
  "zod: an optional property": [z.strictObject({ a: maybeText, b: z.number() }), inObject, { a: null, b: 1 }],
  "zod: a property called like a keyword": [
    z.object({ required: z.any(), items: z.array(maybeText) }),
    [{ required: undefined, items: [undefined] }],
    {},
  ],
  "zod: a record": [z.record(z.enum(["a", "b"]), z.union([z.number(), z.undefined()])), inObject, { a: "a" }],
  "zod: a record with numbers as keys": [z.record(z.number(), z.string()), [{ 1: "a" }], { 1: 1 }],
  "zod: an intersection": [z.intersection(z.object({ a: z.any() }), z.object({ b: z.number() })), inObject, {}],
  "zod: a discriminated union": [
    z.discriminatedUnion("b", [z.object({ a: z.any(), b: z.literal(1) }), z.object({ b: z.literal(2) })]),
    inObject,
    { b: 3 },
  ],
  "zod: Dates": [z.array(z.date().min(date).nullish()), [[date, null, undefined]], [1]],
  "zod: a Date or a string, but not both": [z.xor([z.date(), z.string()]), [date, "a"], 1],
  "zod: coercion": [
    z.tuple([z.coerce.number(), z.coerce.date(), z.coerce.bigint(), z.coerce.string()]),
    [["1", 0, 1, undefined]],
    1,
  ],
  "zod: catch and preprocess": [
    z.object({ a: z.string().catch("a"), b: z.preprocess(String, z.string()) }),
    inObject,
    1,
  ],
  "zod: checks after trim": [z.string().trim().max(1), [" a "], 1],
  "zod: a pattern with flags": [z.string().regex(/^a$/i), ["A"], 1],
  "zod: a transformation": [z.array(z.string().optional().transform(String)), inArray, [1]],
  "zod: values beyond JSON": [
    z.union([z.nan(), z.bigint(), z.map(z.any(), z.any()), z.set(z.any()), z.string()]),
    [NaN, 1n, new Map(), new Set(), "a"],
    1,
  ],
  "zod: anything": [z.array(z.any()), [[Infinity], [undefined, date], [new Date(NaN)]], 1],
  "zod: an object without properties": [
    z.object({ a: z.object({}), b: z.strictObject({}) }),
    [{ a: date, b: date }],
    { a: [], b: {} },
  ],
  "zod: an object with optional properties stays an object": [z.object({ a: z.string().optional() }), [{}], "a"],
  "zod: a length in code points": [z.string().length(2), [emoji + emoji], "a"],
  "zod: a format whose pattern has flags": [z.stringFormat("letter", /^a$/i), ["A"], 1],
  "zod: a pattern that counts any characters": [
    z.tuple([z.string().regex(/^..$/), z.templateLiteral([z.string().min(2)])]),
    [[emoji, emoji]],
    [1, 1],
  ],
  "zod: an ordinary pattern stays": [z.string().regex(/^[^@]+@.+\.[a-z]{2,}$/), [`${emoji}@a.org`], "a"],
  "zod: includes from a position": [z.string().includes("a", { position: 1 }), ["\na"], 1],
  "zod mini: optional elements": [mini.array(mini.optional(mini.string())), inArray, [1]],

  "valibot: undefined as the answer": [v.optional(v.string()), [undefined, "a"], 1],
  "valibot: optional elements": [v.array(v.optional(v.string())), inArray, [1]],
  "valibot: nullish elements in a pipe": [v.pipe(v.array(v.nullish(v.string())), v.minLength(1)), inArray, []],
  "valibot: a union with undefined": [v.array(v.union([v.string(), v.undefined()])), inArray, [1]],
  "valibot: a tuple": [v.strictTuple([v.string(), v.optional(v.number())]), [["a"], ["a", undefined]], []],
  "valibot: the rest of a tuple": [
    v.tupleWithRest([v.undefined()], v.optional(v.date())),
    [[undefined, undefined, date]],
    [1],
  ],
  "valibot: a recursive schema": [valibotTree, trees, { below: [1] }],
  "valibot: an unknown property": [v.object({ a: v.unknown(), b: v.number() }), inObject, {}],
  "valibot: a property that may be undefined": [
    v.object({ a: v.undefinedable(v.string()), b: v.number() }),
    inObject,
    { a: 1, b: 1 },
  ],
  "valibot: a record": [v.pipe(v.record(v.string(), v.optional(v.number())), v.minEntries(2)), inObject, { a: "a" }],
  "valibot: Dates": [v.array(v.optional(v.pipe(v.date(), v.minValue(date)))), [[date, undefined]], [1]],
  "valibot: a fallback": [v.object({ a: v.fallback(v.string(), "a"), b: v.fallback(v.string(), "b") }), inObject, 1],
  "valibot: checks after trim": [v.pipe(v.string(), v.trim(), v.maxLength(1)), [" a "], 1],
  "valibot: checks of a brand": [v.pipe(v.string(), v.maxLength(1), v.brand("letter")), ["a"], "aa"],
  "valibot: a pattern with flags": [v.pipe(v.string(), v.regex(/^a$/i)), ["A"], 1],
  "valibot: a length in UTF-16 units": [v.pipe(v.string(), v.length(4)), [emoji + emoji, "abcd"], "a"],
  "valibot: a text that is not empty": [v.pipe(v.string(), v.minLength(1)), [emoji], ""],
  "valibot: an object without properties": [v.array(v.object({})), [[{}, date, [1]]], [1]],
  "valibot: a record stays an object": [v.record(v.string(), v.unknown()), [{}], "a"],
  "valibot: a fallback for a pipe": [v.object({ a: withFallback }), [{ a: 1 }, { a: "a" }, {}], 1],
  "valibot: a fallback inside a pipe": [v.array(v.pipe(withFallback, v.maxLength(3))), [[1, "a", undefined]], 1],
  "valibot: a fallback in a recursive schema": [branch(), [{ name: 1, below: [{ below: [] }] }], { below: [1] }],
  "valibot: undefined as the fallback": [v.array(v.fallback(v.optional(v.string()), undefined)), [[1]], 1],
  "valibot: values beyond JSON": [
    v.union([v.nan(), v.number(), v.bigint(), v.map(v.any(), v.any()), v.set(v.any())]),
    [NaN, Infinity, 1n, new Map(), new Set(), 1],
    "a",
  ],

  "arktype: undefined as the answer": [type("string | undefined"), [undefined, "a"], 1],
  "arktype: a union with undefined": [type("(string | undefined)[]"), inArray, [1]],
  "arktype: a tuple": [
    type(["undefined", "number", "(string | undefined)?"]),
    [
      [undefined, 1],
      [undefined, 1, undefined],
    ],
    [],
  ],
  "arktype: a recursive schema": [arkTree, trees, { below: [1] }],
  "arktype: an unknown property": [type({ a: "unknown", b: "number" }), inObject, {}],
  "arktype: a property that may be undefined": [
    type({ a: "string | undefined", b: "number" }),
    inObject,
    { a: 1, b: 1 },
  ],
  "arktype: an index signature": [type({ "[string]": "number | undefined" }), inObject, { a: "a" }],
  "arktype: Dates": [type("(Date | undefined)[]"), [[date, undefined]], [1]],
  "arktype: any object": [type("object"), [{}, [], date], 1],
  "arktype: a length in UTF-16 units": [type("string >= 4"), [emoji + emoji], "a"],
  "arktype: patterns with and without flags": [type([/^a$/i, /^b$/m, /^c$/]), [["A", "a\nb", "c"]], ["a", "b", "C"]],
  "arktype: flags in a recursive schema": [
    type({ names: arkNames }),
    [{ names: { name: "A", below: { name: "A" } } }],
    { names: { name: 1 } },
  ],
  "arktype: a morph": [type("string.numeric.parse[]"), [["1"]], [1]],
  "arktype: values beyond JSON": [type("number | bigint | Map | Set"), [1n, new Map(), new Set(), 1], "a"],
};

const rows = Object.entries(cases);

/** Has the message `get0` for the first case, and so on. Its argument chooses one of the case's answers. */
class Answers extends Service {
  static readonly messages = Object.fromEntries(rows.map(([, [answer]], row) => [`get${row}`, { answer }])) as {};
}
for (const [row, [, [, answers]]] of rows.entries())
  Object.assign(Answers.prototype, { [`get${row}`]: (index: number) => answers[index] });

const served = app({ version: 1 })
  .service("answers", () => new Answers())
  .http({ openapi: true });
const { url: origin } = await started(served, { name: "shop", http: anyPort });

const text = await (await fetch(`${origin}/openapi.json`)).text();
const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(JSON.parse(text), "document");
const content = "content/application~1json/schema";

for (const [row, [name, [schema, answers, wrong]]] of rows.entries())
  test(name, async () => {
    const allows = ajv.getSchema(`document#/paths/~1answers~1get${row}/post/responses/200/${content}`)!;
    const allowsError = ajv.getSchema(`document#/components/responses/Failed/${content}`)!;
    const statuses = new Set<number>();
    for (const [index, answer] of answers.entries()) {
      assert.equal((await schema["~standard"].validate(answer)).issues, undefined);
      const init = { method: "POST", headers: { "content-type": "application/json" }, body: `[${index}]` };
      const response = await fetch(`${origin}/answers/get${row}`, init);
      const body = await response.json();
      statuses.add(response.status);
      const check = response.status === 406 ? allowsError : allows;
      assert.ok(check(body), `${JSON.stringify(body)} for ${JSON.stringify(check.schema)}`);
    }
    statuses.delete(406);
    assert.deepEqual([...statuses], [200]);
    assert.equal(allows(wrong), false, JSON.stringify(allows.schema));
  });

test("the document has no marks that were only needed to make it", () => {
  assert.doesNotMatch(text, /undefined/);
});
