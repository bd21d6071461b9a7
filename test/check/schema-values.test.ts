/**
 * Goal: for an app without a world, the checker tries every branch of a union in a schema.
 * Method: makes values from the unions of real schema libraries, which describe them with `anyOf` or `oneOf`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type } from "arktype";
import { z } from "zod";
import { shapeOfSchema } from "#maceken/check/generate/schemas.js";
import { noHints, valuesOfShape } from "#maceken/check/generate/values.js";

const branch = (kind: string) => z.object({ kind: z.literal(kind), seats: z.number() });
const command = z.discriminatedUnion("kind", [branch("a"), branch("b")]);
const manyKinds = [..."abcdefghijklmnop"];

const cases: readonly [title: string, schema: StandardSchemaV1, kinds: readonly string[]][] = [
  ["z.union", z.union([branch("a"), branch("b")]), ["a", "b"]],
  ["z.discriminatedUnion", command, ["a", "b"]],
  ["a discriminated union in an array in an object", z.object({ all: z.array(command) }), ["a", "b"]],
  ["a discriminated union in another one", z.discriminatedUnion("kind", [command, branch("c")]), ["a", "b", "c"]],
  ["a discriminated union that may be null", command.nullable(), ["a", "b"]],
  ["sixteen branches", z.discriminatedUnion("kind", [branch("a"), ...manyKinds.slice(1).map(branch)]), manyKinds],
  ["a union of ArkType", type({ kind: "'a'" }).or({ kind: "'b'", seats: "number" }), ["a", "b"]],
];

for (const [title, schema, kinds] of cases)
  test(`each branch gets a value: ${title}`, () => {
    const values = JSON.stringify(valuesOfShape(shapeOfSchema(schema), "command", noHints));
    const found = new Set(Array.from(values.matchAll(/"kind":"(\w)"/g), ([, kind]) => kind));
    assert.deepEqual(found, new Set(kinds));
  });
