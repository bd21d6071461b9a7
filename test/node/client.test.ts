/**
 * Goal: a client's call runs once whatever happens to connections and node, its session takes constant space, and it is no
 * burden when idle. Method: the real client against the real HTTP server over made-up submits, and against servers that
 * misbehave; a node's memory of sessions is imitated by a Map of numbers.
 */
import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { MaceKenError } from "#maceken/base/error.js";
import { Rejection } from "#maceken/base/rejection.js";
import { client } from "#maceken/node/clients/client.js";
import { listening } from "../lib/listening.ts";
import { startScript } from "../lib/processes.ts";
import { until } from "../lib/until.ts";
import { json, post, startEdge } from "./http-harness.ts";

const valueType = { "content-type": "application/vnd.maceken.value" };

interface Bank {
  open(id: string): void;
  echo(value: unknown): unknown;
  count(): number;
}

test("values of every kind go there and back; methods are promises; a client is no promise itself", async () => {
  const edge = await startEdge(({ args }) => ({ ok: true, value: args[0] }));
  const bank = client<Bank>(`${edge.url}/bank`);
  const value = {
    map: new Map([["a", new Date(1)]]),
    big: 2n ** 70n,
    zero: -0,
    bytes: Uint8Array.of(1),
    text: "\ud800",
    nothing: undefined,
  };
  assert.deepEqual(await bank.echo(value), value);
  assert.equal(await bank.open("x"), "x");
  assert.equal((bank as { then?: unknown }).then, undefined);
  assert.equal((bank as { toJSON?: unknown }).toJSON, undefined);
  assert.equal((bank as unknown as Record<symbol, unknown>)[Symbol.toPrimitive], undefined);
  assert.equal(await Promise.resolve(bank), bank);
  assert.equal(edge.submitted[0]!.service, "bank");
});

test("whether a failed call certainly did not run reaches clients, in JSON too, whatever the code says of other calls", async () => {
  const said = [
    ["MK_HANDLER_FAILED", true],
    ["MK_HANDLER_FAILED", false],
    ["MK_GUARDED", false],
    ["MK_PARKED", true],
  ] as const;
  const errors = said.map(([code, certainlyDidNotRun]) => new MaceKenError(code, "no", { certainlyDidNotRun }));
  const edge = await startEdge(({ args }) => ({ ok: false, error: errors[args[0] as number]! }));
  const bank = client<Bank>(`${edge.url}/bank`);
  const header = "maceken-certainly-did-not-run";
  for (const [i, [code, certainlyDidNotRun]] of said.entries()) {
    await assert.rejects(bank.echo(i) as Promise<unknown>, { code, certainlyDidNotRun });
    const { headers, body } = await post(edge, "/bank/echo", JSON.stringify([i]));
    assert.deepEqual([body.code, headers.get(header)], [code, String(certainlyDidNotRun)]);
  }
});

test("an answer that JSON cannot hold says that the request was carried out; a refused request with a key may be the second", async () => {
  const header = "maceken-certainly-did-not-run";
  const edge = await startEdge(() => ({ ok: true, value: Number.NaN }));
  assert.equal((await post(edge, "/bank/count", "[]")).headers.get(header), "false");
  const starting = await startEdge(undefined, { notReady: () => "the node is not ready" });
  assert.equal((await post(starting, "/bank/count", "[]")).headers.get(header), "true");
  const keyed = { ...json, "idempotency-key": "17" };
  assert.equal((await post(starting, "/bank/count", "[]", keyed)).headers.get(header), "false");
  assert.equal((await post(edge, "/bank/count", "[", keyed)).headers.get(header), "false");
});

test("rejections and errors come back as what they are, with details", async () => {
  const errors = [
    new Rejection("no", { code: "X", at: new Date(1) }),
    new MaceKenError("MK_ARGUMENTS_INVALID", "bad", { details: [{ path: ["a"] }] }),
    new MaceKenError("MK_PARKED", "dead"),
  ];
  const edge = await startEdge(() => ({ ok: false, error: errors.shift()! }));
  const bank = client<Bank>(`${edge.url}/bank`);
  await assert.rejects(
    bank.count(),
    (error) =>
      error instanceof Rejection && error.message === "no" && (error.details as { at: Date }).at.getTime() === 1,
  );
  await assert.rejects(
    bank.count(),
    (error) => error instanceof MaceKenError && error.code === "MK_ARGUMENTS_INVALID" && Array.isArray(error.details),
  );
  await assert.rejects(bank.count(), { code: "MK_PARKED" });
});

test("arguments that cannot be sent are refused before anything is", async () => {
  const edge = await startEdge();
  await assert.rejects(
    client<Bank>(`${edge.url}/bank`).echo(() => {}),
    { code: "MK_VALUE_NOT_SENDABLE" },
  );
  assert.equal(edge.submitted.length, 0);
});

