/**
 * Goal: a node in the program's own web server is taken over without a failed request, and a take-over that fails leaves the old program serving.
 * Method: old and new programs in this process, with real sockets and clients that never retry. hand-over-deaths.long.test.ts kills real processes.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import {
  Agent,
  type ClientRequest,
  createServer,
  type IncomingMessage,
  request,
  type RequestOptions,
  type Server,
} from "node:http";
import * as https from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import {
  app,
  type DurableEvent,
  type MaceNode,
  type Messages,
  type NodeOptions,
  partOf,
  type ServerOptions,
  sharedNode,
  startNode,
} from "#maceken/index.js";
import { quietPeriod } from "#maceken/node/handover/program-work.js";
import { nodeInternals } from "#maceken/node/node.js";
import { openIdentity } from "#maceken/transport/identity-node.js";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Counter } from "../lib/services.ts";
import { until } from "../lib/until.ts";
import { UpgradedCounter, upgrade } from "./upgraded-counter.ts";

const root = scratchDirectory("server");

// old-process.long.test.ts has the real period.
const usualQuietMs = quietPeriod.ms;
before(() => (quietPeriod.ms = 30));
after(() => (quietPeriod.ms = usualQuietMs));

class ReadCounter extends Counter {
  static override readonly messages: Messages<ReadCounter> = { ...Counter.messages, read: { readOnly: true } };
  read(): number {
    return this.count;
  }
}

class GatedCounter extends Counter {
  static override readonly messages: Messages<GatedCounter> = { ...Counter.messages, addAtGate: true, openGate: true };
  gate: DurableEvent<number> | undefined;
  addAtGate(): DurableEvent<number> {
    this.add();
    this.gate = this.turn.event();
    return this.gate;
  }
  openGate(): void {
    this.gate!.resolve(this.count);
  }
}

const longAnswerBytes = 16 * 1024 * 1024;

interface Program {
  readonly node: MaceNode<{ counter: Counter }>;
  readonly server: Server;
  readonly port: number;
  readonly taken: Promise<void>;
  readonly notes: readonly string[];
}
type Options = Partial<NodeOptions<any>> &
  ServerOptions & {
    readonly server?: Server | undefined;
    readonly hasRoutes?: boolean;
  };

/** Returns the function that starts a version of the program on one data directory. Its login and its own routes call the node. */
function programs(t: TestContext, Class: new () => Counter = ReadCounter) {
  const data = mkdtempSync(join(root, "data-"));
  return async (version: number, options: Options = {}): Promise<Program> => {
    const { server = createServer(), hasRoutes = true, ...others } = { ...options };
    let onTakenOver!: () => void;
    const taken = new Promise<void>((resolve) => (onTakenOver = resolve));
    const authenticate = async (): Promise<string> => typeof (await node.client("counter").add(0));
    const notes: string[] = [];
    const onNote = ({ message }: { message: string }): unknown => notes.push(message);
    const usual = { name: "shop", data, http: "127.0.0.1:0", takeOver: true, server, onTakenOver, onNote };
    const shop = app({ version })
      .service("counter", () => new Class())
      .http({ authenticate });
    const node: Program["node"] = (await startNode<any>({
      app: shop,
      ...usual,
      ...others,
      ...("server" in options && { server: options.server }),
    } as never)) as never;
    t.after(() => node.stop());
    if (hasRoutes)
      server.on("request", (asked, response) =>
        node.middleware(asked, response, async () => {
          if (asked.url === "/version") return response.end(String(version));
          if (asked.url === "/long") return response.end(Buffer.alloc(longAnswerBytes));
          if (asked.url === "/events") return response.write("data: 1\n\n");
          if (asked.url === "/typed-events")
            return response.writeHead(200, { "Content-Type": "text/event-stream" }).write(":");
          await text(asked);
          return response.end(String(await node.client("counter").add()));
        }),
      );
    return { node, server, taken, notes, port: node.address.http?.port ?? 0 };
  };
}

function open(port: number, path: string, options: RequestOptions = {}): ClientRequest {
  const send = options.agent instanceof https.Agent ? https.request : request;
  const headers = { "content-type": "application/json" };
  return send({ host: "127.0.0.1", port, path, method: "POST", agent: false, headers, ...options });
}

async function responseTo(asked: ClientRequest): Promise<IncomingMessage> {
  const [response] = (await once(asked, "response")) as [IncomingMessage];
  if (response.statusCode !== 200) assert.fail(await text(response));
  return response;
}

