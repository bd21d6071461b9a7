/** What stands around the product in production: a proxy with TLS on a bad network, and a mail provider. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, request as forward, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";

/** The patterns are matched against a request's method and URL. */
export class FaultyProxy {
  /** These requests run, but their answers are lost. */
  loses: RegExp | undefined;
  /** These requests wait in `held`, also after the browser has given them up. */
  holds: RegExp | undefined;
  latencyMs = 0;
  /** How many answers were lost since `loses` was last set. */
  lost = 0;
  /** Each function delivers a request, and resolves when the server has answered it. */
  readonly held: (() => Promise<void>)[] = [];
  readonly #target: number;
  #requests = 0;
  readonly #server;

  constructor(folder: string, port: number, target: number) {
    const certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout site.key -out site.pem";
    execFileSync("openssl", certificate.split(" "), { cwd: folder, stdio: "ignore" });
    const [key, cert] = ["site.key", "site.pem"].map((name) => readFileSync(join(folder, name)));
    this.#target = target;
    this.#server = createTlsServer({ key, cert }, async (request, response) => {
      const body = await buffer(request).catch(() => undefined);
      if (body === undefined) return;
      await delay(this.latencyMs);
      if (!this.holds?.test(`${request.method} ${request.url}`)) return this.#pass(request, body, response);
      this.held.push(() => this.#pass(request, body, response));
      response.writeHead(504).end();
    }).listen(port, "127.0.0.1");
  }

  lose(pattern: RegExp | undefined): void {
    this.loses = pattern;
    this.lost = 0;
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #pass({ method, url, headers }: IncomingMessage, body: Buffer, response: ServerResponse): Promise<void> {
    // Each request has another address, so that the test does not meet the rate limits.
    const forwarded = { ...headers, "x-forwarded-for": `192.0.2.${this.#requests++ % 250}` };
    const onward = forward({
      host: "127.0.0.1",
      port: this.#target,
      method,
      path: url,
      headers: forwarded,
      agent: false,
    });
    const isLost = this.loses?.test(`${method} ${url}`);
    onward.on("error", () => {});
    const [answer] = (await once(onward.end(body), "response").catch(() => [])) as [IncomingMessage?];
    if (response.headersSent) return void answer?.resume();
    if (answer === undefined) return void response.writeHead(502).end("<h1>Bad Gateway</h1>");
    if (isLost) {
      this.lost++;
      return void response.destroy();
    }
    response.writeHead(answer.statusCode!, answer.headers).flushHeaders();
    answer.on("error", () => response.destroy()).pipe(response);
    response.on("close", () => answer.destroy());
  }
}

export type Mail = Readonly<Record<"from" | "to" | "subject" | "text", string>>;

/** A stand-in for `POST /emails` of Resend, after its pages on authentication, errors and idempotency keys. */
export class MailProvider {
  static readonly apiKey = "re_test_key";
  readonly sent: Mail[] = [];
  /** The statuses of all answers. */
  readonly statuses: number[] = [];
  /** What happens to the next requests. */
  readonly troubles: ("rate limit" | "failure" | "no answer")[] = [];
  readonly #bodies = new Map<string, string>();
  readonly #server = createServer(async (request, response) => {
    const trouble = this.troubles.shift();
    const [status, name] = this.#take(request, await text(request).catch(() => ""), trouble);
    this.statuses.push(status);
    if (trouble === "no answer") return;
    response.writeHead(status, { "content-type": "application/json", ...(status === 429 && { "retry-after": "1" }) });
    response.end(JSON.stringify(name ? { statusCode: status, name, message: name } : { id: crypto.randomUUID() }));
  });

  constructor(port: number) {
    this.#server.listen(port, "127.0.0.1");
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #take({ method, url, headers }: IncomingMessage, body: string, trouble?: string): [status: number, error?: string] {
    if (!headers["user-agent"]) return [403, "forbidden"];
    if (method !== "POST" || url !== "/emails") return [404, "not_found"];
    if (headers.authorization !== `Bearer ${MailProvider.apiKey}`) return [401, "missing_api_key"];
    if (trouble === "rate limit") return [429, "rate_limit_exceeded"];
    if (trouble === "failure") return [500, "internal_server_error"];
    const key = headers["idempotency-key"] as string | undefined;
    if (key !== undefined && !/^.{1,256}$/.test(key)) return [400, "invalid_idempotency_key"];
    const mail = (headers["content-type"] === "application/json" && body ? JSON.parse(body) : {}) as Mail;
    if (!mail.from || !mail.to || !mail.subject || !mail.text) return [422, "missing_required_field"];
    const earlier = key && this.#bodies.get(key);
    if (earlier) return earlier === body ? [200] : [409, "invalid_idempotent_request"];
    if (key) this.#bodies.set(key, body);
    this.sent.push(mail);
    return [200];
  }
}
