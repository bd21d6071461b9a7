/**
 * A site and its traffic for take-overs under load: small calls, documents, calls of the largest size, large answers and idle connections,
 * all at once. No client repeats a request.
 */
import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { text } from "node:stream/consumers";
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { writeFiles } from "./consumer-project.ts";
import type { Installation } from "./installation.ts";
import type { Started } from "./started.ts";
import { patienceMs, until } from "./until.ts";

/** The routes of the program wait before they call the node, so that many calls fall into the pause of a take-over. */
const program = `import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "maceken";
import app from "./site.ts";
const [, , where, http, httpKeepAliveMs] = process.argv;
const storage = where.startsWith("postgres:") ? { log: where } : { data: where };
const server = createServer();
const node = await startNode({ app, name: "site", ...storage, http, server, httpKeepAliveMs, takeOver: true });
server.on("request", async (request, response) => {
  const [, key, method] = request.url.split("/");
  const args = JSON.parse(await text(request));
  await delay(Math.random() * 200);
  node.client(key)[method](...args).then(
    (answer) => response.end(JSON.stringify(answer)),
    (error) => response.writeHead(503).end(String(error)),
  );
});
console.log(JSON.stringify({ ready: true, http: node.address.http }));
`;

const site = (version: number, defaults: string): string => `import { app, Service } from "maceken";
export class Notes extends Service {
  static messages = { add: true, addLater: true };
  count = 0;
  add(document, answerLength) {
    return { number: ++this.count, length: document.length, text: "€".repeat(answerLength) };
  }
  async addLater(document, answerLength, delayMs) {
    await this.turn.sleep(delayMs);
    return this.add(document, answerLength);
  }
}
export default app({ version: ${version}, defaults: "${defaults}" }).keyed("notes/:key", Notes, { wasUnnamed: true }).http({ exactPaths: false });
`;

export function writeSite({ directory }: Installation, version: number, defaults: string): void {
  writeFiles(directory, { "site.ts": site(version, defaults), "server.ts": program });
}

/** Starts the site in the program's own server. `where` is a data directory, or the URL of a database. */
export function startServer(build: Installation, where: string, port = 0, keepAlive = "620 s"): Started {
  return build.start("--import", "maceken/register", "server.ts", where, `127.0.0.1:${port}`, keepAlive);
}

/** Each client repeats one call: the bytes of its document and of its answer, and how long its handler waits. */
export type Client = readonly [documentBytes: number, answerBytes: number, delayMs?: number];

const times = (count: number, client: Client): Client[] => Array(count).fill(client);
const maxDocumentBytes = 16 * 1024 * 1024 - 100;

export const smallCalls: readonly Client[] = times(24, [30, 30]);
export const documents: readonly Client[] = times(8, [300_000, 30]);
export const allTraffic: readonly Client[] = [
  ...smallCalls,
  ...documents,
  ...times(2, [maxDocumentBytes, 30]),
  ...times(2, [30, 12_000_000, 500]),
];

export class Traffic {
  readonly #port: number;
  readonly #failures: string[] = [];
  /** The numbers that each key has answered with. */
  readonly #numbers = new Map<string, number[]>();
  readonly #idle: Agent[];
  /** How many requests each client has made. */
  readonly #counts: number[];
  #clients: Promise<void>[] = [];
  #isOver = false;

  /** Resolves when the idle connections are open, and each client has had an answer. */
  static async start(port: number, clients: readonly Client[], idleConnections = 300): Promise<Traffic> {
    const traffic = new Traffic(port, clients, idleConnections);
    await traffic.useIdleConnections();
    traffic.#clients = clients.map((client, index) => traffic.#run(client, index));
    await traffic.progress();
    return traffic;
  }

  private constructor(port: number, clients: readonly Client[], idleConnections: number) {
    this.#port = port;
    this.#idle = Array.from({ length: idleConnections }, () => new Agent({ keepAlive: true }));
    this.#counts = clients.map(() => 0);
    after(() => {
      this.#isOver = true;
      for (const agent of this.#idle) agent.destroy();
    });
  }

  async #run(client: Client, index: number): Promise<void> {
    const agent = new Agent({ keepAlive: true });
    while (!this.#isOver) {
      await this.#call(agent, `key${index % 8}`, client);
      this.#counts[index]!++;
      await delay(20);
    }
    agent.destroy();
  }

  /** The texts have three bytes in each character, so that chunks end inside characters. */
  async #call(agent: Agent, key: string, [documentBytes, answerBytes, delayMs]: Client): Promise<void> {
    const [length, answerLength] = [Math.floor(documentBytes / 3), answerBytes / 3];
    const args = ["€".repeat(length), answerLength, ...(delayMs === undefined ? [] : [delayMs])];
    try {
      const answer = JSON.parse(await this.#post(agent, `/${key}/${delayMs ? "addLater" : "add"}`, args));
      assert.ok(answer.length === length && answer.text === "€".repeat(answerLength), "the answer is damaged");
      this.#numbers.set(key, [...(this.#numbers.get(key) ?? []), answer.number]);
    } catch (error) {
      this.#failures.push(`a call of ${documentBytes} bytes with an answer of ${answerBytes}: ${error}`);
    }
  }

  #post(agent: Agent, path: string, args: readonly unknown[]): Promise<string> {
    const headers = { "content-type": "application/json" };
    const options = { host: "127.0.0.1", port: this.#port, method: "POST", path, agent, headers, timeout: patienceMs };
    return new Promise((resolve, reject) => {
      const asked = request(options, (response) =>
        text(response).then((body) => (response.statusCode === 200 ? resolve(body) : reject(new Error(body))), reject),
      );
      asked.on("error", reject).on("timeout", () => asked.destroy(new Error("no answer")));
      asked.end(JSON.stringify(args));
    });
  }

  async useIdleConnections(): Promise<void> {
    await Promise.all(this.#idle.map((agent) => this.#call(agent, "idle", [0, 0])));
  }

  /** How many of the idle connections are still open. */
  get idleConnections(): number {
    return this.#idle.filter(({ freeSockets }) => Object.keys(freeSockets).length > 0).length;
  }

  /** Resolves when each client has had a further answer. */
  async progress(): Promise<void> {
    const before = [...this.#counts];
    await until("each client has an answer", () => this.#counts.every((count, index) => count > before[index]!));
  }

  /** Ends the clients, and asserts that each request has run once and got its answer. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#clients);
    assert.deepEqual([...new Set(this.#failures)], []);
    for (const numbers of this.#numbers.values())
      assert.ok(
        numbers.toSorted((a, b) => a - b).every((number, index) => number === index + 1),
        "each request has run once",
      );
  }
}
