/** Histories in records of format 7 stay readable, and survive backups, archives, a database and a division into parts. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { check } from "#maceken/check/check.js";
import { call, simulate, world } from "#maceken/sim/sim.js";
import { partOf } from "#maceken/index.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { type KeyHistory, readHistory } from "#maceken/observe/state/history.js";
import { keptData, keptHistories, ordersApp } from "../../fixtures/formats/records-7-app.ts";
import { unpackData } from "../../fixtures/releases.ts";
import { Folder } from "../../lib/harness.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import { openShop, shopWith } from "./shop.ts";

const kept = Object.entries<KeyHistory>(JSON.parse(readFileSync(keptHistories, "utf8")));
const folder = new Folder();
const pathOf = (name: string): string => join(folder.path, name);
unpackData(keptData, pathOf("data"));

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await folder.run(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

function historyIn(directory: string, key: string): KeyHistory {
  const { kernel, sorted } = readDirectory(pathOf(directory));
  const history = readHistory(kernel.view, { key });
  sorted.close();
  return history;
}

/** Starts the kept program, ships an order, and returns its new history. */
async function shipIn(options: Parameters<typeof openShop>[1], isRestored = false): Promise<KeyHistory> {
  await using shop = await openShop(ordersApp() as never, options);
  for (const [key, history] of kept) {
    const found = await shop.read(key);
    const restore = isRestored ? [{ ...found.entries.at(-1), type: "restore" }] : [];
    assert.deepEqual(found, { ...history, entries: [...history.entries, ...restore] });
  }
  if (options?.archive !== undefined)
    await until("the archive has begun", () =>
      shop.notes.some(({ message }) => /every turn is archived/.test(message)),
    );
  await shop.order("1").ship();
  await shop.reaches("orders/1", 'change status "sent"');
  return await shop.read("orders/1");
}

test("the kept histories go through a backup into the parts of their keys", async () => {
  await run("backup", "data", "backup");
  await run("restore", "backup", "divided", "--parts", "4");
  for (const [key, history] of kept) {
    assert.equal(new Set(history.entries.map(({ type }) => type)).size, 11);
    assert.deepEqual(historyIn("data", key), history);
    for (let part = 0; part < 4; part++) {
      const found = historyIn(`divided/part-${part}`, key);
      if (part === partOf(key.slice("orders/".length), 4)) assert.deepEqual(found, history);
      else assert.deepEqual(found.entries, []);
    }
  }
});

test("a purge keeps the histories of other keys, and says so", async () => {
  unpackData(keptData, pathOf("purged"));
  assert.match(await run("purge", "purged"), /the histories of other keys/);
  for (const [key, history] of kept) assert.deepEqual(historyIn("purged", key), history);
});

test("an archive keeps histories", async () => {
  const shipped = await shipIn({ data: unpackData(keptData, pathOf("archived")), archive: pathOf("archive") });
  await run("restore", "archive", "restored");
  assert.deepEqual(historyIn("restored", "orders/1"), shipped);
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";

test("a log in a database keeps histories", { skip }, async () => {
  const server = await PostgresServer.create();
  const url = `${server.url}?copies=1`;
  try {
    await run("restore", "data", "shop", "--log", url);
    const shipped = await shipIn({ log: url }, true);
    await run("backup", "shop", "of-database", "--log", url);
    assert.deepEqual(historyIn("of-database", "orders/1"), shipped);
  } finally {
    await server.remove();
  }
});

test("the simulator and the checker take an app with histories", async () => {
  const order = call<any>("shop/orders.--1") as any;
  const calls = [order.set({ status: "made" }), order.lines([1, -1]), order.both(), order.defer(), order.forward()];
  const shopWorld = world({ nodes: { shop: shopWith("20 s") }, clients: { ann: [...calls, order.refuse()] } } as never);
  assert.equal((await simulate(shopWorld, { seeds: 12 })).violation, undefined);
  assert.equal((await check(shopWorld)).violation, undefined);
});
