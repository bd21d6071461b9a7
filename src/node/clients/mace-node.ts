/** The node as the program that has started it sees it: calls, HTTP for frameworks, and the end. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Part } from "../../base/part.ts";
import type { PlatformRequest, PlatformResponse } from "../../service/http-options.ts";
import type { NodeClient } from "../../service/node-client.ts";
import type { HostPort } from "../../transport/transport.ts";

/** What `node:http` and frameworks built on it pass to a middleware. Programs may be compiled without the types of Node. */
export interface NodeRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: object;
}
export interface NodeResponse {
  readonly headersSent: boolean;
  end(): unknown;
}
type Middleware = (
  request: NodeRequest,
  response: NodeResponse | { readonly raw: NodeResponse },
  next?: () => void,
) => void;

/**
 * A running node.
 * @example await using node = await startNode({ app, name: "shop", data: "./data" });
 */
export interface MaceNode<S> extends NodeClient<S>, AsyncDisposable {
  /** The node's name. */
  readonly name: string;
  /** Which part of the node this process runs; undefined if it runs all of it. */
  readonly part?: Part | undefined;
  /** Where it listens, with the ports that it took for port 0. */
  readonly address: { readonly listen?: HostPort; readonly http?: HostPort; readonly admin?: HostPort };
  /** The fingerprint of the node's key, by which peers recognise it. */
  readonly key: string;
  /** The number of the last durable turn. */
  readonly turn: number;
  /** The services over HTTP without a port of their own, for Hono, Next and others that use the Web's Request: `hono.mount("/api", node.fetch)`. `authenticate` gets `native`. */
  readonly fetch: (request: PlatformRequest, native?: unknown) => Promise<PlatformResponse>;
  /** The same for Express, Connect, Fastify, Nest and node:http: `express().use("/api", node.middleware)`. Other requests are passed on to `next`. */
  readonly middleware: Middleware;
  /** The dashboard and the other pages for operators, to be mounted behind a login of your own, like `fetch` or like `middleware`: `express().use("/admin", login, node.admin)`. If the node has `adminToken`, they ask for it, unless `ownAdminLogin` is true. */
  readonly admin: Middleware & ((request: PlatformRequest) => Promise<PlatformResponse>);
  /** Accepts no more requests, sends the answers that are ready, and closes everything, also the `server` that the node was given. After a take-over, it waits until this process has finished its work. Durable state is safe with or without it. */
  stop(): Promise<void>;
}
