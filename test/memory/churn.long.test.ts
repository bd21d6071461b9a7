/**
 * Goal: keys that come and go in a huge collection do not end a node, and neither does undoing that. Method: real processes whose
 * heap has no room for a second hash table of the collection.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import type { Sort } from "./collections.ts";
import { NodeProcess } from "./node-process.ts";

const program = fileURLToPath(new URL("./collections.ts", import.meta.url));
const batch = 5_000;

/** The objects double their tables at 699,051 keys. After 700,000 deletes, the engine would make another table of that size. */
const cases: readonly { sort: Sort; heapMebibytes: number; size: number; replaced: number }[] = [
  { sort: "names", heapMebibytes: 132, size: 710_000, replaced: 750_000 },
  { sort: "names", heapMebibytes: 128, size: 695_000, replaced: 0 },
  { sort: "ids", heapMebibytes: 128, size: 710_000, replaced: 750_000 },
  { sort: "map", heapMebibytes: 100, size: 1_040_000, replaced: 0 },
];

for (const { sort, heapMebibytes, size, replaced } of cases)
  test(`${sort}: a node outlives deletes among ${size} keys, also undone ones`, async (t) => {
    const root = temporaryDirectory("churn");
    const [port] = (await freePorts(1)) as [number];
    const data = join(root, "data");
    const engine = ["--max-semi-space-size=1"];
    const start = (): NodeProcess => new NodeProcess({ program, name: "depot", data, port, heapMebibytes, engine });
    let node = start();
    t.after(async () => {
      await node.close();
      removeDirectory(root);
    });
    /** Asks again while the node waits for a snapshot or a garbage collection. */
    const expect = async (wanted: number, method: string, ...args: unknown[]): Promise<void> => {
      const isAccepted = async (): Promise<boolean> => {
        const { status, body } = await node.ask(`warehouse/${method}`, args);
        assert.ok(status === wanted || status === 503, `${method}(${args}): ${body} ${node.stderr}`);
        return status === wanted;
      };
      await until(`${method}(${args}) is accepted`, isAccepted, () => node.stderr);
    };
    await node.ready();
    for (let count = 0; count < size; count += batch) await expect(200, "add", sort, batch);
    await expect(409, "removeAndFail", sort);
    await expect(409, "removeAndFail", sort);
    for (let count = 0; count < replaced; count += batch) await expect(200, "replace", sort, batch, batch);
    // These turns delete before they make the object grow, which the node may refuse.
    for (let tries = 0; tries < 3 && sort !== "map"; tries++) {
      const { status } = await node.ask("warehouse/replace", [sort, 1, batch]);
      assert.ok(status === 200 || status === 503, node.stderr);
    }
    await expect(200, "checkOrder", sort);
    await node.close();
    node = start();
    await node.ready();
    await expect(200, "checkOrder", sort);
  });
