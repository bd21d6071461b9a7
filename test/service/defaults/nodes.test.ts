/** Goal: `defaults` holds over HTTP, in parts and across a deployment, and the dry run lists what it changes. Method: real nodes in this process. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { changedDefaultRows } from "#maceken/cli/upgrade/changed-defaults.js";
import { mergeTrials } from "#maceken/cli/upgrade/merge-trials.js";
import { tryUpgrade } from "#maceken/cli/upgrade/try-upgrade.js";
import { client } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { newestDefaults, noDefaults } from "../../lib/defaults.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { anyPort, started } from "../../lib/started-node.ts";
import { until } from "../../lib/until.ts";
import { shopWith, signals, type Till } from "./shop.ts";

type Shop = ReturnType<typeof shopWith>;
const [old, now] = [shopWith(noDefaults), shopWith(newestDefaults)];

async function start(app: Shop, options: { data?: string; parts?: number; awakeMemoryBytes?: number } = {}) {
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
  await using a = await start(old);
  await using b = await start(now);
  const observe = async ({ post, view }: typeof a) => {
    await post("till/giveUp");
    return [await post("t%69ll/secret"), await post("till/unfit"), await post("till/secret"), view.state.effects.size];
  };
  assert.deepEqual(await observe(a), ["total is 0", 406, "total is 1", 1]);
  assert.deepEqual(await observe(b), [404, 406, "total is 0", 0]);
  assert.equal(signals[0]!.aborted, false);
  assert.ok(signals.slice(1).every(({ aborted }) => aborted));
});

test("owners take turns, keys sleep and memory has a budget, unless options say otherwise", async () => {
  const settingsOf = async (...given: Parameters<typeof start>) => {
    await using node = await start(...given);
    const { app, limits } = node.view.options;
    return [app.fair, app.maySleep("ann"), limits?.pinnedBytes, await node.post("t%69ll/quote")];
  };
  assert.deepEqual(await settingsOf(old), [false, false, undefined, "1 tea"]);
  assert.deepEqual(await settingsOf(now, { parts: 2 }), [true, true, 2 ** 26, 404]);
  const explicit = shopWith(newestDefaults, false).http({ exactPaths: false });
  assert.deepEqual(await settingsOf(explicit, { awakeMemoryBytes: 2 ** 22 }), [false, false, 2 ** 21, "1 tea"]);
});

test("authenticate and metrics get a second argument that has a default", async () => {
  const observe = async (shop: Shop) => {
    const authenticate = (_: unknown, asked: { message?: string } = {}) => asked.message;
    const has_counts = (_: unknown, counts: unknown = null) => Number(counts !== null);
    await using node = await start(shop.http({ authenticate }).metrics({ has_counts }));
    const metrics = await (await fetch(`${node.url}/metrics`)).text();
    return [await node.post("till/quote"), /^has_counts.* (\d)$/m.exec(metrics)![1]];
  };
  assert.deepEqual(
    [await observe(old), await observe(now)],
    [
      [401, "0"],
      ["1 tea", "1"],
    ],
  );
});

test("the answers of reads are in no file, and a repetition reads again", async () => {
  await using node = await start(now);
  const { post, view, data } = node;
  await post("orgs/acme/open");
  for (const service of ["till", "ann", "orgs/acme/items/1"]) {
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
  for (const [shop, expected] of [
    [old, "null tea"],
    [now, "1 tea"],
  ] as const) {
    await using node = await start(shop, { parts: 2 });
    for (const name of ["till", "ann", "bob", "cy", "di"]) {
      const till = node.page[name]!;
      assert.deepEqual([await till.place(undefined, "tea"), await till.place(null, "tea")], [expected, "null tea"]);
      const queries = [till.quote.live(undefined, "tea"), till.quote.live(null, "tea")];
      const answers: unknown[] = [];
      const ends = queries.map((query, at) => query.subscribe(() => (answers[at] = query.now().value)));
      await until("both are answered", () => answers[0] !== undefined && answers[1] !== undefined);
      for (const end of ends) end();
      assert.deepEqual(answers, [expected, "null tea"]);
    }
  }
});

test("a request is recognised when an old or a new page repeats it after the setting has changed", async () => {
  const data = scratchDirectory("defaults");
  const answers = ["null tea", "1 tea", "null tea"];
  for (const [round, shop] of [old, now, old].entries()) {
    await using node = await start(shop, { data });
    for (let key = 0; key <= round; key++)
      for (const accept of ["application/json; maceken-skipped=0, */*", "*/*"])
        assert.equal(await node.post("till/place", [null, "tea"], { "idempotency-key": key, accept }), answers[key]);
    assert.equal(await node.post("till/secret", [], { "idempotency-key": "stored before" }), "total is 0");
    assert.equal(await node.post("till/secret"), `total is ${Math.min(round, 1)}`);
  }
});

test("the dry run lists what the setting changes for this app, in both directions", async () => {
  const data = scratchDirectory("defaults");
  const run = async (shop: Shop) => (await start(shop, { data, parts: 2 }))[Symbol.asyncDispose]();
  const tryOut = (shop: Shop) =>
    mergeTrials(["part-0", "part-1"].map((part) => tryUpgrade(join(data, part), shop as never, { takesBack: false })))
      .defaults;
  const affected = (shop: Shop) =>
    Object.fromEntries(tryOut(shop)!.changes.map(({ name, affects }) => [name, affects.join()]));
  const always = {
    ...{ awakeMemory: "", fixedEnd: "items.all", effectTimeoutMs: "mail,plain", effectRetries: "mail,plain" },
    cancelsPlainEffects: "plain",
    storesReads: "till.quote,till.secret,till.refuse,till.later,items.quote,items.secret,items.refuse,items.later",
    skipsArguments: "till.place,till.quote,items.place,items.quote",
  };
  const all = {
    ...always,
    fair: "",
    needsOwner: "items",
    unnamedKeysSleep: "keyed(make)",
    exactPaths: "",
    undoesUnfitAnswers: "",
  };
  const first = shopWith("0.6");
  await run(old);
  assert.equal(tryOut(old), undefined);
  assert.deepEqual(affected(first), all);
  assert.deepEqual(affected(shopWith("0.6", false).http({ exactPaths: true })), always);
  assert.match(
    changedDefaultRows(tryOut(first)).join("\n"),
    /^none -> 0\.6\n.*owner exists: items\n.*needsOwner: false/s,
  );
  await run(first);
  assert.equal(tryOut(first), undefined);
  assert.deepEqual(affected(old), all);
  assert.match(changedDefaultRows(tryOut(old)).join("\n"), /^0\.6 -> none\n.*does not exist: items/s);
});
