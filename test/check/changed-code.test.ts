/** Goal: a commit affects the code that names what it has changed, and no other. Method: two versions of a module. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ChangedCode } from "#maceken/check/commit/changed-code.js";
import { Folder } from "../lib/harness.ts";

function release(total: number): never {
  const folder = new Folder();
  folder.write(
    "shop.ts",
    `const total = ${total};
    export class Shop {
      async pay() { await this.turn.sleep(total); }
      async show() { await this.turn.sleep({ total: 1 }.total); }
    }`,
  );
  return [{ file: join(folder.path, "shop.ts") }] as never;
}

test("a property that is called like a changed constant is not affected", () => {
  const waits = new ChangedCode(release(1), release(2)).waitsToReach(["pay", "show"]);
  assert.deepEqual(
    waits.map(({ title }) => title),
    ["Shop.pay"],
  );
});
