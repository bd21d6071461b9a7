/**
 * Goal: what is read without Node's parser means the same to it, and a connection can go to Node's server at any time. Method: heads of many
 * kinds, most of them damaged at random, are given to both; raw connections do something unusual in the middle.
 */
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { createServer, Server, type IncomingMessage } from "node:http";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { readFastPathRequest } from "#maceken/node/server/fast-path-request.js";
import { Random } from "../lib/random.ts";
import { post, Raw, startEdge } from "./http-harness.ts";

const usual = (body: string): string =>
  `POST /shop/order HTTP/1.1\r\nHost: x:80\r\nUser-Agent: me (1.0)\r\nContent-Type: application/json\r\nAccept: */*\r\nIdempotency-Key: "a b"\r\nConnection: keep-alive\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;

const headers = [
  "host",
  "content-type",
  "content-length",
  "content-encoding",
  "accept",
  "idempotency-key",
  "traceparent",
] as const;

/** What Node's server makes of these bytes, if they are one request. */
async function readByNode(bytes: Buffer): Promise<object | undefined> {
  const server = createServer();
  const found: IncomingMessage[] = [];
  server.on("request", (request) => found.push(request)).on("clientError", () => found.push(undefined!));
  const socket = new Duplex({ read() {}, write: (_, __, done) => done() });
  server.emit("connection", socket);
  socket.push(bytes);
  await new Promise(setImmediate);
  const [request, ...more] = found;
  if (request === undefined || more.length > 0 || !request.complete) return undefined;
  const body = Buffer.concat(await request.toArray()).toString("latin1");
  return {
    method: request.method,
    url: request.url,
    body,
    ...Object.fromEntries(headers.map((name) => [name, request.headers[name]])),
  };
}

const damages = [
  ...[
    "\r\n",
    "\n",
    "\r",
    ":",
    " ",
    "\t",
    "\0",
    "é",
    "POST ",
    "GET ",
    "?a=/b",
    "%2f",
    "HTTP/1.0",
    "1",
    ",",
    " folded\r\n",
  ],
  ...["Host: y", "content-length: 3", "Transfer-Encoding: chunked", "X-Y: z", "Expect: 100-continue", "Upgrade: h2c"],
].map((text) => (/^[\w-]+: /.test(text) ? `${text}\r\n` : text));

test("a request that is read as plain is the same to Node's parser", async () => {
  const random = new Random(7);
  const counts = { plain: 0, other: 0 };
  for (let i = 0; i < 1_500; i++) {
    let text = usual(random.from(["[1]", "[]", '["ä"]', ""]));
    for (let damage = random.below(3); damage > 0; damage--) {
      const lines = [...text.matchAll(/\r\n/g)].map(({ index }) => index + 2);
      const at = random.chance(50) ? random.from(lines) : random.below(text.length);
      text = text.slice(0, at) + random.from(damages) + text.slice(at + random.from([0, 0, 1, 3]));
    }
    const bytes = Buffer.from(text);
    const read = readFastPathRequest(bytes, 16_384);
    counts[read === undefined ? "other" : "plain"]++;
    if (read === undefined) continue;
    const body = typeof read.body === "string" ? read.body : read.body.toString("latin1");
    const known = Object.fromEntries(headers.map((name) => [name, read.headers[name]]));
    assert.deepEqual({ method: "POST", url: read.url, body, ...known }, await readByNode(bytes), JSON.stringify(text));
  }
  assert.ok(counts.plain > 400 && counts.other > 400, JSON.stringify(counts));
});

const message = (body: string, more = ""): string =>
  `POST /s/m HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n${more}\r\n${body}`;

test("what comes behind a request under way, in pieces of any kind, is taken at once and answered after it", async () => {
  const waiting = new Map<unknown, () => void>();
  const edge = await startEdge(
    ({ args }) => new Promise((resolve) => waiting.set(args[0], () => resolve({ ok: true, value: args[0] }))),
  );
  const raw = new Raw(edge.port).send(message('["first"]'));
  while (!waiting.has("first")) await new Promise(setImmediate);
  raw.send(message('["second"]').slice(0, 50));
  await new Promise(setImmediate);
  raw.send(message('["second"]').slice(50) + message('["third"]', "Connection: close\r\n"));
  while (!waiting.has("third")) await new Promise(setImmediate);
  for (const name of ["third", "second", "first"]) waiting.get(name)!();
  await raw.closed;
  assert.deepEqual(raw.received.match(/"\w+"(?=HTTP|$)/g), ['"first"', '"second"', '"third"']);
});

test("tools for tracing see every request, as Node reports it or by wrapping the server's events", async () => {
  const seen: unknown[] = [];
  const note = (): void => void seen.push("reported");
  subscribe("http.server.request.start", note);
  const edge = await startEdge();
  await post(edge, "/s/m", "[1]");
  unsubscribe("http.server.request.start", note);
  const { prototype } = Server;
  const { emit } = prototype;
  prototype.emit = function (this: Server, ...event: Parameters<typeof emit>) {
    if (String(event[0]) === "request") seen.push("emitted");
    return emit.apply(this, event);
  } as typeof emit;
  try {
    await new Raw(edge.port).send(message("[2]")).until("[2]");
  } finally {
    delete (prototype as Partial<Server>).emit;
  }
  assert.deepEqual(seen, ["reported", "emitted"]);
});

test("answers of every kind follow each other on one connection", async () => {
  const long = "x".repeat(100_000);
  const edge = await startEdge(({ args }) => ({ ok: true, value: args[0] === "long" ? long : args[0] }));
  const raw = new Raw(edge.port);
  for (const [sent, answer] of [
    ['["a"]', '\r\n\r\n"a"'],
    ['["\\u00e4"]', "content-length: 4"],
    ['["long"]', long],
    ["[", "400 Bad Request"],
    ['["b"]', '\r\n\r\n"b"'],
  ] as const) {
    raw.received = "";
    raw.send(message(sent));
    await raw.until(answer);
  }
  raw.socket.destroy();
});
