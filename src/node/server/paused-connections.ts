/**
 * The connections of an HTTP server during a handover. Nothing is read from idle connections, so their next requests
 * stay in the operating system. The process that gets the connections reads them, or this one if it continues.
 */
import type { Socket } from "node:net";
import type { Server } from "node:http";
import { interceptEvents } from "./server-events.ts";
import { handleOf, setPauseOnConnect, type SocketHandle, startReading, stopReading } from "./socket-internals.ts";

/**
 * Sends a connection of the listener with this number to another process. Resolves when this process may close its own
 * copy.
 */
export type SendConnection = (listener: number, connection: SocketHandle) => Promise<void>;

export class PausedConnections {
  readonly #server: Server;
  readonly #open: ReadonlySet<Socket>;
  /** The connections that were opened since `pause`. The server has not seen them. */
  readonly #fresh = new Set<Socket>();
  /** The idle connections, with the timeouts that they had. */
  readonly #idle = new Map<Socket, number>();
  /** The connections that have been idle in any pause. Each needs only one listener. */
  readonly #watched = new WeakSet<Socket>();
  readonly #given = new WeakSet<Socket>();
  readonly #withoutRequest: () => readonly Socket[];
  /** Set while the server is paused. */
  #stopIntercepting: (() => void) | undefined;

  /**
   * `open` has the connections that the server has seen. `withoutRequest` returns those of them on which no part of a
   * request has arrived since the last answer.
   */
  constructor(server: Server, open: ReadonlySet<Socket>, withoutRequest: () => readonly Socket[]) {
    this.#server = server;
    this.#open = open;
    this.#withoutRequest = withoutRequest;
  }

  /** How many connections are open here. */
  get count(): number {
    return this.#open.size + this.#fresh.size;
  }

  /** How many of them wait for `resume` or `give`. */
  get waiting(): number {
    return this.#idle.size + this.#fresh.size;
  }

  /** Stops reading from idle connections. Call this again when more requests may have been answered. */
  pause(): void {
    this.#stopIntercepting ??= interceptSockets(this.#server, (socket) => {
      this.#fresh.add(socket);
      socket.once("close", () => this.#fresh.delete(socket));
    });
    for (const socket of this.#withoutRequest()) {
      if (socket.destroyed || socket.writableLength > 0 || this.#idle.has(socket)) continue;
      stopReading(socket);
      this.#idle.set(socket, socket.timeout ?? 0);
      // The keep-alive timeout would close the connection although a request waits in it.
      socket.setTimeout(0);
      if (!this.#watched.has(socket)) socket.once("close", () => this.#idle.delete(socket));
      this.#watched.add(socket);
    }
  }

  /** Closes the connections that the server has not seen. */
  drop(): void {
    for (const socket of this.#fresh) socket.destroy();
    this.#fresh.clear();
  }

  /** Lets this process read from the connections again. */
  resume(): void {
    this.#stopIntercepting?.();
    this.#stopIntercepting = undefined;
    for (const [socket, timeoutMs] of this.#idle) {
      socket.setTimeout(timeoutMs);
      startReading(socket);
    }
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
    for (const socket of [...this.#idle.keys(), ...this.#fresh]) {
      const handle = handleOf(socket);
      // A part that stops during its handover gives connections to its parent and to its successor at the same time.
      if (handle === null || this.#given.has(socket)) continue;
      this.#given.add(socket);
      await send(handle);
      socket.destroy();
    }
  }
}

/** Passes new connections to `take`, unread, until the returned function is called. */
function interceptSockets(server: Server, take: (socket: Socket) => void): () => void {
  const stopIntercepting = interceptEvents(server, ["connection"], (_, socket: Socket) => take(socket));
  setPauseOnConnect(server, true);
  return () => {
    setPauseOnConnect(server, false);
    stopIntercepting();
  };
}
