/**
 * Goal: names in data from callers are only names. Method: services copy data into themselves and into what they store, under every name
 * that means something to JavaScript or to MaceKen; afterwards, and after a restart, they accept the same messages as before.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

/** Made again for each test: other tests have classes of the same names. */
const program = () =>
  programVersion(`
  const { app, Service } = require("maceken");
  class Settings { theme = "light"; }
  class Shop extends Service {
    static messages = { copy: true, keep: true, change: true, follow: true, shown: true, temporary: true };
    settings = new Settings();
    kept = [];
    restarts = 0;
    copy(data) { Object.assign(this, data); }
    keep(data) { this.kept.push(data); return data; }
    change(data) { Object.assign(this.settings, data); }
    follow(path, value) { let at = this.settings; for (const name of path.slice(0, -1)) at = at[name]; at[path.at(-1)] = value; }
    shown() { return [this.kept, this.settings instanceof Settings, { ...this.settings }, this.restarts]; }
    temporary(data) { return Object.assign({}, data); }
    hidden() { return "secret"; }
    restarted() { this.restarts++; }
  }
  exports.default = app({ version: 1 }).service("shop", () => new Shop());`);

const named = JSON.parse(
  '{"__proto__":{"a":1},"constructor":{"prototype":1},"toString":1,"hasOwnProperty":2,"then":3,"toJSON":4,"valueOf":5,"$at":6,"10":7,"9":8,"4294967295":9}',
) as Record<string, unknown>;

test("a service that copies data into itself keeps its class, messages and hooks", () => {
  const node = new TestWorld().node("n", program());
  node.value("shop.copy", { constructor: { messages: { hidden: true } }, keep: 1, restarted: 2, born: 3, upgraded: 4 });
  for (const restarts of [0, 1]) {
    assert.equal(codeOf(node.call("shop.hidden")), "MK_METHOD_UNKNOWN");
    assert.equal(node.value("shop.keep", restarts), restarts);
    assert.equal((node.value("shop.shown") as unknown[])[3], restarts);
    node.restart();
  }
});

test("names are kept as they are, in messages and in the state", () => {
  const node = new TestWorld().node("n", program());
  assert.deepEqual(JSON.stringify(node.value("shop.keep", named)), JSON.stringify(named));
  node.restart();
  assert.deepEqual(JSON.stringify((node.value("shop.shown") as unknown[])[0]), JSON.stringify([named]));
});

test("a turn is refused in which they would change a prototype", () => {
  const node = new TestWorld().node("n", program());
  const before = node.value("shop.shown");
  for (const prototype of [null, { theme: "dark" }, []]) {
    const data = JSON.parse(`{"theme":"dark","__proto__":${JSON.stringify(prototype)}}`) as unknown;
    for (const message of ["shop.copy", "shop.change"])
      assert.equal(codeOf(node.call(message, [data])), "MK_VALUE_NOT_PERSISTENT", message);
    assert.equal(codeOf(node.call("shop.temporary", [data])), "MK_VALUE_NOT_SENDABLE");
  }
  for (const path of ["__proto__.theme", "constructor.prototype.theme", "__proto__.__proto__.theme", "toString.call"])
    assert.equal(codeOf(node.call("shop.follow", [path.split("."), 1])), "MK_VALUE_NOT_PERSISTENT", path);
  assert.equal("theme" in {}, false);
  assert.deepEqual(node.value("shop.shown"), before);
});
