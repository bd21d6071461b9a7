/**
 * Goal: the loader works beside other tools: other loaders before and after it, and the output of tsc, SWC and esbuild, whose stack traces still
 * lead to the sources. Method: small programs run under the published loader, each twice, because the second run takes everything from the cache.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { transformSync } from "esbuild";
import typescript from "typescript-javascript";
import { servicesModule } from "../lib/harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const register = new URL("../../dist/bundle/register.js", import.meta.url).href;
const repository = fileURLToPath(new URL("../..", import.meta.url));
const root = scratchDirectory("tools");
let programs = 0;

function program(files: Readonly<Record<string, string>>): string {
  const folder = join(root, `program-${++programs}`);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(repository, join(folder, "node_modules/maceken"));
  return folder;
}

function run(folder: string, ...args: string[]): string {
  const { NODE_TEST_CONTEXT: _, NODE_OPTIONS: __, ...env } = process.env;
  const { stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder,
    encoding: "utf8",
    env: { ...env, MACEKEN_CACHE: join(root, "cache") },
  });
  return stdout + stderr;
}

const loader = {
  "package.json": '{ "name": "shop", "type": "module" }',
  // Node 26 warns that `register` is deprecated.
  "other.mjs":
    'import { register } from "node:module";\nprocess.noDeprecation = true;\nregister("./other-hooks.mjs", import.meta.url);\n',
  // It writes, has classes and async functions: whatever the barrier changes.
  "other-hooks.mjs": `class Seen { #count = 0; urls = []; add(url) { this.#count++; this.urls.push(url); return this.#count; } }
const seen = new Seen();
export async function load(url, context, next) {
  seen.last = seen.add(url);
  if (!url.endsWith(".shout")) return await next(url, context);
  return { format: "module", shortCircuit: true, source: "export class Loud { words = []; say(x) { this.words.push(x); return this.words.length } }" };
}
export async function resolve(specifier, context, next) {
  return specifier.endsWith(".shout") ? { url: new URL(specifier, context.parentURL).href, shortCircuit: true } : next(specifier, context);
}
`,
  "services.ts": servicesModule,
  "main.js": `import { Loud } from "./loud.shout";
import { startNode } from "maceken";
import { appOf, Recorder } from "./services.ts";
const node = await startNode({ app: appOf({ shop: Recorder }), name: "a", data: "data", slowTurnMs: 0 });
console.log(new Loud().say("x"), await node.client("shop").put("pen"));
await node.stop();
`,
};

test("another loader may come before or after ours, in every run", () => {
  const other = ["--import", "./other.mjs"];
  const ours = ["--import", register];
  for (const order of [
    [...other, ...ours],
    [...ours, ...other],
  ]) {
    const folder = program(loader);
    for (const added of [1, 2, 3]) assert.equal(run(folder, ...order, "main.js"), `1 ${added}\n`);
  }
});

test("a loader before or after ours may turn all that is required into CommonJS, also MaceKen and its compiler", () => {
  const [other, ours] = [
    ["--import", "./other.cjs"],
    ["--import", register],
  ];
  for (const order of [
    [...other!, ...ours!],
    [...ours!, ...other!],
  ]) {
    const folder = program({
      "package.json": '{ "name": "shop", "type": "commonjs" }',
      // As tsx does.
      "other.cjs": `const { transformSync } = require(${JSON.stringify(join(repository, "node_modules/esbuild"))});
const load = require.extensions[".js"];
require.extensions[".js"] = require.extensions[".ts"] = (module, file) => {
  if (!/dist.bundle|ts$/.test(file)) return load(module, file);
  const options = { loader: "ts", format: "cjs", define: { "import.meta.url": JSON.stringify("file://" + file) } };
  module._compile(transformSync(require("node:fs").readFileSync(file, "utf8"), options).code, file);
};`,
      "main.cjs": `require("./shop.ts"); // not in the cache: ${order}`,
      "services.ts": servicesModule,
      "shop.ts": `import { startNode } from "maceken";
import { appOf, Recorder } from "./services.ts";
startNode({ app: appOf({ shop: Recorder }), name: "a", data: "data", slowTurnMs: 0 })
  .then((node) => node.client("shop").put("pen").then(console.log).then(node.stop));`,
    });
    for (const added of [1, 2]) assert.equal(run(folder, ...order, "main.cjs"), `${added}\n`, order.join(" "));
  }
});

test("a bundle runs whose sources have members and functions without a body", () => {
  const source = `abstract class Base { abstract say(): string; abstract accessor late: number; declare note: string; [key: string]: unknown; }
    declare class Elsewhere { constructor(); say(): string }
    function pick(x: string): string; function pick(x: unknown) { return x; }
    class Loud extends Base {
      #times = 0;
      constructor(); constructor(_?: number) { super(); }
      say(): string; say(x?: string) { return pick("works") + ++this.#times; }
      maybe?(): void;
    }
    console.log(new Loud().say());`;
  const { code } = transformSync(source, {
    loader: "ts",
    minify: true,
    sourcemap: "inline",
    sourcefile: "main.ts",
    target: "es2022",
  });
  assert.equal(run(program({ "main.cjs": code }), "--import", register, "main.cjs"), "works1\n");
});

const source = `interface Box { last?: string }

// A comment that the compilers remove.
export function fail(box: Box): never {
  box.last = "seen";
  throw new Error("boom");
}
`;

const builds: Readonly<Record<string, (format: "module" | "commonjs") => { code: string; map: string }>> = {
  tsc: (format) => {
    const { outputText, sourceMapText } = typescript.transpileModule(source, {
      fileName: "../src/lib.ts",
      compilerOptions: {
        module: format === "module" ? typescript.ModuleKind.ESNext : typescript.ModuleKind.CommonJS,
        target: typescript.ScriptTarget.ES2022,
        sourceMap: true,
        removeComments: true,
      },
    });
    return { code: outputText, map: sourceMapText!.replace('"lib.ts"', '"../src/lib.ts"') };
  },
  esbuild: (format) => {
    const { code } = transformSync(source, {
      loader: "ts",
      format: format === "module" ? "esm" : "cjs",
      sourcefile: "../src/lib.ts",
      sourcemap: "inline",
      minify: true,
    });
    return { code, map: "" };
  },
};

for (const [tool, build] of Object.entries(builds)) {
  for (const format of ["module", "commonjs"] as const) {
    test(`with --enable-source-maps, stack traces of ${tool}'s output lead to the sources: ${format}`, () => {
      const { code, map } = build(format);
      const folder = program({
        "package.json": `{ "name": "shop", "type": "${format}" }`,
        "src/lib.ts": source,
        "dist/lib.js": code,
        "dist/lib.js.map": map,
        "main.mjs": `import * as lib from "./dist/lib.js";
          try { (lib.fail ?? lib.default.fail)({}) } catch (error) { console.log(error.stack) }`,
      });
      for (let i = 0; i < 2; i++)
        assert.match(run(folder, "--enable-source-maps", "--import", register, "main.mjs"), /src\/lib\.ts:6:9\b/);
      assert.match(run(folder, "--import", register, "main.mjs"), /dist\/lib\.js:\d+:\d+/);
    });
  }
}

/** One program for each way in which a program may come to need more than Node's own loading. */
const entries: Readonly<Record<string, string>> = {
  "a name in .js for a file in .ts": 'import { Item } from "./item.js"; console.log(new Item().add(1));',
  "a TypeScript package of the workspace": 'import { Item } from "items"; console.log(new Item().add(2));',
  "a name that is known at run time":
    'const { Item } = await import("./" + "item.js"); console.log(new Item().add(3));',
  "a loader that the program registers": `import { register } from "node:module"; process.noDeprecation = true; register("./other-hooks.mjs", import.meta.url);
    const { Loud } = await import("./loud.shout"); const { Item } = await import("./item.ts"); console.log(new Loud().say("x"), new Item().add(4));`,
  "a package without type, JSON, CommonJS, and files that are read by URL": `import plain from "plain"; import "typeless"; import { readFile } from "node:fs/promises"; import fs from "node:fs";
    import data from "./package.json" with { type: "json" };
    const url = new URL("./read.js", import.meta.url);
    console.log(plain.one, data.name, String(await readFile(url)), String(await fs.promises.readFile(url)));`,
  "a syntax error": 'import "./broken.js";',
  "a module that is missing": 'import "./nowhere.js";',
};

