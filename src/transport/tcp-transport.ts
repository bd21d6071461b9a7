/**
 * Frames over TCP. Each dial is tried only once: the kernel decides when to dial again. Unknown nodes may only send
 * small frames, and the number of connections is limited. The `Wire` (wire.ts), which makes the sockets, decides
 * whether connections are encrypted.
 */
import { once } from "node:events";
import type { AddressInfo, Server, Socket } from "node:net";
import { setTimeout } from "../base/timers-node.ts";
import { inObjectBytes } from "../codec/kept-bytes.ts";
import { connectionBounds } from "./connection-bounds.ts";
import { Dial } from "./dial.ts";
import { FrameAssembler, FrameTooLong } from "./frame-assembler.ts";
import { rememberingLookup } from "./host-lookup.ts";
import { listenAtAll, type Listening } from "./listen.ts";
import {
  strangerFrameBytes,
  type DialTarget,
  type HostPort,
  type Transport,
  type TransportEvents,
} from "./transport.ts";
import { remoteOf, type Wire } from "./wire.ts";

const closeTimeoutMs = 1_000;

interface Connection {
  readonly socket: Socket;
  readonly assembler: FrameAssembler;
  /** Kept here because a closed socket no longer knows it. */
  readonly remote: string;
}

export class TcpTransport implements Transport {
  readonly #wire: Wire;
  readonly #events: TransportEvents;
  readonly #lookup = rememberingLookup();
  readonly #connections = new Map<number, Connection>();
  readonly #servers: Server[] = [];
  #lastConnection = 0;
  #closed = false;
  /** The dials in progress, each with the name of its peer. */
  readonly #dialling = new Map<Dial, string>();

  constructor(wire: Wire, events: TransportEvents) {
    this.#wire = wire;
    this.#events = events;
  }

  /**
   * Resolves with the port that was bound, and errors of further addresses. Errors: MK_ADDRESS_IN_USE,
   * MK_LISTEN_FAILED.
   */
  async listen(wanted: HostPort): Promise<Listening> {
    return listenAtAll(wanted, ({ host, port }) => this.#listenAt(host, port));
  }

  async #listenAt(host: string, port: number): Promise<number> {
    const server = this.#wire.server(
      (socket, key) => this.#adopt(socket, undefined, key),
      (reason, from) => this.#events.turnedAway(reason, from),
    );
    server.maxConnections = connectionBounds().peers;
    // Workers of node:cluster would otherwise share the port, also a free one.
    await once(server.listen({ port, host, exclusive: true }), "listening");
    // From now on, a failed accept (no file descriptors left) loses only that connection and does not end the node.
    server.on("error", () => {});
    this.#servers.push(server);
    return (server.address() as AddressInfo).port;
  }

  dial(peer: string, target: DialTarget): void {
    if (this.#closed) return;
    const dial: Dial = new Dial(this.#wire, this.#lookup, target, {
      connected: (socket, key) => {
        this.#dialling.delete(dial);
        if (this.#closed) socket.destroy();
        else this.#adopt(socket, peer, key);
      },
      failed: (reason) => {
        this.#dialling.delete(dial);
        this.#events.dialFailed(peer, reason);
      },
    });
    this.#dialling.set(dial, peer);
  }

  /**
   * Makes a dial in progress fail now. A machine that is gone does not refuse connections, so the dial would run into
   * its timeout.
   */
  giveUpDial(peer: string, reason: string): void {
    for (const [dial, meant] of this.#dialling) if (meant === peer) dial.abort(new Error(reason));
  }

  #adopt(socket: Socket, peer: string | undefined, key: string): void {
    const id = ++this.#lastConnection;
    const connection = { socket, assembler: new FrameAssembler(strangerFrameBytes), remote: remoteOf(socket) };
    this.#connections.set(id, connection);
    socket.setKeepAlive(true, 30_000);
    socket.on("error", () => {});
    socket.on("close", () => {
      if (this.#connections.delete(id)) this.#events.closed(id);
    });
    socket.on("drain", () => {
      if (this.#connections.has(id)) this.#events.drained(id);
    });
    this.#events.opened(id, peer, key);
    socket.on("data", (chunk: Buffer) => {
      if (!this.#connections.has(id)) return;
      try {
        connection.assembler.read(chunk, (frames) => {
          this.#events.frames(id, frames);
          return this.#connections.has(id);
        });
      } catch (error) {
        if (!(error instanceof FrameTooLong)) throw error;
        this.#events.refused(id, error.message);
        socket.destroy();
      }
    });
  }

  /** The address at the other end, for notes and messages. */
  remoteOf(id: number): string | undefined {
    return this.#connections.get(id)?.remote;
  }

  write(id: number, bytes: Uint8Array): boolean {
    const connection = this.#connections.get(id);
    if (connection === undefined || connection.socket.destroyed) return true;
    if (bytes.length > inObjectBytes) return connection.socket.write(bytes);
    // V8 would allocate a separate buffer to hand so small an array to a socket. Copying it into Node's buffer pool is
    // faster.
    const pooled = Buffer.allocUnsafe(bytes.length);
    pooled.set(bytes);
    return connection.socket.write(pooled);
  }

  pause(id: number): void {
    this.#connections.get(id)?.socket.pause();
  }

  resume(id: number): void {
    this.#connections.get(id)?.socket.resume();
  }

  close(id: number): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    this.#connections.delete(id);
    const { socket } = connection;
    socket.end();
    socket.resume();
    setTimeout(() => socket.destroy(), closeTimeoutMs).unref();
  }

  admit(id: number, maxFrameBytes: number): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined) connection.assembler.maxFrameBytes = maxFrameBytes;
  }

  /** Frees the port; connections stay. `listen` may be called again. */
  stopListening(): void {
    for (const server of this.#servers.splice(0)) server.close();
  }

  /** Closes the listener and every connection, without events. */
  stop(): void {
    this.#closed = true;
    this.stopListening();
    for (const dial of this.#dialling.keys()) dial.abort();
    for (const { socket } of this.#connections.values()) {
      socket.end();
      socket.unref();
      setTimeout(() => socket.destroy(), 50).unref();
    }
    this.#connections.clear();
  }
}
