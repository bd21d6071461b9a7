/**
 * Background work on keys that is too large for one turn: erasures, rebuilds of lists, upgrades of sleeping keys, and failing their calls
 * to a lost peer. The rows that parts send each other come the same way. The work is driven by messages of the node to itself, so it is
 * durable, takes turns with all other inputs, and needs nothing of the kernel.
 *
 * Erasing and rebuilding each have their own message. So neither waits for the other, and a list function that crashes the process until its
 * message is a dead letter stops no erasure. Comparisons have a third one, which pauses.
 */
import { upkeepService } from "../../base/service-key.ts";
import { failNextCalls, type PeerLoss } from "../../turn/work/lost-peer.ts";
import { type CopyMessage, receiveCopy } from "../../lists/rows/global-rows.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { sendUpkeep } from "../../turn/running/upkeep-messages.ts";
import { nextErasure } from "../../turn/state/erasures.ts";
import type { WaitingReplies } from "../../turn/running/waiting-replies.ts";
import type { DeadLetter, RequestMessage, Retrier } from "../../turn/state/node-state.ts";
import { continueErasure } from "./erasing.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { cancelCallOfKey, dropEffectOfKey, retryLetterOfKey, dropLetterOfKey } from "../sleep/sleeper-operations.ts";
import { continueUpgrade, upgradeKey } from "../pass/upgrade-pass.ts";
import { hasPass } from "../../lists/rows/stored-lists.ts";

/** The messages whose turns upgrade sleeping keys for a pass. */
const upgradingMethods: ReadonlySet<string> = new Set(["rebuild", "compare", "upgrade", "upgradeKey"]);

export function runUpkeep(
  turn: ActiveTurn,
  indexes: KeyIndexes,
  replies: WaitingReplies,
  { method, args }: RequestMessage,
): void {
  turn.code.noteHousekeeping();
  // An absent peer must close no list. A start would have sent the same messages, had the keys been awake.
  if (upgradingMethods.has(method) && indexes.listPass.isAwaited(turn.state)) turn.sends.ignoreQuota();
  const hasFailed = indexes.upgrades.beginTurn(turn, method === "upgradeKey" ? (args[0] as string) : undefined);
  if (method === "erase") {
    turn.ports.watch?.begins(upkeepService, method);
    continueErasure(turn, indexes);
    scheduleErasure(turn, indexes);
  } else if (method === "rebuild" || method === "compare") {
    if (!hasFailed) continueListPass(turn, indexes, method);
    scheduleListPass(turn, indexes);
  } else if (method === "upgrade") {
    // After a crash, the message of the lists may be about to become a dead letter, which must not stop upgrades.
    const hasListPass = isScheduled(indexes, "rebuild") || isScheduled(indexes, "compare");
    const isReliable = hasListPass && turn.ports.seeksPoison?.() !== true;
    if (!hasFailed) continueUpgrade(turn, indexes, isReliable ? indexes.listPass : undefined);
    if (isReliable) scheduleListPass(turn, indexes);
    scheduleUpgrade(turn, indexes);
  } else if (method === "upgradeKey") upgradeKey(turn, indexes, args[0] as string);
  else if (method === "wake") turn.keys!.wake(turn, args[0] as string);
  else if (method === "cancel") cancelCallOfKey(turn, indexes, ...(args as [string, string]));
  else if (method === "dropEffect") dropEffectOfKey(turn, ...(args as [string, string, number?]));
  else if (method === "retry") retryLetterOfKey(turn, ...(args as [string, number, DeadLetter, Retrier?]));
  else if (method === "dropLetter") dropLetterOfKey(turn, ...(args as [string, number]));
  else if (method === "losePeer") failNextCalls(turn, { replies, sleepers: indexes.sleepers }, args as PeerLoss);
  else if (method === "resend") beginRebuild(turn, indexes, args[0] as string, "part 0 needs its rows");
  else receiveCopy(turn, indexes.lists.stored, [method, ...args] as unknown as CopyMessage);
}

function continueListPass(turn: ActiveTurn, indexes: KeyIndexes, method: "rebuild" | "compare"): void {
  const { listPass } = indexes;
  if (method === "rebuild") listPass.step(turn);
  else if (!listPass.isUrgent(turn.state)) listPass.stepSlowly(turn, isScheduled(indexes, "upgrade"));
}

/** Does nothing if the app has no such list. */
export function beginRebuild(turn: ActiveTurn, indexes: KeyIndexes, id: string, reason: string): void {
  const list = indexes.kinds.lists.get(id);
  if (list === undefined) return;
  indexes.lists.passes.rebuild(turn, list, reason);
  scheduleListPass(turn, indexes);
}

export function scheduleErasure(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (nextErasure(turn.state) !== undefined) schedule(turn, indexes, "erase");
}

export function scheduleListPass(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (indexes.listPass.isUrgent(turn.state)) schedule(turn, indexes, "rebuild");
  else if (hasPass(turn.state)) schedule(turn, indexes, "compare");
}

export function scheduleUpgrade(turn: ActiveTurn, indexes: KeyIndexes): void {
  if (typeof turn.state.sleep?.pass?.after === "string") schedule(turn, indexes, "upgrade");
}

type BatchMethod = "erase" | "rebuild" | "compare" | "upgrade";

/** Sends the message for the next batch, unless one is under way. That of a pass serves all owners, so it does not count as the running key's. */
function schedule(turn: ActiveTurn, indexes: KeyIndexes, method: BatchMethod): void {
  indexes.work.addUncommitted();
  // Only the later of the two messages for lists may overtake a held message, and that must be the urgent one.
  if (isScheduled(indexes, method) || (method === "compare" && isScheduled(indexes, "rebuild"))) return;
  if (method === "erase") sendUpkeep(turn, method, []);
  else turn.entered.withKey(undefined, () => sendUpkeep(turn, method, []));
}

function isScheduled({ work }: KeyIndexes, method: BatchMethod): boolean {
  return work.local.of(`${upkeepService}.${method}`).length > 0;
}

/** During a rebuild: whether its message, or that of this key's upgrade, has become a dead letter. */
export function isRebuildParked(indexes: KeyIndexes, name: string): boolean {
  return !isScheduled(indexes, "rebuild") || indexes.upgrades.isPoison(name);
}

/** Cancels a call of a sleeping key in a later turn, which wakes the key. */
export function cancelLater(turn: ActiveTurn, name: string, token: string): void {
  sendUpkeep(turn, "cancel", [name, token]);
}

/** Retries a dead letter of a sleeping key in a later turn, which wakes the key. The letter must have left its table. */
export function retryLater(turn: ActiveTurn, name: string, id: number, letter: DeadLetter, by: Retrier): void {
  sendUpkeep(turn, "retry", [name, id, letter, by]);
}
