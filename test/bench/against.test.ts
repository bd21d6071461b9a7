/**
 * Goal: `npm run bench -- --against COMMIT` says "slower" of what is slower, and of nothing else. Method: the judgement on invented rounds; a
 * real comparison of this build with itself, as short as can be; builds of commits of a small repository of the test's own.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { counterClientCase } from "../../bench/cases/counter.ts";
import { bounceCase } from "../../bench/cases/bounce.ts";
import { buildCommit } from "../../bench/lib/build-commit.ts";
import { judge, versus, type Round } from "../../bench/lib/versus.ts";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { sample } from "../lib/sample.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { importsOf } from "../lib/source-rules.ts";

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

test("two builds are measured in turns, by messages between nodes or by calls", async () => {
  const tree = new URL("../../", import.meta.url);
  for (const each of sample([bounceCase(100), counterClientCase], 2)) {
    const said: string[] = [];
    const figures = await versus(each, {
      trees: { old: tree, new: tree },
      directory: folder,
      rounds: 1,
      lengths: { slices: 2, warmUpCpuMs: 1 },
      progress: (what) => said.push(what),
    });
    assert.deepEqual(
      figures.map(({ name }) => name),
      [`${each.name}.turns`, `${each.name}.cpu`],
    );
    for (const { old, new: now, ratio, rounds } of figures) {
      assert.ok(old > 0 && now > 0 && ratio > 0, JSON.stringify(figures));
      assert.equal(rounds.length, said.length);
    }
    assert.deepEqual(readdirSync(folder), [], "nothing is left of the nodes");
  }
});

test("the nodes that are compared use the public interface alone, which every version has", () => {
  const reached = new Set<string>();
  const walk = (path: string): void => {
    if (reached.has(path)) return;
    reached.add(path);
    const file = { path, text: readFileSync(join(repository, path), "utf8") };
    for (const { specifier } of importsOf(file)) {
      // It does without.
      if (file.text.includes(`import("${specifier}").catch(`)) continue;
      if (specifier.startsWith(".")) walk(posix.join(posix.dirname(path), specifier));
      else reached.add(specifier);
    }
  };
  for (const node of ["pong", "counter"]) walk(`bench/nodes/${node}.ts`);
  assert.deepEqual(
    [...reached].filter((each) => each.startsWith("#maceken/")),
    ["#maceken/index.js"],
  );
});

test("a commit is built beside this tree, kept until another one is asked for, and measured by this tree's programs", async () => {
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
      "bench/lib/measure.txt": `measures ${build}`,
      "bench/nodes/node.txt": "",
    });
    git("add", "--all");
    git("commit", "--quiet", "--message", build);
    return git("rev-parse", "HEAD");
  };
  const program = (text: string): string => `node -e "fs.mkdirSync('dist');fs.writeFileSync('dist/a','${text}')"`;
  writeFiles(root, { ".gitignore": ".maceken*/\nnode_modules/\n", "node_modules/a/b": "" });
  git("init", "--quiet");
  const [first, second, broken] = [commit(program("one")), commit(program("two")), commit("node -e 'process.exit(1)'")];

  const progress: string[] = [];
  const built = async (name: string): Promise<string> => {
    const { tree } = await buildCommit(name, (what) => progress.push(what), root);
    const path = fileURLToPath(tree);
    assert.deepEqual(readdirSync(dirname(path)), [name]);
    assert.ok(existsSync(join(path, "node_modules/a/b")), "equal packages are shared");
    assert.match(readFileSync(join(path, "bench/lib/measure.txt"), "utf8"), /exit/, "this tree's");
    return readFileSync(join(path, "dist/a"), "utf8");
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
