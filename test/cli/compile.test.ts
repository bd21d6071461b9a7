/**
 * Goal: after `maceken compile`, a first start finds everything compiled, also where the cache was copied to and cannot be written. Method: a program
 * with every kind of module is compiled, copied with new file times, and started: the cache must not get a single new entry.
 */
import assert from "node:assert/strict";
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { call, Folder } from "../lib/harness.ts";

const files: Readonly<Record<string, string>> = {
  "package.json": '{ "name": "shop", "type": "module", "imports": { "#prices": "./src/prices.ts" } }',
  "src/main.ts": `import { app, Service, type Messages } from "maceken";
    import { round } from "dual/round";
    import { price } from "#prices";
    import old from "./old.cjs";
    const { late } = await import("./late.js");
    export class Shop extends Service { static readonly messages: Messages<Shop> = { add: true }; sum = 0; add(n: number): number { return (this.sum += round(n) + price + old.one + late); } }
    export default app({ version: 1 }).service("shop", () => new Shop());`,
  "src/prices.ts": "export const price: number = 10;",
  "src/late.ts": "enum Late { no, yes } export const late = Late.yes;",
  "src/old.cjs": 'exports.one = require("plain").one;',
  "node_modules/dual/package.json": `{ "name": "dual", "exports": { "./*": { "types": "./types/*.d.ts", "import": "./esm/*.mjs", "require": "./cjs/*.js" } } }`,
  "node_modules/dual/esm/round.mjs": 'import { floor } from "./floor.mjs"; export const round = (n) => floor(n);',
  "node_modules/dual/esm/floor.mjs": "const o = {}; o.floor = Math.floor; export const { floor } = o;",
  "node_modules/dual/cjs/round.js": "exports.round = Math.round;",
  "node_modules/plain/package.json": '{ "name": "plain", "main": "lib" }',
  "node_modules/plain/lib/index.js": "var o = {}; o.one = 1; module.exports = o;",
  "scratch/broken.ts": "let x: = 1;",
};

function project(): Folder {
  const folder = new Folder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(folder.path, name, ".."), { recursive: true });
    folder.write(name, text);
  }
  return folder;
}

test("a first start needs no compiler, at another place and with a cache that cannot be written", async () => {
  const folder = project();
  const cache = join(folder.path, "node_modules/.cache/maceken");
  const { stdout, code } = await folder.run("compile", "src");
  assert.equal(code, 0);
  assert.match(stdout, /^compiled \d+ modules into node_modules\/\.cache\/maceken\n$/);
  assert.equal(statSync(cache).mode & 0o055, 0o055, "other users can read it");
  const compiled = readdirSync(cache);
  const times = compiled.map((name) => statSync(join(cache, name)).mtimeMs);

  const image = new Folder();
  for (const name of ["src", "package.json", "node_modules"])
    cpSync(join(folder.path, name), join(image.path, name), {
      recursive: true,
      filter: (path) => !path.endsWith("node_modules/maceken"),
    });
  const copied = join(image.path, "node_modules/.cache/maceken");
  chmodSync(copied, 0o555);
  const node = image.start(["run", "src/main.ts", "--name", "a", "--data", "data", "--http", "0"]);
  assert.equal((await call(await node.url(), "/shop/add", 2.5)).body, 14);
  await node.kill("SIGTERM");
  assert.deepEqual(readdirSync(copied), compiled, "nothing was missing");

  // What is there is left alone.
  await folder.run("compile", "src");
  assert.deepEqual(
    compiled.map((name) => statSync(join(cache, name)).mtimeMs),
    times,
  );
});

test("files that cannot be compiled: an error if they were named, otherwise a note", async () => {
  const folder = project();
  const noted = await folder.run("compile", "--json");
  assert.equal(noted.code, 0);
  const { modules, failed, directory } = JSON.parse(noted.stdout) as Record<string, unknown>;
  assert.ok(Number(modules) >= 9);
  assert.deepEqual(failed, ["scratch/broken.ts"]);
  assert.ok(readFileSync(join(directory as string, readdirSync(directory as string)[0]!)).length > 0);
  const named = await folder.run("compile", "scratch/broken.ts");
  assert.notEqual(named.code, 0);
  assert.match(named.stderr, /^MK_COMPILE_FAILED: .*broken\.ts:1:8/);
  assert.match((await folder.run("compile", "nowhere")).stderr, /^MK_FILE_NOT_FOUND: /);
});

test("in a class that may be no service, a continuation that will be refused is named with its line, and the program runs", async () => {
  const folder = new Folder();
  folder.write(
    "shop.ts",
    `import { app, Service } from "maceken";
    class Base extends Service { static messages = { fine: true }; }
    class Shop extends Base {
      fine(): number { this.turn.schedule(() => { this.fine(); }, "1 h"); return 1; }
      two(): void { this.turn.schedule(() => { this.fine(); this.fine(); }, 1); }
      async state(): Promise<void> { await this.turn.sleep(1); this.turn.every(async () => { await this.two(this.n); }, 1); }
      local(): void { const later = () => this.fine(); this.turn.send(later); }
      shifted(id: number): void { this.turn.when(this.turn.send(this.fine), () => this.two(id)); }
    }
    export default app({ version: 1 }).service("shop", () => new Shop());`,
  );
  const linesIn = (text: string): string[] =>
    Array.from(text.matchAll(/shop\.ts:(\d+): .*this\.turn\.(\w+)/g), ([, line, taker]) => `${line} ${taker}`);
  const lines = ["5 schedule", "6 every", "7 send", "8 when"];
  for (const cache of ["empty", "filled"]) {
    const { stdout, code } = await folder.run("compile", "shop.ts");
    assert.deepEqual([code, linesIn(stdout).sort()], [0, lines], cache);
  }
  const node = folder.start(["run", "shop.ts", "--name", "a", "--data", "data", "--http", "0"]);
  assert.equal((await call(await node.url(), "/shop/fine")).body, 1);
  assert.deepEqual(linesIn((await node.kill("SIGTERM")).stderr).sort(), lines);
});