test("arguments are taken when the call is made", async () => {
  const edge = await startEdge(({ args }) => ({ ok: true, value: args[0] }));
  const list = [1];
  const answer = client<Bank>(`${edge.url}/bank`).echo(list);
  list.push(2);
  assert.deepEqual(await answer, [1]);
});

test("addresses that are none are refused at once", () => {
  for (const url of ["", "bank", "http://", "http://x:1", "http://x:1/", "ftp://x/bank", "http://x:99999/bank"]) {
    assert.throws(() => client(url), { code: "MK_ADDRESS_INVALID" }, url);
  }
});

test("numbers rise, acknowledgements follow what is answered, also when calls overtake each other", async () => {
  let answer!: () => void;
  const slowly = new Promise<void>((resolve) => (answer = resolve));
  const edge = await startEdge(async ({ args }) => {
    if (args[0] === "slow") await slowly;
    return { ok: true, value: null };
  });
  const bank = client<Bank>(`${edge.url}/bank`);
  await bank.echo(1);
  const slow = bank.echo("slow");
  await until("both calls arrive", () => edge.submitted.length >= 2);
  await bank.echo(3);
  await bank.echo(4);
  assert.deepEqual(
    edge.submitted.map(({ session }) => [session!.number, session!.acknowledged]),
    [
      [1, 0],
      [2, 1],
      [3, 1],
      [4, 1],
    ],
  );
  answer();
  await slow;
  await bank.echo(5);
  assert.deepEqual(edge.submitted.at(-1)!.session, { id: edge.submitted[0]!.session!.id, number: 5, acknowledged: 4 });
  assert.equal(
    edge.submitted.every(({ via }) => via === "client"),
    true,
  );
});

test("2000 calls, a hundred at once: a node has to remember only those under way", async () => {
  const remembered = new Map<string, number>();
  let most = 0;
  const edge = await startEdge(({ session }) => {
    remembered.set(`${session!.id} ${session!.number}`, session!.number);
    for (const [key, number] of remembered) if (number <= session!.acknowledged) remembered.delete(key);
    most = Math.max(most, remembered.size);
    return { ok: true, value: session!.number };
  });
  const bank = client<Bank>(`${edge.url}/bank`, { maxConnections: 16 });
  const numbers = new Set<unknown>();
  for (let round = 0; round < 20; round++)
    for (const number of await Promise.all(Array.from({ length: 100 }, () => bank.count()))) numbers.add(number);
  assert.equal(numbers.size, 2000);
  assert.ok(most <= 120, `${most} remembered`);
});

test("clients that are made for a single call share a session: each acknowledges what the one before was told", async () => {
  const edge = await startEdge();
  for (let i = 0; i < 3; i++) await client<Bank>(`${edge.url}/bank`).count();
  await client<Bank>(`${edge.url}/shop`).count();
  const [first] = edge.submitted;
  assert.deepEqual(
    edge.submitted.map(({ session }) => session),
    [1, 2, 3, 4].map((number) => ({ id: first!.session!.id, number, acknowledged: number - 1 })),
  );
});

test("connections that break are tried again with the same number, until the node is back", async () => {
  let breaking = 3;
  const seen: string[] = [];
  const server = createServer((request, response) => {
    seen.push(String(request.headers["maceken-session"]));
    request.resume();
    if (breaking-- > 0) request.socket.destroy();
    else
      request.on("end", () =>
        response.writeHead(200, { "content-type": "application/vnd.maceken.value" }).end(Buffer.from([1, 128 + 7])),
      );
  });
  const url = await listen(server);
  assert.equal(await client<Bank>(`${url}/bank`, { retryDelayMs: 10 }).count(), 7);
  assert.equal(seen.length, 4);
  assert.equal(new Set(seen).size, 1);
});

test("503 is tried again, ours and a proxy's, and what else asks for it", async () => {
  const answers = [503, 502, 504, 408, 200];
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      const status = answers.shift()!;
      response
        .writeHead(status, { "content-type": status === 200 ? "application/vnd.maceken.value" : "text/html" })
        .end(status === 200 ? Buffer.from([1, 1]) : "<h1>sorry</h1>");
    });
  });
  assert.equal(await client<Bank>(`${await listen(server)}/bank`, { retryDelayMs: 5 }).count(), null);
  let ready = false;
  const edge = await startEdge(() => ({ ok: true, value: 1 }), {
    notReady: () => (ready ? undefined : "the node is not ready"),
  });
  setTimeout(() => (ready = true), 100);
  assert.equal(await client<Bank>(`${edge.url}/bank`, { retryDelayMs: 5 }).count(), 1);
  assert.equal(edge.submitted.length, 1);
});

