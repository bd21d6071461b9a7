/** Sends a numbered sequence of requests to one running system, and checks the answers. */
import { setTimeout as delay } from "node:timers/promises";
import { HttpConnection, StatusError } from "./http-connection.ts";
import { type Extent, Load, type LoadResult } from "./load.ts";

export interface HttpRequest {
  readonly path: string;
  readonly body: string;
  readonly idempotencyKey?: string;
  /** The body of the right answer, if it is known beforehand. */
  readonly answer?: string;
}

export interface RunningSystem {
  readonly port: number;
  /** The processes that were started for the system. They may have children. */
  readonly pids: readonly number[];
  stop(): Promise<void>;
}

/** A running system with its workload. */
export interface Target extends RunningSystem {
  request(number: number): HttpRequest;
  /** Throws unless the system holds what so many requests must have left. */
  verify(count: number): Promise<void>;
}

/** A server closes connections that rest for long, which could meet a request. */
const maxIdleMs = 3_000;
/** Under load, Node accepts only one connection in each round of its event loop, so a server gets this time first. */
const acceptMs = 200;
const retryMs = 50;
const maxRetries = 600;

export class HttpDriver {
  sent = 0;
  /** How often an overloaded system has answered 503. Such a request is repeated, and its time includes that. */
  refused = 0;
  #connections: HttpConnection[] = [];
  #usedAtMs = 0;
  readonly #target: Pick<Target, "port" | "request">;

  constructor(target: Pick<Target, "port" | "request">) {
    this.#target = target;
  }

  /** The time ends with the last answer, and does not include opening the connections. */
  async run(underWay: number, extent: Extent): Promise<LoadResult> {
    if (this.#connections.length !== underWay || performance.now() - this.#usedAtMs > maxIdleMs) {
      for (const connection of this.#connections) connection.close();
      this.#connections = await Promise.all(
        Array.from({ length: underWay }, () => HttpConnection.open(this.#target.port)),
      );
      await delay(acceptMs);
    }
    const load = new Load((lane) => this.#send(this.#connections[lane]!, this.#target.request(this.sent++)));
    const result = await load.run(underWay, extent);
    this.#usedAtMs = performance.now();
    return result;
  }

  async #send(connection: HttpConnection, request: HttpRequest): Promise<string> {
    for (let retries = 0; ; retries++) {
      try {
        return await sendOn(connection, request);
      } catch (error) {
        if (!(error instanceof StatusError) || error.status !== 503 || retries === maxRetries) throw error;
        this.refused++;
        await delay(retryMs);
      }
    }
  }
}

export async function sendOnce(port: number, request: HttpRequest): Promise<string> {
  const connection = await HttpConnection.open(port);
  return sendOn(connection, request).finally(() => connection.close());
}

async function sendOn(
  connection: HttpConnection,
  { path, body, idempotencyKey, answer }: HttpRequest,
): Promise<string> {
  const given = await connection.post(path, idempotencyKey, body);
  if (answer !== undefined && given !== answer) throw new Error(`${path} has answered ${given} instead of ${answer}`);
  return given;
}
