/**
 * Makes TCP connections between two nodes: plain ones here, or with TLS (tls-wire-node.ts). The result is a socket and
 * the key of the node at its other end. tcp-transport.ts handles the frames.
 */
import { connect, createServer, type LookupFunction, type Server, type Socket } from "node:net";
import type { HostPort } from "./transport.ts";
import { showHostPort } from "./addresses.ts";

/** `key`: the fingerprint of the key that the other side has proved to hold; empty if the wire proves nothing. */
export type Connected = (socket: Socket, key: string) => void;

/** The address at the other end of a socket, as people write it: `10.0.0.7:51234`, `[::1]:51234`. */
export function remoteOf({ remoteAddress = "", remotePort = 0 }: Socket): string {
  return showHostPort({ host: remoteAddress, port: remotePort });
}

interface Target extends HostPort {
  /** Finds the host by its name. */
  readonly lookup: LookupFunction;
}

export interface Wire {
  /**
   * Creates a server that is not listening yet. `refused` is called for each connection that fails in the handshake,
   * with the address it came from, but not if the other side only went away.
   */
  server(connected: Connected, refused: (reason: string, from: string) => void): Server;
  /**
   * Returns the socket at once, so that the caller can give up on it, and calls `connected` when the connection is
   * ready. Failures are error events of the socket.
   */
  connect(target: Target, connected: Connected): Socket;
}

/**
 * Neither encrypted nor authenticated: a node is taken for whatever name it gives. Only for measurements on loopback.
 */
export const plainWire: Wire = {
  server: (connected) => createServer({ noDelay: true }, (socket) => connected(socket, "")),
  connect({ host, port, lookup }, connected) {
    const socket = connect({ host, port, lookup, noDelay: true });
    socket.once("connect", () => connected(socket, ""));
    return socket;
  },
};