test("a client with too many requests comes back when it is asked to, or gives up if that is too late", async () => {
  const arrived: number[] = [];
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      arrived.push(performance.now());
      if (arrived.length === 2) response.writeHead(200, valueType).end(Buffer.from([1, 1]));
      else response.writeHead(429, { "retry-after": arrived.length === 1 ? "1" : "3600" }).end("too many requests");
    });
  });
  const url = `${await listen(server)}/bank`;
  assert.equal(await client<Bank>(url, { retryDelayMs: 5 }).count(), null);
  assert.ok(arrived[1]! - arrived[0]! >= 990);
  await assert.rejects(client<Bank>(url, { deadlineMs: 60_000 }).count(), {
    message: /HTTP status 429: too many requests$/,
  });
  assert.equal(arrived.length, 3);
});

test("a node that is away is MK_CLIENT_UNREACHABLE after the deadline, with the reason", async () => {
  const closed = createServer();
  const url = await listen(closed);
  closed.close();
  const started = performance.now();
  await assert.rejects(client<Bank>(`${url}/bank`, { deadlineMs: 300 }).count(), (error) => {
    assert.ok(error instanceof MaceKenError);
    assert.equal(error.code, "MK_CLIENT_UNREACHABLE");
    assert.match(error.message, /ECONNREFUSED/);
    assert.equal(error.certainlyDidNotRun, false);
    return true;
  });
  const took = performance.now() - started;
  assert.ok(took > 200 && took < 3000, `${took} ms`);
});

test("a deadline in the middle of a try does not hide why the one before failed", async () => {
  let connections = 0;
  const server = createTcpServer((socket) => {
    socket.on("error", () => {}).resume();
    if (++connections === 1) socket.destroy();
  });
  const port = await listening(server);
  await assert.rejects(client<Bank>(`http://127.0.0.1:${port}/bank`, { deadlineMs: 500 }).count(), {
    message: /no answer within 500 ms; before that: .*(hang up|ECONNRESET)/,
  });
});

test("a call that waits at a running node has its own code: as the cause, or itself for a program that asks", async () => {
  const edge = await startEdge(() => new Promise(() => {}));
  const options = { deadlineMs: 2_000, maxConnections: 1, retryDelayMs: undefined, idempotencyKey: undefined };
  const failure = (call: Promise<unknown>): Promise<MaceKenError> => call.catch((error: unknown) => error) as never;
  const asking = client<Bank>(`${edge.url}/bank`, { ...options, reportWaiting: true });
  const [usual, own] = await Promise.all([
    failure(client<Bank>(`${edge.url}/bank`, options).count()),
    failure(asking.count()),
  ]);
  assert.deepEqual(
    [usual.code, (usual.cause as MaceKenError).code, own.code, own.certainlyDidNotRun],
    ["MK_CLIENT_UNREACHABLE", "MK_CLIENT_WAITING", "MK_CLIENT_WAITING", false],
  );
  assert.match(usual.remedy, /calls ls/);
  assert.equal(edge.submitted.length, 2, "asking whether the node is there runs nothing");
});

test("a node that accepts and says nothing is given up at the deadline", async () => {
  const silent = createTcpServer((socket) => socket.on("error", () => {}).resume());
  const port = await listening(silent);
  await assert.rejects(
    client<Bank>(`http://127.0.0.1:${port}/bank`, { deadlineMs: 200, reportWaiting: true }).count(),
    {
      code: "MK_CLIENT_UNREACHABLE",
    },
  );
});

test("what is not a node is told at once: nonsense, other servers, cut answers", async () => {
  const bodies: [string, Buffer | string][] = [
    ["text/html", "<h1>hello</h1>"],
    ["application/vnd.maceken.value", Buffer.from([1])],
    ["application/vnd.maceken.value", Buffer.from([1, 17, 255, 1])],
  ];
  for (const [type, body] of bodies) {
    const server = createServer(
      (request, response) =>
        void request.resume().on("end", () => response.writeHead(200, { "content-type": type }).end(body)),
    );
    await assert.rejects(client<Bank>(`${await listen(server)}/bank`).count(), { code: "MK_CLIENT_UNREACHABLE" });
  }
  const garbage = createTcpServer((socket) => socket.on("error", () => {}).end("\x00garbage\r\n\r\n"));
  const port = await listening(garbage);
  await assert.rejects(client<Bank>(`http://127.0.0.1:${port}/bank`, { deadlineMs: 100 }).count(), {
    code: "MK_CLIENT_UNREACHABLE",
  });
});

test("an idle client does not keep its process alive", async () => {
  const edge = await startEdge(() => ({ ok: true, value: "done" }));
  const module = fileURLToPath(import.meta.resolve("#maceken/node/clients/client.js"));
  const program = `import { client } from ${JSON.stringify(module)}; console.log(await client(${JSON.stringify(`${edge.url}/bank`)}).count());`;
  const late = delay(10_000, { code: "still there", stdout: "" }, { ref: false });
  const { code, stdout: output } = await Promise.race([startScript(program).ended, late]);
  assert.equal(code, 0);
  assert.equal(output, "done\n");
});

async function listen(server: Server): Promise<string> {
  return `http://127.0.0.1:${await listening(server)}`;
}
