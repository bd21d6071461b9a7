/**
 * Goal: an error that looks like one thing and usually is another says so: a loader that was forgotten, two installed copies of maceken, messages
 * that a dry run cannot see. Method: each is brought about as it happens to users, with real commands and packages.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { transformSync } from "esbuild";
import { repository } from "../lib/consumer-project.ts";
import { call, Folder, servicesModule } from "../lib/harness.ts";

/** In JavaScript, so that Node can load it without the loader. */
const shop = transformSync(`${servicesModule}\nexport default appOf({ shop: Recorder, relay: Relay });`, {
  loader: "ts",
}).code;
const run = ["run", "shop.js", "--name", "a", "--data", "data", "--http", "0", "--peer", "b"];

test("stored data and a start without the loader: the program was not compiled", async () => {
  const folder = new Folder();
  folder.write("shop.js", shop);
  folder.write(
    "main.js",
    'import { startNode } from "maceken";\nimport app from "./shop.js";\nawait startNode({ app, name: "a", data: "data" });\n',
  );
  const node = folder.start(run);
  await call(await node.url(), "/shop/put", "pen");
  await node.kill("SIGKILL");
  const start = (...args: string[]): string =>
    spawnSync(process.execPath, [...args, "main.js"], { cwd: folder.path, encoding: "utf8" }).stderr;
  const said = start();
  assert.match(said, /no class of the program was compiled/);
  assert.match(said, /code: 'MK_NOT_COMPILED'/);
  assert.match(said, /node --import maceken\/register/);
  // As the remedy says.
  assert.equal(start("--import", "maceken/register"), "");
});

test("a service, or a whole app, of another installed copy of maceken", async () => {
  const folder = new Folder();
  const shared = join(folder.path, "node_modules/shared");
  const copy = join(shared, "node_modules/maceken");
  mkdirSync(copy, { recursive: true });
  for (const part of ["package.json", "dist/bundle"])
    cpSync(join(repository, part), join(copy, part), { recursive: true });
  symlinkSync(join(repository, "node_modules"), join(copy, "node_modules"));
  folder.write("node_modules/shared/package.json", '{ "name": "shared", "type": "module", "exports": "./shop.js" }');
  folder.write("node_modules/shared/shop.js", shop);
  folder.write(
    "shop.js",
    `import { app } from "maceken";\nimport { Recorder } from "shared";\nexport default app({ version: 1 }).service("shop", () => new Recorder());\n`,
  );
  const service = (await folder.start(run).ended).stderr;
  assert.match(
    service,
    /^MK_SERVICE_INVALID: .* returned Recorder, which extends Service of another copy of maceken$/m,
  );
  assert.match(service, /^ {2}remedy: .*There are 2: \S+ and \S+\. /m);
  assert.ok(service.includes(copy), "both places are named");
  folder.write("shop.js", 'export { default } from "shared";\n');
  assert.match((await folder.start(run).ended).stderr, /^MK_APP_INVALID: shop\.js uses another copy of maceken/m);
});

test("a dry run says whose messages it has not seen", async () => {
  const folder = new Folder();
  folder.write("shop.js", shop);
  const node = folder.start(run);
  const url = await node.url();
  const tried = async (): Promise<string> => (await folder.run("upgrade", "--dry-run", "data", "shop.js")).stdout;
  assert.match(await tried(), /It would start\. Nothing was changed\.\n$/);
  await call(url, "/relay/tell", "b/shop.put", "told");
  await node.kill("SIGTERM");
  assert.match(await tried(), /^Not checked: messages on their way from b\./m);
});
