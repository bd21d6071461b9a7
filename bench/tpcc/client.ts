/** Sends the transactions to one system, and keeps a receipt of each answered write for the judge. */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { type HttpConnection, onConnections, StatusError } from "../lib/http-connection.ts";
import { Inputs, type Transaction } from "./inputs.ts";
import type { Receipts } from "./judge.ts";
import type { Size } from "./population.ts";
import type { System } from "./system.ts";

export interface ClientOptions {
  readonly connections: number;
  /** Whether writes carry an idempotency key. */
  readonly idempotency: boolean;
}

export class Client {
  readonly system: System;
  readonly receipts: Receipts = { orders: [], payments: [], deliveries: [], unanswered: 0 };
  /** The transactions that have committed, or have rolled back as they should. */
  completed = 0;
  /** The transactions that an overloaded system has refused. They are not repeated. */
  refused = 0;
  readonly #inputs: Inputs;
  readonly #options: ClientOptions;
  #hasKilled = false;

  constructor(system: System, size: Size, options: ClientOptions) {
    this.system = system;
    this.#inputs = new Inputs(size);
    this.#options = options;
  }

  /** Sends one transaction at a time. Returns the answers as JSON, in which a timestamp only says whether it is set. */
  async sendSerially(count: number): Promise<string[]> {
    const hideTimes = (name: string, value: unknown): unknown =>
      name === "at" || name === "deliveredAt" ? value !== null : value;
    const answers: string[] = [];
    await onConnections(this.system.port, 1, async (connection) => {
      while (answers.length < count) answers.push(JSON.stringify(await this.#sendNext(connection), hideTimes));
    });
    return answers;
  }

  send(count: number): Promise<void> {
    let sent = 0;
    return this.#sendWhile(() => sent++ < count);
  }

  sendFor(ms: number): Promise<void> {
    const endMs = performance.now() + ms;
    return this.#sendWhile(() => performance.now() < endMs);
  }

  /** Kills the system while all connections are sending. */
  async killUnderLoad(afterMs: number): Promise<void> {
    const kill = async (): Promise<void> => {
      await delay(afterMs);
      this.#hasKilled = true;
      await this.system.kill();
    };
    await Promise.all([this.#sendWhile(() => !this.#hasKilled), kill()]);
  }

  #sendWhile(goesOn: () => boolean): Promise<void> {
    return onConnections(this.system.port, this.#options.connections, async (connection) => {
      while (goesOn()) await this.#sendNext(connection);
    });
  }

  /** Returns the answer, or null if the transaction is not known to have committed. */
  async #sendNext(connection: HttpConnection): Promise<unknown> {
    const transaction = this.#inputs.next();
    const { type, w, args, rollsBack } = transaction;
    const isWrite = type !== "orderStatus" && type !== "stockLevel";
    const key = this.#options.idempotency && isWrite ? randomUUID() : undefined;
    let body: string;
    try {
      body = await connection.post(`/warehouses/${w}/${type}`, key, JSON.stringify(args));
    } catch (error) {
      await this.#handleFailure(transaction, error);
      return null;
    }
    if (rollsBack) throw new Error(`${this.system.name} has not rolled back ${JSON.stringify(transaction)}`);
    const answer: unknown = JSON.parse(body);
    this.completed++;
    this.#keepReceipt(transaction, answer);
    return answer;
  }

  async #handleFailure(transaction: Transaction, cause: unknown): Promise<void> {
    const status = cause instanceof StatusError ? cause.status : undefined;
    if (status === 409 && transaction.rollsBack) this.completed++;
    else if (this.#hasKilled && (status === undefined || status === 500)) this.receipts.unanswered++;
    else if (status === 503) {
      this.refused++;
      await delay(50);
    } else throw new Error(`${this.system.name} has failed at ${JSON.stringify(transaction)}`, { cause });
  }

  #keepReceipt({ type, w, args }: Transaction, answer: unknown): void {
    if (type === "newOrder") {
      const [d, c] = args;
      const { o, lines } = answer as { o: number; lines: { amount: number }[] };
      this.receipts.orders.push({ w, d, o, c, amount: lines.reduce((sum, line) => sum + line.amount, 0) });
    } else if (type === "payment") {
      const [d, cw, cd, , amount] = args;
      const { customer } = answer as { customer: { c: number } };
      this.receipts.payments.push({ w, d, cw, cd, c: customer.c, amount });
    } else if (type === "delivery") {
      const [carrier] = args;
      for (const [i, o] of (answer as (number | null)[]).entries())
        if (o !== null) this.receipts.deliveries.push({ w, d: i + 1, o, carrier });
    }
  }
}
