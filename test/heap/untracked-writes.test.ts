/**
 * Goal: a node stores what its audit finds without waiting for another request, and a snapshot that meets an untracked write
 * never ends the node: it stores the write, or is given up and leaves the log as it is. Method: real nodes whose handlers write
 * through `new Function`, which the compiler never sees, and which are then started again.
 */
import assert from "node:assert/strict";
import { cpSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { app } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { script, Scripted } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const initial = () => ({
  n: 0,
  list: [] as unknown[],
  long: Array.from({ length: 5_000 }, (_, i): unknown => i),
  map: new Map<unknown, unknown>(Array.from({ length: 5_000 }, (_, i) => [i, i])),
  bytes: new Uint8Array([1, 2, 3]),
  view: new DataView(new ArrayBuffer(100_000)),
});
const shelf = app({ version: 1 }).service("shelf", () => new Scripted(initial()));

const write = (kept: unknown, body: unknown): unknown => new Function("kept", body as string)(kept);
const poke = script(({ kept }, body) => void write(kept, body));
const put = script(({ kept }, n) => void (kept.n = n));
const read = script(({ kept }) => kept);

async function open(audit: "rolling" | "off", directory = scratchDirectory("untracked")) {
  const notes: string[] = [];
  const fatal: unknown[] = [];
  const { node } = await started(shelf, {
    name: "shop",
    data: directory,
    audit,
    onNote: ({ code, message }) => void notes.push(`${code} ${message}`),
    onFatal: (error) => void fatal.push(error),
  });
  const { driver, kernel } = nodeInternals(node);
  return {
    client: node.client("shelf"),
    kernel,
    notes,
    fatal,
    snapshot: () => new Promise<void>((done) => driver.snapshot(done)),
    hasSnapshot: () => readdirSync(directory, { recursive: true }).some((name) => /snapshot-\d+$/.test(String(name))),
    /** The state that a start would find if the process were killed now. */
    async stateAfterCrash(): Promise<unknown> {
      const copy = scratchDirectory("untracked");
      // The node may remove the file of an abandoned snapshot during the copy.
      const filter = (path: string): boolean => !/sock|lock|\.tmp$/.test(path.slice(directory.length));
      cpSync(directory, copy, { recursive: true, filter });
      const { client } = await open("off", copy);
      return client.run(read);
    },
  };
}

function expectedAfter(body: string, n = 0): unknown {
  const kept = { ...initial(), n };
  write(kept, body);
  return kept;
}

test("what the audit finds is stored without a further request, with the new objects in it", async () => {
  const body = "kept.list.push({ cart: new Map([['ann', ['tea']]]) })";
  const shop = await open("rolling");
  await shop.client.run(poke, body);
  const { kernel } = shop;
  const { executed } = kernel.view;
  await until(
    "the write is found and stored",
    () => kernel.view.counters.untrackedWrites === 1 && kernel.view.durable > executed,
  );
  assert.deepEqual(await shop.stateAfterCrash(), expectedAfter(body));
});

const storable = {
  "a small list": "kept.list.push({ a: [1] }, 2)",
  "a long list": "kept.long[3_000] = { a: [1] }; kept.long.push(new Set([1]))",
  "the keys and values of a large Map":
    "for (const key of [7, {}, { b: 1 }]) Map.prototype.set.call(kept.map, key, ['new'])",
};

for (const audit of ["rolling", "off"] as const)
  for (const [where, body] of Object.entries(storable))
    test(`a snapshot stores new objects in ${where}, with the audit ${audit}`, async () => {
      const shop = await open(audit);
      await shop.client.run(poke, body);
      await shop.snapshot();
      assert.deepEqual(shop.fatal, []);
      assert.ok(shop.hasSnapshot(), shop.notes.join("\n"));
      assert.deepEqual(await shop.stateAfterCrash(), expectedAfter(body));
    });

test("a snapshot ends, and loses nothing, while every turn makes another untracked write", async () => {
  const body = "kept.list.push({}); kept.long[kept.list.length] = []";
  const shop = await open("rolling");
  await shop.client.run(poke, body);
  let turns = 1;
  let isTaken = false;
  void shop.snapshot().then(() => (isTaken = true));
  for (; !isTaken; turns++) await shop.client.run(poke, body);
  assert.ok(shop.hasSnapshot(), shop.notes.join("\n"));
  const { list } = (await shop.stateAfterCrash()) as { list: unknown[] };
  assert.ok(list.length > 0 && !list.includes(undefined));
  await shop.snapshot();
  assert.deepEqual(await shop.stateAfterCrash(), expectedAfter(`for (let i = 0; i < ${turns}; i++) { ${body} }`));
});

const detach = (view: string): string => `new ReadableStream({ type: "bytes", start: (c) => c.enqueue(${view}) })`;
const unstorable = {
  "a function": "kept.list.push(() => 1)",
  "a function in a new object": "kept.list.push({ call() {} })",
  "a WeakMap in a long list": "kept.long[3_000] = new WeakMap()",
  "a typed array that was transferred away": detach("kept.bytes"),
  "a large DataView that was transferred away": detach("kept.view"),
};

for (const [what, body] of Object.entries(unstorable))
  test(`a snapshot that meets ${what} is given up, and the node goes on with its log`, async () => {
    const shop = await open("rolling");
    await shop.client.run(poke, body);
    await shop.snapshot();
    await shop.client.run(put, 5);
    assert.deepEqual(shop.fatal, []);
    assert.match(
      shop.notes.join("\n"),
      /MK_HEAP_UNTRACKED_WRITE a snapshot could not be written: shelf\.kept.* cannot be stored/,
    );
    assert.equal(shop.hasSnapshot(), false);
    assert.deepEqual(await shop.stateAfterCrash(), expectedAfter("", 5));
  });
