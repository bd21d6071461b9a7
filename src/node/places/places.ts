/**
 * Where nodes listen at the moment, for peers that were given no address: the parts of a node, and nodes that share a
 * database. A place is only a hint. A wrong one costs a failed dial, because pinned keys decide who is at the other end.
 */
import type { DialTarget } from "../../transport/transport.ts";

export interface Place extends DialTarget {
  /** The fingerprint of the node's key. It is believed until one is pinned. */
  readonly key: string;
}

export interface Places {
  /** The host to listen on, if the operator has named none. */
  readonly host: string;
  /** Returns at once what is known. It is called for each dial, up to forty times a second, so it also says what is sought. */
  of(peer: string): Place | undefined;
  /** Called when this process has the node and listens. `moved` is to be called when a peer's place has changed. */
  publish(own: Place, moved: (peer: string) => void): void;
  close(): void | Promise<void>;
}
