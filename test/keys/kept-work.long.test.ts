/**
 * Goal: keys that sleep with waiting work in records of format 6 stay readable. Method: the kept directory
 * (test/fixtures/formats/make-records-6.ts) is operated on while it is stopped, and started with its repaired program, in one piece and in parts.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "#maceken/index.js";
import { Folder } from "../lib/harness.ts";
import { keptData, nodeOptions, records6App } from "../fixtures/formats/records-6-app.ts";
import { unpackData } from "../fixtures/releases.ts";
import { until } from "../lib/until.ts";

const folder = new Folder();

async function maceken(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await folder.run(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

for (const parts of [1, 4])
  test(`the held call, the lock and the deferred messages of the kept directory go on in ${parts} part(s)`, async () => {
    let data = unpackData(keptData, join(folder.path, `data-${parts}`));
    if (parts > 1) {
      await maceken("restore", data, `${data}-divided`, "--parts", String(parts));
      data = `${data}-divided`;
    }
    assert.match(await maceken("dead", "ls", data), /orders\/held\.pay\("Ann"\)/);
    await maceken("dead", "retry", data, "--all");
    assert.doesNotMatch(await maceken("dead", "ls", data), /pay/);
    await using node: any = await startNode({
      ...nodeOptions,
      app: records6App(7) as never,
      data,
      ...(parts > 1 && { parts }),
    });
    const order = node.client("orders");
    await until("the held call has run", async () => (await order("held").read()).length > 0);
    assert.equal(await node.client("orders", { idempotencyKey: "Ann" })("held").pay("Ann"), 1);
    assert.deepEqual(await order("held").read(), ["Ann paid 7"]);
    for (const [count, who] of ["Bob", "Cy"].entries()) {
      await order("locked").approve(who);
      await until("it is packed", async () => (await order("locked").read()).length > count);
    }
    assert.deepEqual(await order("locked").read(), ["first by Bob", "second by Cy"]);
    await order("closed").open();
    assert.deepEqual(await order("closed").read(), ["box", "crate"]);
  });
