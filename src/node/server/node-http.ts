/**
 * The HTTP entry points of a node: its own port, a port for operators, and the handlers that a program mounts in a
 * framework (`fetch`, `middleware`, `admin`). They share one edge, which decides what requests mean, and its memory for
 * bodies. This file is loaded when the first of them is needed.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { LiveFigures } from "../../observe/state/metrics.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { KeepAlive } from "../process/keep-alive.ts";
import { FetchExchange } from "./fetch-exchange.ts";
import { isDev, type AdminAccess } from "../http/admin-access.ts";
import { AdminPages, type AdminOptions } from "../http/http-admin.ts";
import { HttpEdge, type EdgeOptions } from "../http/http-edge.ts";
import type { HttpHandler } from "../http/http-exchange.ts";
import { HttpServer } from "./http-server.ts";
import type { SendConnection } from "./paused-connections.ts";
import type { ProgramServer } from "./program-server.ts";
import { parentAt, type ParentPorts } from "./parent-ports.ts";
import type { SocketHandle } from "./socket-internals.ts";
import { MountedExchange, type FrameworkRequest, type FrameworkResponse } from "./mounted-exchange.ts";
import { listenAtAll } from "../../transport/listen.ts";

export interface NodeHttpOptions extends Omit<EdgeOptions, "admin">, AdminOptions {
  /** Who may use the dashboard on the port for operators; undefined if there is no such port. */
  readonly access?: AdminAccess | undefined;
  /** Absent in a simulated node, whose answers need no event loop. */
  readonly keepAlive?: KeepAlive;
  /** Takes the place of the node's own server for the services. */
  readonly programServer?: ProgramServer | undefined;
  /** Called for each address of a host that another process uses, if another address could be bound. */
  onRefused(error: MaceKenError): void;
}

/** The ports of a node: for its services, and for operators. */
export type HttpPort = "services" | "operators";
export type HttpAddresses = { readonly [port in HttpPort]?: HostPort | undefined };

export type SendToPort = (port: HttpPort, ...what: Parameters<SendConnection>) => Promise<void>;

export class NodeHttp {
  readonly #edge: HttpEdge;
  readonly #admin: AdminPages;
  readonly #options: NodeHttpOptions;
  readonly #servers = new Map<HttpPort, HttpServer | ProgramServer>();
  #parent: ParentPorts | undefined;

  constructor(options: NodeHttpOptions) {
    this.#options = options;
    this.#admin = new AdminPages(options);
    // Under `maceken dev` the user has not asked for a second port, so probes and metrics stay on the first.
    const hasProbes = options.access === undefined || isDev(options.access);
    this.#edge = new HttpEdge({ ...options, admin: hasProbes ? this.#admin : undefined });
  }

  /** Port 0 takes a free port. Errors: MK_ADDRESS_IN_USE, MK_LISTEN_FAILED. */
  async listen(at: HostPort, to: HttpPort): Promise<HostPort> {
    const server = this.#serverFor(to);
    const parent = parentAt(at, to);
    if (server instanceof HttpServer && parent !== undefined) {
      await server.listenUnbound(parent.addresses[to]!);
      this.#parent = parent;
      parent.served(this);
    } else if (server instanceof HttpServer || !server.isBound) {
      // The parts of a node may be workers of node:cluster, which share the port.
      const exclusive = this.#options.live?.parts === undefined;
      const { refused } = await listenAtAll(at, (each) => server.listen({ ...each, exclusive }));
      for (const error of refused) this.#options.onRefused(error);
    }
    this.#servers.set(to, server);
    return server.address;
  }

  #serverFor(port: HttpPort): HttpServer | ProgramServer {
    const { programServer, access = "closed" } = this.#options;
    if (port === "services") return programServer ?? new HttpServer(this.#edge, this.#edge);
    const admin = this.#admin;
    return new HttpServer(
      { handle: (exchange) => admin.handle(exchange, access), isProbe: (url) => admin.isProbe(url) },
      this.#edge,
    );
  }

  /** Listens with the sockets that another process has passed on. */
  async continue(to: HttpPort, listeners: readonly SocketHandle[]): Promise<void> {
    const server = this.#serverFor(to);
    for (const listener of listeners) await server.listen(listener);
    this.#servers.set(to, server);
  }

