/** Goal: without any option, a node has exact paths, a budget for memory, and stores no reads. Method: real nodes in this process. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { client } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { shopWith, signals, type Till } from "../testing/tills.ts";

type Shop = ReturnType<typeof shopWith>;
const shop = shopWith();

async function start(app: Shop, options: { parts?: number; awakeMemoryBytes?: number } = {}) {
  const run = await started(app, { name: "shop", http: anyPort, ...options });
  /** Returns the answer, or the status of an error. */
  const post = async (path: string, args: unknown[] = [], more: object = {}): Promise<unknown> => {
    const { status, body } = await run.post(`/${path}`, args, more);
    return status === 200 ? body : status;
  };
  const { view } = nodeInternals(run.node).kernel;
  return { ...run, post, view, page: browserClient<Shop>(run.url) };
}

test("paths are exact, an unfit answer is undone, and a plain effect is cancelled", async () => {
  await using node = await start(shop);
  const { post, view } = node;
  await post("till/giveUp");
  assert.deepEqual(
    [await post("t%69ll/secret"), await post("till/unfit"), await post("till/secret"), view.state.effects.size],
    [404, 406, "total is 0", 0],
  );
  assert.ok(signals.every(({ aborted }) => aborted));
});

test("keys sleep and memory has a budget, unless options say otherwise", async () => {
  const settingsOf = async (...given: Parameters<typeof start>) => {
    await using node = await start(...given);
    const { app, limits } = node.view.options;
    return [app.maySleep("ann"), limits?.pinnedBytes, await node.post("t%69ll/quote")];
  };
  assert.deepEqual(await settingsOf(shop, { parts: 2 }), [true, 2 ** 26, 404]);
  const explicit = shopWith(false).http({ exactPaths: false });
  assert.deepEqual(await settingsOf(explicit, { awakeMemoryBytes: 2 ** 22 }), [false, 2 ** 21, "1 tea"]);
});

test("authenticate and metrics get a second argument that has a default", async () => {
  const authenticate = (_: unknown, asked: { message?: string } = {}) => asked.message;
  const has_counts = (_: unknown, counts: unknown = null) => Number(counts !== null);
  await using node = await start(shop.http({ authenticate }).metrics({ has_counts }));
  assert.equal(await node.post("till/quote"), "1 tea");
  assert.match(await (await node.node.admin(new Request(`${node.url}/metrics`))).text(), /^has_counts.* 1$/m);
});

test("the answers of reads are in no file, and a repetition reads again", async () => {
  await using node = await start(shop);
  const { post, view, data } = node;
  await post("orgs/acme/open");
  for (const service of ["till", "tills/ann", "orgs/acme/items/1"]) {
    const send = (method: string) => post(`${service}/${method}`, [], { "idempotency-key": service + method });
    assert.deepEqual([await send("secret"), await send("refuse")], ["total is 0", 409]);
    const deferred = [send("later"), send("later")];
    await until("the read is deferred", () => view.state.deferred.size === 1);
    await Promise.all([send("place"), send("place")]);
    assert.deepEqual(await Promise.all(deferred), ["total is 1", "total is 1"]);
    const { executed } = view;
    assert.equal(await send("secret"), "total is 1");
    assert.equal(view.executed, executed, "the read has written nothing");
    assert.equal(await client<Till>(`${node.url}/${service}`).secret(), "total is 1");
  }
  assert.equal(view.state.keys.size, 3);
  const logs = readdirSync(data).filter((name) => name.startsWith("log-"));
  const isLogged = (text: string) => logs.some((name) => readFileSync(join(data, name)).includes(text));
  assert.deepEqual(["1 tea", "total is"].map(isLogged), [true, false]);
});

test("an argument that a page skips gets its default, in calls and live queries and in each part", async () => {
  await using node = await start(shop, { parts: 2 });
  for (const name of ["till", "ann", "bob", "cy", "di"]) {
    const till = name === "till" ? node.page.till : node.page.tills(name);
    assert.deepEqual([await till.place(undefined, "tea"), await till.place(null, "tea")], ["1 tea", "null tea"]);
    const queries = [till.quote.live(undefined, "tea"), till.quote.live(null, "tea")];
    const answers: unknown[] = [];
    const ends = queries.map((query, at) => query.subscribe(() => (answers[at] = query.now().value)));
    await until("both are answered", () => answers[0] !== undefined && answers[1] !== undefined);
    for (const end of ends) end();
    assert.deepEqual(answers, ["1 tea", "null tea"]);
  }
});

test("a repetition gets the first answer, whether or not it says which arguments were skipped", async () => {
  await using node = await start(shop);
  const [skipping, plain] = ["application/json; maceken-skipped=0, */*", "*/*"];
  const place = (key: string, accept: string) =>
    node.post("till/place", [null, "tea"], { "idempotency-key": key, accept });
  assert.deepEqual([await place("a", skipping), await place("a", plain)], ["1 tea", "1 tea"]);
  assert.deepEqual([await place("b", plain), await place("b", skipping)], ["null tea", "null tea"]);
  assert.equal(await node.post("till/secret"), "total is 1");
});
