/**
 * Goal: the tier long runs each file until it has passed once for the present tree, however often the run is interrupted, and never
 * counts a result of another tree. Method: the real runner in a toy clone, whose tests fail or hang on demand.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isAlive } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { ToyClone } from "./toy-clone.ts";

const everything = ["a", "b", "c", "many1/2", "many2/2"];

test("a run continues after an interruption and after a failure, and ends with one table", async (t) => {
  const clone = new ToyClone(t);
  clone.write({ "build/c.hangs": "", "build/b.fails": "" });
  const first = clone.start("test", ["--tier", "long"]);
  await first.until(/ 4\/5 /);
  await until("the test that hangs", () => /^c /m.test(clone.read("build/ran")));
  const hanging = Number(/^c (\d+)/m.exec(clone.read("build/ran"))![1]);

  const beside = await clone.test("--tier long");
  assert.deepEqual([beside.code, beside.ran], [2, []]);
  assert.match(beside.stderr, /running in this clone already/);
  const report = await clone.test("--tier long --report");
  assert.deepEqual([report.code, report.ran], [1, []]);
  assert.match(report.stdout, /^log +2 +0 +1 +1 /m);

  const interrupted = await first.kill("SIGINT");
  assert.equal(interrupted.code, 130);
  assert.match(interrupted.stdout, /^all +4 +2 +1 +1 /m);
  const [, output] = /^FAILED: test\/log\/b\.test\.ts\n +see (.*)$/m.exec(interrupted.stdout)!;
  assert.match(clone.read(output!), /b was made to fail/);
  await until("the end of the test that hangs", () => !isAlive(hanging));

  clone.remove("build/c.hangs");
  const second = await clone.test("--tier long");
  assert.deepEqual([second.code, second.ran], [1, ["b", "c"]]);
  clone.remove("build/b.fails");
  const third = await clone.test("--tier long");
  assert.deepEqual([third.code, third.ran], [0, ["b"]]);
  assert.match(
    third.stdout,
    /^all +4 +4 +0 +0 [^]*^Failed, and passed later: test\/log\/b\.test\.ts$[^]*^All 4 files have passed/m,
  );
});

test("the record belongs to the content of the tree and to the seed, and not to a commit", async (t) => {
  const clone = new ToyClone(t);
  const isPassed = async (variables = {}) => (await clone.test("--tier long --report", variables)).code === 0;
  clone.write({ "src/heap/heap.ts": "edited" });
  assert.deepEqual((await clone.test("--tier long")).ran, everything);
  clone.commit();
  assert.ok(await isPassed());
  assert.ok(!(await isPassed({ MACEKEN_SEED: "7" })));
  clone.write({ "src/heap/new.ts": "" });
  assert.ok(!(await isPassed()));
  clone.remove("src/heap/new.ts");
  const again = await clone.test("--tier long log/c --again");
  assert.deepEqual([again.code, again.ran], [0, ["c"]]);
});

test("neither a test that ran during an edit nor a part of a file counts as passed", async (t) => {
  const clone = new ToyClone(t);
  clone.write({ "build/c.hangs": "" });
  const run = clone.start("test", ["--tier", "long", "log/c"]);
  await until("the start of the test", () => clone.read("build/ran") !== "");
  clone.write({ "src/log/log.ts": "edited" });
  clone.remove("build/c.hangs");
  const { code, stdout } = await run.ended;
  assert.equal(code, 1);
  assert.match(stdout, /A file has been edited/);
  clone.write({ "src/log/log.ts": "" });
  assert.deepEqual((await clone.test("--tier long log/c --name c")).ran, ["c"]);
  assert.match((await clone.test("--tier long log/c --report")).stdout, /^all +1 +0 +0 +1 /m);
});

test("a run ends with npm, which passes a signal on only to its shell", async (t) => {
  const clone = new ToyClone(t);
  clone.write({ "build/c.hangs": "" });
  // The second command keeps the shell from replacing itself with Node.
  const command = `"${process.execPath}" scripts/test.mjs --tier long log/c; true`;
  const shell = clone.startProgram("sh", ["-c", command], { npm_lifecycle_event: "test" });
  await until("the start of the test", () => clone.read("build/ran") !== "");
  assert.match((await shell.kill("SIGTERM")).stdout, /npm has ended[^]*^all +1 +0 +0 +1 /m);
});
