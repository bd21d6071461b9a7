/**
 * Goal: a large collection is refused only when it would outgrow the heap, and can still be changed then, also after a snapshot and a
 * restart. Method: real processes with a small heap, in which one collection grows until the node says no.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import type { Sort } from "./collections.ts";
import { NodeProcess } from "./node-process.ts";

const program = fileURLToPath(new URL("./collections.ts", import.meta.url));

/** `minCount` entries fit. */
const cases: readonly { sort: Sort; heapMebibytes: number; batch: number; minCount: number }[] = [
  { sort: "map", heapMebibytes: 100, batch: 10_000, minCount: 1_040_000 },
  { sort: "cache", heapMebibytes: 100, batch: 10_000, minCount: 1_030_000 },
  { sort: "set", heapMebibytes: 128, batch: 20_000, minCount: 2_080_000 },
  { sort: "array", heapMebibytes: 100, batch: 50_000, minCount: 2_700_000 },
  { sort: "names", heapMebibytes: 100, batch: 10_000, minCount: 680_000 },
  { sort: "numbers", heapMebibytes: 100, batch: 10_000, minCount: 900_000 },
];

for (const { sort, heapMebibytes, batch, minCount } of cases)
  test(`${sort}: growth is refused only at the end of the heap, and changes go on`, async (t) => {
    const root = temporaryDirectory("collections");
    const [port] = (await freePorts(1)) as [number];
    const data = join(root, "data");
    const start = (mebibytes = heapMebibytes): NodeProcess =>
      new NodeProcess({ program, name: "depot", data, port, heapMebibytes: mebibytes });
    let node = start();
    t.after(async () => {
      await node.close();
      removeDirectory(root);
    });
    /** Asks again while the node waits for a snapshot or a collection of garbage. */
    const ask = async (method: string, ...args: unknown[]): Promise<{ status: number; body: string }> => {
      for (let tries = 0; ; tries++) {
        const answer = await node.ask(`warehouse/${method}`, args);
        assert.equal(node.exit, undefined, node.stderr.slice(-3_000));
        if (answer.status === 200 || answer.body.includes("cannot grow") || tries === 30) return answer;
        await delay(1_000);
      }
    };
    const assertWorks = async (): Promise<void> => {
      for (let i = 0; i < 5; i++) {
        const { status, body } = await ask("change", sort);
        assert.equal(status, 200, body);
      }
    };
    await node.ready();
    let count = 0;
    /** Returns the refusal, if there was one. */
    const growTo = async (maxCount: number): Promise<string | undefined> => {
      for (; count < maxCount; count += batch) {
        const { status, body } = await ask("add", sort, batch);
        if (status !== 200) return body;
      }
      return undefined;
    };
    assert.equal(await growTo(minCount), undefined);
    assert.match((await growTo(Infinity))!, /MK_HELD_BACK.*cannot grow/);
    assert.equal((await ask("addQuietly", sort, batch)).status, 503);
    await assertWorks();
    await node.command("inspect", data);
    await node.command("backup", data, join(root, "backup"));
    await assertWorks();
    await node.close();
    node = start();
    await node.ready();
    await assertWorks();
    assert.equal((await ask("count")).body.trim(), `${count}`);
    if (sort !== "array") return;
    // A loaded array may have no spare capacity, so its next element can make it grow.
    assert.match((await growTo(Infinity))!, /MK_HELD_BACK/);
    await node.close();
    node = start();
    await node.ready();
    // Up to 0.9.0, an array could get this long in the small heap. It still loads, and can be changed and shortened.
    await node.close();
    node = start(4 * heapMebibytes);
    await node.ready();
    assert.equal(await growTo(6_000_000), undefined);
    for (let restarts = 0; restarts < 2; restarts++) {
      await node.close();
      node = start();
      await node.ready();
      assert.equal((await ask("count")).body.trim(), `${count}`);
      await assertWorks();
      await node.command("backup", data, join(root, `full-${restarts}`));
      assert.equal((await ask("shorten", 1_000)).status, 200);
      count -= 1_000;
    }
  });
