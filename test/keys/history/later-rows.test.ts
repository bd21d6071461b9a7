/** Goal: the readers of histories skip what a later release has written or sent. Method: the writer gets other codes for a while. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { readCallAt } from "#maceken/node/operators/history-client.js";
import type { CalleeHistory } from "#maceken/observe/state/history-of-call.js";
import { type HistoryRowType, rowLayouts } from "#maceken/turn/history/history-rows.js";
import { lineOf, openShop } from "./shop.ts";

const { order, lines, read, command } = await openShop();

async function withLaterCodes(types: readonly HistoryRowType[], write: () => Promise<unknown>): Promise<void> {
  const codes = types.map((type) => rowLayouts[type].code);
  for (const [at, type] of types.entries()) Object.assign(rowLayouts[type], { code: 15 - at });
  await write();
  for (const [at, type] of types.entries()) Object.assign(rowLayouts[type], { code: codes[at] });
}

test("the comment on the layouts is right: the codes are 0 to 10, in order", () => {
  const codes = Object.values(rowLayouts).map(({ code }) => code);
  assert.deepEqual(codes, [...Array(11).keys()]);
});

test("the other rows of a turn are shown", async () => {
  await withLaterCodes(["answer"], () => order("1").set({ status: "a" }));
  assert.deepEqual(await lines("orders/1"), ['message set [{"status":"a"}]', 'change status "a"']);
});

test("the search for a call goes on behind whole pages of turns without a known row", async () => {
  const sentAt = Date.now();
  const writes = () => Promise.all(Array.from({ length: 250 }, (_, status) => order("2").set({ status })));
  await withLaterCodes(["message", "answer", "change"], writes);
  const { entries, next } = await read("orders/2");
  assert.deepEqual([entries, typeof next], [[], "string"]);
  await order("2").ship();
  const call = { node: "client", key: "", id: 1, name: "ship", sentAt };
  const found = (await command({ command: "history of call", key: "orders/2", call })) as CalleeHistory;
  assert.equal(lineOf(found.entries[0]!), "message ship []");
});

test("another node's entry of an unknown type is skipped, whatever its fields are", async (t) => {
  const [known] = (await read("orders/1")).entries;
  const answer = { entries: [{ ...known, type: "lease", id: "a text" }, known], waiting: [] };
  const server = createServer((_, response) =>
    response.setHeader("content-type", "application/json").end(JSON.stringify(answer)),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const call = { node: "shop", key: "orders/1", id: 1, name: "set", sentAt: 0 };
  const { entries } = await readCallAt({ node: "billing", address }, { key: "accounts/1", call });
  assert.deepEqual(entries, [known]);
});
