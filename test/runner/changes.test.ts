/** Goal: `npm test -- --changed` runs the tests of what was edited. Method: paths of this repository, and real edits in a toy clone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ToyClone } from "./toy-clone.ts";

const script = (name: string) => import(new URL(`../../scripts/runner/${name}.mjs`, import.meta.url).href);
const { readTable, testsOfPaths } = await script("changes");
const { filesOfTier, findTestFiles } = await script("test-files");
const all: string[] = findTestFiles();
// This file names the paths that it tries, so it would count as their user.
const others = all.filter((file) => file !== "test/runner/changes.test.ts");
const testsOf = (...paths: string[]): string[] => testsOfPaths(paths, others).chosen;
const inFolders = (...names: string[]) => all.filter((file) => names.includes(file.split("/")[1]!));

test("a room has the tests that CONTRIBUTING.md names, and those of the architecture", () => {
  assert.deepEqual(testsOf("src/codec/reader.ts"), inFolders("architecture.test.ts", "codec"));
  assert.deepEqual(
    testsOf("src/cli/import/new-file.ts", "src/cluster/process/child.ts"),
    inFolders("architecture.test.ts", "cli", "import", "cluster"),
  );
  const named: string[] = readTable().flatMap(({ tests }: { tests: string[] }) => tests);
  assert.deepEqual(
    named.filter((start) => !all.some((file) => file.startsWith(start))),
    [],
  );
});

test("a file in test/ has the tests that import or start it, also through other files", () => {
  assert.deepEqual(testsOf("test/codec/text.test.ts"), ["test/codec/text.test.ts"]);
  assert.ok(testsOf("test/log/crash.test.ts").includes("test/unsampled/log-crash.long.test.ts"));
  // Only test/crash/node-process.ts names this program.
  assert.ok(testsOf("test/crash/node.ts").includes("test/crash/fleet.long.test.ts"));
  assert.deepEqual(testsOf("test/codec/removed.test.ts"), []);
});

test("a path for which no tests are named has the tier quick", () => {
  assert.deepEqual(testsOf("package.json"), filesOfTier("quick", all));
});

test("edits count whether they are committed or not, also new files and removals", async (t) => {
  const clone = new ToyClone(t);
  const listed = async (args: string) => (await clone.test(`--list ${args}`)).stdout.match(/(?<=\/)\w+(?=\.)/g);
  const unchanged = await clone.test("--changed");
  assert.deepEqual([unchanged.code, unchanged.ran], [0, []]);
  assert.match(unchanged.stderr, /^Nothing has changed/);

  clone.write({ "src/log/new file.ts": "" });
  const edited = await clone.test("--changed");
  assert.deepEqual([edited.code, edited.ran], [0, ["b"]]);
  assert.match(edited.stderr, /src\/log\n.* 1 long test files/);
  assert.deepEqual(await listed("--changed --long"), ["c"]);

  clone.commit();
  clone.remove("src/heap/heap.ts");
  assert.deepEqual(await listed("--changed"), ["a"]);
  assert.deepEqual(await listed("--changed HEAD~1"), ["a", "b"]);
  const unknown = await clone.test("--changed nowhere");
  assert.deepEqual([unknown.code, unknown.ran], [2, []]);
  assert.match(unknown.stderr, /nowhere/);
});
