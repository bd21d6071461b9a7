/** Goal: the seeded faults keep up with the code. mutants.long.test.ts looks for them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transformSync } from "esbuild";
import { mutated } from "./copy.ts";
import { mutants } from "./mutants.ts";

test("every mutant is a valid edit of the code as it is now", () => {
  assert.ok(mutants.length >= 40);
  assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length);
  const stale = mutants.flatMap((mutant) => {
    try {
      // A mutant that does not even load would count as found.
      transformSync(mutated(mutant), { sourcefile: mutant.name });
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  });
  assert.deepEqual(stale, []);
});
