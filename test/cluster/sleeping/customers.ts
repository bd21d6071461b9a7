/** Customers of the bank over HTTP. They repeat each request with its idempotency key until it is answered, and know what must come of it. */
import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Folder, type Started } from "../../lib/harness.ts";
import { moduleText } from "../../lib/module-text.ts";
import { Random } from "../../lib/random.ts";
import { seed } from "../../lib/seed.ts";
import { patienceMs, until } from "../../lib/until.ts";
import { openingBalance, type Summary } from "./bank.ts";

const draws = new Random(seed);

export const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const lanes = 32;
/** One account in so many has open calls to its neighbour throughout. */
const askEvery = 20;

export class BankFolder extends Folder {
  constructor() {
    super();
    this.write("bank.ts", moduleText(new URL("bank.ts", import.meta.url)));
  }

  /** Runs the bank in a heap of 64 MiB, of which the state can have about 16. */
  runBank(args: readonly string[], env: Record<string, string> = {}): Started {
    const all = ["run", "bank.ts", "--name", "bank", "--audit", "rolling", ...args];
    return this.start(all, { NODE_OPTIONS: "--max-old-space-size=64", ...env });
  }
}

export class Customers {
  url: string;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #noteLength: number;
  readonly #balances: number[];
  readonly #reminders: number[];
  #requests = 0;
  #payments = 0;
  #paying: Promise<unknown> = Promise.resolve();
  #isPaying = false;
  #isOver = false;

  constructor(url: string, accounts: number, noteLength: number) {
    this.url = url;
    this.#noteLength = noteLength;
    this.#balances = Array<number>(accounts).fill(openingBalance);
    this.#reminders = Array<number>(accounts).fill(0);
    after(() => {
      this.#isOver = true;
      this.#agent.destroy();
    });
  }

  async openAccounts(): Promise<void> {
    await this.#forAll((at) => this.#call(at, "open", this.#noteLength));
    await this.#forAll((at) => at % askEvery === 0 && this.#call(at, "ask", idOf(at + 1)));
  }

  /** Random accounts pay each other and set timers, until `check`. */
  beginPayments(): void {
    const random = (): number => draws.below(this.#balances.length);
    const lane = async (): Promise<void> => {
      while (this.#isPaying) await this.#pay(random(), random());
    };
    this.#isPaying = true;
    this.#paying = Promise.all(Array.from({ length: lanes }, lane));
  }

  async #pay(from: number, to: number): Promise<void> {
    await this.#call(from, "pay", idOf(to), 3);
    this.#balances[from]! -= 3;
    this.#balances[to]! += 3;
    this.#payments++;
    if (this.#payments % 10 !== 0) return;
    await this.#call(from, "remind", 8_000);
    this.#reminders[from]!++;
  }

  /** Resolves after so many more payments. */
  async goOn(payments: number): Promise<void> {
    const enough = this.#payments + payments;
    while (this.#payments < enough) await Promise.race([this.#paying, delay(20)]);
  }

  /** Every payment, timer and call has happened once, and the global list knows it. */
  async check(): Promise<void> {
    this.#isPaying = false;
    await this.#paying;
    await this.#forAll((at) => at % askEvery === 1 && this.#call(at, "release"));
    const reminded = this.#reminders.filter((count) => count > 0).length;
    await this.#until("/reports/totals", { new: this.#balances.length - reminded, reminded });
    await this.#forAll((at) => this.#until(`${pathOf(at)}/summary`, this.#expected(at)));
  }

  #expected(at: number): Summary {
    return {
      balance: this.#balances[at]!,
      reminders: this.#reminders[at]!,
      answers: at % askEvery === 0 ? Array<string>(3).fill(idOf(at + 1)) : [],
      waiting: 0,
      signature: "1,2,3 7 page=terms",
      notes: this.#noteLength,
    };
  }

  /** Reads an account once, from any process. Undefined if that process refuses. */
  async tryRead(url: string, at: number): Promise<Summary | undefined> {
    const { status, text } = await this.#send(url, `${pathOf(at)}/summary`, [], undefined);
    assert.ok(status === 200 || status === 503 || status === 0, text);
    return status === 200 ? (JSON.parse(text) as Summary) : undefined;
  }

  async #until(path: string, expected: object): Promise<void> {
    let text = "";
    const holds = async (): Promise<boolean> => {
      text = await this.#repeat(path, [], undefined);
      return text === JSON.stringify(expected);
    };
    await until(`${path} is ${JSON.stringify(expected)}`, holds, () => text);
  }

  async #forAll(action: (at: number) => unknown): Promise<void> {
    const indexes = this.#balances.keys();
    const lane = async (): Promise<void> => {
      for (const at of indexes) await action(at);
    };
    await Promise.all(Array.from({ length: lanes }, lane));
  }

  #call(at: number, method: string, ...args: unknown[]): Promise<string> {
    this.#requests++;
    return this.#repeat(`${pathOf(at)}/${method}`, args, `request-${this.#requests}`);
  }

  async #repeat(path: string, args: readonly unknown[], key: string | undefined): Promise<string> {
    for (const endMs = Date.now() + patienceMs; ; await delay(100)) {
      const { status, text } = await this.#send(this.url, path, args, key);
      if (status === 200 || status === 204) return text;
      assert.ok(
        [0, 502, 503, 504].includes(status) && Date.now() < endMs && !this.#isOver,
        `${path}: ${status} ${text}`,
      );
    }
  }

  /** The status is 0 if the connection has failed. */
  #send(url: string, path: string, args: readonly unknown[], key: string | undefined) {
    const headers = { "content-type": "application/json", ...(key !== undefined && { "idempotency-key": key }) };
    return new Promise<{ status: number; text: string }>((resolve) => {
      request(url + path, { method: "POST", headers, agent: this.#agent }, (answer) => {
        let text = "";
        answer.on("data", (piece) => (text += piece));
        answer.on("close", () => resolve({ status: answer.complete ? answer.statusCode! : 0, text }));
      })
        .on("error", (error) => resolve({ status: 0, text: error.message }))
        .end(JSON.stringify(args));
    });
  }
}

function idOf(at: number): string {
  return `b${at % 101}/${at}`;
}

function pathOf(at: number): string {
  return `/branches/b${at % 101}/accounts/${at}`;
}
