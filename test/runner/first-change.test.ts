/** Goal: the test that CONTRIBUTING.md gives a newcomer passes, and fails as the page says. Method: it is taken from the page and run. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { removeDirectory, repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";

test("the first test passes, and fails when it expects 3", (t) => {
  // Below the repository, so that the file is a module of this package.
  const folder = join(repository, "build", `first-change-${process.pid}`);
  t.after(() => removeDirectory(folder));
  const { text } = modules(readDocument("CONTRIBUTING.md")).get("first.test.ts")!;
  writeFiles(folder, { "right.ts": text, "wrong.ts": text.replace(", 2);", ", 3);") });
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const args = ["--import", "./scripts/register.mjs", "--test-reporter=tap", "--input-type=module", "--eval"];
  const both = ["right", "wrong"].map((name) => `import "./build/first-change-${process.pid}/${name}.ts";`).join("");
  const { stdout, stderr } = spawnSync(process.execPath, [...args, both], { cwd: repository, env, encoding: "utf8" });
  assert.deepEqual(stdout.match(/^(?:not )?ok \d/gm), ["ok 1", "not ok 2"], stdout + stderr);
});
