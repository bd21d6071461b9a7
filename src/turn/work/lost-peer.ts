/**
 * Fails the calls that wait for a peer which has restarted with other data or was removed. Any number of sleeping keys may wait, so
 * where some do, messages of the node to itself go through all calls in the order of their numbers, a batch at a time.
 */
import { MaceKenError } from "../../base/error.ts";
import { upkeepService } from "../../base/service-key.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { sendUpkeep } from "../running/upkeep-messages.ts";
import type { WaitingReplies } from "../running/waiting-replies.ts";
import { sleeperTag } from "../sorted/sleeper-format.ts";
import type { AwaitedCall, Sleepers } from "../sorted/sleepers.ts";
import { withoutFinalMark } from "../state/final-calls.ts";

/** A batch ends when it has read or failed this many calls of sleepers. */
const maxBatch = { read: 1_000, failed: 100 } as const;

/** The calls up to `lastId` were made before the peer was lost. Those up to `after` have been failed. */
export type PeerLoss = readonly [peer: string, lastId: number, after: number];

/** Reads no file, because the turn that resets a channel cannot be undone. */
export function losePeer(turn: ActiveTurn, replies: WaitingReplies, sleepers: Sleepers, peer: string): void {
  if (sleepers.count(sleeperTag.calls) === 0) failCalls(turn, replies.of(peer));
  else sendUpkeep(turn, "losePeer", [peer, turn.lastId, 0] satisfies PeerLoss);
}

/** A key may wake or fall asleep between two batches, so each batch also takes the awake calls in its range. */
export function failNextCalls(turn: ActiveTurn, replies: WaitingReplies, sleepers: Sleepers, loss: PeerLoss): void {
  const [peer, lastId, after] = loss;
  turn.ports.watch?.begins(upkeepService, "losePeer");
  const isLost = ({ node, call }: AwaitedCall): boolean => node === peer && withoutFinalMark(call) <= lastId;
  const lost: AwaitedCall[] = [];
  let upTo = Infinity;
  let read = 0;
  for (const asleep of sleepers.calls(after, (error) => noteDamage(turn, peer, error))) {
    if (isLost(asleep)) lost.push(asleep);
    read++;
    if (read < maxBatch.read && lost.length < maxBatch.failed) continue;
    upTo = asleep.call;
    break;
  }
  const awake = replies.of(peer).filter((reply) => isLost(reply) && after < reply.call && reply.call <= upTo);
  failCalls(
    turn,
    [...lost, ...awake].sort((a, b) => a.call - b.call),
  );
  if (upTo < Infinity) sendUpkeep(turn, "losePeer", [peer, lastId, upTo] satisfies PeerLoss);
}

function failCalls(turn: ActiveTurn, calls: readonly AwaitedCall[]): void {
  for (const { call, node, what } of calls) {
    const message = `${node} restarted with other data or was removed before it answered ${what}`;
    turn.addLocal({ call, outcome: { ok: false, error: new MaceKenError("MK_PEER_LOST", message) } });
  }
}

function noteDamage({ outputs }: ActiveTurn, peer: string, error: MaceKenError): void {
  const message = `calls of sleeping keys to ${peer} may wait for ever, although it will not answer: ${error}`;
  const remedy = "Repair the file, find the calls with `maceken calls ls DIR`, and cancel them.";
  outputs.note({ level: "error", message, fields: { remedy } });
}
