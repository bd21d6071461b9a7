/** The node as the program that has started it sees it: calls, HTTP for frameworks, and the end. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Part } from "../../base/part.ts";
import type { PlatformRequest, PlatformResponse } from "../../service/http-options.ts";
import type { ByKey, ServiceIn, UserOf } from "../../service/kind-types.ts";
import type { Client } from "../../service/messages.ts";
import type { HostPort } from "../../transport/transport.ts";

/**
 * For whom, and with which key, `node.client(…)` calls.
 * @example
 * const options: CallOptions = { idempotencyKey: "event 17", user: "ann" };
 */
export interface CallOptions<U = unknown> {
  /**
   * A key of your own, such as the id of a webhook's event. For one call: the same call with this key gets the same answer and does not run again, and
   * a different one throws MK_KEY_REUSED. At most 255 printable ASCII characters.
   */
  readonly idempotencyKey?: string | undefined;
  /** The user for whom the program calls: the handler's `this.turn.sender.user`. The key belongs to this user. */
  readonly user?: U | undefined;
}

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
export interface MaceNode<S> extends AsyncDisposable {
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
  /**
   * A typed client for one of the node's services: `await node.client("counter").add(5)` resolves when the result is durable. Throws MK_USAGE if an
   * option is invalid. If `service` is not a string, each call fails with MK_ADDRESS_INVALID.
   *
   * For a kind, the result is a function of the key: `await node.client("tickets")(org, id).close()`. That function throws MK_ADDRESS_INVALID if a
   * parameter is empty or has more than 512 UTF-16 code units.
   *
   * Work for a caller in this process runs in that caller's `AsyncLocalStorage` context, also through `fetch` and `middleware`: `authenticate`
   * and `status`; the handler with its guards, schemas and aspects, until the caller has the answer; its continuations and messages within the
   * node; and each try of its effects, unless more than 10,000 effects are waiting.
   *
   * Everything else has an empty context: constructors, `born` and `restarted`; timers and their effects; messages of other nodes and requests
   * to the node's own port; live queries; calls without a caller or with several; `onNote`, `onFatal`, `onTakenOver` and metrics; and all that
   * continues after a restart.
   */
  client<K extends keyof S & string>(
    service: K,
    options?: CallOptions<UserOf<S[K]>>,
  ): ByKey<S[K], Client<ServiceIn<S[K]>>, Client<S[K]>>;
  /** The services over HTTP without a port of their own, for Hono, Next and others that use the Web's Request: `hono.mount("/api", node.fetch)`. `authenticate` gets `native`. */
  readonly fetch: (request: PlatformRequest, native?: unknown) => Promise<PlatformResponse>;
  /** The same for Express, Connect, Fastify, Nest and node:http: `express().use("/api", node.middleware)`. Other requests are passed on to `next`. */
  readonly middleware: Middleware;
  /** The dashboard and the other pages for operators, to be mounted behind a login of your own, like `fetch` or like `middleware`: `express().use("/admin", login, node.admin)`. If the node has `adminToken`, they ask for it, unless `ownAdminLogin` is true. */
  readonly admin: Middleware & ((request: PlatformRequest) => Promise<PlatformResponse>);
  /** Accepts no more requests, sends the answers that are ready, and closes everything, also the `server` that the node was given. After a take-over, it waits until this process has finished its work. Durable state is safe with or without it. */
  stop(): Promise<void>;
}
