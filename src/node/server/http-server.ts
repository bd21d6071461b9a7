/**
 * A server of `node:http` for a node: addresses, connections, time limits, and requests that are not valid HTTP. What the
 * requests mean is decided by its handler (http-edge.ts, http-admin.ts). Limits are in http-limits.ts.
 */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse, Server } from "node:http";
import { type ListenOptions, Server as NetServer, type AddressInfo, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { maxTimerMs } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../base/timers-node.ts";
import type { HostPort } from "../../transport/transport.ts";
import { lateCode, type ClientError, rawError, refusalOfParser } from "./broken-request.ts";
import { refusalAnswer } from "../http/http-answer.ts";
import type { BodyMemory } from "../http/http-body.ts";
import type { HttpHandler } from "../http/http-exchange.ts";
import { faultOf } from "./http-head.ts";
import type { HttpLimits } from "../http/http-limits.ts";
import { PausedConnections, type SendConnection } from "./paused-connections.ts";
import {
  handleOf,
  idleConnections,
  injectConnection,
  listenWithoutPort,
  type SocketHandle,
} from "./socket-internals.ts";
import { NodeExchange, type ExchangeOptions } from "./node-exchange.ts";
import { FastPathConnections } from "./fast-path-connection.ts";
import { whenAnswerable } from "./server-events.ts";
import { waitUntil } from "../process/node-time.ts";

export interface HttpServerOptions {
  readonly limits: HttpLimits;
  /** The memory budget in which long answers count until their clients have read them. */
  readonly memory: BodyMemory;
}

const allMethods = "GET, HEAD, OPTIONS, POST";
const closeListener = NetServer.prototype.close;
const errorLingerMs = 500;
/** Looking for idle connections takes a tenth of a millisecond, and connections can arrive faster than that. */
const makeRoomEveryMs = 50;

export class HttpServer {
  /** How many connections were still in use when the time of `give` or `close` was over. */
  cutRequests = 0;
  readonly #handler: HttpHandler;
  readonly #limits: HttpLimits;
  readonly #exchanges: ExchangeOptions & { isClosing: boolean };
  readonly #servers: Server[] = [];
  /** The connections of each server, in the same order. */
  readonly #fastPaths: FastPathConnections[] = [];
  readonly #paused: PausedConnections[] = [];
  /**
   * Set during a handover. It resolves with the address where requests are answered, or with undefined if this
   * process continues.
   */
  #successor: PromiseWithResolvers<HostPort | undefined> | undefined;
  /** The response to the last request that began on a connection. */
  readonly #latest = new WeakMap<Socket, ServerResponse>();
  readonly #failedSockets = new WeakSet<Socket>();
  /** Connections that were idle when they went to Node's server for forwarding, with the bytes that had been read from them by then. */
  readonly #idleAtBytes = new WeakMap<Socket, number>();
  #isForwarding = false;
  /** Once `give` has begun, paused connections stay paused: a request that is read here would be missing in the other process. */
  #isGiving = false;
  #isUnbound = false;
  #closing: Promise<void> | undefined;
  #roomMadeMs = -makeRoomEveryMs;

  constructor(handler: HttpHandler, options: HttpServerOptions) {
    this.#handler = handler;
    this.#limits = options.limits;
    this.#exchanges = { memory: options.memory, unfetchedMs: options.limits.unfetchedMs, isClosing: false };
  }

  get address(): HostPort {
    const { address, port } = this.#servers[0]!.address() as AddressInfo;
    return { host: address, port };
  }

  /** Listens at one more address, or with a listener that another process has given. Resolves with the port. */
  listen(where: ListenOptions | SocketHandle): Promise<number> {
    return this.#listen((server) => server.listen(where));
  }

  /** Serves without binding a port: another process listens at `address`, and all connections come through `accept`. */
  async listenUnbound(address: HostPort): Promise<void> {
    this.#isUnbound = true;
    await this.#listen((server) => listenWithoutPort(server, address));
  }

  async #listen(begin: (server: Server) => void): Promise<number> {
    const server = this.#makeServer();
    const fastPath = new FastPathConnections(server, {
      handler: this.#handler,
      limits: this.#limits,
      exchanges: this.#exchanges,
      onSilent: (socket) => this.#clientError(Object.assign(new Error(), { code: lateCode }), socket),
    });
    const open = this.#watchConnections(server, fastPath);
    const listening = once(server, "listening");
    begin(server);
    await listening;
    // If a connection cannot be accepted (no descriptors, no memory), only that connection is lost, and not the node.
    server.on("error", () => {});
    this.#servers.push(server);
    this.#fastPaths.push(fastPath);
    const withoutRequest = (): Socket[] => [...fastPath.withoutRequest(), ...idleConnections(server, open)];
    this.#paused.push(new PausedConnections(server, open, withoutRequest));
    return (server.address() as AddressInfo).port;
  }

  /** Tracks the server's connections, and returns the set of open ones. */
  #watchConnections(server: Server, fastPath: FastPathConnections): ReadonlySet<Socket> {
    const open = new Set<Socket>();
    const makeRoom = (): void => this.#makeRoom(open, fastPath);
    server.on("connection", (socket: Socket) => {
      open.add(socket);
      if (this.#isForwarding && fastPath.isContinued) this.#idleAtBytes.set(socket, socket.bytesRead);
      socket.once("close", () => open.delete(socket));
      socket.once("end", () => this.#halfClosed(socket));
      if (open.size >= this.#limits.maxConnections) makeRoom();
    });
    server.on("drop", makeRoom);
    server.on("request", (request: IncomingMessage, response: ServerResponse) => {
      if (fastPath.takeResponse(request, response)) this.#latest.set(request.socket, response);
      else this.#request(request, response);
    });
    return open;
  }

  /**
   * The client has closed its sending side. It may wait for its answer, as `nc -N` does, or be gone: TCP does not say
   * which. So the connection stays open for a limited time, and not at all for live answers that have begun.
   */
  #halfClosed(socket: Socket): void {
    const latest = this.#latest.get(socket);
    if (latest?.headersSent === true && !latest.writableEnded) socket.end();
    if (!socket.writable) return;
    const timer = setTimeout(() => socket.destroySoon(), this.#limits.requestTimeoutMs).unref();
    socket.once("close", () => clearTimeout(timer));
  }

  #makeServer(): Server {
    const limits = this.#limits;
    // `import` would read all exports of node:http, which also loads a browser's web client (40 ms on Node 22).
    const server = process.getBuiltinModule("node:http").createServer({
      maxHeaderSize: limits.maxHeaderBytes,
      headersTimeout: Math.min(limits.headTimeoutMs, limits.requestTimeoutMs),
      requestTimeout: limits.requestTimeoutMs,
      connectionsCheckingInterval: Math.min(1000, limits.headTimeoutMs, limits.requestTimeoutMs),
      // Node adds a second before it sets the timer.
      keepAliveTimeout: Math.min(limits.keepAliveMs, maxTimerMs - 1_000),
      // The header Host is checked by `faultOf`, so that the refusal is JSON like every other.
      requireHostHeader: false,
    });
    // Otherwise Node ends the connection as soon as the client has closed its sending side, and drops the answer.
    Object.assign(server, { httpAllowHalfOpen: true });
    server.maxConnections = limits.maxConnections;
    // The headers are limited by their length instead, because Node would silently ignore those beyond a count.
    server.maxHeadersCount = 0;
    server.on("checkContinue", (request: IncomingMessage, response: ServerResponse) =>
      this.#request(request, response, true),
    );
    server.on("checkExpectation", (request: IncomingMessage, response: ServerResponse) =>
      this.#request(request, response),
    );
    server.on("connect", (_: IncomingMessage, socket: Socket) =>
      this.#end(socket, rawError([501, "Not Implemented", "the node is no proxy"])),
    );
    server.on("clientError", (error: ClientError, socket: Socket) => {
      if (error.code === lateCode) this.#isLate(error, socket);
      else this.#clientError(error, socket);
    });
    return server;
  }

  /**
   * Called at the limit of connections. Closes those whose last answer has been sent, or whose client may be gone.
   * Node's own closeIdleConnections could also close those that have just been opened.
   */
  #makeRoom(open: ReadonlySet<Socket>, fastPath: FastPathConnections): void {
    if (performance.now() < this.#roomMadeMs + makeRoomEveryMs) return;
    this.#roomMadeMs = performance.now();
    for (const socket of open)
      if (socket.readableEnded || (fastPath.get(socket)?.isIdle ?? this.#latest.get(socket)?.writableFinished === true))
        socket.destroy();
  }

  /**
   * Accepts no new connections and answers new requests with 503. Resolves when the answers in progress are sent, at
   * the latest after `graceMs`.
   */
  close(graceMs: number): Promise<void> {
    this.#exchanges.isClosing = true;
    for (const fastPath of this.#fastPaths) fastPath.close();
    this.#closing ??= this.#closeServers(graceMs);
    return this.#closing;
  }

  async #closeServers(graceMs: number): Promise<void> {
    const timer = setTimeout(() => {
      this.cutRequests = this.#connections;
      for (const server of this.#servers) server.closeAllConnections();
    }, graceMs);
    // `close` also closes the idle connections.
    await Promise.all(this.#servers.map((server) => new Promise((closed) => server.close(closed))));
    clearTimeout(timer);
  }

  get #connections(): number {
    return this.#paused.reduce((sum, { count }) => sum + count, 0);
  }

  /**
   * Makes requests and connections wait until `resume` or `give`. Call this again when more requests may have been
   * answered.
   */
  pause(): void {
    this.#successor ??= Promise.withResolvers();
    for (const paused of this.#paused) paused.pause();
  }

  resume(): void {
    if (this.#isGiving) return;
    const successor = this.#successor;
    this.#successor = undefined;
    successor?.resolve(undefined);
    for (const paused of this.#paused) paused.resume();
  }

  /** The listening sockets. Another process that gets them accepts connections beside this one. */
  get listeners(): SocketHandle[] {
    return this.#isUnbound ? [] : this.#servers.map((server) => handleOf(server)!);
  }

  /**
   * Stops listening and gives the connections to another process. Requests that have begun to arrive here are relayed
   * to `successor`. Resolves when this server has no connections left, at the latest after `graceMs`.
   */
  async give(
    successor: HostPort,
    send: SendConnection,
    graceMs: number = this.#limits.requestTimeoutMs,
  ): Promise<void> {
    this.#isGiving = true;
    this.#exchanges.isClosing = true;
    const giveConnections = async (): Promise<void> => {
      for (const [i, paused] of this.#paused.entries()) await paused.give((handle) => send(i, handle));
    };
    await giveConnections();
    this.#successor?.resolve(successor);
    // The `close` of an HTTP server would also close idle connections, so that of its base class is used.
    for (const server of this.#servers) closeListener.call(server);
    // The remaining connections are closed after their answers, or become idle when a long answer has been sent.
    await waitUntil(async () => {
      await giveConnections();
      return this.#connections === 0;
    }, graceMs);
    this.cutRequests = this.#connections;
  }

  /** Accepts a connection that another process has passed on. Returns false if this server no longer listens. */
  accept(listener: number, connection: SocketHandle, isContinued = true): boolean {
    const at = listener < this.#servers.length ? listener : 0;
    this.#fastPaths[at]!.isContinued = isContinued;
    const isAccepted = injectConnection(this.#servers[at]!, connection);
    this.#fastPaths[at]!.isContinued = false;
    return isAccepted;
  }

  /**
   * Continues after `pause` as a proxy for `successor` on another machine. Each connection is closed after its next
   * answer, so that the client opens the next one where the node is.
   */
  forward(successor: HostPort): void {
    this.pause();
    this.#successor!.resolve(successor);
    if (this.#isGiving) return;
    this.#isForwarding = true;
    this.#exchanges.isClosing = true;
    for (const paused of this.#paused) paused.resume();
    for (const fastPath of this.#fastPaths) {
      for (const socket of fastPath.withoutRequest()) this.#idleAtBytes.set(socket, socket.bytesRead);
      fastPath.leave();
    }
  }

  /** `awaitsContinue` says that the client sends the body only after "100 Continue". */
  #request(request: IncomingMessage, response: ServerResponse, awaitsContinue = false): void {
    const { socket } = request;
    // A request after a malformed one is ignored, because it may be a part of that request's body.
    if (this.#failedSockets.has(socket)) return;
    this.#latest.set(socket, response);
    const fault = faultOf(request, this.#handler);
    if (fault !== undefined) {
      this.#failedSockets.add(socket);
      const exchange = new NodeExchange(request, response, this.#exchanges);
      return exchange.answer(refusalAnswer(fault, request.headers), true);
    }
    const isHere =
      this.#successor === undefined || (this.#isForwarding && this.#handler.isProbe?.(request.url!) === true);
    if (isHere) return this.#take(request, response, awaitsContinue);
    void this.#successor!.promise.then((at) => {
      if (at === undefined) return this.#take(request, response, awaitsContinue);
      if (awaitsContinue) response.writeContinue();
      whenAnswerable(response, () => relay(request, response, at));
    });
  }

  #take(request: IncomingMessage, response: ServerResponse, awaitsContinue: boolean): void {
    const exchange = new NodeExchange(request, response, this.#exchanges, awaitsContinue);
    if (request.url === "*") return exchange.answer({ status: 200, headers: ["allow", allMethods], body: "" });
    if (request.method !== "POST" || !this.#exchanges.isClosing) return this.#handler.handle(exchange);
    const error = new MaceKenError("MK_HELD_BACK", "the node is stopping");
    exchange.answer(refusalAnswer({ error }, request.headers));
  }

  /**
   * Called when Node says that a request is late. Node checks the clock before it reads the socket. After a long turn
   * the request may have arrived in time and not have been read yet, so read it before answering with an error.
   */
  #isLate(error: ClientError, socket: Socket): void {
    // Node takes such a connection for a new one whose first request is overdue.
    if (this.#idleAtBytes.get(socket) === socket.bytesRead) return;
    const before = this.#latest.get(socket);
    const lacksBody = before?.req.complete === false;
    setImmediate(() => {
      const latest = this.#latest.get(socket);
      if (lacksBody ? !before.req.complete : latest === before) this.#clientError(error, socket);
      // Node checks the time limit of each request only once, and the rest of this body has not arrived yet.
      else if (latest?.req.complete === false)
        setTimeout(() => {
          if (!latest.req.complete) this.#clientError(error, socket);
        }, this.#limits.requestTimeoutMs).unref();
    });
  }

  /**
   * Called when HTTP itself has failed on this connection: the client did not send HTTP, its head is too long, or it is
   * too slow.
   */
  #clientError(error: ClientError, socket: Socket): void {
    // The last request has asked to close the connection, so its answer will close it.
    if (error.code === "HPE_CLOSED_CONNECTION") return;
    const latest = this.#latest.get(socket);
    // The failed body belongs to a request that was answered before its end.
    if (latest?.headersSent === true && !latest.req.complete) return this.#end(socket);
    if (this.#failedSockets.has(socket)) return;
    this.#failedSockets.add(socket);
    if (error.code === "ECONNRESET") socket.destroy();
    else this.#end(socket, rawError(refusalOfParser(error)));
  }

  /** Ends the connection, with this as the last answer. */
  #end(socket: Socket, answer = ""): void {
    if (!socket.writable || this.#owesAnswer(socket)) {
      socket.destroy();
      return;
    }
    socket.end(answer);
    setTimeout(() => socket.destroy(), errorLingerMs).unref();
  }

  /**
   * Whether a complete request on this connection still waits for its answer, the latest or an earlier one: an error
   * sent now would look like that answer.
   */
  #owesAnswer(socket: Socket): boolean {
    const latest = this.#latest.get(socket);
    return latest !== undefined && !latest.writableEnded && (latest.req.complete || latest.socket === null);
  }
}

/** Headers that are about one connection only. */
const ofConnection: ReadonlySet<string> = new Set(["connection", "keep-alive", "expect"]);

/**
 * Passes a request on to the process that has taken over. The connection is closed after the answer, so that the
 * client's next request goes to the other process by itself.
 */
export function relay(request: IncomingMessage, response: ServerResponse, { host, port }: HostPort): void {
  const { method, url: path, rawHeaders, headers: known } = request;
  // Only HTTP/1.0 requests and probes may lack a Host, which the relayed HTTP/1.1 request needs.
  const headers = [...withoutConnection(rawHeaders), ...(known.host === undefined ? ["host", "localhost"] : [])];
  const asked = process
    .getBuiltinModule("node:http")
    .request({ host, port, method, path, headers, setHost: false, agent: false }, (answer) => {
      response.writeHead(answer.statusCode!, [...withoutConnection(answer.rawHeaders), "connection", "close"]);
      answer.pipe(response);
      // Live answers go on until one side leaves.
      answer.on("error", () => response.destroy());
      response.once("close", () => answer.destroy());
    });
  asked.on("error", () => response.destroy());
  request.pipe(asked);
}

function withoutConnection(raw: readonly string[]): string[] {
  const kept: string[] = [];
  for (let i = 0; i < raw.length; i += 2) if (!ofConnection.has(raw[i]!.toLowerCase())) kept.push(raw[i]!, raw[i + 1]!);
  return kept;
}
