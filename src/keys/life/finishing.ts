/** What the end of a turn does for each key that the turn has entered: ends or erases keys, writes their rows, and stores visited ones. */
import type { Rejection } from "../../base/rejection.ts";
import { appended } from "../../base/short-list.ts";
import type { Heap } from "../../heap/heap.ts";
import { hasUnstoredObjects, UnstoredImage } from "../../heap/images/unstored-image.ts";
import { listFailed } from "../../lists/rows/row-format.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import { nameOfService } from "../../turn/state/service-table.ts";
import { settleEnded } from "./ending.ts";
import { beginErasure, eraseKey } from "./erasing.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { scheduleErasure, scheduleListPass } from "./upkeep.ts";

/** The Rejection for the turn's own key, if it enters an occupied group of a unique list. Errors: MK_LIST_FAILED. */
export function findDuplicate(
  turn: ActiveTurn,
  { kinds, lists, isLive }: KeyIndexes,
  heap: Heap,
): Rejection | undefined {
  if (!kinds.hasUniqueLists || !isLive || heap.dirtyCount === 0) return undefined;
  const own = turn.entered.all.find((key) => key.isOwn && key.changedBy === "handler");
  const isKept = own?.fate === "kept" && exists(turn, own);
  return isKept && !turn.entered.isErasing(own.name!, kinds) ? lists.findDuplicate(turn, own) : undefined;
}

function exists({ state }: ActiveTurn, key: EnteredKey): boolean {
  return key.state === "asleep" || state.keyed!.get(key.name!) === key.service;
}

/** After the turn's messages were put into the tables. Errors: MK_LIST_FAILED. */
export function finishEntered(turn: ActiveTurn, indexes: KeyIndexes, heap: Heap): void {
  if (!indexes.isLive) return;
  finishEach(turn, indexes, heap);
  const hasNewRebuild = indexes.lists.corrections.settle(turn);
  if (indexes.lists.stored.takeNewSearch() || hasNewRebuild) scheduleListPass(turn, indexes);
}

function finishEach(turn: ActiveTurn, indexes: KeyIndexes, heap: Heap): void {
  const { entered, outputs } = turn;
  if (turn.state.sleep !== undefined) indexes.visits.settle(turn);
  if (entered.hasRemovals) removeKeys(turn, indexes);
  settleEndedKeys(turn, indexes);
  if ((heap.dirtyCount === 0 && outputs.earlierImages.length === 0) || indexes.kinds.all.size === 0) return;
  for (const key of entered.all) {
    const name = key.mayHaveChanged ? key.name : undefined;
    if (name === undefined) continue;
    if (indexes.kinds.lists.size > 0) updateRows(turn, indexes, heap, key, name);
    if (key.visit !== undefined) indexes.visits.store(turn, key);
    // The guards of the key's deferred messages may hold now.
    if (indexes.work.deferred.has(name)) outputs.unlocked = appended(outputs.unlocked, name);
  }
}

function removeKeys(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { state, entered } = turn;
  indexes.lists.noteRemovals(turn);
  indexes.work.addUncommitted();
  // A call that only reads can erase too, in the callee's `restarted()`.
  const hasCallees = entered.all.some(({ isOwn }) => !isOwn);
  if (hasCallees || turn.outputs.earlierImages.length > 0) eraseEnteredBelow(turn, indexes);
  for (const name of entered.erasedNames ?? []) beginErasure(turn, indexes, name);
  if (entered.erasedNames !== undefined) scheduleErasure(turn, indexes);
  for (const { service, fate } of entered.all) {
    const name = fate === "ended" ? nameOfService(state, service) : undefined;
    if (name === undefined) continue;
    state.keyed!.delete(name);
    indexes.lists.remove(turn, name);
    settleEnded(turn, indexes, name, service);
  }
}

/** The batches of an erasure would miss the keys that this turn has made or has woken, and would abort the last effects of the others. */
function eraseEnteredBelow(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { all, erasedNames } = turn.entered;
  for (const { name, mayHaveChanged, state, copy } of erasedNames === undefined ? [] : all) {
    const hasWoken = copy !== undefined && state === "awake";
    const owner = mayHaveChanged || hasWoken ? indexes.kinds.ownerOf(name!) : undefined;
    if (owner !== undefined && erasedNames!.has(owner)) eraseKey(turn, indexes, name!, owner);
  }
}

/** Drops what is left of the entered keys that have ended, once none of their calls can go on. Runs no code of the program. */
export function settleEndedKeys(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { ended } = turn.state;
  if (ended === undefined || !indexes.isLive) return;
  const keys = turn.entered.all.filter(({ service }) => ended.has(service));
  if (keys.length > 0) indexes.work.addUncommitted();
  for (const { service } of keys) settleEnded(turn, indexes, ended.get(service)!.name, service);
}

function updateRows(turn: ActiveTurn, { kinds, lists }: KeyIndexes, heap: Heap, key: EnteredKey, name: string): void {
  const { service } = key;
  const path = key.path(kinds);
  const image = key.visit?.image;
  if (path === undefined || path.kind.lists.length === 0) return;
  if (image === undefined && turn.state.keyed!.get(name) !== service) return;
  const listed = { name, params: path.params, service };
  const runsLists = key.computedRows?.size !== path.kind.lists.length;
  const hasUnwatched = runsLists && (image?.hasNewObjects ?? hasUnstoredObjects(service));
  const before = hasUnwatched ? new UnstoredImage(heap, service) : undefined;
  const isStrict = key.changedBy === "handler";
  for (const list of path.kind.lists) {
    if (isStrict) lists.update(turn, list, listed);
    else lists.refresh(turn, list, listed);
    if (before?.hasOtherValues() === true) throw listFailed(list, name, "may only read, and changed its service");
  }
}
