/**
 * The port Transport: connections that carry frames between nodes. A connection is identified by a number. If it
 * breaks, the protocol sends again everything that was lost. Implemented in tcp-transport.ts; the simulator has its own
 * implementation.
 */
export interface TransportEvents {
  /**
   * `peer` is the peer that this side dialled; undefined for an inbound connection. `key` is the fingerprint of the key
   * that the other side has proved to hold; empty if the transport proves nothing.
   */
  opened(connection: number, peer: string | undefined, key: string): void;
  /** Whole frames, in order. They are views of a shared buffer: copy everything that must outlive the call. */
  frames(connection: number, frames: readonly Uint8Array[]): void;
  /** After `write` returned false: everything written has now been handed to the network. */
  drained(connection: number): void;
  closed(connection: number): void;
  /** The connection sent an invalid frame, or one longer than allowed, and is being closed. */
  refused(connection: number, reason: string): void;
  /** An inbound connection from that address failed in the handshake: it was not TLS, or proved no key. */
  turnedAway(reason: string, from: string): void;
  dialFailed(peer: string, reason: string): void;
}

/** The longest frame accepted before a greeting. A greeting fits into it. */
export const strangerFrameBytes = 4096;

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export interface DialTarget extends HostPort {
  /** Further addresses to try if `host` does not answer soon. A connection to one of them counts only if the other end has this key. */
  readonly fallback?: { readonly hosts: readonly string[]; readonly key: string };
  /** Why the dial is expected to fail. It is added to the reason if it does. */
  readonly obstacle?: string;
}

export interface Transport {
  dial(peer: string, target: DialTarget): void;
  /**
   * Sends `bytes`, which are frames with their lengths, and owns them from now on. Returns false as backpressure when
   * much is waiting to be sent: write again after `drained`.
   */
  write(connection: number, bytes: Uint8Array): boolean;
  /**
   * Stops reading until `resume`, so that TCP's backpressure slows the other side down. Frames that were already read
   * still arrive.
   */
  pause(connection: number): void;
  resume(connection: number): void;
  /** Closes the connection when everything written has been sent, or after a short time in any case. */
  close(connection: number): void;
  /** Call it after a valid greeting: from now on, frames may be as long as messages are. */
  admit(connection: number, maxFrameBytes: number): void;
}