  /** Accepts a connection from another process. Returns false if this process does not listen at that port. */
  accept(to: HttpPort, listener: number, connection: SocketHandle, isContinued = true): boolean {
    return this.#servers.get(to)?.accept(listener, connection, isContinued) === true;
  }

  get addresses(): HttpAddresses {
    return Object.fromEntries(Array.from(this.#servers, ([port, { address }]) => [port, address]));
  }

  /** Yields the listening sockets. Another process that gets them accepts connections beside this one. */
  *listeners(): Generator<readonly [HttpPort, SocketHandle]> {
    for (const [port, { listeners }] of this.#servers) for (const listener of listeners) yield [port, listener];
  }

  /** Makes requests wait until `resume` or `give`. Call this again when more requests may have been answered. */
  pause(): void {
    this.#edge.endListeners();
    for (const server of this.#servers.values()) server.pause();
  }

  resume(): void {
    for (const server of this.#servers.values()) server.resume();
  }

  /**
   * Hands over the ports that the other process has as well, and closes the others. Resolves when no connection is left
   * here, at the latest after `graceMs`.
   */
  async give(
    successor: HttpAddresses,
    send: SendToPort,
    graceMs: number = this.#edge.limits.requestTimeoutMs,
  ): Promise<void> {
    this.#parent?.moved(false);
    this.#edge.endListeners();
    await Promise.all(
      Array.from(this.#servers, ([port, server]) => {
        const at = successor[port];
        if (at !== undefined) return server.give(at, (...what) => send(port, ...what), graceMs);
        return server instanceof HttpServer ? server.close(0) : server.finish(graceMs);
      }),
    );
  }

  /**
   * Forwards requests to the node's new process on another machine. Probes and metrics are still answered here, because
   * they describe this process.
   */
  forward({ services }: HttpAddresses): void {
    this.#parent?.moved(true);
    this.#edge.endListeners();
    for (const [port, server] of this.#servers)
      if (!(server instanceof HttpServer)) server.forward();
      else if (port === "services" && services !== undefined) server.forward(services);
      else server.resume();
  }

  /** How many open requests the servers have given up at their end. */
  get cutRequests(): number {
    return [...this.#servers.values()].reduce((sum, server) => sum + server.cutRequests, 0);
  }

  get liveFigures(): LiveFigures | undefined {
    return this.#edge.liveFigures;
  }

  /** Ends the streams of live queries, whose clients then reconnect. */
  endListeners(): void {
    this.#edge.endListeners();
  }

  /** Closes the node's own servers. That of the program stays open, because the node may start again. */
  async close(graceMs: number): Promise<void> {
    this.#edge.endListeners();
    const own = [...this.#servers.values()].filter((server) => server instanceof HttpServer);
    await Promise.all(own.map((server) => server.close(graceMs)));
  }

  /**
   * `given` is what the program passes on to `authenticate`, if anything. It may be undefined, as for a user who is not
   * logged in.
   */
  fetch(request: Request, ...given: unknown[]): Promise<Response> {
    return this.#answered(
      request,
      (exchange) => this.#edge.handle(exchange, {}),
      given.length === 0 ? request : given[0],
    );
  }

  admin(request: Request): Promise<Response> {
    return this.#answered(request, (exchange) => this.#admin.mounted(exchange));
  }

  middleware(request: FrameworkRequest, response: FrameworkResponse, next?: () => void): void {
    this.#edge.handle(this.#mounted(request, response), { pass: next });
  }

  adminMiddleware(request: FrameworkRequest, response: FrameworkResponse, next?: () => void): void {
    this.#admin.mounted(this.#mounted(request, response), next);
  }

  #mounted(request: FrameworkRequest, response: FrameworkResponse): MountedExchange {
    const { memory, limits } = this.#edge;
    const options = { memory, unfetchedMs: limits.unfetchedMs, isClosing: false };
    return new MountedExchange(request, response, options, this.#options.keepAlive);
  }

  #answered(request: Request, handle: HttpHandler["handle"], native?: unknown): Promise<Response> {
    return new Promise((resolve) => {
      const exchange = new FetchExchange(request, resolve, native, this.#options.keepAlive);
      try {
        handle(exchange);
      } catch (error) {
        exchange.release();
        throw error;
      }
    });
  }
}
