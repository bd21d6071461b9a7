/**
 * The types of parameters reach the node with the loader and with each plugin, also from a file that is imported only for its
 * types, and an edit of that file counts although the module itself is cached.
 */
// @ts-nocheck
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { maceken as esbuildPlugin } from "maceken/esbuild";
import { createTransformer } from "maceken/jest";
import { maceken as vitePlugin } from "maceken/vite";
import { rolldown } from "rolldown";
import typescript from "typescript-javascript";
import { build as viteBuild } from "vite";
import { Folder } from "../lib/harness.ts";

const shop = `import { app, Service } from "maceken";
import { startSystem } from "maceken/testing";
import type { Item } from "./item.ts";
class Stock extends Service {
  static messages = { take: true };
  async take(item: Item, count: number) { await this.same(); return item + count; }
  private async same() {}
}
const system = await startSystem({ a: app({ version: 1 }).service("stock", () => new Stock()) });
for (const args of [["apples", 1], ["pears", 1], ["apples", "1"]])
  process.stdout.write(await system.client("a/stock").take(...args).catch((error) => error.code) + " ");
`;
const onlyApples = "apples1 MK_ARGUMENTS_INVALID MK_ARGUMENTS_INVALID ";

function project() {
  const folder = new Folder();
  folder.write("shop.ts", shop);
  folder.write("item.ts", 'export type Item = "apples";');
  const path = (name) => join(folder.path, name);
  const run = (file) => {
    const options = { cwd: folder.path, encoding: "utf8" } as const;
    const { stdout, stderr } = spawnSync(process.execPath, ["--import", "maceken/register", file], options);
    return stdout + stderr;
  };
  return { folder, path, run };
}

test("the loader compiles a module again when a type that it imports has changed", () => {
  const { folder, run } = project();
  assert.equal(run("shop.ts"), onlyApples);
  folder.write("item.ts", 'export type Item = "pears";');
  assert.equal(run("shop.ts"), "MK_ARGUMENTS_INVALID pears1 MK_ARGUMENTS_INVALID ");
});

const builds = {
  esbuild: ({ path }) =>
    build({
      entryPoints: [path("shop.ts")],
      outfile: path("out.js"),
      bundle: true,
      minify: true,
      platform: "node",
      format: "esm",
      plugins: [esbuildPlugin()],
    }),
  Rolldown: async ({ path }) =>
    (await rolldown({ input: path("shop.ts"), platform: "node", plugins: [vitePlugin()] })).write({
      file: path("out.js"),
    }),
  Vite: ({ path }) =>
    viteBuild({
      root: path("."),
      logLevel: "silent",
      plugins: [vitePlugin()],
      build: {
        ssr: "shop.ts",
        outDir: ".",
        emptyOutDir: false,
        rolldownOptions: { output: { entryFileNames: "out.js" } },
      },
    }),
  "tsc with a source map": ({ folder }) => {
    const compilerOptions = { target: "es2022", module: "esnext", inlineSourceMap: true };
    folder.write("out.js", typescript.transpileModule(shop, { compilerOptions, fileName: "shop.ts" }).outputText);
  },
};

for (const [name, make] of Object.entries(builds))
  test(`a build of ${name} checks the types`, async () => {
    const made = project();
    await make(made);
    assert.equal(made.run("out.js"), onlyApples);
  });

test("Jest's transformer keeps the types, and its cache key follows them", () => {
  const { folder, path, run } = project();
  const stripped = typescript.transpileModule(shop, { compilerOptions: { target: "es2022", module: "esnext" } });
  folder.write("strip.cjs", `exports.process = () => ({ code: ${JSON.stringify(stripped.outputText)} });`);
  const transformer = createTransformer({ after: "./strip.cjs" });
  const given = [
    readFileSync(path("shop.ts"), "utf8"),
    path("shop.ts"),
    { config: { rootDir: folder.path }, supportsStaticESM: true },
  ];
  folder.write("out.js", transformer.process(...given).code);
  assert.equal(run("out.js"), onlyApples);
  const key = transformer.getCacheKey(...given);
  folder.write("item.ts", 'export type Item = "pears";');
  assert.notEqual(transformer.getCacheKey(...given), key);
});

test("`maceken unchecked` lists each part that takes any value", async () => {
  const folder = new Folder();
  folder.write(
    "plain.js",
    'import { Service } from "maceken"; export class Plain extends Service { static messages = { add: true }; add(by) {} }',
  );
  folder.write(
    "app.ts",
    `import { app, Service } from "maceken";
    import type { Decimal } from "decimal.js";
    import { Plain } from "./plain.js";
    class Shop extends Service {
      static messages = { order: true, note: true, ofPeers: { from: "peers" }, withSchema: { args: [] } };
      order(id: string, order: { lines: { price: Decimal; count: number }[] }) {}
      note(data: unknown, ...more: any[]) {}
      ofPeers(data: unknown) {}
      withSchema(data?: unknown) {}
    }
    export default app({ version: 1 }).service("shop", () => new Shop()).keyed("counters/:id", Plain);`,
  );
  const { stdout, code } = await folder.run("unchecked", "app.ts");
  const lines = [
    "shop.order(order.lines[].price): Decimal",
    "shop.note(data): unknown",
    "shop.note(more): any",
    "counters/:id.add(by): no type",
  ];
  assert.deepEqual([code, stdout], [0, `${lines.join("\n")}\n`]);
  assert.match((await folder.run("unchecked", "bank.ts")).stdout, /^Every parameter/);
});
