/**
 * Goal: modules that `maceken/jest` transforms keep their state, as CommonJS and as ES modules, and can be checked. Method: the transformer runs behind
 * a small one, as Jest runs it, and what it makes runs in Node. `npm run campaign -- matrix` does the same with Jest itself, which is too
 * large to install for each test run.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { after, test } from "node:test";
import type { createTransformer as CreateTransformer } from "#maceken/compile/jest-transformer.js";
import { buildProject, run } from "../builds/build-project.ts";
import { removeDirectory, writeFiles } from "../lib/consumer-project.ts";
import { counterText } from "./counter-text.ts";

const project = buildProject(["esbuild"]);
after(() => removeDirectory(project));

writeFiles(project, {
  "after.cjs": `const { transformSync } = require("esbuild");
    exports.createTransformer = ({ format }) => ({
      process: (source, path) => transformSync(source, { loader: "ts", sourcefile: path, sourcemap: true, format }),
    });`,
  "counter.ts": `import { app, Service, startNode, type Messages } from "maceken";
    ${counterText()}
    startNode({ app: counter, name: "n", data: process.argv[2]! }).then(async (node) => {
      console.log(JSON.stringify(await node.client("counter").add(2)));
      process.kill(process.pid, "SIGKILL");
    });`,
  "check.ts": `import { app, Service, type Messages } from "maceken";
    import { call, check, world } from "maceken/check";
    ${counterText()}
    const { add } = call<Counter>("n/counter");
    check(world({ nodes: { n: counter }, clients: { a: [add(1)], b: [add(1)] } })).then(({ end, states }) => {
      console.log(JSON.stringify([end, states > 2]));
      process.kill(process.pid, "SIGKILL");
    });`,
});

for (const [format, file] of [
  ["cjs", "counter.cjs"],
  ["esm", "counter.mjs"],
] as const)
  test(`state goes on in modules for Jest: ${format}`, async () => {
    const url = pathToFileURL(join(project, "node_modules/maceken/dist/bundle/jest-transformer.js")).href;
    const { createTransformer } = (await import(url)) as { createTransformer: typeof CreateTransformer };
    const path = join(project, "counter.ts");
    const options = { config: { rootDir: project }, supportsStaticESM: format === "esm" };
    const transformer = createTransformer({ after: ["./after.cjs", { format }] });
    const { code, map } = transformer.process(readFileSync(path, "utf8"), path, options);
    writeFileSync(join(project, file), code);
    assert.match(String(map), /"sources":\["[^"]*counter\.ts"\]/);
    assert.notEqual(transformer.getCacheKey("a", path, options), transformer.getCacheKey("b", path, options));
    assert.equal((await run(project, [file], "counter")).said, format === "cjs" ? 21 : 63);
    assert.equal((await run(project, [file], "counter")).said, format === "cjs" ? 42 : 84);
  });

test("the model checker runs in modules for Jest that are CommonJS", async () => {
  const url = pathToFileURL(join(project, "node_modules/maceken/dist/bundle/jest-transformer.js")).href;
  const { createTransformer } = (await import(url)) as { createTransformer: typeof CreateTransformer };
  const path = join(project, "check.ts");
  const transformer = createTransformer({ after: ["./after.cjs", { format: "cjs" }] });
  const options = { config: { rootDir: project }, supportsStaticESM: false };
  writeFileSync(join(project, "check.cjs"), transformer.process(readFileSync(path, "utf8"), path, options).code);
  assert.deepEqual((await run(project, ["check.cjs"], "check")).said, ["complete", true]);
});
