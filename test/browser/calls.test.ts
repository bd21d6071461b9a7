/**
 * Goal: a page's call runs at most once, as its user and with its arguments, and its error says whether it certainly did not run.
 * Method: `maceken/browser` runs in Node, and reaches real nodes through a server that can fail. logins.ts has what needs a browser.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { browserClient, CallError, loginChanged, type BrowserOptions } from "#maceken/browser/browser.js";
import { client } from "#maceken/index.js";
import { PageIdempotency } from "#maceken/kernel/requests/page-idempotency.js";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { keyIn } from "../cluster/carts.ts";
import { post as postTo } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { desks, type Desk } from "./desk.ts";
import { Front } from "./front.ts";
import { dataFolder, listened, run, shows } from "./live-harness.ts";

async function open(t: TestContext, options: BrowserOptions = {}) {
  const { node, url } = await run(desks);
  const front = await Front.start(t, url);
  const user = { login: "ann1" };
  const api = browserClient<typeof desks>(`${front.url}/api`, {
    headers: () => ({ "x-login": user.login }),
    ...options,
  });
  return { front, user, api, desk: api.desk, placed: () => node.client("desk").take() };
}

const inWords = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "done",
    (error: CallError) => `${error.code}${error.certainlyDidNotRun ? " not run" : ""}`,
  );

const post = (url: string, login: string, key: string, headers = {}): Promise<Response> =>
  postTo(url, url.endsWith("/place") ? '["tea"]' : "[]", { "x-login": login, "idempotency-key": key, ...headers });

const pageKey = "3141592653-589793238-462643383-2795028841";
const unreachable = "MK_CLIENT_UNREACHABLE";

// Whether the node has answered before, the fault, the next login, whether the program announces it, the outcome, whether the call ran.
const changes = [
  [true, 502, "bob1", false, unreachable, false],
  [true, 502, "bob1", true, unreachable, false],
  [true, "loses answers", "bob1", false, unreachable, true],
  [true, 502, "ann2", false, "done", true],
  [true, 502, "ann2", true, "done", true],
  [true, "loses answers", "ann2", true, "done", true],
  [true, "loses answers", "ann0", false, "MK_UNAUTHENTICATED", true],
  [false, 502, "bob1", false, "done", true],
  [false, 502, "bob1", true, unreachable, false],
  [false, "loses answers", "bob1", false, "done", true],
] as const;

for (const [isKnown, fault, login, isAnnounced, outcome, hasRun] of changes)
  test(`ann's ${isKnown ? "second" : "first"} call meets "${fault}", then ${login} logs in${isAnnounced ? "" : " silently"}: ${outcome}`, async (t) => {
    const { front, user, api, desk, placed } = await open(t);
    if (isKnown) await desk.echo();
    let told!: Promise<string>;
    await front.failing(fault, () => void (told = inWords(desk.place("tea"))));
    user.login = login;
    if (isAnnounced) loginChanged(api);
    front.fault = undefined;
    assert.deepEqual([await told, await placed()], [outcome, hasRun ? ["tea for ann"] : []]);
  });

const never = (): Promise<never> => new Promise(() => {});

test("a function for headers that hangs ends a call at its deadline, in every client", async (t) => {
  const options = { headers: never, deadlineMs: 50 };
  const { front, desk, placed } = await open(t, options);
  assert.equal(await inWords(desk.place("tea")), `${unreachable} not run`);
  for (const other of [
    client<Desk>(`${front.url}/api/desk`, options),
    pageClient(`${front.url}/api/desk`, options) as typeof desk,
  ])
    await assert.rejects(other.place("tea"), { code: unreachable, message: /`headers` has not returned/ });
  assert.deepEqual(await placed(), []);
});

test("when the token of a page's first call is refused, the next token gets the answer only if it is of the same user", async (t) => {
  for (const [login, outcome] of [
    ["ann2", "done"],
    ["bob1", unreachable],
  ] as const) {
    const { front, user, desk, placed } = await open(t);
    let told!: Promise<string>;
    await front.failing("loses answers", () => void (told = inWords(desk.place("tea"))));
    user.login = login;
    front.revoked = "ann1";
    front.fault = undefined;
    assert.deepEqual([await told, await placed()], [outcome, ["tea for ann"]]);
  }
});

test("a live answer tells the page who its user is, and a new call is that of whoever is logged in", async (t) => {
  const { front, user, desk, placed } = await open(t);
  await t.test("listening", (t) => shows(listened(t, desk.echo.live()), []));
  let told!: Promise<string>;
  await front.failing(502, () => void (told = inWords(desk.place("tea"))));
  user.login = "bob1";
  front.fault = undefined;
  assert.equal(await told, unreachable);
  await desk.place("jam");
  user.login = "cy1";
  await desk.place("egg");
  assert.deepEqual(await placed(), ["jam for bob", "egg for cy"]);
});

test("an error says whether any try of the call may have run", async (t) => {
  const { front, user, api, desk } = await open(t, { deadlineMs: 1_000 });
  assert.equal(await inWords(desk.guarded()), "MK_GUARDED not run");
  assert.equal(await inWords((api as any).desk.missing()), "MK_METHOD_UNKNOWN not run");
  assert.equal(await inWords(desk.place("")), "REJECTED");
  user.login = "ann0";
  assert.equal(await inWords(desk.place("tea")), "MK_UNAUTHENTICATED not run");
  const ofProxy = { 403: "MK_UNAUTHENTICATED not run", 405: `${unreachable} not run`, 502: unreachable };
  for (const [status, outcome] of Object.entries(ofProxy)) {
    front.fault = Number(status);
    assert.equal(await inWords(desk.place("tea")), outcome);
  }
});

for (const [name, connect] of Object.entries({ "in Node": client, "in a page": pageClient as typeof client }))
  test(`\`client\` ${name} does not take a proxy's 401 for proof that an earlier try did not run`, async (t) => {
    const { front, placed } = await open(t);
    const desk = connect<Desk>(`${front.url}/api/desk`, { headers: { "x-login": "ann1" } });
    let told!: Promise<string>;
    await front.failing("loses answers", () => void (told = inWords(desk.place("tea"))));
    front.fault = 401;
    assert.equal(await told, "MK_UNAUTHENTICATED");
    assert.equal(await inWords(desk.place("jam")), "MK_UNAUTHENTICATED not run");
    assert.deepEqual(await placed(), ["tea for ann"]);
  });

test("the key of a page runs for one user, also after a restart; keys that programs choose run for each", async () => {
  const data = dataFolder();
  const first = await run(desks, data);
  const chosen = ["order-1", "2026-12-24-1", "1700000000-1-2-3", "0b8c9a3e-52f1-4a7b-9d10-7c1e2f3a4b5c"];
  for (const key of [pageKey, ...chosen]) await post(`${first.url}/api/desk/place`, "ann1", key);
  const refused = await post(`${first.url}/api/desk/place`, "bob1", pageKey);
  assert.deepEqual([refused.status, refused.headers.get("maceken-certainly-did-not-run")], [422, "false"]);
  await first.node.stop();
  const { url } = await run(desks, data);
  assert.equal((await post(`${url}/api/desk/place`, "bob1", pageKey)).status, 422);
  assert.equal(await (await post(`${url}/api/desk/place`, "ann2", pageKey)).json(), 1);
  for (const [at, key] of chosen.entries())
    assert.equal(await (await post(`${url}/api/desk/place`, "bob1", key)).json(), 6 + at);
});

test("a page's key is free again when the node has forgotten it, however many there were", () => {
  const keys = new Map<string, unknown>();
  const pageIdempotency = new PageIdempotency();
  const claim = (key: string, user: string): boolean =>
    pageIdempotency.claim(key, `u "${user}" ${key}`, { keys } as never);
  assert.ok(claim(pageKey, "ann"));
  keys.set(`u "ann" ${pageKey}`, {});
  for (let i = 0; i < 3_000; i++) assert.ok(claim(`${pageKey.slice(0, -4)}${1_000 + i}`, "ann"));
  assert.ok(!claim(pageKey, "bob"));
  keys.clear();
  assert.ok(claim(pageKey, "bob"));
});

test("a repetition is judged by the part that has its key", async () => {
  const data = scratchDirectory("parts");
  const start = async (index: number) =>
    (await started(desks, { name: "desks", part: `${index}/2`, data, http: anyPort })).node;
  const [front, back] = [await start(0), await start(1)];
  const url = `http://127.0.0.1:${front.address.http!.port}/api/${keyIn(1, 2)}`;
  let tag: string | null = null;
  await until("the parts are connected", async () => {
    const answer = await post(`${url}/place`, "ann1", pageKey);
    tag = answer.headers.get("maceken-user");
    return answer.ok;
  });
  assert.equal((await post(`${url}/place`, "bob1", pageKey)).status, 422);
  const asAnn = { accept: `application/json; maceken-user=${tag}` };
  assert.equal((await post(`${url}/place`, "bob1", "never sent", asAnn)).status, 422);
  assert.equal((await post(`${url}/place`, "ann2", "never sent", asAnn)).status, 200);
  const report = { accept: "application/json; maceken-waiting=report" };
  const both = [post(`${url}/wait`, "ann1", "waits", report), post(`${url}/wait`, "ann1", "waits", report)];
  assert.match(await (await Promise.race(both)).text(), /MK_CLIENT_WAITING/);
  await back.client(keyIn(1, 2) as "desk").release();
  assert.deepEqual((await Promise.all(both)).map(({ status }) => status).sort(), [200, 409]);
});

test("arguments whose data JSON would lose are refused, in calls and in live questions", async (t) => {
  const { front, desk } = await open(t);
  front.fault = 500;
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const values = [new Map([[1, 2]]), new Set(), NaN, -Infinity, Object(NaN), 1n, new Uint8Array(1), new ArrayBuffer(1)];
  const others = [new Date(NaN), /a/, Object.assign(new Error("no"), { code: 1 }), new Set().values(), cycle];
  const lists = [...values, ...others, { toJSON: () => new Set() }].flatMap((value) => [
    [value],
    [{ in: [{ value }] }],
  ]);
  for (const args of [...lists, [() => {}], [Symbol()], [{ in: [async () => {}] }]]) {
    assert.equal(await inWords(desk.echo(...args)), "MK_ARGUMENTS_INVALID not run");
    const live = listened(t, desk.echo.live(...args));
    assert.ok(live.now().error instanceof CallError && live === desk.echo.live(...args));
    await assert.rejects(live[Symbol.asyncIterator]().next(), { code: "MK_ARGUMENTS_INVALID" });
  }
  await assert.rejects(desk.echo({ tags: new Set() }), {
    message: 'arguments of desk.echo: JSON cannot represent the Set at "tags"',
  });
});

test("other arguments arrive as their JSON at the time of the call", async (t) => {
  const { front, desk } = await open(t);
  class Point {
    x = 1;
  }
  const list = [1];
  const withJson = Object.assign(new Map(), { toJSON: () => "a map" });
  const args = [new Date(0), withJson, { a: undefined, b: null }, new Point(), -0, list, undefined];
  const expected = ["1970-01-01T00:00:00.000Z", "a map", { b: null }, { x: 1 }, 0, [1]];
  const live = listened(t, desk.echo.live(...args));
  let answer: unknown;
  await front.failing(502, () => {
    answer = desk.echo(...args);
    list.push(2);
  });
  front.fault = undefined;
  assert.deepEqual(await answer, expected);
  await shows(live, expected);
});

test("absent values arrive as null, and properties that are no data are left out", async (t) => {
  const { desk } = await open(t);
  class Money {
    cents = 5;
    format = () => `${this.cents} cents`;
    get [Symbol.toStringTag]() {
      return "Money";
    }
  }
  const form = { name: "ann", id: Symbol(), async submit() {} };
  const args = [undefined, [undefined, 1], Array(1), form, new Money()];
  const expected = [null, [null, 1], [null], { name: "ann" }, { cents: 5 }];
  assert.deepEqual(await desk.echo(...args), expected);
  await shows(listened(t, desk.echo.live(...args)), expected);
});
