/** Goal: an app that was compiled to CommonJS runs, and its retired modules work. Method: a real node on files as `tsc` writes them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder, runArgs } from "../lib/harness.ts";

const shop = (work: string, options: string): string => `"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
const maceken_1 = require("maceken");
class Shop extends maceken_1.Service {
  static messages = { begin: true, go: true, count: true };
  #count = 0;
  opened = this.turn.event();
  begin() { void this.work(); }
  async work() { ${work} }
  go() { this.opened.resolve(); }
  count() { return this.#count; }
}
exports.Shop = Shop;
exports.default = (0, maceken_1.app)({ ${options} }).service("shop", () => new Shop());
`;

test("a suspended call ends in a retired module of CommonJS, on the present object", async () => {
  const folder = new Folder();
  const first = shop("await this.opened; this.#count += 100;", "version: 1");
  folder.write("shop.cjs", first);
  let node = folder.start(runArgs("shop.cjs", "shop", "data"));
  await call(await node.url(), "/shop/begin");
  await node.kill("SIGTERM");
  folder.write("shop.v1.cjs", first);
  folder.write("shop.cjs", shop("await this.turn.sleep(1);", 'version: 2, retired: ["./shop.v1.cjs"]'));
  node = folder.start(runArgs("shop.cjs", "shop", "data"));
  await call(await node.url(), "/shop/go");
  assert.equal((await call(await node.url(), "/shop/count")).body, 100);
  await node.kill("SIGTERM");
});
