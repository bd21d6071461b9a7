/** The calls that `maceken dev` suggests have arguments that the message accepts. This file is its own source of types. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { exampleArguments } from "#maceken/check/generate/parameters.js";
import { Sources } from "#maceken/check/generate/sources.js";
import { app, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";

type Item = "apples" | "pears";
interface Line {
  item: Item;
  count: number;
  note?: string;
}
const sizes = ["small", "large"] as const;

class Base extends Service {
  inherited(_on: boolean): void {}
}

class Shop extends Base {
  static readonly messages = {
    inherited: true,
    place: true,
    lines: true,
    limited: { args: [z.number().int().min(5), z.enum(["normal", "urgent"])] },
  } as const;
  place(_item: Item, _count: number, _note = "none"): void {}
  lines(_lines: readonly Line[], _pair: [string, number], _size: (typeof sizes)[number]): void {}
  limited(_count: number, _priority: string): void {}
}

test("the example of each message fits its types or schemas", async () => {
  const sources = new Sources(import.meta.filename);
  assert.deepEqual(exampleArguments(sources, Shop as never, "place"), ["apples", 1]);
  await using system = await startSystem({ a: app({ version: 1 }).service("shop", () => new Shop()) });
  for (const method of Object.keys(Shop.messages))
    await Reflect.get(system.client("a/shop"), method)(...exampleArguments(sources, Shop as never, method));
});
