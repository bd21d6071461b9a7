/**
 * Goal: the npm scripts stay few, a name that does not exist is refused with the list, and no page or comment names a command that does
 * not exist. Method: the commands are run as far as they go without a build, and the repository's texts are searched.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { commands } from "../lib/commands.ts";
import { repository } from "../lib/consumer-project.ts";
import { documents, readDocument } from "../lib/markdown.ts";

const { scripts } = JSON.parse(readDocument("package.json")) as { scripts: Record<string, string> };

const run = (command: string, ...args: string[]) =>
  spawnSync(process.execPath, [...scripts[command]!.split(" ").slice(1), ...args], {
    cwd: repository,
    encoding: "utf8",
  });

test("there are at most 20 scripts, and CONTRIBUTING.md names those that people run", () => {
  assert.ok(Object.keys(scripts).length <= 20);
  const contributing = readDocument("CONTRIBUTING.md");
  for (const name of Object.keys(scripts).filter((each) => !/^(?:pre|postprepare)/.test(each)))
    assert.match(contributing, new RegExp(`\`npm (?:run )?${name}[ \`]`));
});

for (const [command, { programs }] of Object.entries(commands))
  test(`\`npm run ${command}\` refuses an unknown name, and lists its programs`, () => {
    const { status, stdout, stderr } = run(command, "nothing", "--seed", "1");
    assert.deepEqual({ status, stdout }, { status: 2, stdout: "" });
    assert.match(stderr, /^There is no "nothing"/);
    for (const [name, file] of programs) {
      assert.ok(stderr.includes(`\n  ${name} `), name);
      assert.ok(existsSync(join(repository, file)), file);
    }
  });

test("`npm run campaign` lists the names for --help, and fails without a name", () => {
  const { status, stdout } = run("campaign", "--help");
  assert.equal(status, 0);
  assert.match(stdout, /^ {2}crash:sleep /m);
  assert.equal(run("campaign").status, 2);
});

function unknownCommands(text: string): string[] {
  return [...text.matchAll(/npm run ([a-z][\w:]*\w)(?: -- ([a-z][\w:]*\w))?/g)]
    .filter(([, script, name]) => {
      // The projects that `maceken new` makes have these scripts.
      if (!(script! in scripts)) return !["upgrade:check", "deploy:check"].includes(script!);
      return name !== undefined && commands[script!]?.programs.some(([known]) => known === name) === false;
    })
    .map(([mention]) => mention);
}

test("pages, comments and messages name only commands that exist", () => {
  const code = ["bench", "examples", "scripts", "src", "test"]
    .flatMap((folder) =>
      readdirSync(join(repository, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    .filter((path) => /\.(?:tsx?|mjs|md)$/.test(path) && !/node_modules|fixtures/.test(path));
  assert.deepEqual(
    [...documents(), ...code].flatMap((path) => unknownCommands(readDocument(path)).map((each) => `${path}: ${each}`)),
    [],
  );
  const planted = ["fuzz", "campaign -- fizz", "campaign -- fuzz", "bench -- --full"].map((each) => `npm run ${each}`);
  assert.deepEqual(unknownCommands(planted.join(", ")), planted.slice(0, 2));
});
