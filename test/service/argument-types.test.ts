/**
 * Calls from outside are checked against the declared types of a message's parameters. Each case is a type with values that fit
 * it and values that do not. Modules are written as text, so that the loader compiles them with their imports.
 */
// @ts-nocheck
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, client, ref, Service } from "maceken";
import { startSystem } from "maceken/testing";
import { anyPort, started } from "../lib/started-node.ts";
import { loadTyped, refusalOf } from "./typed-modules.ts";

const shared = `
import type { Cents, Default as Renamed, Starred } from "./money.js";
import type Address from "./address";
import type * as money from "./money.ts";
import type { Aliased } from "@/aliased";
import type { Missing } from "./missing.ts";
import type { Duration } from "maceken";
import { sizes } from "./money.ts";
interface Line { item: "apples" | "pears"; count: number; note?: string }
interface Gift extends Line { item: "apples"; to: string }
interface Merged { a: number }
interface Merged { b: string }
interface Tree { value: number; children: Tree[] }
type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
type Page<T, Next = string> = { items: T[]; next?: Next };
type Deep<T> = { value: T; next?: Deep<T[]> };
type Payment = { kind: "card"; number: string } | { kind: "cash"; cents: number };
type Id = string & { readonly __brand: "id" };
type Date = { day: number };
enum Colour { Red = "red", Green = "green" }
enum Level { Low, Middle = 5, High }
enum Flags { Read = 1 << 0, Write = 1 << 1 }
const prices = { small: 1, large: 2 };
const first = "first";
`;

const files = {
  "money.ts": `export type Cents = number; type Own = boolean; export type { Own as Default };
    export const sizes = ["s", "m"] as const; export * from "./more/index.ts";`,
  "more/index.ts": `export type Starred = { star: true }; export * from "../money.ts";`,
  "address.ts": "export default interface Address { city: string }",
  "lib/aliased.ts": "export type Aliased = 7;",
  "tsconfig.json": `{ "compilerOptions": { "paths": { "@/*": ["./lib/*"] } } }`,
};

