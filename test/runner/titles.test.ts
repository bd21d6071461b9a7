/** Goal: `npm test -- --name` runs only the tests with that title, and fails if there is none. Method: the real runner in a toy clone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ToyClone } from "./toy-clone.ts";

test("the process of a chosen test does not end before that test", async (t) => {
  const clone = new ToyClone(t);
  clone.write({
    "test/log/late.test.ts": `import { after, test } from "node:test";
await new Promise((resolve) => setTimeout(resolve, 50));
after(() => console.log("the end"));
test("a late test", () => console.log("the test"));
`,
  });
  const { code, stdout, ran } = await clone.test("log/ --short --name LATE");
  assert.deepEqual([code, ran], [0, []]);
  assert.match(stdout, /the test\n[^]*the end\n/);
  assert.doesNotMatch(stdout, /loads/);
  const none = await clone.test("log/late --name early");
  assert.equal(none.code, 1);
  assert.match(none.stdout, /no test has such a title/);
});
