/** What the end of a turn does for each key that the turn has entered: keeps a new key, ends or erases keys, and writes their rows. */
import { isName } from "../../base/address.ts";
import { isPathName } from "../../base/service-key.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { hasUnstoredObjects, UnstoredImage } from "../../heap/images/unstored-image.ts";
import { entryOf } from "../../service/message-table.ts";
import { classOfService } from "../../service/service-class.ts";
import { listFailed } from "../lists/row-format.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { EnteredKey } from "../running/entered-keys.ts";
import { nameOfService } from "../state/service-table.ts";
import { settleEnded } from "./ending.ts";
import { beginErasure } from "./erasing.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { requireOnlyRead } from "../sleep/read-copies.ts";
import { scheduleErasure } from "./upkeep.ts";

/**
 * Puts a key that the turn has made into the table. Returns false if that key is not kept: then the turn must be undone. Has the turn
 * wait if it has done more with the copy of a sleeper than read it.
 */
export function keepEntered(turn: ActiveTurn, heap: Heap): boolean {
  const { state } = turn;
  for (const key of turn.entered.all) {
    const { origin } = key;
    if (origin.kind === "copy") requireOnlyRead(turn, heap);
    if (origin.kind !== "new") continue;
    if (!origin.newborn.isKept()) return false;
    const name = key.name!;
    state.keyed!.set(name, key.service);
    if (state.minFormat === undefined && (isPathName(name) || !isName(name))) touch(state).minFormat = "kinds";
  }
  return true;
}

/** After the turn's messages were put into the tables. Errors: MK_LIST_FAILED. */
export function finishEntered(turn: ActiveTurn, indexes: KeyIndexes, heap: Heap): void {
  const { entered, outputs } = turn;
  if (!indexes.isLive) return;
  if (entered.hasRemovals) removeKeys(turn, indexes);
  settleEndedKeys(turn, indexes);
  if (heap.dirtyCount === 0 || indexes.kinds.all.size === 0) return;
  for (const key of entered.all) {
    const name = key.mayHaveChanged ? key.name : undefined;
    if (name === undefined) continue;
    if (indexes.kinds.lists.size > 0) updateRows(turn, indexes, heap, key, name);
    // The guards of the key's deferred messages may hold now.
    if (indexes.work.deferred.has(name)) outputs.unlocked = appended(outputs.unlocked, name);
  }
}

function removeKeys(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { state, entered } = turn;
  indexes.work.addUncommitted();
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

/** Drops what is left of the entered keys that have ended, once none of their calls can go on. Runs no code of the program. */
export function settleEndedKeys(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { ended } = turn.state;
  if (ended === undefined || !indexes.isLive) return;
  const keys = turn.entered.all.filter(({ service }) => ended.has(service));
  if (keys.length > 0) indexes.work.addUncommitted();
  for (const { service } of keys) settleEnded(turn, indexes, ended.get(service)!.name, service);
}

function updateRows(turn: ActiveTurn, { kinds, lists }: KeyIndexes, heap: Heap, key: EnteredKey, name: string): void {
  const { service, origin, method } = key;
  const path = kinds.keyOf(name);
  if (path === undefined || path.kind.lists.length === 0 || turn.state.keyed!.get(name) !== service) return;
  const listed = { name, params: path.params, service };
  const before = hasUnstoredObjects(service) ? new UnstoredImage(heap, service) : undefined;
  // A trial is strict, because it is there to find failures before a deployment.
  const onlyWakes = origin.kind === "woken" && turn.entered.trial === undefined;
  const onlyReads = method !== undefined && entryOf(classOfService(service), method)?.readOnly === true;
  for (const list of path.kind.lists) {
    if (onlyWakes || onlyReads) lists.refresh(turn, list, listed);
    else lists.update(turn, list, listed);
    if (before?.hasOtherValues() === true) throw listFailed(list, name, "may only read, and changed its service");
  }
}
