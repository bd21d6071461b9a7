/**
 * Goal: a volatile field is made again at each start, whether the class declares it or the constructor gives it its value, and never
 * reaches the log. Method: a simulated node runs a program given as text, dies and starts again, from its log and from a snapshot; the values
 * come from a variable outside of the node, and hold what could not persist.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

const outside = globalThis as { volatileTest?: number };

const program = (body: string): string => `
  const { volatile } = require("maceken");
  const now = () => ({ n: globalThis.volatileTest, call() {} });
  class Shop extends Service {
    static messages = { seen: true, write: true };
    count = 0;
    ${body}
    write() { this.count++; if (this.made) this.made.n += 100; }
    seen() { return [this.made?.n, this.#hidden?.n, Object.keys(this)]; }
  }
  exports.default = app({ version: 1 }).service("shop", () => new Shop(5));`;

const ways: Record<string, string> = {
  "declared by the class": "made = volatile(() => now()); #hidden = volatile(() => now());",
  "given by the constructor": `#hidden; made;
    constructor() { super(); this.made = volatile(() => now()); this.#hidden = volatile(now); }`,
  "given by the constructor alone": `#hidden;
    constructor(limit) { super(); this.made = (volatile(() => { const limit = now(); return limit; })); this.#hidden = volatile(now); }`,
  "declared with another value": `#hidden = null; made = 5;
    constructor() { super(); this.made = volatile(() => now()); this.#hidden = volatile(() => now()); }`,
};

function start(text: string): TestNode {
  const test = new TestWorld();
  const a = test.node("a", programVersion(text));
  test.pass(10);
  return a;
}

describe("a volatile field", () => {
  for (const [way, body] of Object.entries(ways)) {
    it(`${way} is made again at each start`, () => {
      outside.volatileTest = 1;
      const a = start(program(body));
      const seen = (): unknown => (a.value("shop.seen") as unknown[]).slice(0, 2);
      assert.deepEqual(seen(), [1, 1]);
      a.call("shop.write");
      assert.deepEqual(seen(), [101, 1]);
      outside.volatileTest = 2;
      a.restart();
      assert.deepEqual(seen(), [2, 2]);
      a.test.world.takeSnapshot(a.node);
      outside.volatileTest = 3;
      a.restart();
      assert.deepEqual(seen(), [3, 3]);
      assert.deepEqual((a.value("shop.seen") as unknown[])[2], ["count", "made"]);
    });

    it(`${way} takes the place of one that persisted`, () => {
      const stored = `#hidden = { n: -1 }; constructor() { super(); this.made = { n: -1 }; }`;
      for (const isDeclared of [true, false]) {
        outside.volatileTest = 1;
        const a = start(program(isDeclared ? `made; ${stored}` : stored));
        assert.deepEqual((a.value("shop.seen") as unknown[]).slice(0, 2), [-1, -1]);
        a.restart({ app: programVersion(program(body)) });
        assert.deepEqual((a.value("shop.seen") as unknown[]).slice(0, 2), [1, 1]);
        assert.deepEqual(
          a.node.notes.map(({ message }) => message).filter((message) => /made|hidden/.test(message)),
          [],
        );
        a.call("shop.write");
        outside.volatileTest = 2;
        a.test.world.takeSnapshot(a.node);
        a.restart();
        assert.deepEqual((a.value("shop.seen") as unknown[]).slice(0, 2), [2, 2]);
      }
    });
  }

  it("made from what only the constructor has persists, as it always did", () => {
    const text = program(
      `#hidden; constructor(limit) { super(); this.made = volatile(() => ({ n: limit + globalThis.volatileTest })); }`,
    );
    outside.volatileTest = 1;
    const a = start(text);
    outside.volatileTest = 2;
    a.restart();
    assert.deepEqual((a.value("shop.seen") as unknown[])[0], 6);
  });
});
