/** Goal: the calls that `maceken dev` suggests have arguments that fit. Method: one class whose methods take each kind of parameter. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Declarations } from "#maceken/compile/text/declarations.js";
import { ExampleArguments } from "#maceken/compile/text/example-arguments.js";

test("example arguments follow the types of the parameters", () => {
  const types = new Declarations();
  const examples = new ExampleArguments(types);
  types.add("base.ts", "export class Base { inherited(on: boolean) {} }");
  types.add(
    "shop.ts",
    `export type Item = "apples" | "pears";
     interface Line { item: Item; count: number; "in stock": boolean; note?: string; next: Line | null }
     export abstract class Shop extends Base {
       static readonly messages: Messages<Shop> = { place: true, "all": { from: "http" } };
       over(text: string): void;
       over(text: string | number): void {}
       place(item: Item, _count: number, note = "none") {}
       all(...items: string[]) {}
       later(when?: Date) {}
       lines(lines: readonly Line[], pair: [name: string, size: number], byName: Record<string, Line>) {}
       nothing(value: null | undefined | (() => void), when: Date, { a }: { a: 1 }) {}
     }`,
  );
  types.add("plain.js", "class Plain { add(by, { x }) {} }");
  const line = (next: unknown) => ({ item: "apples", count: 1, "in stock": true, next });
  const expected: [string, string, unknown][] = [
    ["Shop", "over", ["text"]],
    ["Shop", "place", ["apples", 1]],
    ["Shop", "all", []],
    ["Shop", "later", []],
    ["Shop", "nothing", [null, null, { a: 1 }]],
    ["Shop", "inherited", [true]],
    ["Shop", "missing", undefined],
    ["Plain", "add", ["by", "value"]],
  ];
  for (const [type, method, args] of expected) assert.deepEqual(examples.of(type, method), args, method);
  const [[first], pair, record] = examples.of("Shop", "lines") as [[{ next: object }], unknown, unknown];
  assert.deepEqual({ ...first, next: null }, line(null));
  assert.deepEqual([pair, record], [["name", 1], {}]);
});

test("an enum gives its first value, however it is declared, and a type that is inferred from a schema gives a value for that schema", () => {
  const types = new Declarations();
  types.add(
    "desk.ts",
    `enum Colour { Red = "red", Blue = "blue" }
     enum Level { Low, High }
     const sizes = ["small", "large"] as const;
     const prices = { tea: 1, coffee: 2 };
     export const Priority = z.enum(["normal", "urgent"]);
     type Priority = z.infer<typeof Priority>;
     const Size = v.picklist(sizes);
     const Order = z.object({ title: z.string().trim(), priorities: Priority.array(), colour: z.enum(Colour) });
     const Endless = z.array(Endless);
     class Desk {
       declared(colour: Colour, level: Level, size: (typeof sizes)[number], item: keyof typeof prices) {}
       inferred(priority: Priority, size: v.InferOutput<typeof Size>, order: z.input<typeof Order>) {}
       unknown(a: z.infer<typeof Missing>, b: Missing["field"], c: keyof Missing, d: z.infer<typeof Endless>) {}
     }`,
  );
  const examples = new ExampleArguments(types);
  assert.deepEqual(examples.of("Desk", "declared"), ["red", 0, "small", "tea"]);
  const order = { title: "title", priorities: ["normal"], colour: "red" };
  assert.deepEqual(examples.of("Desk", "inferred"), ["normal", "small", order]);
  assert.deepEqual(examples.of("Desk", "unknown")!.slice(0, 3), [null, null, null]);
});
