/**
 * Goal: a start notices the update of a package or helper, however it is loaded, and takes no restart or new version for one. Method: a program
 * starts a node under the published loader and prints why it compares its list.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("program-hash");

const main = `import { createRequire } from "node:module";
import { app, direct, list, Service, startNode } from "maceken";
import shift from "./plain.js";
import "old-style";
import "new-style";
import "only-data/imported.json" with { type: "json" };
createRequire(import.meta.url)("only-data/required.json");
class Item extends Service {
  static messages = { make: { creates: true } };
  static lists = { all: list((item) => ({ group: [shift(item.id)], row: 0 }), { unique: true }) };
  constructor(_store, id) { super(); this.id = Number(id); }
  make() {}
  upgraded() {}
}
class Store extends Service {
  static messages = { fill: { creates: true }, enter: true };
  last = 1000;
  fill() { for (let id = 0; id <= 1000; id++) direct(Item, "a", String(id)).make(); }
  enter() { process.tries = (process.tries ?? 0) + 1; direct(Item, "a", String(++this.last)).make(); return process.tries > 1 ? "held" : "not held"; }
}
const shop = app({ version: 1 }).keyed("stores/:store", Store).keyed("stores/:store/items/:id", Item);
const onNote = ({ message }) => message.includes("items.all is ") && console.log(message.split("because ")[1]);
const node = await startNode({ name: "shop", data: process.argv[2], app: shop, onNote });
if (process.argv[3] === "fill") await node.client("stores")("a").fill();
if (process.argv[3] === "enter") console.log(await node.client("stores")("a").enter());
await node.stop();`;

/** The files of three packages, of which the `changed` ones have their second edition. */
function packages(changed: readonly string[]): Record<string, string> {
  const files: Record<string, (edition: number) => string> = {
    "old-style/package.json": (edition) => `{ "name": "old-style", "version": "1.0.${edition}" }`,
    "old-style/index.js": () => 'module.exports = require("./table.json");',
    "old-style/table.json": (edition) => `[1, ${edition}]`,
    "new-style/package.json": () => '{ "name": "new-style", "type": "module", "main": "index.js" }',
    "new-style/index.js": (edition) => `export default ${edition};`,
    "only-data/imported.json": (edition) => `[2, ${edition}]`,
    "only-data/required.json": (edition) => `[3, ${edition}]`,
  };
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [`node_modules/${name}`, text(Number(changed.includes(name)))]),
  );
}

for (const [name, options] of Object.entries({ alone: [], preloaded: ["-r", "./empty.cjs"] }))
  test(`each part of a package counts, with the loader ${name}`, async () => {
    const cwd = join(root, name);
    writeFiles(cwd, {
      "package.json": '{ "name": "shop", "type": "module" }',
      "main.js": main,
      "empty.cjs": "",
      "plain.js": "export default (id) => id;",
    });
    writeFiles(cwd, packages([]));
    symlinkSync(repository, join(cwd, "node_modules/maceken"));
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const start = async (...args: string[]): Promise<string> => {
      const line = [...options, "--import", "maceken/register", "main.js", "data", ...args];
      const settings = { cwd, env: { ...env, MACEKEN_CACHE: join(cwd, "cache") } };
      return (await promisify(execFile)(process.execPath, line, settings)).stdout.trim();
    };
    await start("fill");
    assert.equal(await start(), "");
    const changed: string[] = [];
    for (const file of [
      "old-style/table.json",
      "old-style/package.json",
      "only-data/imported.json",
      "only-data/required.json",
    ]) {
      changed.push(file);
      writeFiles(cwd, packages(changed));
      assert.equal(await start(), "a package may have changed", file);
    }
    writeFiles(cwd, packages([...changed, "new-style/index.js"]));
    assert.match(await start(), /changed$/);
    assert.equal(await start(), "");
    writeFiles(cwd, { "main.js": main.replace("version: 1", "version: 2") });
    // The list's function calls a function of another file, so any deployment may have changed its rows.
    assert.equal(await start("enter"), "the app has another version\nheld");
  });
