/**
 * Goal: a package with an installed copy of maceken of its own works with the node's copy, or is told why not. Method: real nodes, whose app uses a
 * package with this build as its own copy, and with each release.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runnableReleases, type Release } from "../fixtures/releases.ts";
import { repository } from "../lib/consumer-project.ts";
import { Folder, servicesModule } from "../lib/harness.ts";
import { post as postTo } from "../lib/post.ts";

const prices = `
import { effect, MaceKenError, persistent, ref, Rejection } from "maceken";
export const refuse = (why) => { throw new Rejection(why, { code: "TOO_MUCH" }); };
export const isRefusal = (error) => [error instanceof Rejection, error instanceof MaceKenError];
export class TooMuch extends Rejection {}
export const stock = () => ref("a/stock");
export const fax = effect(async (_, text) => { throw text === "" ? new Rejection("no text", 1) : new Error("busy"); }, { tries: 2 });
persistent(URL, { encode: String, decode: (text) => new URL(text) });
`;
const shop = `
import { app, ref, Rejection, Service } from "maceken";
import { fax, isRefusal, refuse, stock, TooMuch } from "prices";
import { Counter } from "./services.ts";
export class Shop extends Service {
  static messages = { pay: true, payLater: true, keep: true, kept: true, order: true, link: true, send: true, judge: true, remember: true, give: true, accept: true };
  last = null;
  total = 0;
  pay() { this.total++; refuse("too much"); }
  async payLater() { await this.turn.sleep(1); throw new TooMuch("too late", { by: 1 }); }
  keep() {
    try { refuse("kept"); } catch (error) { this.last = error; }
  }
  kept() { return [this.last instanceof Rejection, this.last.message, this.last.details.code, this.total]; }
  async order() { return [stock() === ref("a/stock"), await stock().add(2)]; }
  remember() { this.where = stock(); return this.where.address; }
  async give() { return await ref("a/shop").accept(stock()); }
  accept(given) { return given === ref("a/stock"); }
  link() { this.site = new URL("http://localhost/x"); return String(this.site); }
  async send(text) { return await this.turn.outside("fax", text); }
  judge() {
    try { throw new Rejection("mine"); } catch (error) { return isRefusal(error); }
  }
}
export default app({ version: 1 }).service("shop", () => new Shop()).service("stock", () => new Counter()).outside({ fax });
`;
const run = ["run", "shop.js", "--name", "a", "--data", "data", "--http", "0"];

/** The folder of the package's own copy. */
function copyInto(folder: Folder, build: Release | "newest"): string {
  const copy = join(folder.path, "node_modules/prices/node_modules/maceken");
  mkdirSync(copy, { recursive: true });
  if (build === "newest")
    for (const part of ["package.json", "dist/bundle"])
      cpSync(join(repository, part), join(copy, part), { recursive: true });
  else execFileSync("tar", ["-xf", build.packageInto(folder.path).file, "-C", copy, "--strip-components=1"]);
  symlinkSync(join(repository, "node_modules"), join(copy, "node_modules"));
  folder.write("node_modules/prices/package.json", '{ "name": "prices", "type": "module", "exports": "./index.js" }');
  folder.write("node_modules/prices/index.js", prices);
  folder.write("services.ts", servicesModule);
  folder.write("shop.js", shop);
  return copy;
}

async function ask(url: string, method: string, ...args: unknown[]): Promise<readonly [status: number, answer: any]> {
  const response = await postTo(`${url}/shop/${method}`, args);
  return [response.status, await response.json()];
}

for (const build of ["newest", ...runnableReleases()] as const) {
  const name = build === "newest" ? "this build" : build.version;
  test(`a package whose own copy is ${name}`, async () => {
    const folder = new Folder();
    copyInto(folder, build);
    let node = folder.start(run);
    let url = await node.url();
    const post = (method: string, ...args: unknown[]) => ask(url, method, ...args);
    const refused = await post("pay");
    assert.deepEqual([refused[0], refused[1].code, refused[1].message], [409, "TOO_MUCH", "too much"]);
    const later = await post("payLater");
    assert.deepEqual([later[0], later[1].details], [409, { by: 1 }]);
    const noText = await post("send", "");
    assert.deepEqual([noText[0], noText[1].details], [409, 1]);
    // An error in a field, as the node's own.
    await post("keep");
    const kept = [200, [true, "kept", "TOO_MUCH", 0]];
    assert.deepEqual(await post("kept"), kept);
    assert.deepEqual(await post("order"), [200, [true, 2]]);
    assert.deepEqual(await post("remember"), [200, "a/stock"]);
    assert.deepEqual(await post("give"), [200, true]);
    assert.deepEqual(await post("link"), [200, "http://localhost/x"]);
    assert.deepEqual(await post("judge"), [200, [true, false]]);
    assert.match((await post("send", "x"))[1].message, /failed 2 times: busy/);
    await node.kill("SIGKILL");
    node = folder.start(run);
    url = await node.url();
    assert.deepEqual(await post("kept"), kept);
    await node.kill("SIGTERM");
  });
}

test("a CommonJS package with a copy of its own", async () => {
  const folder = new Folder();
  copyInto(folder, "newest");
  folder.write("node_modules/prices/package.json", '{ "name": "prices", "exports": "./index.js" }');
  folder.write(
    "node_modules/prices/index.js",
    `const { ref, Rejection } = require("maceken");
exports.refuse = (why) => { throw new Rejection(why, { code: "TOO_MUCH" }); };
exports.stock = () => ref("a/stock");
exports.isRefusal = (error) => [error instanceof Rejection, false];
exports.fax = () => {};
exports.TooMuch = class extends Rejection {};`,
  );
  const node = folder.start(run);
  const url = await node.url();
  assert.deepEqual((await ask(url, "pay"))[1].code, "TOO_MUCH");
  const later = await ask(url, "payLater");
  assert.deepEqual(later[1].details, { by: 1 }, JSON.stringify(later) + node.stderr);
  assert.deepEqual(await ask(url, "keep"), [200, null]);
  assert.deepEqual(await ask(url, "kept"), [200, [true, "kept", "TOO_MUCH", 0]]);
  assert.deepEqual(await ask(url, "order"), [200, [true, 2]]);
  assert.deepEqual(await ask(url, "judge"), [200, [true, false]]);
  await node.kill("SIGTERM");
});

test("a program with another copy than the loader's is told so at the start", async () => {
  const folder = new Folder();
  const copy = copyInto(folder, "newest");
  folder.write(
    "node_modules/prices/main.js",
    `import { app, Service, startNode } from "maceken";
class Shop extends Service {}
await startNode({ app: app({ version: 1 }).service("shop", () => new Shop()), name: "a", data: "data" });`,
  );
  const args = ["--import", "maceken/register", "node_modules/prices/main.js"];
  const { stderr } = spawnSync(process.execPath, args, { cwd: folder.path, encoding: "utf8" });
  assert.match(stderr, /modules were loaded by another copy of maceken than the one that runs its services/);
  assert.match(stderr, /There are 2: \S+ and \S+\. `npm dedupe`/);
  assert.ok(stderr.includes(copy), stderr);
});
