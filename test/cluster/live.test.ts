/** Live pages work whichever parts their requests reach. A proxy gives each request to the next part. */
import assert from "node:assert/strict";
import { request } from "node:http";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { listened, serve, shows } from "../browser/live-harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { upTo } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { carts, keyIn } from "./carts.ts";

test("a page shows keys of all parts, has seen its own write when the call returns, and knows when a part is away", async (t) => {
  const data = scratchDirectory("parts");
  const app = carts();
  const start = async (index: number, http?: string) =>
    (await started(app, { name: "carts", part: `${index}/4`, data, http })).node;
  const fronts = [await start(0, "127.0.0.1:0"), await start(1, "127.0.0.1:0"), await start(2, "127.0.0.1:0")];
  const last = await start(3);
  let requests = 0;
  const url = await serve(t, (asked, response) => {
    const { method, url: path, headers } = asked;
    const passed = request({ ...fronts[requests++ % 3]!.address.http, method, path, headers }, (answer) => {
      response.writeHead(answer.statusCode!, answer.headers).flushHeaders();
      answer.on("error", () => response.destroy()).pipe(response);
      response.once("close", () => answer.destroy());
    });
    asked.pipe(passed.on("error", () => response.destroy()));
  });
  const api = browserClient<typeof app>(url) as any;
  const keys = ["list", ...upTo(4).map((i) => keyIn(i - 1, 4))];
  const lives = keys.map((key) => listened<unknown>(t, api[key].list.live()));
  for (const [at, key] of keys.entries()) {
    await shows(lives[at]!, []);
    await (key === "list" ? last.client(key) : last.client("carts")(key)).add("by another");
    await shows(lives[at]!, ["by another"]);
    await api[key].add("by the page");
    assert.deepEqual(lives[at]!.now().value, ["by another", "by the page"]);
  }
  await last.stop();
  await until("the page knows why it may be out of date", () => lives[4]!.now().outage?.code === "MK_HELD_BACK");
  await api[keys[1]!].add("while a part is away");
  await shows(lives[1]!, ["by another", "by the page", "while a part is away"]);
  assert.deepEqual([lives[4]!.now().value, lives[4]!.now().isFresh], [["by another", "by the page"], false]);
  await (await start(3)).client("carts")(keys[4]!).add("later");
  await shows(lives[4]!, ["by another", "by the page", "later"]);
});
