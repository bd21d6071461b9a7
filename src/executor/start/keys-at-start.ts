/** What the first turn of a process does for keys, before and after the hooks of the program (birth-and-restart.ts). */
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { type KindDefinition, type Kinds, storedPathOf } from "../../service/kinds.ts";
import type { KeyChanges } from "../../lists/rebuild/changed-fields.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { StoredKind } from "../../turn/state/key-tables.ts";
import type { NodeState, WorkTables } from "../../turn/state/node-state.ts";
import { settleEnded } from "../../keys/life/ending.ts";
import { finishEntered } from "../../keys/life/finishing.ts";
import type { KeyedServices } from "../../keys/life/keyed-services.ts";
import { scheduleErasure, scheduleListPass, scheduleUpgrade } from "../../keys/life/upkeep.ts";
import { adoptPromises } from "../../turn/work/key-of-work.ts";
import { requireVolatiles } from "../../turn/state/postponed-volatiles.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { markHistoryGap } from "../../turn/sorted/history-entries.ts";
import { lastNameOf } from "../../turn/state/service-table.ts";

/** Before any code of the program runs. `changesOf` is absent at birth. */
export function beginKeys(
  turn: ActiveTurn,
  keys: KeyedServices,
  changesOf?: (kind: KindDefinition) => KeyChanges,
): void {
  const { state } = turn;
  storeKinds(state, keys.kinds);
  if (keys.isUndivided && state.isUndivided !== true) touch(state).isUndivided = true;
  else if (!keys.isUndivided && state.isUndivided === true) delete touch(state).isUndivided;
  keys.lists.review.declare(turn, changesOf);
  if (changesOf === undefined) return;
  // The damaged file may have been replaced.
  if (state.sorted?.stalledErasures !== undefined) delete touch(state.sorted).stalledErasures;
  if (state.sorted?.erasedUpTo !== undefined) delete touch(state.sorted).erasedUpTo;
  turn.entered.expectUnknownCode();
}

function storeKinds(state: NodeState, { all }: Kinds): void {
  const now = new Map<string, StoredKind>();
  for (const kind of all.values()) {
    const { path, wasUnnamed } = kind;
    const was = kind.names.slice(0, -1).map((name) => storedPathOf(kind, name));
    const isRenamed = was.length > 0 || path !== storedPathOf(kind);
    now.set(kind.storedAs, { path: storedPathOf(kind), wasUnnamed, ...(isRenamed && { renamed: { path, was } }) });
  }
  if (JSON.stringify([...now]) === JSON.stringify([...(state.kinds ?? [])])) return;
  if (now.size === 0) delete touch(state).kinds;
  else touch(state).kinds = now;
}

/** Stores the option `history`. A kind that has lost its option keeps its last `keep`. */
export function declareHistories(state: NodeState, kinds: Kinds, now: number): void {
  const declared = new Map<string, number>();
  for (const kind of kinds.all.values())
    if (kind.history !== undefined) for (const space of spacesOf(kind)) declared.set(space, kind.history.keepMs);
  for (const [space, stored] of state.keyHistories ?? [])
    if (!declared.has(space) && stored.recordedSince !== undefined)
      state.keyHistories!.set(space, { ...stored, recordedSince: undefined });
  for (const [space, keepMs] of declared) {
    const stored = state.keyHistories?.get(space);
    if (stored?.keepMs === keepMs && stored.recordedSince !== undefined) continue;
    touch(state).keyHistories ??= new Map();
    const { recordedSince = now, trimmedAt } = stored ?? {};
    state.keyHistories!.set(space, { keepMs, recordedSince, trimmedAt });
  }
}

/** Call it before the first turn continues stored work of a key, so that the turn's end writes the key's rows. */
export function enterAtStart(
  { entered, state }: ActiveTurn,
  keys: KeyedServices | undefined,
  service: object | undefined,
): void {
  if (service === undefined) return;
  requireVolatiles(service);
  if (state.lists !== undefined) entered.addAtStart(service);
  if (keys !== undefined) markHistoryGap(state, keys.indexes.sleepers.store, lastNameOf(service));
}

/** Runs a hook of one key, with the functions that it makes ready, so that the work which they start belongs to that key. */
export function runAsKey(turn: ActiveTurn, service: object, hook: () => void): void {
  if (hasAsyncWork()) turn.work.run();
  requireVolatiles(service);
  turn.entered.withKey(service, () => {
    hook();
    if (hasAsyncWork()) turn.work.run();
  });
}

/** Whether the key lies below one that this turn or an earlier one has erased. */
export function isBelowErased({ state, entered: { erasedNames } }: ActiveTurn, kinds: Kinds, name: string): boolean {
  if (erasedNames === undefined && state.erasing === undefined) return false;
  const owner = kinds.ownerOf(name);
  return owner !== undefined && (erasedNames?.has(owner) === true || state.erasing?.has(owner) === true);
}

/** After the turn's messages were put into the tables. Errors: MK_LIST_FAILED. */
export function finishKeys(turn: ActiveTurn, keys: KeyedServices, heap: Heap, suspects: WorkTables): void {
  const { state } = turn;
  const { indexes } = keys;
  const withChanged = <V>(table: Map<number, V>, among: Map<number, V>): Map<number, V> => {
    const ids = [...among.keys(), ...indexes.watcher.changedKeys(table)].filter((id) => table.has(id));
    return new Map(ids.map((id) => [id, table.get(id)!]));
  };
  adoptPromises(state, {
    timers: withChanged(state.timers, suspects.timers),
    calls: withChanged(state.calls, suspects.calls),
    dead: withChanged(state.dead, suspects.dead),
  });
  finishEntered(turn, indexes, heap);
  // A release before 0.4.0 may have run last on these data, and have finished the calls of ended keys.
  if (state.ended !== undefined) indexes.work.addUncommitted();
  for (const [service, { name }] of [...(state.ended ?? [])]) settleEnded(turn, indexes, name, service);
  keys.lists.review.finish(turn);
  scheduleErasure(turn, indexes);
  scheduleListPass(turn, indexes);
  scheduleUpgrade(turn, indexes);
}
