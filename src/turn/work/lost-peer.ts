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

/** A batch ends when it has read this many calls of sleepers, or has failed this many calls. */
const maxBatch = { read: 1_000, failed: 100 } as const;

/** The calls up to `lastId` were made before the peer was lost. Those up to `after` have been handled. */
export type PeerLoss = readonly [peer: string, lastId: number, after: number];

/** Where a node has the calls that it waits for. */
export interface CallerTables {
  readonly replies: WaitingReplies;
  readonly sleepers: Sleepers;
}

/** Fails the calls up to `lastId`. Reads no file, because the turn that resets a channel cannot be undone. */
export function losePeer(turn: ActiveTurn, { replies, sleepers }: CallerTables, peer: string, lastId: number): void {
  if (sleepers.count(sleeperTag.calls) > 0) return sendUpkeep(turn, "losePeer", [peer, lastId, 0] satisfies PeerLoss);
  const lost = replies.of(peer).filter(({ call }) => withoutFinalMark(call) <= lastId);
  failCalls(turn, lost);
}

export function failNextCalls(turn: ActiveTurn, tables: CallerTables, loss: PeerLoss): void {
  const [peer, lastId] = loss;
  turn.ports.watch?.begins(upkeepService, "losePeer");
  const { found, upTo } = nextCalls(turn, tables, loss, maxBatch.failed);
  failCalls(turn, found);
  if (upTo < Infinity) sendUpkeep(turn, "losePeer", [peer, lastId, upTo] satisfies PeerLoss);
}

/**
 * The next batch of at most `max` calls, and the number up to which it reaches: Infinity for the last batch. A key may wake or fall
 * asleep between two batches, so each batch takes both the sleeping and the awake calls in its range.
 */
export function nextCalls(
  turn: ActiveTurn,
  { replies, sleepers }: CallerTables,
  [peer, lastId, after]: PeerLoss,
  max: number,
): { readonly found: readonly AwaitedCall[]; readonly upTo: number } {
  const asleep: AwaitedCall[] = [];
  let readUpTo = Infinity;
  let read = 0;
  for (const each of sleepers.calls(after, (error) => noteDamage(turn, peer, error))) {
    if (each.node === peer && withoutFinalMark(each.call) <= lastId) asleep.push(each);
    read++;
    if (read < maxBatch.read && asleep.length < max) continue;
    readUpTo = each.call;
    break;
  }
  const awake = replies.nextOf(peer, lastId, after, max).filter(({ call }) => call <= readUpTo);
  const found = [...asleep, ...awake].sort((a, b) => a.call - b.call).slice(0, max);
  const upTo = found.length === max ? found.at(-1)!.call : readUpTo;
  if (upTo === Infinity) replies.endBatches(peer);
  return { found, upTo };
}

export function failCalls(turn: ActiveTurn, calls: readonly AwaitedCall[]): void {
  for (const { call, node, what } of calls) {
    const error =
      turn.state.histories?.get(node)?.wasRestoredHere === true
        ? lostByRestore(turn, what)
        : new MaceKenError(
            "MK_PEER_LOST",
            `${node} restarted with other data or was removed before it answered ${what}`,
          );
    turn.addLocal({ call, outcome: { ok: false, error } });
  }
}

/** The error names the node, because it may be passed on to callers in other nodes. */
export function lostByRestore({ ports }: ActiveTurn, what: string): MaceKenError {
  const node = ports.part?.node ?? ports.nodeName;
  return new MaceKenError("MK_PEER_LOST", `${node} was restored from a backup before it got an answer to ${what}`);
}

function noteDamage({ outputs }: ActiveTurn, peer: string, error: MaceKenError): void {
  const message = `calls of sleeping keys to ${peer} may wait for ever, although it will not answer: ${error}`;
  const remedy = "Repair the file, find the calls with `maceken calls ls DIR`, and cancel them.";
  outputs.note("error", message, { remedy });
}
