/**
 * Goal: every long-running command that CONTRIBUTING.md lists says what it does, which options it takes, and how to go on after a failure.
 * Method: the table is read, and each command is run with --help, all in one process; then one with options that it does not have.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repository } from "./consumer-project.ts";

const { scripts } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
  scripts: Record<string, string>;
};
const contributing = readFileSync(join(repository, "CONTRIBUTING.md"), "utf8");
const listed = [...new Set([...contributing.matchAll(/`npm run ([\w:]+)/g)].map(([, name]) => name!))];
const launch = "node scripts/run.mjs ";
const campaigns = listed.filter((name) => scripts[name]?.startsWith(launch));

/** What `npm run NAME -- ARGS` starts, without the build: other tests read the built files meanwhile. */
async function run(
  name: string,
  ...args: string[]
): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
  const file = scripts[name]!.slice(launch.length);
  const all = ["--import", "./scripts/register.mjs", file, ...args];
  try {
    return { code: 0, ...(await promisify(execFile)(process.execPath, all, { cwd: repository })) };
  } catch (error) {
    return error as { code: number; stdout: string; stderr: string };
  }
}

test("every command is listed, and is started alike", () => {
  const others = [
    "build",
    "dev",
    "types",
    "format",
    "lint",
    "check",
    "lock",
    "site",
    "test:long",
    "test:nodes",
    "test:windows",
  ];
  const own = Object.keys(scripts).filter((name) => !/^(?:pre.*|postprepare|test|start|graph|kv)$/.test(name));
  assert.deepEqual([...listed].sort(), own.sort());
  assert.deepEqual(listed.filter((name) => !campaigns.includes(name)).sort(), others.sort());
});

test("--help", async (t) => {
  const files = campaigns.map((name) => scripts[name]!.slice(launch.length));
  const args = ["--import", "./scripts/register.mjs", "test/lib/helps.ts", ...files];
  const { stdout: told } = await promisify(execFile)(process.execPath, args, { cwd: repository });
  const helps = JSON.parse(told) as { readonly code: number; readonly stdout: string }[];
  for (const [at, name] of campaigns.entries())
    await t.test(`npm run ${name} -- --help`, () => {
      const { code, stdout } = helps[at]!;
      assert.equal(code, 0);
      assert.ok(stdout.startsWith(`npm run ${name} -- `), stdout);
      assert.match(stdout, /\n {2}--help +this text\n\n\S/);
      const source = readFileSync(join(repository, files[at]!), "utf8");
      if (source.includes("randomSeed()")) assert.match(stdout, /--seed N +.*\(default: random\)/);
    });
});

test("an option that a command does not have is refused before anything is done", async () => {
  const { code, stdout, stderr } = await run("simulate", "--sedes", "7");
  assert.deepEqual({ code, stdout }, { code: 2, stdout: "" });
  assert.match(stderr, /--sedes[^]*See npm run simulate -- --help/);
  const wrong = await run("simulate", "--seeds", "many");
  assert.equal(wrong.code, 2);
  assert.match(wrong.stderr, /--seeds takes a whole number, not "many"/);
});
