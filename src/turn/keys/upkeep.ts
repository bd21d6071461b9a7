/**
 * Background work on keys that is too large for one turn: erasures, rebuilds of lists, upgrades of sleeping keys, and failing their calls
 * to a lost peer. The rows that parts send each other come the same way. The work is driven by messages of the node to itself, so it is
 * durable, takes turns with all other inputs, and needs nothing of the kernel.
 *
 * Erasing and rebuilding each have their own message. So neither waits for the other, and a list function that crashes the process until its
 * message is a dead letter stops no erasure.
 */
import { upkeepService } from "../../base/service-key.ts";
import { failNextCalls, type PeerLoss } from "../work/lost-peer.ts";
import { type CopyMessage, receiveCopy } from "../rows/global-rows.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { sendUpkeep } from "../running/upkeep-messages.ts";
import { nextErasure } from "../state/erasures.ts";
import { topics } from "../state/live-reads.ts";
import type { WaitingReplies } from "../running/waiting-replies.ts";
import type { DeadLetter, RequestMessage } from "../state/node-state.ts";
import { continueErasure } from "./erasing.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { cancelCallOfKey, dropEffectOfKey, retryLetterOfKey, dropLetterOfKey } from "../sleep/sleeper-operations.ts";

export function runUpkeep(
  turn: ActiveTurn,
  indexes: KeyIndexes,
  replies: WaitingReplies,
  { method, args }: RequestMessage,
): void {
  turn.code.noteHousekeeping();
  if (method === "erase") {
    turn.ports.watch?.begins(upkeepService, method);
    continueErasure(turn, indexes);
    scheduleErasure(turn, indexes);
  } else if (method === "rebuild") {
    indexes.lists.rebuild.step(turn);
    turn.liveReads.publish(topics.lists);
    scheduleRebuild(turn, indexes);
  } else if (method === "upgrade") {
    for (const name of indexes.pass.step(turn)) sendUpkeep(turn, "upgradeKey", [name]);
    scheduleUpgrade(turn, indexes);
  } else if (method === "upgradeKey") {
    if (!isPoison(indexes, args[0] as string)) indexes.pass.upgradeKey(turn, args[0] as string);
  } else if (method === "wake") turn.keys!.wake(turn, args[0] as string);
  else if (method === "cancel") cancelCallOfKey(turn, ...(args as [string, string]));
  else if (method === "dropEffect") dropEffectOfKey(turn, ...(args as [string, string]));
  else if (method === "retry") retryLetterOfKey(turn, ...(args as [string, number, DeadLetter]));
  else if (method === "dropLetter") dropLetterOfKey(turn, ...(args as [string, number]));
  else if (method === "losePeer") failNextCalls(turn, replies, indexes.sleepers, args as PeerLoss);
  else if (method === "resend") beginRebuild(turn, indexes, args[0] as string, "part 0 needs its rows");
  else receiveCopy(turn, indexes.sleepers.store, [method, ...args] as unknown as CopyMessage);
}

/** Does nothing if the app has no such list. */
export function beginRebuild(turn: ActiveTurn, indexes: KeyIndexes, id: string, reason: string): void {
  const list = indexes.kinds.lists.get(id);
  if (list === undefined) return;
  indexes.lists.rebuild.begin(turn, list, reason);
  scheduleRebuild(turn, indexes);
}

export function scheduleErasure(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (nextErasure(turn.state) !== undefined) schedule(turn, indexes, "erase");
}

export function scheduleRebuild(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (indexes.lists.rebuild.hasWork(turn.state)) schedule(turn, indexes, "rebuild");
}

export function scheduleUpgrade(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (typeof turn.state.sleep?.pass?.after === "string") schedule(turn, indexes, "upgrade");
}

/** Sends the message for the next batch, unless one is under way. */
function schedule(turn: ActiveTurn, { work }: KeyIndexes, method: "erase" | "rebuild" | "upgrade"): void {
  work.addUncommitted();
  if (work.local.of(`${upkeepService}.${method}`).length > 0) return;
  sendUpkeep(turn, method, []);
}

/** Has a due key woken ahead of the pass, in a turn of its own. Returns false if that has failed before. */
export function upgradeLater(turn: ActiveTurn, indexes: KeyIndexes, name: string): boolean {
  if (isPoison(indexes, name) || indexes.pass.hasFailed(name)) return false;
  sendUpkeep(turn, "upgradeKey", [name]);
  return true;
}

/** During a rebuild: whether its message, or that of this key's upgrade, has become a dead letter. */
export function isRebuildParked(indexes: KeyIndexes, name: string): boolean {
  return indexes.work.local.of(`${upkeepService}.rebuild`).length === 0 || isPoison(indexes, name);
}

/** Whether the key's upgrade has ended the process until its message became a dead letter. Only a retry of that letter runs it again. */
function isPoison({ work }: KeyIndexes, name: string): boolean {
  return work.dead.of(name).some(([, { input }]) => input.kind === "request" && input.method === "upgradeKey");
}

/** Cancels a call of a sleeping key in a later turn, which wakes the key. */
export function cancelLater(turn: ActiveTurn, name: string, token: string): void {
  sendUpkeep(turn, "cancel", [name, token]);
}

/** Retries a dead letter of a sleeping key in a later turn, which wakes the key. The letter must have left its table. */
export function retryLater(turn: ActiveTurn, name: string, id: number, letter: DeadLetter): void {
  sendUpkeep(turn, "retry", [name, id, letter]);
}
