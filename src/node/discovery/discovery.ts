/**
 * Service discovery for peers that were given no address: the parts of a node, and nodes that share a database. A place
 * is an address with a key, and is only a hint. A wrong one costs a failed dial, because pinned keys decide who is at
 * the other end.
 */
import type { DialTarget } from "../../transport/transport.ts";

export interface PeerEndpoint extends DialTarget {
  /** The fingerprint of the node's key. It is trusted until a key is pinned. */
  readonly key: string;
}

export interface Discovery {
  /** The host to listen on, if the operator has named none. */
  readonly host: string;
  /**
   * Returns the cached place of a peer. This is called for each dial, up to forty times a second, so the calls also
   * show which peers are missing.
   */
  of(peer: string): PeerEndpoint | undefined;
  /** Called when this process has the node and listens. `moved` is to be called when a peer's place has changed. */
  publish(own: PeerEndpoint, moved: (peer: string) => void): void;
  close(): void | Promise<void>;
}
