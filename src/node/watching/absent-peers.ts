/**
 * Warns about peers that are configured without an address and so have to connect to this node: at once if they cannot,
 * because this node does not listen, and after a while if they have not. Otherwise nothing would ever be reported when
 * both sides wait for each other. Decides nothing.
 */
import { setTimeout } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";

const patienceMs = 60_000;

export interface AbsentPeersOptions {
  /** Configured without an address. */
  readonly peers: readonly string[];
  /** Where peers connect, as people write it; undefined when this node does not listen. */
  readonly listen: string | undefined;
  /** Whether the peer is neither connected nor in the pause after a connection. */
  isAway(peer: string): boolean;
  onNote(note: Note): void;
  /** Runs `action` after so many ms; default: a timer that does not keep the process alive. */
  readonly later?: (action: () => void, afterMs: number) => unknown;
}

export function watchAbsentPeers({
  peers,
  listen,
  isAway,
  onNote,
  later = (action, afterMs) => setTimeout(action, afterMs).unref(),
}: AbsentPeersOptions): void {
  if (listen === undefined) {
    for (const peer of peers) {
      onNote({
        level: "warn",
        message: `this node and ${peer} cannot connect: ${peer} has no address here, and this node does not listen`,
        fields: {
          peer,
          remedy: `Give --peer ${peer}=HOST:PORT, or --listen HOST:PORT and this node's address to ${peer}.`,
        },
      });
    }
    return;
  }
  later(() => {
    for (const peer of peers.filter(isAway)) {
      onNote({
        level: "warn",
        message: `${peer} has not connected for ${patienceMs / 1000} s: it has no address here, so it has to connect to ${listen}`,
        fields: {
          peer,
          remedy: `Check that ${peer} runs with --peer NAME=HOST:PORT of this node, or give its address here: --peer ${peer}=HOST:PORT.`,
        },
      });
    }
  }, patienceMs);
}
