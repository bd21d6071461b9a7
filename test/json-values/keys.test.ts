/** Goal: a key that is not a string fails only its own call. Method: the clients of real nodes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, sharedNode, startNode } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { Counter } from "../lib/services.ts";

const root = scratchDirectory("keys");

const keyed = app({ version: 1 }).keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true });
const named = app({ version: 1 }).service("ann", () => new Counter());

const starts: Readonly<Record<string, (data: string) => any>> = {
  "a node with keys": (data) => startNode({ app: keyed, name: "shop", data }),
  "a node in parts": (data) => startNode({ app: keyed, name: "shop", data, parts: 2, onNote() {} }),
  "a node without keys": (data) => startNode({ app: named, name: "shop", data }),
  "a shared node": (data) => sharedNode({ app: keyed, name: "shop", data }),
};

for (const [name, start] of Object.entries(starts))
  test(`${name} refuses a key that is not a string with 400, and goes on`, async (t) => {
    const node = await start(join(root, name));
    t.after(() => node.stop());
    for (const key of [17, null, undefined, true, ["ann"], { toString: 1 }])
      await assert.rejects(node.client(key).add(1), {
        code: "MK_ADDRESS_INVALID",
        status: 400,
        certainlyDidNotRun: true,
      });
    assert.equal(await node.client("ann").add(1), 1);
  });
