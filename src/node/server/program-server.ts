/**
 * The program's own web server in the place of the node's HTTP port (`startNode({ server })`). The node binds it, and hands
 * over its listener and connections like those of http-server.ts. Requests go to the program's handlers, so they are
 * never relayed: a request that has begun here ends here. This object outlives restarts of the node (kept-node.ts).
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { type AddressInfo, type ListenOptions, Server as NetServer, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import type { MaceKenError } from "../../base/error.ts";
import { setImmediate } from "../../base/timers-node.ts";
import { listenAtAll } from "../../transport/listen.ts";
import type { HostPort } from "../../transport/transport.ts";
import { waitUntil } from "../process/node-time.ts";
import { PausedConnections, type SendConnection } from "./paused-connections.ts";
import {
  handleOf,
  idleConnections,
  injectConnection,
  interceptConnections,
  isUpgraded,
  responseOf,
  type SocketHandle,
} from "./socket-internals.ts";

/** How long open requests may take after a handover. */
const drainTimeoutMs = 60_000;
/** How long a connection stays open after a handover if it cannot move, and its client reconnects by itself. */
const lingerMs = 5_000;
const drainPollMs = 10;
const handlerEvents: readonly unknown[] = ["request", "upgrade"];

export class ProgramServer {
  readonly server: Server;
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
  #onServing = (): void => {};
  /** Resolves when the start is over: the server reads requests, or the program has stopped the node. */
  readonly serving: Promise<void> = new Promise((resolve) => (this.#onServing = resolve));

  constructor(server: Server) {
    this.server = server;
    const hasTls = "setSecureContext" in server;
    this.#parsed = hasTls ? new Set() : this.#open;
    // The keys of a TLS session cannot move to another process.
    this.#paused = new PausedConnections(server, this.#open, () => (hasTls ? [] : this.#idle()));
    this.#on("connection", (socket: Socket) => track(socket, this.#open));
    if (hasTls) this.#on("secureConnection", (socket: Socket) => track(socket, this.#parsed));
    this.#on("close", () => this.stopListening());
    this.#paused.pause();
  }

  /** Adds a listener until the server is closed, because the program may give the server to another node afterwards. */
  #on(event: string, listener: (...args: any[]) => void, add: "on" | "prependListener" = "on"): void {
    this.server[add](event, listener);
    this.#removeListeners.push(() => this.server.off(event, listener));
  }

  #idle(): Socket[] {
    // Node does not count a connection as idle before its first request.
    const unused = [...this.#parsed].filter((socket) => socket.bytesRead === 0);
    return [...unused, ...idleConnections(this.server, this.#parsed)];
  }

  // ---- the start

  get address(): HostPort {
    return this.#address!;
  }

  /** Binds the port, unless an earlier start of the node has done so. Errors: MK_ADDRESS_IN_USE, MK_LISTEN_FAILED. */
  async bind(address: HostPort, isShared: boolean, onRefused: (error: MaceKenError) => void): Promise<this> {
    if (this.#address !== undefined) return this;
    const { refused } = await listenAtAll(address, (at) => this.listen({ ...at, exclusive: !isShared }));
    for (const error of refused) onRefused(error);
    return this;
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

  /** Lets requests in when the code after `await startNode(…)` has run, and the server has a handler. */
  serveSoon(): void {
    if (this.#phase !== "starting") return;
    const serve = (): void => {
      if (this.#phase !== "starting") return;
      if (!this.server.eventNames().some((event) => handlerEvents.includes(event))) return;
      this.#phase = "serving";
      this.#onServing();
      if (!this.#isPaused) this.#paused.resume();
    };
    setImmediate(serve);
    this.#on("newListener", () => void setImmediate(serve));
  }

  /** Accepts a connection that another process has passed on. Returns false if this server no longer listens. */
  accept(_listener: number, connection: SocketHandle): boolean {
    return injectConnection(this.server, connection);
  }

  // ---- a handover

  /** The listening sockets. There are none if the program has closed its server. */
  get listeners(): SocketHandle[] {
    return [this.server, ...this.#further].flatMap((listener) => handleOf(listener) ?? []);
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

  /** Gives each connection to another process as soon as it is idle. Resolves when no connection is left here. */
  give(_successor: HostPort, send: SendConnection): Promise<void> {
    return this.#drain(lingerMs, drainTimeoutMs, () => this.#paused.give((handle) => send(0, handle)));
  }

  /** Goes on serving after the node has moved to another machine. Each connection is closed after its next answer. */
  forward(): void {
    this.#endKeepAlive();
    this.resume();
  }

  /** Like `give`, if the other process cannot take the connections. */
  finish(): Promise<void> {
    this.resume();
    return this.#drain(lingerMs, drainTimeoutMs);
  }

  // ---- the end

  /** Stops listening. Resolves when the open requests are answered, at the latest after `graceMs`. */
  close(graceMs: number): Promise<void> {
    if (this.#phase === "starting") this.#paused.drop();
    this.#onServing();
    this.resume();
    return this.#drain(0, graceMs);
  }

  async #drain(keepMs: number, timeoutMs: number, giveIdle?: () => Promise<void>): Promise<void> {
    const isFirst = this.#phase !== "closing";
    this.#phase = "closing";
    this.stopListening();
    this.#endKeepAlive();
    const keepUntilMs = performance.now() + keepMs;
    const isDrained = async (): Promise<boolean> => {
      await giveIdle?.();
      // A stop during a handover must not close the connections that are about to move.
      if (isFirst && performance.now() >= keepUntilMs) this.#closeLasting(giveIdle !== undefined);
      return this.#paused.count === 0;
    };
    await waitUntil(isDrained, timeoutMs, drainPollMs);
    for (const socket of this.#open) socket.destroy();
    this.#paused.drop();
    this.#paused.resume();
    for (const remove of this.#removeListeners.splice(0)) remove();
  }

  /** Closes the connections that would never end by themselves: idle ones, WebSockets, and those of an EventSource. */
  #closeLasting(isGiving: boolean): void {
    const idleOnesMove = isGiving && this.#parsed === this.#open;
    if (!idleOnesMove) for (const socket of this.#idle()) socket.destroy();
    for (const socket of this.#parsed) {
      const request = responseOf(socket)?.req;
      const isEventSource = request?.method === "GET" && request.headers.accept === "text/event-stream";
      if (socket.writable && (isEventSource || isUpgraded(socket))) socket.destroySoon();
    }
  }

  /** Makes answers say `Connection: close`, so that the client's next request goes to the other process. */
  #endKeepAlive(): void {
    const closeAfter = (response: ServerResponse | undefined): void => {
      if (response?.headersSent === false) response.shouldKeepAlive = false;
    };
    for (const socket of this.#parsed) closeAfter(responseOf(socket));
    this.#on("request", (_: IncomingMessage, response: ServerResponse) => closeAfter(response), "prependListener");
  }
}

function track(socket: Socket, open: Set<Socket>): void {
  open.add(socket);
  socket.once("close", () => open.delete(socket));
}