const answerTo = async (asked: ClientRequest): Promise<number> => Number(await text(await responseTo(asked)));
const ask = (port: number, path: string, options?: RequestOptions): Promise<number> =>
  answerTo(open(port, path, options).end("[]"));
const asEventSource = { method: "GET", headers: { accept: "text/event-stream" } };

/** Calls the node and the program's route, with and without keep-alive. The returned function ends that, and checks that each call ran once. */
function load(t: TestContext, port: number, makeAgent = (keepAlive: boolean): Agent => new Agent({ keepAlive })) {
  let isOver = false;
  t.after(() => (isOver = true));
  const answers: number[] = [];
  const clients = Array.from({ length: 4 }, async (_, i) => {
    const agent = makeAgent(i < 2);
    for (; !isOver; await delay(2)) answers.push(await ask(port, i % 2 === 0 ? "/own" : "/counter/add", { agent }));
    agent.destroy();
  });
  return async (...others: number[]): Promise<void> => {
    const { length } = answers;
    await Promise.race([...clients, until("more answers", () => isOver || answers.length > length + 8)]);
    isOver = true;
    await Promise.all(clients);
    const all = [...answers, ...others].sort((a, b) => a - b);
    assert.deepEqual(
      all,
      Array.from(all, (_, i) => i + 1),
    );
  };
}

