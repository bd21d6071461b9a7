/** Goal: the remedy for a refused value can be followed as it is written. Method: a table of values of the engine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { adviceForSent, adviceForStored } from "#maceken/codec/value-advice.js";
import { startSystem } from "#maceken/testing/testing.js";
import { app, type Messages, Service } from "#maceken/index.js";

const engine = globalThis as any;
const hasHelpers = "Iterator" in globalThis;
const collect = /Collect its items first, with \[\.\.\.iterator\] or iterator\.toArray\(\)/;

function* numbers(): Iterable<number> {
  yield 1;
}

const cases: readonly [name: string, make: () => object, advice: RegExp, exists?: boolean][] = [
  ["an iterator of a Set", () => new Set().values(), collect],
  ["a generator", numbers, collect],
  ["an iterator helper", () => (new Set().values() as any).take(2), collect, hasHelpers],
  ["a Float16Array", () => new engine.Float16Array(1), /Float32Array\.from/, "Float16Array" in globalThis],
  ["a class in a namespace", () => new Intl.Locale("en"), /persistent\(Intl\.Locale, /],
  ["a class without a name", () => new (new Function("return class {}")())(), /persistentName: "Name"/],
];

for (const [name, make, advice, exists = true] of cases)
  test(`the remedy for ${name} fits it`, { skip: !exists && "this engine has none" }, () => {
    assert.match(adviceForStored(make())!, advice);
    assert.match(adviceForSent(make())!, advice);
    assert.doesNotMatch(adviceForSent(make())!, /\.\.\.value/);
  });

test("spreading is advised for an instance that has properties", () => {
  class Point {
    x = 1;
  }
  assert.match(adviceForSent(new Point())!, /\{ \.\.\.value \}/);
});

class Walker extends Service {
  static readonly messages: Messages<Walker> = { walk: true };

  async walk(): Promise<void> {
    for (const delayMs of (new Set([1, 2, 3]).values() as any).take(2)) await this.turn.sleep(delayMs);
  }
}

test("a loop over an iterator helper with an await inside gets that remedy", {
  skip: !hasHelpers && "this engine has no iterator helpers",
}, async () => {
  await using system = await startSystem({
    a: app({ version: 1 }).service("walker", () => new Walker()),
  });
  await assert.rejects(system.client("a/walker").walk(), { code: "MK_VALUE_NOT_PERSISTENT", remedy: collect });
});
