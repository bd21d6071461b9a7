/**
 * Goal: listeners cannot stall a node or fill its memory. Method: a real node for slow questions; for the limits, an edge with small ones over a
 * made-up node, and clients that do not read.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { HttpEdge } from "#maceken/node/http/http-edge.js";
import type { HttpLimits } from "#maceken/node/http/http-limits.js";
import { FetchExchange } from "#maceken/node/server/fetch-exchange.js";
import { startHttpServer } from "../lib/http-server.ts";
import type { LiveRead } from "#maceken/turn/state/live-reads.js";
import { connect } from "node:net";
import { until } from "../lib/until.ts";
import { events, hears, listened, run, shows } from "./live-harness.ts";
import { shopOf, type Shop } from "./shop.ts";

test("slow questions get a tenth of the time, however many there are, and are noted and counted", async (t) => {
  const { node, url, notes, metric } = await run(shopOf());
  const api = browserClient<Shop>(url);
  const beginMs = performance.now();
  const slow = [30, 31, 32].map((ms) => listened(t, api.orders.slow.live(ms)));
  const count = listened(t, api.orders.count.live());
  let placed = 0;
  await until("each has run twice", async () => {
    await shows(count, placed);
    placed = await node.client("orders").place("tea");
    return (await metric("live_slow_runs_total")) >= 6;
  });
  const runs = await metric("live_slow_runs_total");
  assert.ok((runs - 2) * 30 < (performance.now() - beginMs) / 10, `${runs} runs`);
  for (const live of slow) await shows(live, placed);
  assert.match(notes.join("\n"), /the live question orders\.slow ran for \d+ ms/);
});

/** Each question is answered with as many bytes as its argument says, and the turn. */
async function smallEdge(t: TestContext, limits: Partial<HttpLimits>) {
  const reads = new Set<LiveRead>();
  const node = {
    turn: 1,
    lack: undefined as string | undefined,
    write(): void {
      node.turn++;
      for (const read of reads) read.notify();
      reads.clear();
    },
  };
  const edge = new HttpEdge({
    limits,
    submit: (_, answered) => answered({ ok: true, value: "written" }),
    notReady: () => node.lack,
    kindOf: () => "reads",
    live: {
      read({ args, mustRead }, answered) {
        reads.add(mustRead as LiveRead);
        answered({ ok: true, value: `turn ${node.turn}.`.padEnd(args[0] as number) });
      },
      turn: () => node.turn,
      executed: () => node.turn,
      watch() {},
    },
    loadLive: () => import("#maceken/node/live/live-requests.js"),
  });
  const server = await startHttpServer(edge, { host: "127.0.0.1", port: 0, limits: edge.limits, memory: edge.memory });
  t.after(() => (edge.endListeners(), server.close(0)));
  const { port } = server.address;
  return { node, edge, port, urlFor: (bytes: number) => `http://127.0.0.1:${port}/a/b?args=[${bytes}]` };
}

test("listeners and different questions are limited, and a listener that leaves makes room", async (t) => {
  const { edge, urlFor } = await smallEdge(t, { maxListeners: 3, maxLiveQuestions: 2 });
  const refused = async (bytes: number, why: string): Promise<void> => {
    const heard = await events(t, urlFor(bytes));
    assert.equal(heard.response.status, 503);
    await hears(heard, why);
  };
  await hears(await events(t, urlFor(1)), "turn 1");
  await t.test("at the limits", async (t) => {
    await hears(await events(t, urlFor(2)), "turn 1");
    await refused(3, "more than 2 different live questions");
    await hears(await events(t, urlFor(2)), "turn 1");
    await refused(1, "3 clients listen");
  });
  await until("they have left", () => edge.liveFigures!.listeners === 1);
  await hears(await events(t, urlFor(3)), "turn 1");
  assert.equal(edge.liveFigures!.turnedAway, 2);
});

test("a page's question beyond the node's limit has an outage, and its others go on", async (t) => {
  const { node, port } = await smallEdge(t, { maxLiveQuestions: 1 });
  const api: any = browserClient(`http://127.0.0.1:${port}`);
  const [first, second] = [listened(t, api.a.b.live(1)), listened(t, api.a.b.live(2))];
  await until("the outage", () => /more than 1 different live questions/.test(`${second.now().outage}`));
  node.write();
  await shows(first, "turn 2.");
  assert.deepEqual([second.now().outage?.code, second.now().isFresh], ["MK_HELD_BACK", false]);
});

const megabyte = 1_000_000;

for (const way of ["a port", "fetch"])
  test(`events that clients of ${way} do not read count as memory, and those clients make way for others`, async (t) => {
    const { node, edge, port, urlFor } = await smallEdge(t, { maxBodiesBytes: 8 * megabyte });
    const url = urlFor(megabyte / 2);
    const headers = { accept: "text/event-stream" };
    for (let i = 0; i < 6; i++)
      if (way === "fetch") edge.handle(new FetchExchange(new Request(url, { headers }), () => {}), {});
      else {
        const socket = connect(port, "127.0.0.1").on("error", () => {});
        socket.write(`GET ${url} HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\naccept: ${headers.accept}\r\n\r\n`);
        t.after(() => socket.destroy());
      }
    await until("all listen", () => edge.liveFigures?.listeners === 6);
    let most = 0;
    await until("some are ended", () => {
      node.write();
      most = Math.max(most, edge.liveFigures!.bytes);
      return edge.liveFigures!.listeners < 6;
    });
    assert.ok(most > megabyte && most < 2.6 * megabyte, `${most} bytes`);
    await hears(await events(t, url), `turn ${node.turn}.`);
    edge.endListeners();
    assert.equal(edge.liveFigures!.bytes, 0);
    assert.ok(edge.memory.take(8 * megabyte));
  });

test("an answer that does not fit is an error of its question", async (t) => {
  const { urlFor } = await smallEdge(t, { maxBodiesBytes: megabyte });
  await hears(await events(t, urlFor(megabyte)), 'event: refused\ndata: {"code":"MK_TOO_LARGE"');
});

test("a node that cannot answer ends the requests, so that pages know it", async (t) => {
  const { node, urlFor } = await smallEdge(t, {});
  const heard = await events(t, urlFor(1));
  await hears(heard, "turn 1");
  node.lack = "the disk is full";
  await until("the end", () => heard.isOver);
});
