/**
 * Goal: `npm run bench -- --against COMMIT` says "slower" of what is slower, and of nothing else. Method: the judgement on invented rounds;
 * builds of commits of a small repository of the test's own.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { packCommit } from "../../bench/lib/pack-commit.ts";
import { judge, type Round } from "../../bench/lib/versus.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("against");

/** Rounds of one slice each, in which a turn takes the new version so many times the processor time of the old one. */
const rounds = (...factors: number[]): Round[] =>
  factors.map((factor) => ({
    old: [{ turns: 1000, ms: 10, cpuMs: 8 }],
    new: [{ turns: 1000, ms: 10, cpuMs: 8 * factor }],
  }));

test("slower is what is 5 % worse in the middle and worse in nearly every round", () => {
  for (const [what, factors, expected] of [
    ["a tenth worse in every round", [1.1, 1.08, 1.2, 1.09, 1.11], "slower"],
    ["worse in every round, but by less than 5 %", [1.04, 1.03, 1.04, 1.02, 1.04], "no slower"],
    ["better in every round", [0.5, 0.6, 0.5, 0.5, 0.7], "no slower"],
    ["worse in the middle, but better in two rounds", [1.5, 0.7, 1.6, 0.8, 1.4], "unclear"],
  ] as const)
    assert.equal(judge("a", rounds(...factors)).find(({ name }) => name === "a.cpu")!.verdict, expected, what);
  const [turns] = judge("a", [{ old: [{ turns: 900, ms: 10, cpuMs: 1 }], new: [{ turns: 600, ms: 10, cpuMs: 1 }] }]);
  assert.equal(turns!.ratio, 1.5, "fewer turns a second are worse");
});

test("a commit is built and packed, and kept until another one is asked for", async () => {
  const root = join(folder, "repository");
  const git = (...args: string[]): string =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], {
      cwd: root,
      encoding: "utf8",
    }).trim();
  const commit = (build: string): string => {
    writeFiles(root, {
      "package.json": JSON.stringify({ name: "product", version: "1.0.0", scripts: { build } }),
      "package-lock.json": JSON.stringify({ packages: {} }),
    });
    git("add", "--all");
    git("commit", "--quiet", "--message", build);
    return git("rev-parse", "HEAD");
  };
  const program = (text: string): string =>
    `node -e "fs.statSync('node_modules/a/b');fs.mkdirSync('dist');fs.writeFileSync('dist/a','${text}')"`;
  writeFiles(root, { ".gitignore": ".maceken*/\nnode_modules/\n", "node_modules/a/b": "" });
  git("init", "--quiet");
  const [first, second, broken] = [commit(program("one")), commit(program("two")), commit("node -e 'process.exit(1)'")];

  const progress: string[] = [];
  const built = async (name: string): Promise<string> => {
    const { tarball } = await packCommit(name, (what) => progress.push(what), root);
    assert.deepEqual(readdirSync(dirname(tarball)), [`${name}.tgz`]);
    return execFileSync("tar", ["-xOf", tarball, "package/dist/a"], { encoding: "utf8" });
  };
  assert.equal(await built(first), "one");
  const steps = progress.length;
  assert.equal(await built(first), "one");
  assert.equal(progress.length, steps, "it was built once");
  assert.equal(await built(second), "two");
  await assert.rejects(built(broken), /npm run build .*failed/);
  assert.deepEqual(readdirSync(join(root, ".maceken-against")), [], "nothing is left of a build that failed");
  await assert.rejects(built("nowhere"), /no commit nowhere/);
  assert.equal(git("status", "--porcelain"), "");
});
