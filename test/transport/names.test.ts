/**
 * Goal: a host whose name is away for a while is found when it is back, without asking the name service more than now and then; and what
 * cannot be reached is told in words. Method: clients and nodes that dial names, which a name service of the test's own answers: Node's
 * lookup is replaced, so no real name is asked for. Where waiting would be long, the test moves the clock.
 */
import assert from "node:assert/strict";
import type { LookupAddress } from "node:dns";
import { createServer } from "node:http";
import { isIP } from "node:net";
import { after, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { client } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { freePorts } from "../lib/free-ports.ts";
import { failureText, rememberingLookup } from "#maceken/transport/host-lookup.js";
import { appOf, Idle } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

interface Names {
  asked: number;
  /** None: the name does not exist. */
  addresses: LookupAddress[];
}

const loopback: LookupAddress[] = [{ address: "127.0.0.1", family: 4 }];

/** Answers for every name of this process. */
function serveNames(t: TestContext, addresses: LookupAddress[]): Names {
  const names: Names = { asked: 0, addresses };
  const dns = process.getBuiltinModule("node:dns");
  const { lookup } = dns;
  t.mock.method(dns, "lookup", ((name: string, options: any, told: any) => {
    // A server that listens asks for its address, too.
    if (isIP(name)) return lookup(name, options, told);
    setImmediate(() => {
      names.asked++;
      const [first] = names.addresses;
      if (first === undefined)
        told(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: "ENOTFOUND", syscall: "getaddrinfo" }));
      else if (options.all === true) told(null, names.addresses);
      else told(null, first.address, first.family);
    });
  }) as never);
  return names;
}

/** A clock that stands still until it is moved; timers run as ever. */
function stopClock(t: TestContext): { nowMs: number } {
  const clock = { nowMs: 1_000 };
  t.mock.method(performance, "now", () => clock.nowMs);
  return clock;
}

async function asked(names: Names, times: number): Promise<void> {
  while (names.asked < times) await delay(1);
}

interface Counter {
  count(): number;
}

/** Answers every call with 7. */
async function serve(port: number | undefined): Promise<{ stop(): Promise<unknown> }> {
  const server = createServer((request, response) => {
    const seven = Buffer.from([1, 128 + 7]);
    request
      .resume()
      .on("end", () => response.writeHead(200, { "content-type": "application/vnd.maceken.value" }).end(seven));
  });
  await new Promise<void>((listening) => server.listen(port, "127.0.0.1", listening));
  const stop = (): Promise<unknown> => {
    server.closeAllConnections();
    return new Promise((closed) => server.close(closed));
  };
  after(stop);
  return { stop };
}

test("a client waits for a name that is not there yet, and for one that goes away, as for any node that restarts", async (t) => {
  const clock = stopClock(t);
  const names = serveNames(t, []);
  const [port] = await freePorts(1);
  const { stop } = await serve(port);
  const counter = client<Counter>(`http://orders.test:${port}/counter`, { retryDelayMs: 5, deadlineMs: 60_000 });
  const first = counter.count();
  await asked(names, 1);
  names.addresses = loopback;
  clock.nowMs += 1_000;
  assert.equal(await first, 7);

  await stop();
  names.addresses = [];
  const second = counter.count();
  // Far longer than it waits for a name that it never found.
  for (let times = 3; times <= 12; times++) {
    clock.nowMs += 5_000 / (times === 3 ? 1 : 5);
    await asked(names, times);
  }
  await serve(port);
  names.addresses = loopback;
  clock.nowMs += 1_000;
  assert.equal(await second, 7);
});

test("a client gives up a name that nobody knows after two seconds, whatever its deadline", async (t) => {
  const clock = stopClock(t);
  const names = serveNames(t, []);
  let isOver = false;
  const call = client<Counter>("http://oders.test:1/counter", { retryDelayMs: 5, deadlineMs: 1e9 })
    .count()
    .finally(() => (isOver = true));
  const refused = assert.rejects(call, {
    code: "MK_CLIENT_UNREACHABLE",
    message: /getaddrinfo ENOTFOUND oders\.test/,
  });
  await asked(names, 1);
  clock.nowMs += 2_000;
  await asked(names, 2);
  assert.equal(isOver, false);
  clock.nowMs += 1;
  await refused;
});

test("a node that dials a peer which is away asks for its name now and then, and says why it cannot be reached", async (t) => {
  const [unused] = await freePorts(1);
  for (const [addresses, reason] of [
    [[], /getaddrinfo ENOTFOUND stock\.test/],
    [[{ address: "::1", family: 6 }, ...loopback], /connect \w+ ::1:\d+.*, connect ECONNREFUSED 127\.0\.0\.1:\d+/],
  ] as const) {
    const names = serveNames(t, [...addresses]);
    const notes: string[] = [];
    const begunMs = performance.now();
    const { node } = await started(appOf({ idle: Idle }), {
      name: "orders",
      peers: { stock: `stock.test:${unused}` },
      onNote: ({ message }) => notes.push(message),
    });
    await until("the note", () => notes.some((note) => note.startsWith("stock cannot be reached")));
    const reach = nodeInternals(node).kernel.view.peers.reachOf("stock");
    await node.stop();
    assert.match(notes.find((note) => note.startsWith("stock cannot be reached"))!, reason);
    assert.match((reach as { reason: string }).reason, reason);
    // It was dialled forty times, and asked for once a second at most.
    const mostAsked = 2 + (performance.now() - begunMs) / 1_000;
    assert.ok(names.asked <= mostAsked, `asked ${names.asked} times, not ${mostAsked}`);
    t.mock.restoreAll();
  }
});

test("what a name means is remembered for seconds, that there is none for one, and one question serves all who wait", async () => {
  let now = 0;
  const asked: string[] = [];
  const answers: (() => void)[] = [];
  let found = loopback;
  const lookup = rememberingLookup(
    (name, _, told) => {
      asked.push(name);
      answers.push(() => (found.length > 0 ? told(null, found) : told(new Error("none"), [])));
    },
    () => now,
  );
  const find = (name: string, all = false): Promise<unknown> =>
    new Promise((resolve) => lookup(name, { all }, (error, address) => resolve(error?.message ?? address)));
  const together = [find("a"), find("a", true), find("b")];
  for (const answer of answers.splice(0)) answer();
  assert.deepEqual(await Promise.all(together), ["127.0.0.1", loopback, "127.0.0.1"]);
  assert.deepEqual(asked.splice(0), ["a", "b"]);
  now = 4_999;
  assert.equal(await find("a"), "127.0.0.1");
  assert.deepEqual(asked, []);
  now = 5_000;
  found = [];
  const gone = find("a");
  answers.pop()!();
  assert.equal(await gone, "none");
  now = 5_999;
  assert.equal(await find("a"), "none");
  now = 6_000;
  found = loopback;
  const back = find("a");
  answers.pop()!();
  assert.equal(await back, "127.0.0.1");
});

test("a failure always has words", () => {
  const refused = (address: string): Error => Object.assign(new Error(`connect ECONNREFUSED ${address}`));
  const both = Object.assign(new AggregateError([refused("::1"), refused("127.0.0.1")]), { code: "ECONNREFUSED" });
  assert.equal(failureText(both), "connect ECONNREFUSED ::1, connect ECONNREFUSED 127.0.0.1");
  assert.equal(failureText(Object.assign(new AggregateError([]), { code: "ETIMEDOUT" })), "ETIMEDOUT");
  assert.equal(failureText(new Error("")), "the connection failed");
  assert.equal(failureText(refused("::1")), "connect ECONNREFUSED ::1");
});
