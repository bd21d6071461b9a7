/**
 * Goal: the dashboard of a healthy standby says that it is one, and which process has the node. Method: a real browser opens the page of a
 * standby, which then takes over, and the page of a machine whose parts run elsewhere.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test, type TestContext } from "node:test";
import { startNode } from "maceken";
import { refusingServer } from "#maceken/node/server/refusing-server.js";
import { handleOf } from "#maceken/node/server/socket-internals.js";
import { Browser, findBrowser } from "../lib/browser.ts";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { appOf, Counter } from "../lib/services.ts";
import { until } from "../lib/until.ts";
import { Operator } from "./operator.ts";
import troubleApp from "./trouble-app.ts";

const program = findBrowser();
const isMissing = program === undefined || findPostgres() === undefined;
const skip = isMissing && process.env["CI"] === undefined && "there is no Chromium, or no PostgreSQL";

/** Returns a function that waits until the page shows a text, and returns all that it shows. */
async function open(t: TestContext, url: string): Promise<(pattern: RegExp) => Promise<string>> {
  const browser = await Browser.start(program!, { width: 390, height: 800 });
  t.after(() => browser.close());
  await browser.visit(url);
  return async (pattern) => {
    let seen = "";
    const isSeen = async (): Promise<boolean> =>
      pattern.test((seen = await browser.evaluate("document.body.innerText")));
    await until(String(pattern), isSeen, () => seen);
    return seen;
  };
}

test("a standby names the process that has the node, and shows the node when it has taken over", {
  skip,
}, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  const [port] = await freePorts(1);
  const options = { app: appOf({ counter: Counter }), name: "shop", log: `${server.url}?copies=1`, onNote() {} };
  const owner = await startNode(options);
  const ending = new AbortController();
  const standby = startNode({ ...options, admin: `127.0.0.1:${port}`, signal: ending.signal }).catch(() => undefined);
  t.after(async () => {
    ending.abort();
    await (await standby)?.stop();
    await owner.stop();
    await server.remove();
  });
  const url = `http://127.0.0.1:${port}/`;
  await until("the standby listens", () => fetch(url).catch(() => false));
  const shows = await open(t, url);
  const page = await shows(
    new RegExp(`^shop\\s+standby\\s+This process is a standby: shop runs as process ${process.pid} on `),
  );
  assert.doesNotMatch(page, /not ready|full disk/);
  await owner.stop();
  await shows(/Needs attention/);
});

test("with its log in a database, a node shows all views, and so does its standby after a take-over", {
  skip,
}, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  const [first, second] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const adminToken = "0123456789abcdef";
  const options = { app: troubleApp, name: "shop", log: `${server.url}?copies=1`, adminToken, onNote() {} };
  const owner = await startNode({ ...options, admin: first! });
  const ending = new AbortController();
  const standby = startNode({ ...options, admin: second!, signal: ending.signal }).catch(() => undefined);
  t.after(async () => {
    ending.abort();
    await (await standby)?.stop();
    await owner.stop();
    await server.remove();
  });
  for (const id of ["1", "2"]) await owner.client("pays")(id).start();
  await until("both letters are there", async () => {
    const headers = { authorization: `Bearer ${adminToken}` };
    const { waiting } = (await (await post(`http://${first}/ask`, { command: "overview" }, headers)).json()) as any;
    return waiting.dead === 2;
  });
  const { turn } = owner;
  for (const id of ["1", "2"]) await owner.client("pays")(id).repair();
  const seeAll = async (operator: Operator, id: string): Promise<void> => {
    const key = `pays/${id}`;
    for (const [view, query, pattern] of [
      ["overview", {}, /dead letter/],
      ["data", { key }, /isBroken false.*Suspended call.*Last turns.*\.repair/s],
      ["turns", { text: key }, /\.repair.*\.start/s],
      ["state", { path: key, turn: String(turn) }, /isBroken true/],
      ["find", { word: key }, /Searched: 1 of 1.*Pay/s],
      ["calls", { service: key }, /Pay\.run of pays/],
      ["dead", { service: key }, /no card/],
    ] as const) {
      await operator.open(view, query);
      await operator.sees(pattern, "main");
    }
    await operator.press("button", /^Retry/);
    await operator.sees(/Nothing matches/);
    await operator.open("data", { key });
    await operator.sees(/paid 1/);
  };
  const atOwner = await Operator.visit(`http://${first}/`);
  await atOwner.enter(/^Token/, adminToken);
  await seeAll(atOwner, "1");

  const atStandby = await Operator.visit(`http://${second}/#dead`);
  await atStandby.enter(/^Token/, `${adminToken}–`);
  await atStandby.sees(/not the node's token/);
  await atStandby.enter(/^Token/, adminToken);
  await atStandby.sees(/^shop\s+standby/);
  await atStandby.press("button", /Sign out/);
  await atStandby.enter(/^Token/, adminToken);
  await atStandby.sees(/^shop\s+standby/);
  await owner.stop();
  await atOwner.sees(/cannot be reached/);
  await atStandby.sees(/Dead letters.*Pay\.run of pays\/2/s);
  await seeAll(atStandby, "2");
});

test("a machine whose parts run elsewhere says so", { skip }, async (t) => {
  const accept = await refusingServer(
    "shop",
    () => "this machine is a standby",
    () => true,
  );
  const server = createServer({ pauseOnConnect: true }, (socket) => accept("operators", handleOf(socket)!));
  t.after(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const shows = await open(t, `http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  await shows(/^shop\s+standby\s+This machine is a standby\./);
});
