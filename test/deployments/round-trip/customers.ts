/** The load on the product, and the record of all that it has promised. No HTTP request is repeated, so each failure counts. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import type { Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../../lib/random.ts";
import { seed } from "../../lib/seed.ts";
import { until } from "../../lib/until.ts";
import { moveMs } from "./product.ts";
import { onText, textFrame } from "./web-socket.ts";

const waitingPayments = 100;

export class Customers {
  /** Each entry must end up exactly once at the provider or in an account. */
  readonly promised: string[] = [];
  readonly failures: string[] = [];
  readonly accounts: number[] = [];
  /** No version bills any account of this month later than this. */
  lastBillAt = 0;
  readonly #url: string;
  readonly #random = new Random(seed);
  readonly #unapproved: (readonly [account: number, payment: number])[] = [];
  #loops: Promise<void>[] = [];
  #lastId = 0;
  #isStopping = false;

  constructor(url: string) {
    this.#url = `${url}/api`;
  }

  async start(): Promise<void> {
    await this.#signUp();
    this.#loops = [
      this.#repeat(50, () => this.#signUp()),
      this.#repeat(20, () => this.#pay()),
      this.#repeat(20, () => this.#sendWebhook()),
      ...[0, 1, 2, 3].flatMap(() => [this.#repeat(0, () => this.#upload()), this.#repeat(100, () => this.#chat())]),
    ];
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
  }

  async approveAll(): Promise<void> {
    while (this.#unapproved.length > 0) await this.#approve();
  }

  async post(path: string, ...args: unknown[]): Promise<string> {
    const headers = { "content-type": "application/json" };
    const answer = await fetch(`${this.#url}/${path}`, { method: "POST", headers, body: JSON.stringify(args) });
    const text = await answer.text();
    assert.ok(answer.ok, `${path}: ${answer.status} ${text}`);
    return text;
  }

  async #repeat(pauseMs: number, action: () => Promise<void>): Promise<void> {
    while (!this.#isStopping) {
      await action().catch((error) => this.failures.push(`${error} ${error.cause ?? ""}`));
      await delay(pauseMs);
    }
  }

  /** Nobody uses the other accounts, which learn of a deployment only when their bill is due. */
  #activeAccount(): number {
    return this.#random.from(this.accounts.slice(-400).filter((account) => account % 4 < 2));
  }

  /** The bills are spread over the whole run, so that each deployment falls between the old and the new time of some. */
  async #signUp(): Promise<void> {
    const account = this.accounts.length;
    const billAt = await this.post(`accounts/${account}/open`, moveMs + 2_000 + this.#random.below(5_000));
    this.lastBillAt = Math.max(this.lastBillAt, Number(billAt) + moveMs);
    this.accounts.push(account);
    this.promised.push(`bill ${account}`, `credit ${account}`);
  }

  async #pay(): Promise<void> {
    const account = this.#activeAccount();
    const payment = ++this.#lastId;
    await this.post(`accounts/${account}/order`, payment);
    this.promised.push(`reserve ${payment}`);
    this.#unapproved.push([account, payment]);
    if (this.#unapproved.length > waitingPayments) await this.#approve();
  }

  async #approve(): Promise<void> {
    const [account, payment] = this.#unapproved.splice(this.#random.below(this.#unapproved.length), 1)[0]!;
    await this.post(`accounts/${account}/approve`, payment);
    this.promised.push(`charge ${payment}`);
  }

  async #sendWebhook(): Promise<void> {
    const id = ++this.#lastId;
    await this.post(`webhook/${this.#activeAccount()}/${id}`);
    this.promised.push(`webhook ${id}`);
  }

  /** Takes up to ten seconds. */
  async #upload(): Promise<void> {
    const chunks = Array.from({ length: 1 + this.#random.below(100) }, () => randomBytes(16_384));
    async function* slowly(): AsyncIterable<Buffer> {
      for (const chunk of chunks) yield await delay(100, chunk);
    }
    const init = { method: "POST", body: slowly(), duplex: "half" } as unknown as RequestInit;
    const answer = await fetch(`${this.#url}/upload/${this.#activeAccount()}`, init);
    assert.equal(answer.status, 200, await answer.text());
    this.promised.push(`upload ${createHash("sha256").update(Buffer.concat(chunks)).digest("hex")}`);
  }

  /** A message that got no acknowledgement is sent again on the next connection. */
  async #chat(): Promise<void> {
    const account = this.#activeAccount();
    let socket: Duplex | undefined;
    let acknowledged = "";
    while (!this.#isStopping) {
      const text = `chat ${++this.#lastId}`;
      while (acknowledged !== text) {
        if (socket?.destroyed !== false) {
          socket = await this.#connect(account);
          onText(socket, (answer) => {
            acknowledged = answer;
          });
        }
        socket.write(textFrame(text, "client"));
        await until(`the answer to ${text}`, () => acknowledged === text || socket!.destroyed);
      }
      this.promised.push(text);
      await delay(50);
    }
    socket?.destroy();
  }

  async #connect(account: number): Promise<Duplex> {
    const id = ++this.#lastId;
    const key = randomBytes(16).toString("base64");
    const headers = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": key,
    };
    const asked = request(`${this.#url}/chat/${account}/${id}`, { headers }).end();
    asked.on("response", ({ statusCode }) => asked.destroy(new Error(`a WebSocket got ${statusCode}`)));
    const [, socket] = await once(asked, "upgrade");
    this.promised.push(`draft ${id}`, `leave ${id}`);
    return socket;
  }
}
