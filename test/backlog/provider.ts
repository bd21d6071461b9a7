/**
 * A payment and mail provider on loopback, whose ledger judges the campaign. It imports nothing of the product. A charge that comes again
 * with the same idempotency key is ignored, as a real provider does. Mails have no such key.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

/** "hangs" books a charge and never answers. "down" books nothing. Neither affects mails. */
export type Health = "well" | "throttles" | "hangs" | "down";

const throttlePeriodMs = 250;

export class Provider {
  health: Health = "well";
  /** How many charges a period takes while the provider throttles. */
  maxPerPeriod = 25;
  /** When the charges of a month are due, in ms since 1970. */
  dueAt: (month: number) => number = () => 0;
  /** The idempotency key of each charge, by `TENANT/SUBSCRIPTION/MONTH`. */
  readonly charges = new Map<string, string>();
  /** `TENANT/SUBSCRIPTION` of each mail. */
  readonly mails = new Set<string>();
  readonly violations: string[] = [];
  readonly counts = { repeated: 0, throttled: 0, hung: 0, refused: 0 };
  readonly #keys = new Set<string>();
  readonly #server = createServer((request, response) => this.#answer(request, response));
  #period = { number: 0, taken: 0 };

  static async start(): Promise<Provider> {
    const provider = new Provider();
    // A connection that the server closes could lose a mail, which is not tried again.
    provider.#server.keepAliveTimeout = 0;
    await once(provider.#server.listen(0, "127.0.0.1"), "listening");
    return provider;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const [, kind, what] = /^\/(\w+)\/(.*)$/.exec(request.url!)!;
    request.resume();
    if (kind === "mail") {
      if (this.mails.has(what!)) this.violations.push(`${what} got the newsletter twice`);
      this.mails.add(what!);
      response.end();
    } else if (this.health === "down") {
      this.counts.refused++;
      response.destroy();
    } else if (this.health === "throttles" && !this.#hasRoom()) {
      this.counts.throttled++;
      response.writeHead(429, { "retry-after-ms": throttlePeriodMs }).end();
    } else {
      this.#book(what!, String(request.headers["key"]));
      if (this.health === "hangs") this.counts.hung++;
      else response.end();
    }
  }

  #hasRoom(): boolean {
    const number = Math.floor(Date.now() / throttlePeriodMs);
    if (number !== this.#period.number) this.#period = { number, taken: 0 };
    this.#period.taken++;
    return this.#period.taken <= this.maxPerPeriod;
  }

  #book(charge: string, key: string): void {
    const earlier = this.charges.get(charge);
    if (earlier === key) this.counts.repeated++;
    else if (earlier !== undefined) this.violations.push(`${charge} was charged twice`);
    else if (this.#keys.has(key)) this.violations.push(`${charge} has the idempotency key of another charge`);
    else {
      this.#keys.add(key);
      this.charges.set(charge, key);
      // The node's clock may differ from this one by a few milliseconds.
      const earlyMs = this.dueAt(Number(charge.split("/")[2])) - Date.now();
      if (earlyMs > 100) this.violations.push(`${charge} was charged ${earlyMs} ms early`);
    }
  }
}
