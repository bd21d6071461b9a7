/**
 * Goal: with every client, a call that was given up never runs after a later call of the process to the same owner, and no other call is lost.
 * Method: a real node, whose `authenticate` keeps chosen requests waiting, and a proxy that delivers a request only after a restart.
 */
import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { app, client, type Messages, Service } from "#maceken/index.js";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { listening } from "../lib/listening.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

let ran: string[] = [];

class Door extends Service {
  static readonly messages: Messages<Door> = { set: true, get: { readOnly: true } };
  state = "new";
  constructor(_house: string) {
    super();
  }
  set(state: string): void {
    ran.push(state);
    this.state = state;
  }
  get(): string {
    return this.state;
  }
}
class Gate extends Door {
  constructor(house: string, _id: string) {
    super(house);
  }
}

/** By the header `x-wait` of the requests that are in `authenticate`. */
const waiting = new Map<string, (() => void)[]>();
const released = new Set<string>();

async function authenticate({ headers }: Request): Promise<string> {
  const name = headers.get("x-wait");
  if (name !== null && !released.has(name))
    await new Promise<void>((resolve) => waiting.set(name, [...(waiting.get(name) ?? []), resolve]));
  return "ann";
}

function release(name: string): void {
  released.add(name);
  for (const resolve of waiting.get(name)!) resolve();
}

const houses = app({ version: 1 })
  .keyed("houses/:house", Door)
  .keyed("houses/:house/gates/:id", Gate, { needsOwner: false })
  .http({ authenticate });
const run = await started(houses, { http: anyPort });
const unreachable = { code: "MK_CLIENT_UNREACHABLE" };

type Connect = (url: string, house: string, options?: object) => Pick<Door, "set" | "get"> & any;

const clients: Record<string, Connect> = {
  client: (url, house, options) => client<any>(`${url}/houses/${house}`, options),
  "client with keys": (url, house, options) =>
    client<any>(`${url}/houses/${house}`, { ...options, idempotencyKey: crypto.randomUUID() }),
  "the client of pages": (url, house, options) => pageClient(`${url}/houses/${house}`, options),
  browserClient: (url, house, options) => (browserClient(url, options as never) as any).houses(house),
};

const laterCalls: Record<string, (connect: Connect, house: string) => Promise<unknown>> = {
  "a read": (connect, house) => connect(run.url, house).get(),
  "a call to a key below the owner": (_, house) => client<any>(`${run.url}/houses/${house}/gates/1`).set(""),
  "a call of node.client": (_, house) => (run.node.client("houses") as any)(house).get(),
};

let count = 0;

for (const [name, connect] of Object.entries(clients)) {
  for (const [later, callLater] of Object.entries(laterCalls))
    test(`${name}: after ${later}, only the given-up calls to other owners run`, async () => {
      const [house, other] = [`h${++count}`, `h${++count}`];
      const options = { deadlineMs: 600, headers: { "x-wait": house } };
      ran = [];
      const calls = [house, house, other].map((to) =>
        assert.rejects(connect(run.url, to, options).set(to), unreachable),
      );
      await Promise.all(calls);
      await until("the calls arrive", () => (waiting.get(house)?.length ?? 0) >= 3);
      await callLater(connect, house);
      release(house);
      await until("the other call runs", () => ran.includes(other));
      assert.equal(await connect(run.url, house).get(), "new");
    });

  test(`${name}: a call that is still open runs, although a later call has overtaken it`, async () => {
    const house = `h${++count}`;
    const open = connect(run.url, house, { deadlineMs: 60_000, headers: { "x-wait": house } }).set("open");
    await until("the call arrives", () => waiting.has(house));
    // This call is given up long before its deadline, so its expiry covers the open one.
    const foreign = await listening(createServer((_, response) => response.writeHead(answers.shift() ?? 403).end()));
    const answers = [502];
    await assert.rejects(connect(`http://127.0.0.1:${foreign}`, house, { deadlineMs: 120_000 }).set("lost"));
    await connect(run.url, house).set("later");
    release(house);
    await open;
    assert.equal(await connect(run.url, house).get(), "open");
  });

  test(`${name}: a call that a proxy has kept does not run after a later call and a restart`, async () => {
    const house = `h${++count}`;
    const kept: [IncomingMessage, Buffer][] = [];
    const proxy = await listening(createServer(async (request) => kept.push([request, await buffer(request)])));
    await assert.rejects(connect(`http://127.0.0.1:${proxy}`, house, { deadlineMs: 600 }).set("open"), unreachable);
    await until("the call arrives", () => kept.length > 0);
    await connect(run.url, house).set("locked");
    await run.restart();
    const [[{ url, headers }, body]] = kept as [[IncomingMessage, Buffer]];
    const response = await fetch(run.url + url, { method: "POST", headers: headers as never, body: body as never });
    assert.match(await response.text(), /a later call of the same process has overtaken it/);
    assert.equal(await connect(run.url, house).get(), "locked");
  });
}

test("a given-up call can be repeated with its key after a later call, and runs once", async () => {
  const house = `h${++count}`;
  const connect = (options: object) => client<any>(`${run.url}/houses/${house}`, options);
  ran = [];
  await assert.rejects(
    connect({ idempotencyKey: "k", deadlineMs: 600, headers: { "x-wait": house } }).set("open"),
    unreachable,
  );
  await until("the call arrives", () => waiting.has(house));
  await connect({}).get();
  await connect({ idempotencyKey: "k" }).set("open");
  release(house);
  await connect({}).get();
  assert.deepEqual(ran, ["open"]);
});