const line = { item: "pears", count: 2 };
const cases: [type: string, fitting: unknown[], wrong: unknown[]][] = [
  ["number", [0, -1.5], ["5", null, undefined, Number.NaN, Infinity, 5n, [5]]],
  ["string", [""], [5, null, ["a"]]],
  ["boolean", [true, false], ["true", 0]],
  ["bigint", [5n], [5]],
  ["-1 | `a` | true | null", [-1, "a", true, null], [1, "b", false, undefined]],
  ["`id-${number}`", ["id-5"], [5]],
  ["never", [], [5, undefined]],
  ["object", [{}, []], [5, null]],
  ["{}", [5, {}], [null]],
  ["readonly number[]", [[], [1, 2]], [["1"], [1, null], { 0: 1, length: 1 }, "12", new Array(3)]],
  ["Array<Line>", [[line]], [[{}], line]],
  ["[a: string, b?: number]", [["a"], ["a", 1]], [[], ["a", "b"], ["a", 1, 2]]],
  ["[string, ...number[]]", [["a"], ["a", 1, 2]], [["a", 1, "b"]]],
  ["Record<string, number>", [{}, { a: 1 }], [{ a: "1" }, [1], null, JSON.parse('{"__proto__":"1"}')]],
  ['Record<"a" | "b", number>', [{ a: 1, b: 2, c: "" }], [{ a: 1 }]],
  [
    "Line",
    [line, { ...line, note: "", more: 5 }],
    [{ item: "plums", count: 1 }, { ...line, note: null }, { item: "pears" }],
  ],
  ["{ toString?: string; constructor?: number }", [{}], [{ toString: 5 }, []]],
  [
    "Gift",
    [{ item: "apples", count: 1, to: "" }],
    [
      { ...line, to: "" },
      { item: "apples", to: "" },
    ],
  ],
  ["Merged", [{ a: 1, b: "" }], [{ a: 1 }, { b: "" }]],
  [
    "Tree",
    [{ value: 1, children: [{ value: 2, children: [] }] }],
    [{ value: 1, children: [{ value: 2, children: [{}] }] }],
  ],
  ["Json", [{ a: [1, { b: null }] }], [{ a: [new Map([[1, 1]]).size, 1n] }]],
  ["Page<Line>", [{ items: [line], next: "" }], [{ items: [5] }, { items: [], next: 5 }]],
  ["Deep<number>", [{ value: 1, next: { value: [1] } }], [{ value: 1, next: { value: 1 } }]],
  [
    "Payment & { id: Id }",
    [{ kind: "cash", cents: 1, id: "" }],
    [
      { kind: "cash", cents: 1 },
      { kind: "card", cents: 1, id: "" },
    ],
  ],
  ["Partial<Line>", [{}], [{ count: "" }]],
  ["Required<Line>", [{ ...line, note: "" }], [line]],
  ['Pick<Line, "count">', [{ count: 1, item: 5 }], [{}]],
  ['Omit<Line, "count">', [{ item: "pears", count: "" }], [{}]],
  ['Exclude<Line["item"], "pears">', ["apples"], ["pears"]],
  ["NonNullable<string | null>", [""], [null]],
  ["Colour", ["red"], ["Red"]],
  ["Colour.Green", ["green"], ["red"]],
  ["keyof typeof Colour", ["Red"], ["red"]],
  ["Level", [0, 6], [1]],
  ["Flags", [3], [null]],
  ["keyof typeof prices", ["small"], ["toString"]],
  ["typeof first", ["first"], ["second"]],
  ["(typeof sizes)[number]", ["m"], ["l"]],
  ["Date", [{ day: 1 }], [new globalThis.Date(0)]],
  ["Map<string, number>", [new Map([["a", 1]])], [new Map([["a", "1"]]), {}]],
  ["ReadonlySet<Uint8Array>", [new Set([new Uint8Array(1)])], [new Set([[0]]), []]],
  ["Cents | Renamed | Starred", [1, true, { star: true }], ["1", { star: false }]],
  ["Address | money.Cents | Aliased[]", [{ city: "" }, 1, [7]], [{}, [8]]],
  ['import("./money.ts").Cents', [1], ["1"]],
  ["unknown", [5, null, undefined], []],
  ["any", [5, null, undefined], []],
  ["Missing | Duration", [5, {}], []],
  ["{ wait: Duration; count: number }", [{ wait: [], count: 1 }], [{ wait: 5 }]],
  ["Line extends object ? 1 : 2", [3], []],
];

const typed = await loadTyped(
  `${shared}
  export class Typed extends Service {
    static readonly messages = { ${cases.map((_, at) => `m${at}: true`)} };
    ${cases.map(([type], at) => `m${at}(_value: ${type}) {}`).join("\n")}
  }`,
  files,
);

for (const [at, [type, fitting, wrong]] of cases.entries())
  test(`the type ${type} takes its values, and no others`, async () => {
    await using system = await startSystem({ a: app({ version: 1 }).service("typed", () => new typed.Typed()) });
    const call = system.client("a/typed")[`m${at}`];
    for (const value of fitting) assert.equal(await refusalOf(call(value)), undefined);
    for (const [i, value] of wrong.entries()) assert.ok(await refusalOf(call(value)), `wrong value ${i} is accepted`);
  });

type Payment = { kind: "card"; number: string } | { kind: "cash"; cents: number };
type Item = number;
type Slow = { next?: Slow; a: number } | { next?: Slow; b: number };
interface Ring {
  next: Ring[];
  size: number;
}
const usualLimit = 10;

class Base extends Service {
  runs = 0;
  async inherited(count: number) {
    await this.turn.sleep(1);
    return count;
  }
  replaced(count: number): unknown {
    return count;
  }
}

const mixin = <Item extends string>(base: typeof Base) =>
  class extends base {
    named(item: Item) {
      return item;
    }
  };

