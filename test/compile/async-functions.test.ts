/**
 * Goal: what the compiler does to modules with async functions, beside what test/async/ sees of it running: which functions get steps, what it refuses and
 * how it says so, what stays as it was. Method: small modules, their text, and the text run without a turn.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import remapping from "@jridgewell/remapping";
import type { MaceKenError } from "#maceken/index.js";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { compileScript, mockRuntime } from "./barrier-harness.ts";

const compile = (code: string, filename = "shop.ts") =>
  compileModule({ code, filename, format: "module", classPath: "shop" });

const hasSteps = (code: string, filename?: string): boolean =>
  compile(code, filename).code.includes("__macekenBarrier.d.f(");

describe("which functions", () => {
  test("async methods, but no static ones, generators or functions of objects", () => {
    assert.ok(hasSteps("class A { async go() { await 1; } }"));
    assert.ok(hasSteps("class A { async #go() {} go() { return this.#go(); } }"));
    for (const other of [
      "class A { static async go() {} }",
      "class A { async *go() {} }",
      "class A { go() {} }",
      "const o = { async go() {} };",
      "async function go() { class B {} await 1; }",
    ])
      assert.ok(!hasSteps(other), other);
  });

  test("what the module wraps in `durable`, by that import only", () => {
    assert.ok(hasSteps('import { durable } from "maceken"; export const go = durable(async () => { await 1; });'));
    assert.ok(hasSteps('import { durable as d } from "maceken"; export const go = d(async () => { await 1; });'));
    assert.ok(!hasSteps('import { durable } from "other"; export const go = durable(async () => { await 1; });'));
  });

  test("in packages, those of modules that use maceken", () => {
    const code = "export class A { async go() { await 1; } }";
    assert.ok(!hasSteps(code, "/app/node_modules/thing/index.js"));
    assert.ok(hasSteps(`import { ref } from "maceken"; ref; ${code}`, "/app/node_modules/thing/index.js"));
  });
});

test("outside of turns a method is as it was written", async () => {
  const module: { exports: Record<string, (...args: unknown[]) => Promise<unknown>> } = { exports: {} };
  new Function(
    "module",
    "runtime",
    compileScript(
      `
    class Base { async hello(x) { return "base " + x; } }
    class A extends Base {
      #n = 2;
      async hello(x, y = x + 1, ...rest) { "use strict"; var x; const up = await super.hello(x); return [up, y, rest, arguments.length, this.#n, await new Promise((resolve) => setTimeout(resolve, 1, "native"))]; }
      async bad(a = (() => { throw new Error("default"); })()) {}
      async one(a, b) { return a; }
    }
    module.exports = new A();`.replace('"use strict"; ', ""),
    ),
  )(module, mockRuntime());
  const a = module.exports;
  assert.deepEqual(await a["hello"]!(1, undefined, 3, 4), ["base 1", 2, [3, 4], 4, 2, "native"]);
  assert.deepEqual([a["hello"]!.length, a["one"]!.length, a["one"]!.name], [1, 2, "one"]);
  await assert.rejects(a["bad"]!(), /default/);
});

describe("what is refused", () => {
  test("an async function that waits inside a method of a service that is not async", () => {
    const inside = (method: string, type = "Service"): string =>
      `import { durable, Service } from "maceken";\nexport class Shop extends ${type} {\n  ${method}\n}`;
    const waits = "void (async () => { await 1; })();";
    for (const method of [
      `go() { ${waits} }`,
      `#go() { [1].forEach(async (x) => { if (await x) x; }); }`,
      `constructor() { super(); ${waits} }`,
      `get go() { ${waits} return 1; }`,
      `go() { if (1) { ${waits} } }`,
    ]) {
      assert.throws(
        () => compile(inside(method)),
        ({ code, details }: MaceKenError) =>
          code === "MK_AWAIT_UNSUPPORTED" && (details as { line: number }).line === 3,
        method,
      );
    }
    for (const method of [
      `async go() { ${waits} }`,
      `static go() { ${waits} }`,
      "go() { void (async () => 1)(); }",
      "go() { void this.later(); } async later() { await 1; }",
      "go() { return durable(async () => { await 1; }); }",
    ])
      compile(inside(method));
    compile(inside(`go() { ${waits} }`, "Object"));
  });

  const service = (body: string): string =>
    `import { Service } from "maceken";\nclass Top extends Service {}\nexport class Shop extends Top {\n  async go(list: number[]) {\n${body}\n  }\n}`;

  const cases: Readonly<Record<string, readonly [body: string, line: number, text: RegExp]>> = {
    "a class inside": ["    await 1;\n    class Inner {}", 6, /a class is declared inside/],
    "an await in a pattern": [
      "    const { a = await 1 } = {};\n    return a;",
      5,
      /`await` is not supported inside a destructuring pattern/,
    ],
    "new.target": ["    return new.target;", 5, /`new\.target`/],
    "an async generator inside": [
      "    const f = async function* () {};\n    await 1;\n    return f;",
      5,
      /async generator/,
    ],
    "a changing variable of a function that is not async": [
      "    list.forEach((x) => {\n      let n = x;\n      void (async () => { n++; await 1; })();\n    });",
      7,
      /the variable `n` of a function .* changes \(declared in line 6\)/,
    ],
  };
  for (const [name, [body, line, text]] of Object.entries(cases)) {
    test(`${name}, at once in a service, with its place`, () => {
      assert.throws(
        () => compile(service(body)),
        (error: { code: string; message: string; details: { line: number } }) => {
          assert.equal(error.code, "MK_AWAIT_UNSUPPORTED");
          assert.match(error.message, text);
          assert.equal(error.details.line, line, error.message);
          return true;
        },
      );
    });

    test(`${name}, in another class when it is called in a turn`, () => {
      const { code } = compile(service(body).replace("extends Service ", ""));
      assert.match(code, /\{if\(__macekenBarrier\.d\.on\)__macekenBarrier\.d\.x\("go, line \d+: /);
    });
  }

  test("something else than a function for `durable`", () => {
    assert.throws(() => compile('import { durable } from "maceken"; const f = async () => {}; durable(f);'), {
      code: "MK_AWAIT_UNSUPPORTED",
    });
  });
});

test("every line of the text leads back to the line it came from", () => {
  const code = Array.from({ length: 40 }, (_, n) =>
    n === 3
      ? "export class Shop {"
      : n === 4
        ? "  async go(a: number): Promise<number> {"
        : n === 30
          ? "  }"
          : n === 31
            ? "}"
            : n > 4 && n < 30
              ? `    mark${n}(a); ${n % 5 === 0 ? "await a;" : ""}`
              : `mark${n}();`,
  ).join("\n");
  const compiled = compile(code);
  // The strings that describe the function have its names too, but are not code.
  const lines = compiled.code.replace(/\["\{.*?\}"\]/, (flow) => " ".repeat(flow.length)).split("\n");
  const { mappings } = remapping(compiled.map as never, () => null, { decodedMappings: true }) as unknown as {
    mappings: number[][][];
  };
  let found = 0;
  lines.forEach((text, line) => {
    for (const { 1: n, index } of text.matchAll(/mark(\d+)/g)) {
      found++;
      const segment = mappings[line]!.findLast(([column]) => column! <= index);
      assert.equal(segment?.[2], Number(n), `${text.slice(index, index + 20)} in line ${line}`);
    }
  });
  // Each of the method's lines is there twice: as written, and in its step.
  assert.equal(found, 11 + 2 * 25);
});
