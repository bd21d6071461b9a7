/**
 * The connections of an HTTP server during a handover. Nothing is read from idle connections, so their next requests
 * stay in the operating system. The process that gets the connections reads them, or this one if it continues.
 */
import type { Socket } from "node:net";
import type { Server } from "node:http";
import type { FastPathConnections } from "./fast-path-connection.ts";
import {
  handleOf,
  idleConnections,
  setPauseOnConnect,
  type SocketHandle,
  startReading,
  stopReading,
} from "./socket-internals.ts";

type Listener = (socket: Socket) => void;

export class PausedConnections {
  readonly #server: Server;
  readonly #open: ReadonlySet<Socket>;
  /** The connections that were opened since `pause`. The server has not seen them. */
  readonly #fresh = new Set<Socket>();
  readonly #idle = new Set<Socket>();
  readonly #given = new WeakSet<Socket>();
  readonly #fastPaths: FastPathConnections;
  /** The server's own listeners for "connection". They are kept here while the server is paused. */
  #usual: Listener[] | undefined;

  /** `open` has the connections that the server has seen, and `fastPath` those of them that are on the fast path. */
  constructor(server: Server, open: ReadonlySet<Socket>, fastPath: FastPathConnections) {
    this.#server = server;
    this.#open = open;
    this.#fastPaths = fastPath;
  }

  /** How many connections are open here. */
  get count(): number {
    return this.#open.size + this.#fresh.size;
  }

  /** Stops reading from idle connections. Call this again when more requests may have been answered. */
  pause(): void {
    if (this.#usual === undefined) {
      this.#usual = this.#server.listeners("connection") as Listener[];
      this.#server.removeAllListeners("connection");
      setPauseOnConnect(this.#server, true);
      this.#server.on("connection", (socket: Socket) => {
        this.#fresh.add(socket);
        socket.once("close", () => this.#fresh.delete(socket));
      });
    }
    for (const socket of this.#withoutRequest()) {
      if (this.#idle.has(socket)) continue;
      stopReading(socket);
      this.#idle.add(socket);
      socket.once("close", () => this.#idle.delete(socket));
    }
  }

  /** Returns the connections on which no part of a request has arrived since the last answer. */
  #withoutRequest(): Socket[] {
    const found = [...this.#fastPaths.withoutRequest(), ...idleConnections(this.#server, this.#open)];
    return found.filter((socket) => !socket.destroyed);
  }

  /** Lets this process read from the connections again. */
  resume(): void {
    if (this.#usual === undefined) return;
    this.#server.removeAllListeners("connection");
    setPauseOnConnect(this.#server, false);
    for (const listener of this.#usual) this.#server.on("connection", listener);
    this.#usual = undefined;
    for (const socket of this.#idle) startReading(socket);
    this.#idle.clear();
    for (const socket of this.#fresh) {
      this.#server.emit("connection", socket);
      socket.resume();
    }
    this.#fresh.clear();
  }

  /** Gives the connections away: `send` passes each one on, and resolves when this process may close its own copy. */
  async give(send: (handle: SocketHandle) => Promise<void>): Promise<void> {
    this.pause();
    for (const socket of [...this.#idle, ...this.#fresh]) {
      const handle = handleOf(socket);
      // A part that stops during its handover gives connections to its parent and to its successor at the same time.
      if (handle === null || this.#given.has(socket)) continue;
      this.#given.add(socket);
      await send(handle);
      socket.destroy();
    }
  }
}
