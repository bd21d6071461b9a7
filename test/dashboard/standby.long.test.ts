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
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { appOf, Counter } from "../lib/services.ts";
import { until } from "../lib/until.ts";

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
