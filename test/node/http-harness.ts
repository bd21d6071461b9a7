/**
 * An HTTP server over a submit that a test makes up, and raw connections to it. Knows no kernel: what is tested is the edge.
 */
import { connect, type Socket } from "node:net";
import { after } from "node:test";
import type { Outcome } from "#maceken/base/rejection.js";
import { AdminPages, type AdminOptions } from "#maceken/node/http/http-admin.js";
import { HttpEdge, type EdgeOptions, type SubmittedRequest } from "#maceken/node/http/http-edge.js";
import type { HttpServer } from "#maceken/node/server/http-server.js";
import { startHttpServer } from "../lib/http-server.ts";

export interface Edge {
  readonly server: HttpServer;
  readonly url: string;
  readonly port: number;
  /** Every request that was submitted, in order. */
  readonly submitted: SubmittedRequest[];
}

/** Answers the list of arguments unless told otherwise. */
export async function startEdge(
  submit: (request: SubmittedRequest) => Outcome<unknown> | Promise<Outcome<unknown>> = ({ args }) => ({
    ok: true,
    value: args,
  }),
  given: Partial<EdgeOptions & AdminOptions> = {},
): Promise<Edge> {
  const submitted: SubmittedRequest[] = [];
  const options = {
    name: "shop",
    notReady: () => undefined,
    ask: async () => "{}",
    metrics: () => "maceken_up 1\n",
    submit: async (request: SubmittedRequest, answered: (outcome: Outcome<unknown>) => void) => {
      submitted.push(request);
      answered(await submit(request));
    },
    ...given,
  };
  const edge = new HttpEdge({ ...options, admin: new AdminPages(options) });
  const { limits, memory } = edge;
  const server = await startHttpServer(edge, { host: "127.0.0.1", port: 0, limits, memory });
  after(() => server.close(0));
  const { port } = server.address;
  return { server, port, url: `http://127.0.0.1:${port}`, submitted };
}

export const json = { "content-type": "application/json" };

export interface JsonAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: any;
}

export async function post(
  edge: Edge,
  path: string,
  body: string | Uint8Array,
  headers: Record<string, string> = json,
): Promise<JsonAnswer> {
  const response = await fetch(edge.url + path, { method: "POST", body: body as never, headers });
  return { status: response.status, headers: response.headers, body: await response.json() };
}

/** A raw connection: what was received so far, and its end. */
export class Raw {
  readonly socket: Socket;
  received = "";
  readonly closed: Promise<void>;
  #wake: () => void = () => {};

  constructor(port: number) {
    this.socket = connect(port, "127.0.0.1");
    this.socket.on("data", (piece) => {
      this.received += piece.toString("latin1");
      this.#wake();
    });
    this.socket.on("error", () => {});
    this.closed = new Promise((resolve) =>
      this.socket.on("close", () => {
        this.#wake();
        resolve();
      }),
    );
  }

  send(text: string | Uint8Array): this {
    this.socket.write(text);
    return this;
  }

  async until(text: string): Promise<string> {
    while (!this.received.includes(text)) {
      if (this.socket.destroyed)
        throw new Error(`closed before ${JSON.stringify(text)}: ${JSON.stringify(this.received)}`);
      await new Promise<void>((wake) => (this.#wake = wake));
    }
    return this.received;
  }
}
