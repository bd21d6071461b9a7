/** Goal: a run of several files prints little unless one fails, and ends with its counts. Method: the real runner in a toy clone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ToyClone } from "./toy-clone.ts";

const noisy = `import { test } from "node:test";
test("a noisy test", () => console.error("a warning of the noisy test"));
`;

test("a passing process takes one line, and a failing one shows all its output", async (t) => {
  const clone = new ToyClone(t);
  clone.write({ "test/log/noisy.test.ts": noisy });
  const passed = await clone.test("--short");
  assert.deepEqual([passed.code, passed.stderr], [0, ""]);
  assert.equal(passed.stdout.match(/^ +\d\/2 +passed /gm)?.length, 2);
  assert.doesNotMatch(passed.stdout, /a warning/);
  assert.match(passed.stdout, /\n3 passed, 0 failed\n$/);
  assert.match((await clone.test("--short --verbose")).stdout, /a warning of the noisy test/);

  clone.write({ "build/b.fails": "" });
  const failed = await clone.test("--short");
  assert.equal(failed.code, 1);
  assert.match(failed.stdout, /a warning of the noisy test[^]*b was made to fail/);
  assert.match(failed.stdout, /\n2 passed, 1 failed\n$/);
});

test("a process that dies before its tests counts as a failure", async (t) => {
  const clone = new ToyClone(t);
  clone.write({ "test/log/b.test.ts": 'process.kill(process.pid, "SIGKILL");\n' });
  const { code, stdout } = await clone.test("--short");
  assert.equal(code, 1);
  assert.match(stdout, /\n1 passed, 1 failed\n$/);
});
