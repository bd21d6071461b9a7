/**
 * The checks that the compiler derives agree with other code on random types. Each type exists three times: as TypeScript, as a
 * generator of fast-check, and as a schema of Zod. Generated values must pass, and Zod judges those that are then damaged.
 */
// @ts-nocheck
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";
import { startSystem } from "maceken/testing";
import { z } from "zod";
import fc from "../lib/fast-check.ts";
import { loadTyped, refusalOf } from "./typed-modules.ts";

const declarations: string[] = [];
const declared = (make) => `T${declarations.push(make(`T${declarations.length}`)) - 1}`;
const literal = (value) => ({
  text: () => JSON.stringify(value),
  values: fc.constant(value),
  schema: z.literal(value),
});
const keyword = (name, values, schema) => ({ text: () => name, values, schema });
const texts = (types) => types.map((type) => type.text());

function objectType(fields, isInterface) {
  const entries = Object.entries(fields);
  const body = () =>
    `{ ${entries.map(([name, [type, isOptional]]) => `${name}${isOptional ? "?" : ""}: ${type.text()}`).join("; ")} }`;
  const interfaceOf = (text) => declared((name) => `interface ${name} ${text}`);
  const requiredKeys = entries.filter(([, [, isOptional]]) => !isOptional).map(([name]) => name);
  return {
    text: () => (isInterface ? interfaceOf(body()) : body()),
    values: fc.record(
      { ...Object.fromEntries(entries.map(([name, [type]]) => [name, type.values])), more: fc.nat() },
      { requiredKeys },
    ),
    schema: z.object(
      Object.fromEntries(
        entries.map(([name, [{ schema }, isOptional]]) => [name, isOptional ? schema.optional() : schema]),
      ),
    ),
  };
}

const leaves = fc.constantFrom(
  keyword("string", fc.string(), z.string()),
  keyword("number", fc.double({ noNaN: true, noDefaultInfinity: true }), z.number()),
  keyword("boolean", fc.boolean(), z.boolean()),
  keyword("null", fc.constant(null), z.null()),
  ...["a", "b", 1, -2, true].map(literal),
);

function types(depth) {
  if (depth === 0) return leaves;
  const inner = types(depth - 1);
  const several = fc.array(inner, { minLength: 2, maxLength: 3 });
  const fields = fc.dictionary(fc.constantFrom("a", "b", "c"), fc.tuple(inner, fc.boolean()), { minKeys: 1 });
  const aliasOf = (text) => declared((name) => `type ${name} = ${text};`);
  return fc.oneof(
    leaves,
    inner.map((type) => ({ ...type, text: () => aliasOf(type.text()) })),
    inner.map(({ text, values, schema }) => ({
      text: () => `(${text()})[]`,
      values: fc.array(values, { maxLength: 3 }),
      schema: z.array(schema),
    })),
    inner.map(({ text, values, schema }) => ({
      text: () => `Record<string, ${text()}>`,
      values: fc.dictionary(fc.constantFrom("a", "x"), values, { noNullPrototype: true }),
      schema: z.record(z.string(), schema),
    })),
    several.map((all) => ({
      text: () => `(${texts(all).join(" | ")})`,
      values: fc.oneof(...all.map(({ values }) => values)),
      schema: z.union(all.map(({ schema }) => schema)),
    })),
    several.map((all) => ({
      text: () => `[${texts(all)}]`,
      values: fc.tuple(...all.map(({ values }) => values)),
      schema: z.tuple(all.map(({ schema }) => schema)),
    })),
    fc.tuple(fields, fc.boolean()).map((given) => objectType(...given)),
  );
}

/** Each copy of the value in which one part is missing, added or replaced. */
function* damaged(value) {
  yield* ["a", "x", 1, Number.NaN, false, null, [], {}];
  if (typeof value !== "object" || value === null) return;
  if (Array.isArray(value)) yield* [value.slice(0, -1), [...value, 1]];
  for (const [key, part] of Object.entries(value)) {
    if (!Array.isArray(value)) yield Object.fromEntries(Object.entries(value).filter(([other]) => other !== key));
    for (const other of damaged(part))
      yield Object.assign(Array.isArray(value) ? [...value] : { ...value }, { [key]: other });
  }
}

test("the derived checks take what a generator makes of a type, and refuse what Zod refuses", async () => {
  const all = await fc.sample(types(3), { numRuns: 80 });
  const methods = all.map((type, at) => `m${at}(_value: ${type.text()}) {}`);
  const { Typed } = await loadTyped(`${declarations.join("\n")}
    export class Typed extends Service {
      static readonly messages = { ${all.map((_, at) => `m${at}: { readOnly: true }`)} };
      ${methods.join("\n")}
    }`);
  await using system = await startSystem({ a: app({ version: 1 }).service("typed", () => new Typed()) });
  const counts = { true: 0, false: 0 };
  for (const [at, { values, schema }] of all.entries()) {
    const fits = async (value) => (await refusalOf(system.client("a/typed")[`m${at}`](value))) === undefined;
    for (const value of await fc.sample(values, { numRuns: 2 })) {
      assert.ok(await fits(value), `${methods[at]} refuses ${JSON.stringify(value)}`);
      for (const other of damaged(value)) {
        const { success } = schema.safeParse(other);
        assert.equal(await fits(other), success, `${methods[at]} with ${JSON.stringify(other)}`);
        counts[success]++;
      }
    }
  }
  assert.ok(counts.true > 500 && counts.false > 500, JSON.stringify(counts));
});
