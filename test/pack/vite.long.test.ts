/**
 * Goal: Vitest runs a stranger's tests of a maceken app with no more than the plugin in its configuration, and what Vite builds
 * for the server opens what the sources wrote. Method: one project; state must outlive the node, also where only an
 * uncompiled dependency wrote it, and stack traces must name the lines of the sources.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { before, test } from "node:test";
import { promisify } from "node:util";
import { maceken } from "#maceken/compile/vite-plugin.js";
import { linkedProject, packInto, typeCheck, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { counterText } from "./counter-text.ts";

const project = scratchDirectory("vite");

before(() => {
  linkedProject(project, packInto(project), [
    "@standard-schema",
    "@jridgewell",
    "pvtsutils",
    "pvutils",
    "tslib",
    "croner",
    "sorted-btree",
    "magic-string",
    "oxc-parser",
    "pure-rand",
    "oxc-transform",
    "@oxc-parser",
    "@oxc-transform",
    "@oxc-project",
    "rolldown",
    "vite",
    "vitest",
    "@types/node",
  ]);
  writeFiles(project, {
    "node_modules/note/package.json": JSON.stringify({ name: "note", version: "1.0.0", main: "index.cjs" }),
    "node_modules/note/index.cjs": "exports.note = function (list, value) { list[list.length] = value; };",
    "src/counter.ts": `import { app, Service, type Messages } from "maceken";
      import { note } from "note";
      ${counterText({ note: "note(this.seen, by)", isExported: true })}
      export default counter;`,
    "src/main.ts": `import { startNode } from "maceken";
      import demo from "./counter.js";
      const node = await startNode({ app: demo, name: "demo", data: "data" });
      console.log(await node.client("counter").add(2));
      await node.stop();`,
    "test/counter.test.ts": `import { expect, test, vi } from "vitest";
      import { startNode } from "maceken";
      import { startSystem } from "maceken/testing";
      import demo from "../src/counter.js";

      test("state outlives the node", async () => {
        const first = await startNode({ app: demo, name: "demo", data: "vitest-data" });
        expect(await first.client("counter").add(2)).toBe(21);
        await first.stop();
        const second = await startNode({ app: demo, name: "demo", data: "vitest-data" });
        expect(await second.client("counter").add(3)).toBe(52);
        expect(await second.client("counter").where()).toMatch(/src\\/counter\\.ts:11:21\\)?\\n/);
        await second.stop();
      });

      test("a node goes on beside faked timers", async () => {
        const node = await startNode({ app: demo, name: "demo", data: "faked-data" });
        vi.useFakeTimers();
        expect(await node.client("counter").addLater(2)).toBe(21);
        await node.stop();
        await using system = await startSystem({ demo });
        const later = system.client("demo/counter").addLater(2);
        await system.advance("20 ms");
        expect(await later).toBe(21);
        expect(await system.client("demo/counter").add(2)).toBe(42);
        expect(system.read("demo/counter").seen).toEqual([2, 2]);
      });`,
    "vitest.config.ts": `import { defineConfig } from "vitest/config";
      import { maceken } from "maceken/vite";
      export default defineConfig({ plugins: [maceken()], test: { testTimeout: 60_000 } });`,
    "rolldown.config.ts": `import { defineConfig } from "rolldown";
      import { maceken } from "maceken/vite";
      export default defineConfig({ input: "src/main.ts", plugins: [maceken()] });`,
    "vite.config.ts": `import { defineConfig } from "vite";
      import { maceken } from "maceken/vite";
      export default defineConfig({ plugins: [maceken()], build: { ssr: "src/main.ts", outDir: "out" } });`,
  });
});

async function run(...args: string[]): Promise<string> {
  const { NODE_TEST_CONTEXT: _, NODE_OPTIONS: __, ...environment } = process.env;
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: project,
    env: { ...environment, NO_COLOR: "1" },
    timeout: 200_000,
  }).catch((error: { stdout: string; stderr: string }) => {
    throw new Error(`${args.join(" ")} failed\n${error.stdout}\n${error.stderr}`);
  });
  return stdout.trim();
}

test("Vitest: state outlives the node, dependencies are compiled, stack traces name the sources, and fake timers do no harm", async () => {
  assert.match(await run("node_modules/vitest/vitest.mjs", "run"), /Tests {2}2 passed/);
});

test("Vitest 3 and 4 are told in their own words to compile dependencies", () => {
  const versions = scratchDirectory("vitest-versions");
  const settingsFor = (version: string) => {
    const root = join(versions, version);
    writeFiles(root, { "node_modules/vitest/package.json": JSON.stringify({ name: "vitest", version }) });
    return maceken().config({ root }).test;
  };
  const compiled = { execArgv: ["--import", import.meta.resolve("maceken/register")] };
  assert.deepEqual(settingsFor("3.2.7").poolOptions, { forks: compiled, threads: compiled });
  assert.deepEqual(settingsFor("4.1.12"), compiled, "4 warns of options that it has given up");
});

test("a server build and its sources take turns on one data directory", async () => {
  await run("node_modules/vite/bin/vite.js", "build");
  assert.equal(await run("--import", "maceken/register", "out/main.js"), "21");
  assert.equal(await run("--import", "maceken/register", "src/main.ts"), "42", "the sources name their classes alike");
  assert.equal(await run("--import", "maceken/register", "out/main.js"), "63");
});

test("the plugin is one by the types of Vite, Vitest and Rolldown", () => {
  const checked = typeCheck(project, ["vite.config.ts", "vitest.config.ts", "rolldown.config.ts"], {
    types: ["node"],
    lib: ["es2023", "dom", "esnext.disposable"],
  });
  assert.ok(checked.ok, checked.output);
});
