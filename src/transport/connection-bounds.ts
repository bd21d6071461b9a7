/**
 * Limits how many connections a node accepts. Clients that open many would otherwise take the file descriptors that the
 * node needs for Node's own threads, the log, sockets to peers that it dials, and files that the program opens.
 * Determined once per process.
 */
import { openFilesLimit } from "../system/processes.ts";

export interface ConnectionBounds {
  readonly http: number;
  readonly peers: number;
}

const maxHttpConnections = 22_500;
const maxPeerConnections = 10_000;
const minConnections = 8;
/** File descriptors kept for the node itself. Without connections it has about 40 open. */
const ownFiles = 64;

/** Divides the descriptors that the node does not need itself: three quarters for HTTP, one quarter for peers. */
export function boundsFor(openFiles: number): ConnectionBounds {
  const quarters = (count: number): number =>
    Math.max(minConnections, Math.floor(((openFiles - ownFiles) * count) / 4));
  return { http: Math.min(maxHttpConnections, quarters(3)), peers: Math.min(maxPeerConnections, quarters(1)) };
}

let bounds: ConnectionBounds | undefined;

export function connectionBounds(): ConnectionBounds {
  bounds ??= boundsFor(openFilesLimit());
  return bounds;
}
