/**
 * Goal: every campaign, benchmark and tool says what it does, which options it takes, and how to go on after a failure.
 * Method: each is run with --help, all in one process; then one with options that it does not have.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { commands } from "./commands.ts";
import { repository } from "./consumer-project.ts";

const { scripts } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
  scripts: Record<string, string>;
};
const launch = "node scripts/run.mjs ";
/** The file of each program, by what is typed between `npm run` and its options. */
const programs = new Map([
  ...["campaign", "bench"].flatMap((command) =>
    commands[command]!.programs.map(([name, file]) => [`${command} -- ${name}`, file] as const),
  ),
  ["bench --", commands["bench"]!.withoutName!],
  ...Object.entries(scripts)
    .filter(([name, script]) => script.startsWith(launch) && name !== "start")
    .map(([name, script]) => [`${name} --`, script.slice(launch.length)] as const),
]);

/** Runs a campaign without the build: other tests read the built files meanwhile. */
async function run(
  name: string,
  ...args: string[]
): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
  const file = programs.get(`campaign -- ${name}`)!;
  const all = ["--import", "./scripts/register.mjs", file, ...args];
  try {
    return { code: 0, ...(await promisify(execFile)(process.execPath, all, { cwd: repository })) };
  } catch (error) {
    return error as { code: number; stdout: string; stderr: string };
  }
}

test("--help", async (t) => {
  const files = [...programs.values()];
  const args = ["--import", "./scripts/register.mjs", "test/lib/helps.ts", ...files];
  const env = { ...process.env, MACEKEN_SEED: "" };
  const { stdout: told } = await promisify(execFile)(process.execPath, args, { cwd: repository, env });
  const helps = JSON.parse(told) as { readonly code: number; readonly stdout: string }[];
  for (const [at, name] of [...programs.keys()].entries())
    await t.test(`npm run ${name} --help`, () => {
      const { code, stdout } = helps[at]!;
      assert.equal(code, 0);
      assert.ok(stdout.startsWith(`npm run ${name} `), stdout);
      assert.match(stdout, /\n {2}--help +this text\n\n\S/);
      const source = readFileSync(join(repository, files[at]!), "utf8");
      if (source.includes("randomSeed()")) assert.match(stdout, /--seed N +.*\(default: random\)/);
    });
});

test("an option that a command does not have is refused before anything is done", async () => {
  const { code, stdout, stderr } = await run("simulate", "--sedes", "7");
  assert.deepEqual({ code, stdout }, { code: 2, stdout: "" });
  assert.match(stderr, /--sedes[^]*See npm run campaign -- simulate --help/);
  const wrong = await run("simulate", "--seeds", "many");
  assert.equal(wrong.code, 2);
  assert.match(wrong.stderr, /--seeds takes a whole number, not "many"/);
});