for (const [name, entry] of Object.entries(entries)) {
  test(`with and without a second preload, the same happens: ${name}`, () => {
    const folder = program({
      ...loader,
      "main.js": `globalThis.box = {}; box.x = 1;\n${entry}`,
      "main.ts": `globalThis.box = {} as { x?: number }; box.x = 1;\n${entry}`,
      "item.ts": "export class Item { #sum: number = 1; add(n: number): number { return (this.#sum += n); } }",
      "read.js": "box.x = 1;",
      "broken.js": "let x = ;",
      "node_modules/plain/package.json": '{ "name": "plain" }',
      "node_modules/plain/index.js": "const o = {}; o.one = 1; module.exports = o;",
      "node_modules/typeless/package.json": '{ "name": "typeless" }',
      "node_modules/typeless/index.js": "export const list = []; list.push(1);",
      "packages/items/package.json": '{ "name": "items", "type": "module", "exports": "./index.ts" }',
      "packages/items/index.ts": 'export { Item } from "../../item.js";',
    });
    symlinkSync("../packages/items", join(folder, "node_modules/items"));
    const preloaded = run(folder, "--import", register, "--import", "data:text/javascript,", "main.js");
    const failure = /^(?!\s*at ).*(?:MK_COMPILE_FAILED|Cannot find module).*$/m.exec(preloaded)?.[0];
    if (failure === undefined) assert.match(preloaded, /^\d/);
    for (const main of ["main.js", "main.ts"]) {
      const found = run(folder, "--import", register, main).replaceAll(main, "main.js");
      if (failure === undefined) assert.equal(found, preloaded);
      else assert.ok(found.includes(failure), found);
    }
  });
}

for (const name of ["a.test.ts", "a.test.js"])
  test(`node:test reports the lines that tests have in ${name}`, () => {
    const text = `import { test } from "node:test"
import { Service } from "maceken"
class Waits extends Service { n = 0
  async go() { await this.turn.sleep(1)
    // without semicolons
    this.n++
    await this.turn.sleep(1) }
}
const text = \`two
lines\`; const object = { a() { return 1 }, b() { for (const x of [1]) if (x) return 2; else return 3 } }
test("HERE", () => { /* a
  comment */ throw new Error(text + object.b()) })



await test("HERE", () => { throw new Error(Waits.name) })
`;
    const folder = program({ "package.json": '{ "name": "shop", "type": "module" }', [name]: text });
    const output = run(folder, "--import", register, "--test-reporter=spec", name);
    const found = (pattern: RegExp): string[] => [
      ...new Set(Array.from(output.matchAll(pattern), ([, line]) => line!)),
    ];
    assert.deepEqual(found(/test at .*a\.test\.[jt]s:(\d+)/g), ["11", "16"], output);
    assert.deepEqual(found(/at TestContext.*a\.test\.[jt]s:(\d+)/g), ["12", "16"], output);
    assert.match(output, /Error: two\n\s*lines2/);
  });
