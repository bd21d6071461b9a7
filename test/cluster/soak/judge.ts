/** Knows from the confirmed requests alone what the books of every service must say, and compares. Shares no code with the apps or with MaceKen. */
import type { Statement, Stream } from "./app.ts";

export const totals = "carts/totals";

export class Judge {
  /** By receiver and sender. */
  readonly #streams = new Map<string, Map<string, Stream>>();
  readonly #requests = new Map<string, number>();
  readonly #balances = new Map<string, number>();
  messages = 0;

  /** Call it for the requests of each service in their order. Returns the answer that `pay` has to give. */
  paid(from: string, to: string, amounts: readonly number[], waits: boolean): [number, number | null] {
    const request = this.requestsOf(from) + 1;
    this.#requests.set(from, request);
    if (from.startsWith("carts/")) this.#sent(from, totals, request);
    const counts = amounts.map((amount) => this.#sent(from, to, amount));
    return [request, waits ? counts.at(-1)! : null];
  }

  requestsOf(address: string): number {
    return this.#requests.get(address) ?? 0;
  }

  #sent(from: string, to: string, amount: number): number {
    if (!this.#streams.has(to)) this.#streams.set(to, new Map());
    const { count = 0, sum = 0, hash = 0 } = this.#streams.get(to)!.get(from) ?? {};
    const next = { count: count + 1, sum: sum + amount, hash: (hash * 31 + amount) % 1_000_000_007, misplaced: 0 };
    this.#streams.get(to)!.set(from, next);
    this.#balances.set(from, (this.#balances.get(from) ?? 0) - amount);
    this.#balances.set(to, (this.#balances.get(to) ?? 0) + amount);
    this.messages++;
    return next.count;
  }

  /** What is wrong in the statement of a service, once all messages have arrived. */
  findings(address: string, { requests, balance, streams }: Omit<Statement, "version">): string[] {
    const found: string[] = [];
    const compare = (what: string, is: number, must: number): void =>
      void (is === must || found.push(`${address}: ${what} is ${is}, not ${must}`));
    compare("the number of requests", requests, this.requestsOf(address));
    compare("the balance", balance, this.#balances.get(address) ?? 0);
    const due = this.#streams.get(address) ?? new Map<string, Stream>();
    const none: Stream = { count: 0, sum: 0, hash: 0, misplaced: 0 };
    for (const from of new Set([...due.keys(), ...Object.keys(streams)])) {
      const [is, must] = [streams[from] ?? none, due.get(from) ?? none];
      compare(`the number of messages from ${from}`, is.count, must.count);
      compare(`the sum from ${from}`, is.sum, must.sum);
      if (is.misplaced > 0 || (is.count === must.count && is.hash !== must.hash))
        found.push(`${address}: the messages from ${from} are not in the order in which they were sent`);
    }
    return found;
  }
}
