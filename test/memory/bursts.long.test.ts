/**
 * Goal: a burst of large answers cannot end a node, and unread answers take bounded memory. Method: real processes with a small
 * heap. All connections are open before the burst, because a node that accepts them one by one refuses most requests early.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { removeDirectory, repository, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import { NodeProcess, smallHeapMebibytes as heapMebibytes } from "./node-process.ts";

const program = fileURLToPath(new URL("./reports.ts", import.meta.url));
const clients = 40;
const answerBytes = 10_000_000;
/** So many answers fill twice the size of the heap. */
const maxUnread = 28;

interface Burst {
  readonly name: string;
  readonly method: "write" | "read" | "later";
  readonly key?: (client: number) => string;
  readonly stateMegabytes?: number;
  /** Otherwise no client reads its answer before all have their status. */
  readonly readsAtOnce?: true;
  readonly hasParts?: true;
}

const bursts: readonly Burst[] = [
  { name: "writes", method: "write" },
  { name: "reads", method: "read" },
  { name: "writes with idempotency keys", method: "write", key: String },
  { name: "suspended calls", method: "later" },
  { name: "repetitions of a suspended call", method: "later", key: () => "same" },
  { name: "writes in a nearly full heap", method: "write", stateMegabytes: 78, readsAtOnce: true },
  { name: "writes to two parts", method: "write", hasParts: true },
];

/** Returns the length of a successful answer, or the error. */
async function read(response: IncomingMessage): Promise<number | { code: string; message: string }> {
  const body = Buffer.concat(await response.toArray());
  return response.statusCode === 200 ? body.length : JSON.parse(body.toString());
}

for (const { name, method, key, stateMegabytes = 0, readsAtOnce, hasParts } of bursts)
  test(`a node outlives a burst of large answers: ${name}`, { timeout: 180_000 }, async (t) => {
    const root = temporaryDirectory("bursts");
    const [port] = (await freePorts(1)) as [number];
    const options = hasParts ? ["--parts", "2"] : [];
    const node = new NodeProcess({ program, name: "office", data: join(root, "data"), port, heapMebibytes, options });
    const agent = new Agent({ keepAlive: true });
    t.after(async () => {
      agent.destroy();
      if (hasParts) await node.kill("SIGTERM");
      await node.close();
      removeDirectory(root);
    });
    const ask = async (path: string, body?: string, headers: object = {}): Promise<IncomingMessage> => {
      const head = {
        method: body === undefined ? "GET" : "POST",
        headers: { "content-type": "application/json", ...headers },
      };
      const [response] = await once(request({ host: "127.0.0.1", port, agent, path, ...head }).end(body), "response");
      return response;
    };
    await node.ready();
    for (let i = 0; i < stateMegabytes; i++) assert.equal((await node.ask("reports/keep", [1_000_000])).status, 200);
    await Promise.all(Array.from({ length: clients }, () => ask("/reports/count", "[]").then(read)));

    node.child.kill("SIGSTOP");
    const asked = Array.from({ length: clients }, (_, client) => {
      const path = `/${hasParts ? `shelf${client}` : "reports"}/${method}`;
      if (method === "read") return ask(`${path}?args=[${answerBytes}]`);
      return ask(path, `[${answerBytes}]`, key && { "idempotency-key": key(client) });
    });
    await delay(100);
    node.child.kill("SIGCONT");
    if (!readsAtOnce) await Promise.allSettled(asked);
    const answers = await Promise.all(asked.map((response) => response.then(read))).catch((error) =>
      assert.fail(`${error}: ${node.stderr}`),
    );

    const lengths = answers.filter((answer) => typeof answer === "number");
    const errors = answers.filter((answer) => typeof answer !== "number");
    assert.deepEqual(new Set(lengths), new Set([answerBytes + 2]));
    if (!readsAtOnce && !hasParts) assert.ok(lengths.length <= maxUnread, `${lengths.length} answers were kept`);
    const carriedOut = errors.filter(({ message }) => message.includes("was carried out"));
    for (const error of errors) {
      const mustNotRepeat = key === undefined && carriedOut.includes(error);
      assert.match(
        error.code,
        mustNotRepeat ? /MK_HTTP_NOT_ACCEPTABLE/ : /MK_HELD_BACK|MK_KEYS_FULL/,
        `${error.message} ${node.stderr}`,
      );
    }
    await until("requests are accepted again", async () => (await node.ask("reports/count", [])).status === 200);
    if (method !== "read" && key === undefined && !hasParts)
      assert.equal(Number((await node.ask("reports/count", [])).body), lengths.length + carriedOut.length);
    assert.doesNotMatch(node.stderr, /out of memory/);
  });

test("a node outlives a burst of live queries with large answers", async (t) => {
  const root = temporaryDirectory("bursts");
  const [port] = (await freePorts(1)) as [number];
  const node = new NodeProcess({ program, name: "office", data: join(root, "data"), port, heapMebibytes });
  t.after(async () => {
    await node.close();
    removeDirectory(root);
  });
  await node.ready();
  for (let i = 0; i < 60; i++) assert.equal((await node.ask("reports/keep", [1_000_000])).status, 200);
  const hasEvent = async (client: number): Promise<boolean> => {
    const path = `/reports/read?args=[${3_000_000 + client}]`;
    const asked = request({ host: "127.0.0.1", port, path, headers: { accept: "text/event-stream" } });
    const [response] = await once(asked.end(), "response");
    for await (const chunk of response) if (chunk.includes("data: ")) return true;
    return false;
  };
  const heard = await Promise.all(Array.from({ length: clients }, (_, client) => hasEvent(client)));
  assert.ok(heard.every(Boolean), node.stderr);
  assert.doesNotMatch(node.stderr, /out of memory|MK_HELD_BACK/);
});

for (const [loop, count, length] of [
  ["reads", 400, 2_000_000],
  ["repetitions of a suspended call", 60, 2_000],
  ["unread responses", 60, 4_000_000],
] as const)
  test(`a node outlives a loop in its own process that asks for large answers: ${loop}`, async (t) => {
    const root = temporaryDirectory("bursts");
    t.after(() => removeDirectory(root));
    const engine = [`--max-old-space-size=${heapMebibytes}`, "--import", "maceken/register"];
    const args = [...engine, "test/memory/call-loop.ts", join(root, "data"), loop, `${count}`, `${length}`];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: repository });
    assert.match(stdout, new RegExp(`^${count * length}$`, "m"));
  });
