/**
 * The program's own web server in the place of the node's HTTP port (`startNode({ server })`). The node binds it, and hands
 * over its listener and connections like those of http-server.ts. Requests go to the program's handlers, so they are
 * never relayed: a request that has begun here ends here. This object outlives restarts of the node (kept-node.ts).
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { type AddressInfo, type ListenOptions, Server as NetServer, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { maxTimerMs } from "../../base/duration.ts";
import { clearTimeout, delay, setImmediate, setTimeout } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { HostPort } from "../../transport/transport.ts";
import { waitUntil } from "../process/node-time.ts";
import { countOpenResources, type OpenResources } from "../process/open-resources.ts";
import { PausedConnections, type SendConnection } from "./paused-connections.ts";
import { interceptEvents, requestEvents, whenAnswerable } from "./server-events.ts";
import {
  handleOf,
  hasLaterRequest,
  idleConnections,
  injectConnection,
  interceptConnections,
  isUpgraded,
  responseOf,
  sentHeadOf,
  type SocketHandle,
} from "./socket-internals.ts";

/** How long a program may take to add its handler. It is less than the old process waits (handover/old-process.ts). */
const setupMs = 10_000;
/** How long a connection stays open after a handover if it cannot move, and its client reconnects by itself. */
const lingerMs = 5_000;
const drainPollMs = 10;

export interface ServeOptions {
  readonly keepAliveMs: number | undefined;
  /** The option `serverReady`. */
  readonly ready: PromiseLike<unknown> | undefined;
  onNote(note: Note): void;
}

export class ProgramServer {
  readonly server: Server;
  /** How many connections were still in use when the time for them was over. */
  cutRequests = 0;
  /** How many WebSockets and event streams were closed, because they would not end by themselves. */
  cutStreams = 0;
  /** What the program had open when it began to serve, such as its intervals and pools. */
  usualResources: OpenResources | undefined;
  /** A server has only one listener. These have the other addresses of its host name, and pass connections on to it. */
  readonly #further: NetServer[] = [];
  /** The TCP connections that the server has seen. */
  readonly #open = new Set<Socket>();
  /** The sockets from which it reads HTTP. With TLS, these are other objects. */
  readonly #parsed: Set<Socket>;
  readonly #paused: PausedConnections;
  readonly #removeListeners: (() => void)[] = [];
  #address: HostPort | undefined;
  /** Connections wait while the phase is "starting", because the program has not added its routes yet. */
  #phase: "starting" | "serving" | "closing" = "starting";
  #isPaused = false;
  #isKeepAliveOver = false;
  /** The connections that another process has passed on. */
  readonly #inherited = new WeakSet<SocketHandle>();
  /** Those of them that wait for their next request as long as `keepAliveTimeout` says. */
  #keptAlive: WeakSet<Socket> | undefined;
  readonly #reading = Promise.withResolvers<void>();
  readonly #handling = Promise.withResolvers<void>();

  constructor(server: Server) {
    this.server = server;
    const hasTls = "setSecureContext" in server;
    this.#parsed = hasTls ? new Set() : this.#open;
    // The keys of a TLS session cannot move to another process.
    this.#paused = new PausedConnections(server, this.#open, () => (hasTls ? [] : this.#idle()));
    this.#on("connection", (socket: Socket) => track(socket, this.#open));
    if (hasTls) this.#on("secureConnection", (socket: Socket) => track(socket, this.#parsed));
    else this.#on("connection", (socket: Socket) => this.#continueKeepAlive(socket));
    this.#on("close", () => this.stopListening());
    this.#paused.pause();
  }

