/** What a node stores about its peers beside the channels: their earlier incarnations, and the calls that can outlast a restore (work/kept-calls.ts). */
import { touch } from "../../heap/changes/barrier.ts";

/** The fields of `NodeState` that are about peers. */
interface PeerTables {
  readonly incarnation: string;
  readonly towardsParts?: ReadonlyMap<string, string>;
  histories?: Map<string, PeerHistory>;
  peerCalls?: Map<string, PeerCalls>;
}

/** What a node keeps about a peer, beside the channel, once that channel was reset. */
export class PeerHistory {
  /**
   * This node's incarnation towards the peer since an operator made it forget the peer; empty: the same as towards all
   * other peers.
   */
  incarnation = "";
  /** The latest incarnations of the peer that have ended. A peer that returns with one of them runs on older data. */
  ended: readonly string[] = [];
  /** How often the channel was reset. A request from before a reset is answered only if its call is kept. */
  begun = 0;
  /** Whether a restore of this node has caused the last reset, and not the peer. Releases up to 0.8.0 do not set it. */
  declare wasRestoredHere?: boolean;
}

/** In a turn: returns the history of a peer; makes it on first use. */
export function getOrCreateHistory(state: PeerTables, peer: string): PeerHistory {
  if (state.histories === undefined) touch(state).histories = new Map();
  const histories = state.histories!;
  if (!histories.has(peer)) histories.set(peer, new PeerHistory());
  return histories.get(peer)!;
}

/**
 * The incarnation by which a peer knows this node: the node's own, or a new one since this node has forgotten the peer.
 */
export function incarnationTowards(state: PeerTables, peer: string): string {
  return state.histories?.get(peer)?.incarnation || state.towardsParts?.get(peer) || state.incarnation;
}

/** The incarnations from which a node's data descend, each with the last number that these data share with it. */
export type Lineage = readonly (readonly [incarnation: string, lastId: number])[];

/** The calls of a peer that have come over one channel. Their numbers have no final mark. */
export interface ChannelCalls {
  /** The peer's incarnation. Absent until the channel ends. */
  incarnation?: string;
  /** The calls that a handler will answer. A missing number only fails its call, but a stale one would make it wait for ever. */
  readonly open: Set<number>;
  /** By call, the dead letter that has its answer. */
  readonly letters: Map<number, number>;
  /** Once the channel has ended, the peer's present incarnation means the same calls by the numbers up to this one. */
  watermark: number;
}

/** How many of this node's calls a peer has confirmed, how many of these it had answered already, and how many have failed. */
export interface CallCounts {
  readonly kept: number;
  readonly resent: number;
  readonly failed: number;
}

/** The question to which the peer owes a reply. */
export interface OpenQuestion {
  readonly call: number;
  /** What each call that it asks about was, by number. */
  readonly asked: ReadonlyMap<number, string>;
  /** The next question goes on behind this number. Infinity in the last one. */
  readonly upTo: number;
  /** The results of the earlier questions. */
  readonly counts: CallCounts;
}

export interface PeerCalls {
  /** By `begun` of the calls' origins. */
  readonly channels: Map<number, ChannelCalls>;
  /** The peer has neither asked nor replied since the channel started again, so answers to its old calls become dead letters. */
  holdsAnswers: boolean;
  /** The call number of the peer's last question. */
  lastAsked: number;
  past: Lineage;
  /** This node's calls up to this number are older than the channel. */
  lastOldId: number;
  question: OpenQuestion | undefined;
  /** By call of this node, the dead letter that has its request. */
  readonly requestLetters: Map<number, number>;
}

/** How often the channel to the peer was reset. */
export function resetsOf({ histories }: PeerTables, peer: string): number {
  return histories?.get(peer)?.begun ?? 0;
}

/** Call it in a turn. */
export function getOrCreateCalls(state: PeerTables, peer: string): PeerCalls {
  if (state.peerCalls === undefined) touch(state).peerCalls = new Map();
  const table = state.peerCalls!;
  if (!table.has(peer))
    table.set(peer, {
      channels: new Map(),
      holdsAnswers: false,
      lastAsked: 0,
      past: [],
      lastOldId: 0,
      question: undefined,
      requestLetters: new Map(),
    });
  return table.get(peer)!;
}

/** Call it in a turn. */
export function getOrCreateChannelCalls({ channels }: PeerCalls, begun: number): ChannelCalls {
  if (!channels.has(begun)) channels.set(begun, { open: new Set(), letters: new Map(), watermark: 0 });
  return channels.get(begun)!;
}

export function allChannelCalls({ peerCalls }: PeerTables): ChannelCalls[] {
  return [...(peerCalls?.values() ?? [])].flatMap(({ channels }) => [...channels.values()]);
}

/** In a turn, if handlers may be gone without having answered: the calls that are open now will not outlast a restore. */
export function forgetOpenCalls(state: PeerTables): void {
  for (const { open } of allChannelCalls(state)) if (open.size > 0) open.clear();
}

/** The objects of `peerCalls` that turns change. */
export function objectsOfPeerCalls(state: PeerTables): unknown[] {
  const ofPeers = [...(state.peerCalls?.values() ?? [])].flatMap((each) => [each, each.channels, each.requestLetters]);
  return [state.peerCalls, ...ofPeers, ...allChannelCalls(state).flatMap((each) => [each, each.open, each.letters])];
}
