/** Goal: only a missing package gets the advice to install it, and no alias does. Method: Node's errors for imports in projects with each sort of alias. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { missingModule } from "#maceken/node/running/missing-module.js";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("aliases");
let count = 0;

/** The remedies for `import` and for `require`. */
async function remedies(specifier: string, configs: Readonly<Record<string, object>>): Promise<(string | undefined)[]> {
  const folder = join(root, String(count++));
  const files = { ...configs, "src/money.ts": "", "src/lib/tax.ts": "", "src/app.mjs": `import "${specifier}";` };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(
      join(folder, name),
      typeof content === "string" ? content : `// a comment\n${JSON.stringify(content)}`,
    );
  }
  const app = join(folder, "src/app.mjs");
  const loads = [() => import(pathToFileURL(app).href), async () => createRequire(app)(specifier)];
  return Promise.all(loads.map((load) => load().catch((error) => missingModule(error)?.remedy)));
}

const withOptions = (compilerOptions: object, name = "tsconfig.json") => ({ [name]: { compilerOptions } });
const withPath = (pattern: string, name?: string) => withOptions({ paths: { [pattern]: ["./src/*"] } }, name);
const extending = { "tsconfig.json": { extends: "./config/base" } };

test("an alias is explained", async () => {
  for (const [specifier, configs] of [
    ["src/money", withPath("src/*")],
    ["~/money", {}],
    ["@app/money", withPath("@app/*")],
    ["@app/lib/tax", withPath("@app/lib/*")],
    ["app-money", withPath("app-*")],
    ["money", withPath("money")],
    ["money", withPath("*")],
    ["lib/tax", withOptions({ baseUrl: "src" })],
    ["money", { ...extending, ...withOptions({ baseUrl: "../src" }, "config/base.json") }],
    ["app/money", { ...extending, ...withPath("app/*", "config/base.json") }],
    ["app/money", withPath("app/*", "tsconfig.app.json")],
    ["app/money", withPath("app/*", "jsconfig.json")],
  ] as const)
    for (const remedy of await remedies(specifier, configs))
      assert.match(remedy!, /^(?!.*install).*aliases/, specifier);
  for (const remedy of await remedies("#money", withPath("#*"))) assert.doesNotMatch(remedy ?? "", /install/);
});

test("a package is still to be installed in a project with aliases", async () => {
  for (const configs of [
    {},
    withPath("left/*"),
    withPath("*"),
    withOptions({ baseUrl: "src" }),
    withOptions({ paths: 1 }),
  ])
    assert.deepEqual(await remedies("left-pad/x", configs), ["npm install left-pad", "npm install left-pad"]);
});