  /** Adds a listener until the server is closed, because the program may give the server to another node afterwards. */
  #on(event: string, listener: (...args: any[]) => void): void {
    this.server.on(event, listener);
    this.#removeListeners.push(() => this.server.off(event, listener));
  }

  #idle(): Socket[] {
    // Node does not count a connection as idle before its first request.
    const unused = [...this.#parsed].filter((socket) => socket.bytesRead === 0);
    return [...unused, ...idleConnections(this.server, this.#parsed)];
  }

  // ---- the start

  /** Whether an earlier start of the node has bound the port. */
  get isBound(): boolean {
    return this.#address !== undefined;
  }

  get address(): HostPort {
    return this.#address!;
  }

  /** Listens at one more address, or with a listener that another process has given. Resolves with the port. */
  async listen(where: ListenOptions | SocketHandle): Promise<number> {
    const listener = this.#address === undefined ? this.server : new NetServer();
    await process.getBuiltinModule("node:events").once(listener.listen(where), "listening");
    const { address: host, port } = listener.address() as AddressInfo;
    this.#address ??= { host, port };
    if (listener === this.server) return port;
    this.#further.push(listener.unref());
    interceptConnections(listener, (connection) => {
      if (!injectConnection(this.server, connection)) connection.close();
    });
    return port;
  }

  get hasRequestHandler(): boolean {
    return this.server.listenerCount("request") > 0;
  }

  /** Lets requests in when the code after `await startNode(…)` has run, the program is ready, and the server has a handler. */
  async serveSoon(options: ServeOptions): Promise<void> {
    const { ready, keepAliveMs, onNote } = options;
    // Node adds a second before it sets the timer.
    if (keepAliveMs !== undefined) this.server.keepAliveTimeout = Math.min(keepAliveMs, maxTimerMs - 1_000);
    if (this.#phase !== "starting") return;
    let why = "`serverReady` has not resolved";
    const slow = setTimeout(() => onNote({ level: "warn", message: `requests wait, because ${why}` }), setupMs).unref();
    void this.#reading.promise.then(() => clearTimeout(slow));
    await ready;
    if (this.#phase !== "starting") return;
    why = "`server` has no handler";
    const checkSoon = (): void => void setImmediate(() => this.#checkHandlers());
    checkSoon();
    this.#on("newListener", checkSoon);
  }

  #checkHandlers(): void {
    if (this.hasRequestHandler) this.#handling.resolve();
    else if (this.server.listenerCount("upgrade") === 0) return;
    if (this.#phase !== "starting") return;
    if (!this.hasRequestHandler) this.#postponeRequests();
    const open = countOpenResources();
    this.usualResources = { ...open, sockets: open.sockets - this.#paused.count };
    this.#phase = "serving";
    this.#reading.resolve();
    if (!this.#isPaused) this.#paused.resume();
  }

  /** The server may be only for WebSockets, so those are let in. Each other request waits for a handler, or until its client leaves. */
  #postponeRequests(): void {
    const postponed = new Set<() => void>();
    const stopIntercepting = interceptEvents(this.server, ["request"], (pass, request: IncomingMessage) => {
      postponed.add(pass);
      request.once("close", () => postponed.delete(pass));
    });
    this.#removeListeners.push(stopIntercepting);
    void this.#handling.promise.then(() => {
      stopIntercepting();
      for (const pass of postponed) pass();
    });
  }

  /**
   * Resolves when the start is over: the server reads requests, or the program has stopped the node. `expectsHandler` says
   * that the previous version had a handler for requests, so a listener for WebSockets is probably not all.
   */
  async serving(expectsHandler: boolean): Promise<void> {
    const handling =
      expectsHandler && Promise.race([this.#handling.promise, delay(setupMs, undefined, { ref: false })]);
    await Promise.all([this.#reading.promise, handling]);
  }

  /** Accepts a connection that another process has passed on. Returns false if this server no longer listens. */
  accept(_listener: number, connection: SocketHandle): boolean {
    this.#inherited.add(connection);
    return injectConnection(this.server, connection);
  }

  /** Node takes an inherited connection for a new one, and would close it after `headersTimeout`, which a load balancer does not expect. */
  #continueKeepAlive(socket: Socket): void {
    const { keepAliveTimeout, headersTimeout } = this.server;
    if (!this.#inherited.has(handleOf(socket)!) || (keepAliveTimeout || Infinity) <= headersTimeout) return;
    this.#keptAlive ??= this.#spareUnusedConnections();
    this.#keptAlive.add(socket);
    if (keepAliveTimeout === 0) return;
    const timer = setTimeout(() => {
      if (socket.bytesRead === 0) socket.destroy();
    }, keepAliveTimeout).unref();
    socket.once("close", () => clearTimeout(timer));
  }

  /** Returns a set whose connections have no time limit until their first request begins. Node reports that limit once, as an error of the client. */
  #spareUnusedConnections(): WeakSet<Socket> {
    const spared = new WeakSet<Socket>();
    const isSpared = (_error: Error, socket: Socket): boolean =>
      spared.has(socket) && socket.bytesRead === 0 && !socket.destroyed;
    this.#removeListeners.push(interceptEvents(this.server, ["clientError"], () => {}, isSpared));
    return spared;
  }

  // ---- a handover

  /** The listening sockets. There are none if the program has closed its server. */
  get listeners(): SocketHandle[] {
    return [this.server, ...this.#further].flatMap((listener) => handleOf(listener) ?? []);
  }

  get hasWaitingConnections(): boolean {
    return this.#paused.waiting > 0;
  }

  /** Makes new and idle connections wait until `resume` or `give`. */
  pause(): void {
    if (this.#phase === "closing") return;
    this.#isPaused = true;
    this.#paused.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#phase === "serving") this.#paused.resume();
  }

  /** Frees the port. The `close` of an HTTP server would also close idle connections, so that of its base class is used. */
  stopListening(): void {
    for (const listener of [this.server, ...this.#further])
      if (listener.listening) NetServer.prototype.close.call(listener);
  }

  /** Gives each connection to another process as soon as it is idle. Resolves when none is left here, at the latest after `graceMs`. */
  give(_successor: HostPort, send: SendConnection, graceMs: number): Promise<void> {
    return this.#drain(lingerMs, graceMs, () => this.#paused.give((handle) => send(0, handle)));
  }

  /** Goes on serving after the node has moved to another machine. Each connection is closed after its next answer. */
  forward(): void {
    this.#endKeepAlive();
    this.resume();
  }

  /** Like `give`, if the other process cannot take the connections. */
  finish(graceMs: number): Promise<void> {
    this.resume();
    return this.#drain(lingerMs, graceMs);
  }

  // ---- the end

  /** Stops listening. Resolves when the open requests are answered, at the latest after `graceMs`. */
  close(graceMs: number): Promise<void> {
    if (this.#phase === "starting") this.#paused.drop();
    this.#reading.resolve();
    this.#handling.resolve();
    this.resume();
    return this.#drain(0, graceMs);
  }

  async #drain(keepMs: number, timeoutMs: number, giveIdle?: () => Promise<void>): Promise<void> {
    const isFirst = this.#phase !== "closing";
    this.#phase = "closing";
    this.stopListening();
    this.#endKeepAlive();
    // The handlers of the connections that are closed need some of the time.
    const keepUntilMs = performance.now() + Math.min(keepMs, timeoutMs / 2);
    const isDrained = async (): Promise<boolean> => {
      await giveIdle?.();
      // A stop during a handover must not close the connections that are about to move.
      if (isFirst && performance.now() >= keepUntilMs) this.#closeLasting(giveIdle !== undefined);
      return this.#paused.count === 0;
    };
    await waitUntil(isDrained, timeoutMs, drainPollMs);
    this.cutRequests += [...this.#open].filter((socket) => !socket.destroyed).length;
    for (const socket of this.#open) socket.destroy();
    this.#paused.drop();
    this.#paused.resume();
    for (const remove of this.#removeListeners.splice(0)) remove();
  }

  /** Closes the connections that would never end by themselves: idle ones, WebSockets, and event streams. */
  #closeLasting(isGiving: boolean): void {
    const idleOnesMove = isGiving && this.#parsed === this.#open;
    if (!idleOnesMove) for (const socket of this.#idle()) socket.destroy();
    for (const socket of this.#parsed) {
      if (!socket.writable || !(isUpgraded(socket) || this.#isEventStream(responseOf(socket)))) continue;
      this.cutStreams++;
      socket.destroySoon();
    }
  }

  /** The events that answer a POST do not count: they usually end, and their client cannot safely ask again. */
  #isEventStream(response: ServerResponse | undefined): boolean {
    if (response?.req.method !== "GET" || response.writableEnded) return false;
    if (response.req.headers.accept === "text/event-stream") return true;
    return /^content-type: *text\/event-stream/im.test(sentHeadOf(response));
  }

  /** Makes the last answer of each connection say `Connection: close`, so that the client's next request goes to the other process. */
  #endKeepAlive(): void {
    if (this.#isKeepAliveOver) return;
    this.#isKeepAliveOver = true;
    for (const socket of this.#parsed) {
      const response = responseOf(socket);
      if (response?.headersSent === false && !hasLaterRequest(response.req)) response.shouldKeepAlive = false;
    }
    const stopIntercepting = interceptEvents(this.server, requestEvents, (pass, _, response: ServerResponse) => {
      response.shouldKeepAlive = false;
      whenAnswerable(response, pass);
    });
    this.#removeListeners.push(stopIntercepting);
  }
}

function track(socket: Socket, open: Set<Socket>): void {
  open.add(socket);
  socket.once("close", () => open.delete(socket));
}
