/** Describes a node's peers for operators: what waits for each, and whether it can be reached. */
import type { KernelView, Reach } from "../../kernel/kernel-view.ts";
import { indexOfPart, type NodePart } from "../../base/part.ts";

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
  /** Given while this node asks the peer which calls have outlasted a restore. */
  readonly comparesCalls?: true;
}

/** Peers with a channel and, if the node is running, those that it should connect to but has not reached yet. */
export function peerReports(kernel: KernelView, isRunning: boolean): PeerReport[] {
  const { channels, options } = kernel;
  const names = Array.from(channels.all(), ({ peer }) => peer);
  if (isRunning) for (const peer of options.peering.dials) if (channels.get(peer) === undefined) names.push(peer);
  return names.map((name) => peerReport(kernel, name, isRunning));
}

/** One peer, known to the node or only listed. */
export function peerReport(kernel: KernelView, name: string, isRunning: boolean): PeerReport {
  const channel = kernel.channels.get(name);
  const reach = isRunning ? kernel.peers.reachOf(name) : undefined;
  return {
    name,
    incarnation: channel?.incarnation ?? "",
    key: channel?.key ?? "",
    sent: channel?.sent ?? 0,
    acknowledged: channel?.acknowledged ?? 0,
    outboxMessages: channel?.outbox.length ?? 0,
    outboxBytes: channel?.outbox.payloadBytes ?? 0,
    received: channel?.received ?? 0,
    consumed: channel?.consumed ?? 0,
    state: reach?.state ?? "unknown",
    ...(reach?.state === "refused" ? { reason: reach.code } : {}),
    ...(reach?.state === "unreachable" ? { since: new Date(reach.sinceMs).toISOString(), reason: reach.reason } : {}),
    ...(kernel.state.peerCalls?.get(name)?.question !== undefined && { comparesCalls: true }),
  };
}

/** Undefined for a node in one piece. */
function partOfKernel(kernel: KernelView): NodePart | undefined {
  const { name, part } = kernel.options;
  const stored = kernel.hasState ? kernel.state.part : undefined;
  if (part !== undefined || stored === undefined) return part;
  const { index, count } = stored;
  return { node: index === 0 ? name : name.slice(0, name.lastIndexOf(".")), index, count };
}

/** Distinguishes the parts of a node from its other peers, also in a log that is read without the node's options. */
export function isOwnPart(kernel: KernelView, peer: string): boolean {
  return indexOfPart(partOfKernel(kernel), peer) !== undefined;
}

/** Whether an operator should see a part among the peers, given how another part reaches it. */
export function isInTrouble(state: string): boolean {
  return state === "away" || state === "unreachable" || state === "refused";
}