class Shop extends mixin(Base) {
  static readonly messages = Object.fromEntries(
    [
      "inherited",
      "replaced",
      "named",
      "order",
      "page",
      "sum",
      "overloaded",
      "slow",
      "ring",
      "grid",
      "pass",
      "counted",
    ].map((name) => [name, name === "page" ? { readOnly: true } : true]),
  );
  override replaced(text: string) {
    return text;
  }
  order(_item: Item, _order: { lines: { count: number }[]; payment?: Payment }) {
    this.runs++;
  }
  page(after?: string, limit = usualLimit, owner?: string | null) {
    return [typeof after, limit, String(owner)];
  }
  sum(...counts: number[]) {
    return counts.length;
  }
  overloaded(value: string): void;
  overloaded(value: number): void;
  overloaded(_value: string | number) {}
  slow(_value: Slow) {}
  ring(_value: Ring) {}
  grid(_value: (number | undefined)[][][][]) {}
  pass() {
    return ref<Shop>("a/shop").replaced(5);
  }
  counted() {
    return this.runs;
  }
}

const shop = await started(
  app({ version: 1 }).service("shop", () => new Shop()),
  { http: anyPort },
);
const remote = client<Shop>(`${shop.url}/shop`);
const post = (method, args) => shop.post(`/shop/${method}`, args);
const statusOf = async (method, ...args) => (await post(method, args)).status;

test("a wrong call gets 400 with the path of the wrong value, and runs nothing", async () => {
  const { status, body } = await post("order", [1, { lines: [{ count: 1 }, { count: "secret" }] }]);
  assert.equal(status, 400);
  assert.equal(body.message, 'argument 2 of shop.order: "lines.1.count": expected number, got a string');
  assert.deepEqual(body.details, [
    { argument: 1, path: ["lines", "1", "count"], message: "expected number, got a string" },
  ]);
  assert.equal(await remote.counted(), 0);
});

test("the error for a union is that of the member which the tag chooses", async () => {
  const messageFor = async (payment) => (await post("order", [1, { lines: [], payment }])).body.message;
  assert.match(await messageFor({ kind: "cash", cents: "1" }), /"payment.cents": expected number/);
  assert.match(await messageFor({ kind: "gold" }), /"payment.kind": expected "card" or "cash"/);
});

test("the number of arguments counts", async () => {
  assert.match((await post("inherited", [])).body.message, /argument 1 .* expected number, got nothing/);
  assert.match((await post("inherited", [1, 2])).body.message, /takes 1 arguments, not 2/);
  assert.deepEqual(
    [await statusOf("sum"), await statusOf("sum", 1, 2, 3), await statusOf("sum", 1, "2")],
    [200, 200, 400],
  );
});

test("null leaves an optional argument out, unless its type has null", async () => {
  assert.deepEqual((await post("page", [null, null, null])).body, ["undefined", 10, "null"]);
  assert.equal(await statusOf("page", "", "5"), 400);
  assert.equal((await fetch(`${shop.url}/shop/page?args=[5]`)).status, 400);
});

test("the types are those of the method that runs", async () => {
  for (const [method, fitting, wrong] of [
    ["inherited", 1, "1"],
    ["replaced", "1", 1],
    ["named", "1", 1],
    ["overloaded", 1, true],
  ])
    assert.deepEqual([await statusOf(method, fitting), await statusOf(method, wrong)], [200, 400], method);
});

test("the program's own client is checked, and a service is not", async () => {
  assert.ok(await refusalOf(shop.node.client("shop").replaced(5)));
  assert.equal(await remote.pass(), 5);
});

// The unions, the holes and the cycle would take longer than any timeout if the check were not linear.
test("unions, shared objects, cycles and holes do not multiply the work", async () => {
  const nested = (inner, depth, wrap) => (depth === 0 ? inner : nested(wrap(inner), depth - 1, wrap));
  assert.equal(
    await statusOf(
      "slow",
      nested({ b: 1 }, 990, (next) => ({ next, b: 1 })),
    ),
    200,
  );
  assert.equal(
    await statusOf(
      "slow",
      nested({}, 990, (next) => ({ next, b: 1 })),
    ),
    400,
  );
  await remote.grid(nested(1, 4, (inner) => new Array(4).fill(inner)));
  await remote
    .grid([[[Object.assign([], { 4000000000: 1 })]]])
    .catch((error) => assert.notEqual(error.code, "MK_ARGUMENTS_INVALID"));
  assert.ok(await refusalOf(remote.grid([[[Object.assign([], { 50000: "1" })]]])));
  const ring = { next: [], size: 1 };
  ring.next.push(ring, ring);
  await remote.ring(ring);
  assert.ok(await refusalOf(remote.ring({ next: [ring], size: "1" })));
});
