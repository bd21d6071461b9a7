/**
 * Goal: `withMaceKen` keeps what a configuration has, and its loader changes only what it should. Method: both are called as Next.js calls them, from the packed
 * package. test/builds/next.long.test.ts runs Next.js itself.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { installedProject, packInto, repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const project = scratchDirectory("next");
const installed = join(project, "node_modules/maceken");
before(() => installedProject(project, packInto(project)));

const load = (name: string, from = installed): Promise<any> =>
  import(pathToFileURL(join(from, `dist/bundle/${name}.js`)).href);

async function loaded(file: string, source: string, from?: string): Promise<string> {
  const { default: loader } = await load("next-loader", from);
  return new Promise((resolve, reject) => {
    const callback = (error: unknown, code: string): void => (error ? reject(error) : resolve(code));
    loader.call({ resourcePath: join(project, file), callback }, source);
  });
}

test("a configuration keeps its own packages, rules and webpack function, also if a function returns it", async () => {
  const { withMaceKen } = await load("next-config");
  const own = {
    serverExternalPackages: ["sharp"],
    turbopack: { root: "/", rules: { "*": { type: "asset" }, "*.svg": ["svgr"] } },
    webpack: (config: object) => ({ ...config, isOwn: true }),
  };
  for (const config of [withMaceKen(own), await withMaceKen(() => own)("phase")]) {
    assert.deepEqual(config.serverExternalPackages, ["sharp", "maceken"]);
    const { root, rules } = config.turbopack;
    assert.deepEqual([root, rules["*.svg"], rules["*"][0], rules["*"].length], ["/", ["svgr"], { type: "asset" }, 2]);
    for (const nextRuntime of ["nodejs", "edge", undefined]) {
      const { isOwn, module } = config.webpack({ module: { rules: [] } }, { nextRuntime });
      assert.deepEqual([isOwn, module.rules.length], [true, nextRuntime === "nodejs" ? 1 : 0]);
    }
  }
});

test("Next.js 15 gets a warning and no rule that it would refuse, and with Turbopack an error", async (t) => {
  const { withMaceKen } = await load("next-config");
  writeFiles(project, { "old/node_modules/next/package.json": '{ "version": "15.5.2" }' });
  t.mock.method(process, "cwd", () => join(project, "old"));
  const warn = t.mock.method(process, "emitWarning", () => {});
  assert.equal(withMaceKen({}).turbopack, undefined);
  assert.match(String(warn.mock.calls[0]!.arguments[0]), /needs Next\.js 16 or later, and this is 15\.5\.2/);
  process.env["TURBOPACK"] = "1";
  t.after(() => delete process.env["TURBOPACK"]);
  assert.throws(() => withMaceKen({}), /needs Next\.js 16/);
});

test("components, their libraries, and what only Next.js can read stay as they are", async () => {
  writeFiles(project, { "node_modules/ui/package.json": '{ "name": "ui", "peerDependencies": { "react": "*" } }' });
  const writes = "export const f = (o) => { o.x = 1; };";
  for (const [file, source] of [
    ["page.tsx", `${writes} export default () => <p />;`],
    ["page.js", `${writes} export default () => <p />;`],
    ["node_modules/ui/index.js", writes],
  ] as const)
    assert.equal(await loaded(file, source), source, file);
  for (const file of ["lib.ts", "node_modules/plain/index.mjs"]) assert.match(await loaded(file, writes), /\$w\(o,/);
});

test("the runtime is loaded first, behind directives, and no function of the prelude is assigned to", async () => {
  const component = await loaded("a.tsx", '"use client"\nimport { Rejection } from "maceken";\nexport default <p />;');
  assert.match(component, /^"use client"\s*;import ".*next-layer\.cjs";\s*import \{ Rejection \}/);
  const action = await loaded("a.ts", '"use server";\nimport "x";\nexport async function f(o: any) { o.x = 1; }');
  assert.match(action, /^"use server";\s*import \S+ from ".*next-layer\.cjs";function \$w\(.*const \{n:\$n\}=/);
});

test("the hook is imported by its path, so that it gets the React of Next.js, and text that names it stays", async () => {
  const text = `export const text = 'import { useLive } from "maceken/react"';`;
  for (const [file, statement] of [
    ["a.tsx", 'import { useLive } from "maceken/react"; export default <p>é</p>;'],
    ["hooks.ts", "/* é */ export { useLive } from 'maceken/react';"],
    ["all.js", 'export * from "maceken/react";'],
  ] as const) {
    const code = await loaded(file, `${text}\n${statement}`);
    assert.match(code, / from "\.\/\S*\/bundle\/react\.js";/, file);
    assert.equal(code.split("maceken/react").length, 2, file);
  }
});

test("a service that does not compile, and a package that is only linked, are reported with a remedy", async () => {
  await assert.rejects(
    loaded("shop.ts", 'import { Service } from "maceken";\nclass {'),
    /MK_COMPILE_FAILED: .*shop\.ts:2/,
  );
  await assert.rejects(loaded("shop.ts", "", repository), /--install-links/);
});

test("the handlers of a route answer the errors of calls, however they are exported", async () => {
  const fail =
    'const fail = (error) => { throw error; }; const both = { GET: fail, POST: fail }; const runtime = "nodejs";\n';
  writeFiles(project, { "app/shared.mjs": `${fail}export { fail as GET, runtime };` });
  const forms = [
    "export async function GET(error) { fail(error); }\nexport { runtime };",
    "export const GET = (error) => fail(error)\nexport { runtime }",
    "export const { GET, POST } = both; export { runtime };",
    "export { fail as GET, fail as POST,\n  runtime };",
    'export { GET, runtime } from "./shared.mjs";',
    'export * from "./shared.mjs";',
    'export * from "node:os"; export * from "./shared.mjs"; export { fail as POST };',
  ];
  const ofCall = Object.assign(new Error("sold out"), { expose: true, getResponse: () => "409" });
  const ofHono = Object.assign(new Error("other"), { getResponse: () => "418" });
  for (const [at, form] of forms.entries()) {
    writeFiles(project, { [`app/${at}.mjs`]: await loaded("app/route.js", fail + form) });
    const { GET, runtime } = await import(pathToFileURL(join(project, `app/${at}.mjs`)).href);
    assert.deepEqual([await GET(ofCall), runtime], ["409", "nodejs"], form);
    await assert.rejects(GET(ofHono), /other/);
  }
});
