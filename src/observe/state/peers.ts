/** Describes a node's peers for operators: what waits for each, and whether it can be reached. */
import type { Kernel } from "../../kernel/kernel.ts";
import type { Reach } from "../../kernel/peers/peers.ts";
import type { Channel } from "../../protocol/channel.ts";

export interface PeerReport {
  readonly name: string;
  /** Empty if the peer has never answered. */
  readonly incarnation: string;
  /** The fingerprint of the key that the peer must have; empty if none is known. */
  readonly key: string;
  readonly sent: number;
  readonly acknowledged: number;
  readonly outboxMessages: number;
  readonly outboxBytes: number;
  readonly received: number;
  readonly consumed: number;
  /** "unknown" if this node is not running. */
  readonly state: Reach["state"] | "unknown";
  /**
   * `since`: when connecting began to fail, in ISO format. `reason`: why the last attempt failed or, if one of the two
   * nodes refuses the other, the error code.
   */
  readonly since?: string;
  readonly reason?: string;
}

/** Peers with a channel and, if the node is running, those that it should connect to but has not reached yet. */
export function peerReports(kernel: Kernel, isRunning: boolean): PeerReport[] {
  const {
    channels,
    options: { peering },
  } = kernel;
  const reports = Array.from(channels.all(), (channel) => peerReport(kernel, channel, isRunning));
  if (isRunning)
    for (const peer of peering.dials)
      if (channels.get(peer) === undefined) reports.push(peerReport(kernel, nothingYet(peer), true));
  return reports;
}

/** One peer of a running node, known to it or only listed. */
export function livePeerReport(kernel: Kernel, peer: string): PeerReport {
  return peerReport(kernel, kernel.channels.get(peer) ?? nothingYet(peer), true);
}

type Marks = Pick<Channel, "peer" | "incarnation" | "key" | "sent" | "acknowledged" | "received" | "consumed"> & {
  readonly outbox: { readonly length: number; readonly payloadBytes: number };
};

function nothingYet(peer: string): Marks {
  return {
    peer,
    incarnation: "",
    key: "",
    sent: 0,
    acknowledged: 0,
    received: 0,
    consumed: 0,
    outbox: { length: 0, payloadBytes: 0 },
  };
}

function peerReport(
  kernel: Kernel,
  { peer, incarnation, key, sent, acknowledged, received, consumed, outbox }: Marks,
  isRunning: boolean,
): PeerReport {
  const reach = isRunning ? kernel.peers.reachOf(peer) : undefined;
  return {
    name: peer,
    incarnation,
    key,
    sent,
    acknowledged,
    outboxMessages: outbox.length,
    outboxBytes: outbox.payloadBytes,
    received,
    consumed,
    state: reach?.state ?? "unknown",
    ...(reach?.state === "refused" ? { reason: reach.code } : {}),
    ...(reach?.state === "unreachable" ? { since: new Date(reach.sinceMs).toISOString(), reason: reach.reason } : {}),
  };
}
