/**
 * Goal: the workflow for GitHub Actions is valid, and the scripts that it runs also work in cmd.exe. Method: actionlint checks the
 * file, and the scripts are searched for syntax that only a POSIX shell knows. Nothing here runs the workflow.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { parse } from "yaml";
import { repository } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";

interface Job {
  readonly strategy: { readonly matrix: { readonly os: readonly string[] } };
  readonly steps: readonly { readonly run?: string }[];
}

const file = ".github/workflows/tests.yml";
const job = (parse(readDocument(file)) as { jobs: { test: Job } }).jobs.test;
const { scripts } = JSON.parse(readDocument("package.json")) as { scripts: Record<string, string> };

/** Node or npm with plain words, or with text in double quotes in which no shell replaces anything. */
const portable = /^(?:node|npm)(?: [\w./:-]+| "[^"$`%\\]*")*$/;

test("the workflow runs the short tests on three systems, with scripts that need no POSIX shell", () => {
  assert.deepEqual(job.strategy.matrix.os, ["ubuntu-latest", "macos-latest", "windows-latest"]);
  const commands = job.steps.flatMap(({ run }) => run?.match(/^npm .*/gm) ?? []);
  assert.deepEqual(commands, ["npm ci", "npm test -- --short"]);
  const used = Object.keys(scripts).filter((name) => /^(?:pre|post)?(?:install|prepare|test|build)$/.test(name));
  assert.ok(used.includes("postprepare") && used.includes("test"));
  for (const name of used) assert.match(scripts[name]!, portable, name);
  for (const planted of [
    "bash .ci/run",
    "A=1 node a.js",
    "node 'a.js'",
    'node -e "$A"',
    "node a.js; rm b",
    "node *.js",
  ])
    assert.doesNotMatch(planted, portable);
});

const linted = spawnSync("actionlint", [file], { cwd: repository, encoding: "utf8" });

test("actionlint accepts the workflow", { skip: linted.error !== undefined && "actionlint is not installed" }, () => {
  assert.equal(linted.status, 0, linted.stdout + linted.stderr);
});