async function listening(t: TestContext, server: Server, port = 0): Promise<number> {
  t.after(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

/** Ends a program that has the node but does not serve yet, without a word to the old one. */
async function crash({ node, server }: Program): Promise<void> {
  server.close();
  await nodeInternals(node).stop(true);
}

const rawPost = (path: string, body = "[]"): string =>
  `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`;

const countAnswers = (received: string): number => received.split("HTTP/1.1 200").length - 1;

describe("A take-over in the program's server", { skip: process.platform === "win32" }, () => {
  it("fails no request in three take-overs, nor an upload, a download or a suspended call that outlasts them", async (t) => {
    const start = programs(t);
    const first = await start(1);
    const uploads = [open(first.port, "/own"), open(first.port, "/counter/add")];
    for (const upload of uploads) {
      upload.write("[");
      await once(first.server, "request");
    }
    const download = await responseTo(open(first.port, "/long", { agent: new Agent({ keepAlive: true }) }).end());
    const suspended = answerTo(open(first.port, "/counter/addLater").end("[1000]"));
    const finish = load(t, first.port);
    const replaced = [first, await start(2), await start(3)];
    await start(2, { takeBackFrom: 3 });
    const fromOld = await first.node.client("counter").add();
    const uploaded = await Promise.all(uploads.map((upload) => answerTo(upload.end("]"))));
    assert.equal((await text(download)).length, longAnswerBytes);
    await Promise.all(replaced.map(({ taken }) => taken));
    await finish(fromOld, await suspended, ...uploaded);
    assert.equal(await ask(first.port, "/version"), 2);
    await assert.rejects(first.node.client("counter").add(), { status: 503 });
  });

  it("keeps an idle connection through two take-overs", async (t) => {
    const start = programs(t);
    const agent = new Agent({ keepAlive: true });
    const first = await start(1, { server: createServer({ keepAliveTimeout: 60_000 }) });
    await ask(first.port, "/version", { agent });
    const second = await start(2);
    await first.taken;
    await start(3);
    await second.taken;
    const asked = open(first.port, "/version", { agent }).end();
    assert.deepEqual([await answerTo(asked), asked.reusedSocket], [3, true]);
  });

  it("lets requests wait for a handler that comes late, also beyond the keep-alive timeout", async (t) => {
    const start = programs(t);
    const old = await start(1);
    const agent = new Agent({ keepAlive: true });
    const [[socket]] = await Promise.all([once(old.server, "connection"), ask(old.port, "/version", { agent })]);
    const { server } = await start(2, { hasRoutes: false });
    assert.equal(socket.timeout, 0);
    let connections = 0;
    server.on("connection", () => connections++);
    const answers = Promise.all([ask(old.port, "/version", { agent }), ask(old.port, "/version")]);
    await delay(50);
    server.on("request", (_, response) => response.end("2"));
    assert.deepEqual([await answers, connections], [[2, 2], 2]);
  });

  it("fails no request over TLS, and closes live queries, event streams, WebSockets and idle TLS connections", async (t) => {
    const start = programs(t);
    const { keyPem: key, certificatePem: cert } = await openIdentity(mkdtempSync(join(root, "key-")), undefined);
    const makeAgent = (keepAlive = true): Agent => new https.Agent({ keepAlive, rejectUnauthorized: false });
    const server = https.createServer({ key, cert, keepAliveTimeout: 600_000 });
    const old = await start(1, { server });
    old.server.on("upgrade", (_, socket) =>
      socket.write("HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n"),
    );
    const upgrading = { agent: makeAgent(), method: "GET", headers: { connection: "upgrade", upgrade: "echo" } };
    const [, socket] = await once(open(old.port, "/", upgrading).end(), "upgrade");
    const stream = (path: string) => responseTo(open(old.port, path, { ...asEventSource, agent: makeAgent() }).end());
    const ends = [
      once(socket.resume(), "close"),
      text(await stream("/counter/read")),
      assert.rejects(text(await stream("/events"))),
      assert.rejects(
        text(await responseTo(open(old.port, "/typed-events", { method: "GET", agent: makeAgent() }).end())),
      ),
    ];
    await ask(old.port, "/version", { agent: makeAgent() });
    const finish = load(t, old.port, makeAgent);
    await start(2, { server: https.createServer({ key, cert }) });
    await finish();
    await Promise.all([...ends, old.taken]);
    assert.match(old.notes.join(), /cut off 3 WebSockets or event streams/);
    assert.equal(await ask(old.port, "/version", { agent: makeAgent() }), 2);
  });

  it("leaves the old program serving if the new code is refused, or its port is taken", async (t) => {
    const start = programs(t, UpgradedCounter);
    const old = await start(2);
    const finish = load(t, old.port);
    const server = createServer();
    const taken = `127.0.0.1:${await listening(t, createServer())}`;
    await assert.rejects(start(3, { server, http: taken }), { code: "MK_ADDRESS_IN_USE" });
    assert.deepEqual(nodeInternals(old.node).takenOver, [], "no request has had to wait");
    await assert.rejects(start(1, { server }), { code: "MK_VERSION_LOWER" });
    t.after(() => (upgrade.does = () => {}));
    for (const failing of [1, 2]) {
      upgrade.runs = 0;
      upgrade.does = (run) => assert.notEqual(run, failing);
      await assert.rejects(start(3, { server, http: `127.0.0.1:${await freePorts(1)}` }), {
        code: "MK_UPGRADE_FAILED",
      });
      assert.deepEqual([server.listening, await ask(old.port, "/version")], [false, 2]);
    }
    await start(3, { server });
    await finish();
  });

  it("starts the node again in the old program if the new one ends before it serves", async (t) => {
    const start = programs(t);
    const old = await start(1);
    const counter = old.node.client("counter");
    const agent = new Agent({ keepAlive: true });
    for (const version of [1, 2]) {
      const count = await ask(old.port, "/own", { agent });
      const next = await start(version, { hasRoutes: false });
      const waiting = Promise.all([counter.add(), ask(old.port, "/counter/add", { agent })]);
      await crash(next);
      assert.deepEqual((await waiting).sort(), [count + 1, count + 2]);
    }
    await start(2);
    await old.taken;
    assert.equal(await ask(old.port, "/own", { agent }), 7);
  });

  for (const [from, to] of [
    [1, 2],
    [2, 1],
  ] as const)
    it(`does not go back from version ${to} to ${from} by itself, since \`upgraded\` would run twice`, async (t) => {
      const start = programs(t, UpgradedCounter);
      const failures: unknown[] = [];
      await start(from, { onFatal: (error) => failures.push((error as { code: string }).code) });
      await crash(await start(to, { hasRoutes: false, takeBackFrom: from }));
      await until("the failure", () => failures.length > 0);
      assert.deepEqual(failures, ["MK_TAKE_OVER_FAILED"]);
    });

  for (const kind of ["the program's server", "the node's port"]) {
    const where = kind === "the node's port" ? { server: undefined } : {};

    it(`lets \`onMoved\` call, stop and fail, and a stop waits for it, with ${kind}`, async (t) => {
      const start = programs(t);
      const onMoved = async (): Promise<void> => {
        await until("the stop", () => nodeInternals(old.node).isStopWaiting);
        await old.node.client("counter").add();
        await old.node.stop();
        throw new Error(`count ${await old.node.client("counter").add()}`);
      };
      const old: Program = await start(1, { ...where, onMoved });
      await start(2, where);
      await old.node.stop();
      assert.match(old.notes.join(), /`onMoved` has failed: count 2/);
      assert.doesNotMatch(old.notes.join(), /cut off/);
    });

    it(`answers each pipelined request that runs, with ${kind}`, async (t) => {
      const start = programs(t, GatedCounter);
      const old = await start(1, where);
      const socket = connect(old.port, "127.0.0.1");
      socket.write(rawPost("/counter/addAtGate") + rawPost("/counter/add"));
      await until("both requests", async () => (await old.node.client("counter").add(0)) === 2);
      const next = await start(2, where);
      await until("the move", () => !old.server.listening);
      await new Promise((written) => socket.write(rawPost("/counter/add").repeat(3), written));
      await (next.node as MaceNode<{ counter: GatedCounter }>).client("counter").openGate();
      const answers = countAnswers(await text(socket));
      await old.taken;
      assert.deepEqual([answers, await next.node.client("counter").add(0)], [3, 3]);
    });

    it(`counts what is open after \`takeOverGraceMs\`, with ${kind}`, async (t) => {
      const start = programs(t, GatedCounter);
      const old = await start(1, { ...where, takeOverGraceMs: "100 ms", onMoved: () => new Promise(() => {}) });
      const failed = assert.rejects(ask(old.port, "/counter/addAtGate"));
      await until("the request", async () => (await old.node.client("counter").add(0)) === 1);
      await start(2, where);
      await Promise.all([failed, old.taken]);
      assert.match(
        old.notes.join(),
        /cut off 1 call that may have run.*cut off 1 open request, 1 unfinished `onMoved`/,
      );
    });
  }

  it("passes on the calls that come after the last connection has closed", async (t) => {
    const start = programs(t);
    for (const [round, options] of [{}, { onMoved() {} }].entries()) {
      const old = await start(1, options);
      const counter = old.node.client("counter");
      const last = once(old.server, "close").then(async () => [await counter.add(), await counter.add()]);
      const next = await start(1);
      assert.deepEqual(await last, [2 * round + 1, 2 * round + 2]);
      await old.taken;
      await next.node.stop();
    }
  });

  it("replaces the server's own `keepAliveTimeout`", async (t) => {
    const server = createServer({ keepAliveTimeout: 72_000 });
    await programs(t)(1, { server, httpKeepAliveMs: 600_000 });
    assert.equal(server.keepAliveTimeout, 600_000);
  });

  it("goes back if the new program ends before `serverReady`, or with only a listener for WebSockets", async (t) => {
    const start = programs(t);
    const old = await start(1, { onMoved: () => assert.fail() });
    const server = createServer().on("upgrade", () => {});
    for (const options of [{ serverReady: new Promise(() => {}) }, { server, hasRoutes: false }]) {
      const next = await start(2, options);
      await next.node.client("counter").add();
      await crash(next);
      assert.equal(await ask(old.port, "/version"), 1);
    }
    assert.doesNotMatch(old.notes.join(), /onMoved/);
  });

  it("applies `httpKeepAliveMs`, also to a connection that has moved", async (t) => {
    const start = programs(t);
    const agent = new Agent({ keepAlive: true });
    const old = await start(1, { httpKeepAliveMs: 600_000 });
    assert.equal(old.server.keepAliveTimeout, 600_000);
    await ask(old.port, "/version", { agent });
    const server = createServer({ headersTimeout: 100, connectionsCheckingInterval: 50 });
    await start(2, { server, httpKeepAliveMs: 600_000 });
    await old.taken;
    assert.match(await text(connect(old.port, "127.0.0.1")), /^HTTP\/1.1 408/);
    const asked = open(old.port, "/version", { agent }).end();
    assert.deepEqual([await answerTo(asked), asked.reusedSocket], [2, true]);
  });

  it("fails no request to a key of another part, while each part is taken over", async (t) => {
    const start = programs(t);
    const startPart = (index: number): Promise<Program> =>
      start(1, {
        app: app({ version: 1 })
          .keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true })
          .http({ exactPaths: false }),
        part: `${index}/2`,
      });
    const old = [await startPart(0), await startPart(1)];
    const { port } = old[1 - partOf("counter", 2)]!;
    const finish = load(t, port);
    for (const [index, { taken }] of old.entries()) await Promise.all([startPart(index), taken]);
    await finish();
  });

  it("frees the port for a program that listens by itself, and is refused by such a program", async (t) => {
    const start = programs(t);
    const { port, taken } = await start(1);
    const plain = await start(2, { server: undefined, http: undefined });
    await listening(t, plain.server, port);
    await taken;
    await assert.rejects(start(3, { http: `127.0.0.1:${port}` }), { code: "MK_ADDRESS_IN_USE" });
    assert.equal(await ask(port, "/own"), 1);
  });

  it("inherits the node's own port with all its addresses, and moves to another port", async (t) => {
    const start = programs(t);
    const first = await start(1, { server: undefined, http: "localhost:0" });
    const second = await start(2, { http: "localhost:0" });
    await first.taken;
    assert.equal(await ask(first.port, "/version"), 2);
    const third = await start(3, { http: `127.0.0.1:${await freePorts(1)}` });
    await second.taken;
    assert.equal(await ask(third.port, "/version"), 3);
    await assert.rejects(ask(first.port, "/version"), { code: "ECONNREFUSED" });
  });
});

