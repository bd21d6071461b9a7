/**
 * Goal: a call has one deadline, and a client that gives up neither cancels its call nor makes the node keep answers. Method: the real
 * clients against the real HTTP server over made-up submits, and the choice of sessions on a made-up clock.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { browserClient } from "#maceken/browser/browser.js";
import { backpressureOutcome } from "#maceken/kernel/contract/kernel-input.js";
import { ClientSessions } from "#maceken/node/clients/client-sessions.js";
import { client } from "#maceken/node/clients/client.js";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { listening } from "../lib/listening.ts";
import { until } from "../lib/until.ts";
import { Raw, startEdge } from "./http-harness.ts";

const unreachable = { code: "MK_CLIENT_UNREACHABLE" };
const never = () => new Promise<never>(() => {});
const minuteMs = 60_000;

async function serve(listener: Parameters<typeof createServer>[1]): Promise<string> {
  return `http://127.0.0.1:${await listening(createServer(listener))}`;
}

const callers: Record<string, (url: string, options: object) => Promise<unknown>> = {
  client: (url, options) => client<any>(`${url}/desk`, options).open(),
  "the client of pages": (url, options) => (pageClient(`${url}/desk`, options) as any).open(),
  browserClient: (url, options) => (browserClient(url, options) as any).desk.open(),
};

for (const [name, call] of Object.entries(callers)) {
  test(`${name}: the time that \`headers\` takes counts against the deadline`, async () => {
    const headers = () => delay(900, {});
    const failed = assert.rejects(call(await serve(() => {}), { deadlineMs: 1_000, headers }), unreachable);
    assert.equal(await Promise.race([failed, delay(1_750, "too late", { ref: false })]), undefined);
  });

  test(`${name}: nothing is sent if \`headers\` blocks beyond the deadline`, async () => {
    let requests = 0;
    const url = await serve((_, response) => response.end(String(++requests)));
    const headers = () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120);
      return {};
    };
    await assert.rejects(call(url, { deadlineMs: 100, headers }), unreachable);
    assert.equal(requests, 0);
  });
}

test("browserClient: a backoff ends at the deadline", async (t) => {
  t.mock.method(globalThis, "fetch", async () => new Response("", { status: 502 }));
  const timers = t.mock.method(globalThis, "setTimeout");
  await assert.rejects(callers["browserClient"]!("/api", { deadlineMs: 40 }), unreachable);
  assert.ok(timers.mock.calls.every(({ arguments: [, ms] }) => ms! <= 40));
});

test("later calls do not acknowledge a call that was given up, but their stamps name it", async () => {
  const edge = await startEdge(({ method }) => (method === "hang" ? never() : { ok: true, value: null }));
  await assert.rejects(client<any>(`${edge.url}/desk`, { deadlineMs: 300 }).hang(), unreachable);
  await until("the call", () => edge.submitted.length === 1);
  for (let count = 0; count < 3; count++) await client<any>(`${edge.url}/other`).open();
  await client<any>(`${edge.url}/desk`).open();
  const [givenUp, ...later] = edge.submitted.map(({ session }) => session!);
  assert.deepEqual(
    later.map(({ id, acknowledged }) => [id === givenUp!.id, acknowledged]),
    [0, 1, 2, 3].map((acknowledged) => [false, acknowledged]),
  );
  assert.ok(edge.submitted[4]!.stamp!.givenUp >= edge.submitted[0]!.stamp!.expiry);
});

test("however often calls are given up, a node keeps few answers and sessions, and the calls stay open for minutes", () => {
  const sessions = new ClientSessions();
  const kept = new Map<string, { last: number; acknowledged: number }>();
  const givenUp = new Map<string, { number: number; atMs: number }>();
  for (let nowMs = 0; nowMs < 300 * minuteMs; nowMs += 1_000) {
    const session = sessions.choose(nowMs);
    const { id, number, acknowledged } = session.head(session.begin());
    kept.set(id, { last: number, acknowledged });
    const earlier = givenUp.get(id);
    assert.ok(earlier === undefined || (acknowledged >= earlier.number && nowMs - earlier.atMs >= 10 * minuteMs));
    if (nowMs % 7_000 > 0) session.end(number);
    else {
      sessions.giveUp(session, number, nowMs);
      givenUp.set(id, { number, atMs: nowMs });
    }
  }
  assert.ok(kept.size < 100, `${kept.size} sessions`);
  assert.ok([...kept.values()].every(({ last, acknowledged }) => last - acknowledged === 1));
});

test("a pause ends early if it keeps thousands of answers", () => {
  const sessions = new ClientSessions();
  const session = sessions.choose(0);
  const first = session.begin();
  for (let count = 0; count < 6_000; count++) session.end(session.begin());
  sessions.giveUp(session, first, 1);
  assert.equal(sessions.choose(2), session);
  assert.equal(session.unacknowledged, 0);
});

for (const [path, header] of [
  ["the fast path", ""],
  ["Node's own server", "te: trailers\r\n"],
]) {
  const request = `POST /desk/open HTTP/1.1\r\nhost: a\r\n${header}maceken-session: s 1 0\r\naccept: application/json; maceken-at=p.1.0\r\ncontent-type: application/json\r\ncontent-length: 3\r\n\r\n[7]`;

  test(`on ${path}, a call runs although its client has left during \`authenticate\``, async () => {
    const authenticate = async () => {
      connection.socket.resetAndDestroy();
      await connection.closed;
      return delay(50, "ann");
    };
    const edge = await startEdge(undefined, { http: { authenticate } });
    const connection = new Raw(edge.port).send(request);
    await until("the call", () => edge.submitted.length === 1);
    assert.deepEqual(edge.submitted[0]!.args, [7]);
  });

  test(`on ${path}, a refusal that the client no longer hears is logged`, async () => {
    const notes: string[] = [];
    const refuse = async () => {
      connection.socket.destroy();
      await connection.closed;
      return delay(50, backpressureOutcome({}, "the list is being rebuilt"));
    };
    const edge = await startEdge(refuse, { onNote: ({ message }) => notes.push(message) });
    const connection = new Raw(edge.port).send(request);
    await until("the note", () => notes.length === 1);
    assert.match(notes[0]!, /after its client had stopped waiting.*: the list is being rebuilt$/);
  });
}
