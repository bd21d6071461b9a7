/** The app's own routes fail no request through take-overs, and count each event once through kills, in each shape of a node. */
// @ts-nocheck
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../lib/free-ports.ts";
import { Folder } from "../lib/harness.ts";
import { until } from "../lib/until.ts";

const source = (version) => `import { setTimeout as delay } from "node:timers/promises";
import { app, Service } from "maceken";
class Counter extends Service {
  static messages = { add: { from: "program" }, total: { readOnly: true } };
  count = 0;
  add() { this.count++; }
  total() { return this.count; }
}
export default app({ version: ${version} }).service("all", () => new Counter()).keyed("tenants/:id", Counter).http({
  async fetch(request, node) {
    if (new URL(request.url).pathname !== "/all/webhook") return new Response(null, { status: 404 });
    const id = await request.text();
    await node.client("tenants", { idempotencyKey: "tenant " + id })(String(id % 5)).add();
    await delay(id % 3 * 100);
    await node.client("all", { idempotencyKey: "all " + id }).add();
    return new Response("${version}");
  },
});`;

for (const shape of [[], ["--spare"], ["--parts", "2"]])
  test(`maceken run ${shape.join(" ")}`, async () => {
    const folder = new Folder();
    const url = `http://127.0.0.1:${await freePort()}`;
    const start = async (version, ...more) => {
      folder.write(`app-${version}.js`, source(version));
      const args = [
        "run",
        `app-${version}.js`,
        "--name",
        "a",
        "--data",
        "data",
        "--http",
        new URL(url).port,
        ...shape,
        ...more,
      ];
      const process = folder.start(args);
      await process.url();
      return process;
    };
    const tell = async (id) => {
      const response = await fetch(`${url}/all/webhook`, { method: "POST", body: String(id) });
      const text = await response.text();
      assert.equal(response.status, 200, text);
      return text;
    };
    let sent = 0;
    const underLoad = async (send, action) => {
      let isOver = false;
      const load = async () => {
        while (!isOver) await send(sent++);
      };
      await Promise.all([load(), load(), load(), action().finally(() => (isOver = true))]);
    };
    const first = await start(1);
    await underLoad(tell, async () => {
      await start(2, "--take-over");
      await first.ended;
    });
    assert.equal(await tell(sent++), "2");
    const repeat = (id) => until("the event is accepted", () => tell(id).catch(() => false));
    if (shape[0] === "--spare")
      await underLoad(repeat, async () => {
        process.kill(Number.parseInt(readFileSync(join(folder.path, "data/maceken.owner"), "utf8"), 10), "SIGKILL");
        await repeat(sent++);
      });
    const totalOf = async (path) => (await fetch(`${url}/${path}/total`)).json();
    const ofTenants = await Promise.all([0, 1, 2, 3, 4].map((id) => totalOf(`tenants/${id}`)));
    assert.deepEqual([await totalOf("all"), ofTenants.reduce((sum, each) => sum + each)], [sent, sent]);
  });