describe("The option `server`", () => {
  it("is refused if it cannot be used", async (t) => {
    const start = programs(t);
    const bound = createServer();
    await listening(t, bound);
    const wrong: unknown[] = [
      () => {},
      { fetch() {} },
      { server: createServer() },
      Promise.resolve(createServer()),
      bound,
    ];
    for (const server of [...wrong, "eu-1", { port: 80, tls: {} }] as Server[])
      await assert.rejects(start(1, { server }), { code: "MK_USAGE", message: /`server`/ });
  });

  it("lets WebSockets in at once, while requests wait for their handler", async (t) => {
    const server = createServer().on("upgrade", (_, socket) => socket.end("upgraded"));
    const { port } = await programs(t)(1, { server, hasRoutes: false, takeOver: false });
    const answer = ask(port, "/");
    const [socket] = (await once(server, "connection")) as [Socket];
    await until("the request", () => socket.bytesRead > 0);
    const upgrading = "GET / HTTP/1.1\r\nhost: here\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n";
    assert.equal(await text(connect(port, "127.0.0.1").end(upgrading)), "upgraded");
    server.on("request", async (asked, response) => response.end(String((await text(asked)).length)));
    assert.equal(await answer, 2);
  });

  it("lets requests wait for `serverReady`", async (t) => {
    const server = createServer();
    const { node, port } = await programs(t)(1, { server, serverReady: once(server, "ready"), takeOver: false });
    const answer = ask(port, "/own");
    await until("the connection", () => nodeInternals(node).server!.hasWaitingConnections);
    await node.client("counter").add();
    server.emit("ready");
    assert.equal(await answer, 2);
  });

  it("is refused if there is no `http`", async (t) => {
    await assert.rejects(programs(t)(1, { http: undefined, takeOver: false }), /`server` needs `http`/);
  });

  it("makes a stop finish the open requests and close the server, which can then be used again", async (t) => {
    const start = programs(t);
    const { node, server, port } = await start(1, { takeOver: false });
    const upload = open(port, "/own");
    upload.write("[");
    await once(server, "request");
    const stopped = Promise.all([node.stop(), once(server, "close")]);
    await until("the port is closed", () => !server.listening);
    assert.equal(await answerTo(upload.end()), 1);
    await stopped;
    const next = await start(1, { takeOver: false, server: server.removeAllListeners("request") });
    assert.equal(await ask(next.port, "/own"), 2);
  });

  it("serves all parts of a node, and stays open while edited code starts", async (t) => {
    const server = createServer();
    const usual = {
      name: "parted",
      data: join(root, "parted"),
      parts: 2,
      http: "127.0.0.1:0",
      server,
      followEdits: true,
    };
    const edit = () =>
      sharedNode({
        ...usual,
        app: app({ version: 1 })
          .keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true })
          .http({ exactPaths: false }),
      });
    const node = edit();
    t.after(node.stop);
    server.on("request", node.middleware);
    const { port } = (await node.started()).address.http!;
    const addToAll = () => Promise.all(["a", "b", "c", "d"].map((key) => ask(port, `/${key}/add`)));
    assert.deepEqual(await addToAll(), [1, 1, 1, 1]);
    edit();
    assert.deepEqual(await addToAll(), [2, 2, 2, 2]);
  });
});
