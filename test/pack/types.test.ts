/**
 * Goal: the package's types hold in the settings that projects have, with `skipLibCheck` off. Method: one program that imports every part of
 * the package, and a compiler for each setting, from the barest one to the resolution of older CommonJS projects.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { linkedProject, packInto, repository, typeCheck, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { counterText } from "./counter-text.ts";

const project = scratchDirectory("types");

before(() => {
  linkedProject(project, packInto(project), ["@standard-schema", "magic-string", "@jridgewell", "oxc-parser"]);
  const { exports } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as { exports: object };
  // The adapter needs the types of Better Auth, and those need Node's. test/docs/snippets.test.ts compiles its use.
  const parts = Object.keys(exports).filter((name) => !name.endsWith(".json") && name !== "./better-auth");
  assert.ok(parts.length >= 8);
  writeFiles(project, {
    "main.ts": `${parts.map((part, i) => `import * as part${i} from "maceken${part.slice(1)}";`).join("\n")}
      import { app, Service, startNode, type Messages } from "maceken";
      export const parts: readonly object[] = [${parts.map((_, i) => `part${i}`).join(", ")}];
      ${counterText()}
      export async function five(): Promise<number> {
        const node = await startNode({ app: counter, name: "a", data: "a" });
        return node.client("counter").add(5);
      }`,
  });
});

const bare = { lib: ["es2022"], target: "es2022", skipLibCheck: false };

test("types: ES2022 alone, without types of Node or the DOM; a mistake in the program is found there", () => {
  writeFiles(project, { "wrong.ts": 'import { five } from "./main.ts"; export const text: Promise<string> = five();' });
  const { output } = typeCheck(project, ["main.ts", "wrong.ts"], { ...bare, allowImportingTsExtensions: true });
  assert.match(output, /^wrong\.ts\(1,\d+\): error TS2322.*\n(?: .*\n)*$/);
});

for (const [name, options, compiler] of [
  ["the same for a bundler", { ...bare, module: "esnext", moduleResolution: "bundler" }],
  [
    "TypeScript 6 that resolves as Node 10 did",
    { ...bare, module: "esnext", moduleResolution: "node", ignoreDeprecations: "6.0" },
    "typescript-javascript",
  ],
] as const)
  test(`types: ${name}`, () => {
    const { ok, output } = typeCheck(project, ["main.ts"], options, compiler);
    assert.ok(ok, output);
  });
