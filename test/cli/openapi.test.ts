/** Goal: `maceken openapi` describes an app without a node. Method: the command, in a folder with an app; test/node/openapi.test.ts has the content. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bankApp, Folder } from "../lib/harness.ts";

test("the document is printed or written, with the server that was named", async () => {
  const folder = new Folder();
  folder.write("bank.ts", bankApp);
  const printed = await folder.run("openapi", "bank.ts");
  const { info, servers, paths } = JSON.parse(printed.stdout);
  assert.deepEqual([printed.code, info.title, servers], [0, "bank", [{ url: "/" }]]);
  assert.ok(Object.keys(paths).length > 0);
  await folder.run("openapi", "bank.ts", "--server", "https://bank.example/api/", "--out", "api.json");
  const written = JSON.parse(readFileSync(join(folder.path, "api.json"), "utf8"));
  assert.deepEqual([written.servers, written.paths], [[{ url: "https://bank.example/api" }], paths]);
  assert.match((await folder.run("openapi", "bank.ts", "--out", "no/api.json")).stderr, /^MK_USAGE: --out: ENOENT/);
});
