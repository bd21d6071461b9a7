/**
 * Brings a sleeping key back into the heap, as if only this key had been restarted. The turn's patch has all its objects as new ones, so a
 * recovery or a standby never reads a sorted file.
 *
 * Waking has two halves. *Adopting* puts the key and its work into the node's tables, so that its code can run. These are writes to the heap,
 * which a savepoint can take back. Its entries and rows leave the files only after that code, because the indexes of lists follow only commits.
 */
import { assert } from "../../base/assert.ts";
import { appended } from "../../base/short-list.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import type { Heap } from "../../heap/heap.ts";
import type { StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { AppDefinition } from "../../service/app.ts";
import { rowsOfSleeper, rowsWake } from "../../lists/rows/sleeper-rows.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { keyInRequestEntry } from "../../turn/sorted/idempotency-format.ts";
import { type Sleeper, lettersOfSleeper, sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import { EffectState, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import { getOrCreateSuspended } from "../../turn/state/suspended-call.ts";
import { workTablesOf } from "./sleeper-work.ts";
import { upgradeWoken } from "./woken-upgrade.ts";
import { placesOfSleeper } from "../../turn/sorted/effect-entries.ts";
import { ExclusiveLock } from "../../turn/running/exclusive.ts";
import { promiseOfLetter } from "../../turn/work/letter-view.ts";
import { replaceStubs } from "./sleeping-letters.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import { restoreUnfinished } from "../../turn/sorted/idempotency-entries.ts";
import { stubIdsIn } from "../../turn/sorted/letter-entries.ts";

export interface WakingPorts {
  readonly heap: Heap;
  readonly sleepers: Sleepers;
  readonly app: Pick<AppDefinition, "missingMethods">;
  hasDeferred(name: string): boolean;
}

/** Loads, adopts and upgrades a sleeper. */
export function adoptSleeper(turn: ActiveTurn, ports: WakingPorts, sleeper: Sleeper, isOwn: boolean): EnteredKey {
  const { entered } = turn;
  const subgraph = ports.sleepers.load(sleeper, { decodes: true });
  const service = subgraph.roots[0]!;
  noteKeyed(service, sleeper.name);
  const key = entered.addCopy({ name: sleeper.name, service, sleeper, subgraph }, isOwn);
  turn.savepoints.onRollback(() => entered.remove(key));
  adoptKey(turn, ports, key);
  entered.trial?.loaded(subgraph);
  const hasRunCode = upgradeWoken(turn, ports, sleeper, subgraph);
  entered.noteLoaded(key, hasRunCode);
  return key;
}

/** The first half of waking, for a key of which the turn has a copy. Errors: MK_LOG_DAMAGED, before anything has changed. */
export function adoptKey(
  turn: ActiveTurn,
  ports: Pick<WakingPorts, "sleepers" | "hasDeferred">,
  key: EnteredKey,
): void {
  const { sleeper, subgraph } = key.copy!;
  assert(!turn.state.keyed!.has(sleeper.name), "a key is either asleep or awake");
  requireRestorable(turn.state, ports.sleepers, sleeper);
  const places = placesOfSleeper(ports.sleepers.store, sleeper.entries);
  addToTables(turn.state, ports.sleepers, sleeper, subgraph);
  key.beginWaking();
  turn.savepoints.onRollback(() => key.rollBackWaking());
  const { outputs } = turn;
  for (const root of subgraph.roots) if (root instanceof TimerState) outputs.timers = appended(outputs.timers, root);
  for (const effect of places.size === 0 ? [] : subgraph.roots.filter((root) => root instanceof EffectState)) {
    const place = places.get(effect.call);
    if (place !== undefined) outputs.wokenEffects = appended(outputs.wokenEffects, { effect, place });
  }
  outputs.noteMovedLetters(stubIdsIn(sleeper.entries));
  // Its guards may hold now, because it has new volatile fields, and may be upgraded.
  if (ports.hasDeferred(sleeper.name)) outputs.unlocked = appended(outputs.unlocked, sleeper.name);
}

/** The second half of waking. */
export function finishWaking({ state, entered }: ActiveTurn, sleepers: Sleepers, key: EnteredKey): void {
  const { sleeper, subgraph } = key.copy!;
  leaveFiles(state, sleepers, sleeper);
  key.finishWaking();
  if (!sleeper.tags.includes(sleeperTag.calls)) return;
  for (const object of subgraph.objects)
    if (object instanceof ReplyState && object.isOpen) entered.noteWokenCall(object.call);
}

/** Reads the other entries that `restoreKey` needs, and changes nothing. Errors: MK_LOG_DAMAGED. */
export function requireRestorable({ lists }: NodeState, { store }: Sleepers, sleeper: Sleeper): void {
  for (const key of sleeper.entries) if (keyInRequestEntry(key) !== undefined) store.get(key);
  for (const list of lists?.values() ?? []) rowsOfSleeper(store, list, sleeper.rows);
}

/** Moves a key and its work from the table of sleepers into the node's other tables. */
export function restoreKey(
  turn: ActiveTurn,
  sleepers: Sleepers,
  sleeper: Sleeper,
  options: { readonly decodes: boolean },
): StoredSubgraph {
  const subgraph = sleepers.load(sleeper, options);
  noteKeyed(subgraph.roots[0]!, sleeper.name);
  addToTables(turn.state, sleepers, sleeper, subgraph);
  leaveFiles(turn.state, sleepers, sleeper);
  return subgraph;
}

function leaveFiles(state: NodeState, sleepers: Sleepers, sleeper: Sleeper): void {
  sleepers.remove(sleeper);
  rowsWake(state, sleepers.store, sleeper.name, sleeper.rows);
}

function addToTables(state: NodeState, { heap, store }: Sleepers, sleeper: Sleeper, subgraph: StoredSubgraph): void {
  const { roots, objects } = subgraph;
  const service = roots[0]!;
  state.keyed!.set(sleeper.name, service);
  restoreUnfinished(state, store, sleeper.entries);
  const adopt = (promise: unknown): void => {
    // A promise of a release before 0.4.0 stores no owner, and the one that the start has found is lost with the object.
    if (promise instanceof DurablePromise && promise.owner === undefined) promise.owner = service;
  };
  const { timers, suspended, calls, effects } = workTablesOf(roots, objects);
  for (const timer of timers.values()) {
    state.timers.set(timer.id, timer);
    adopt(timer.service);
  }
  for (const call of suspended) getOrCreateSuspended(state, heap).add(call);
  for (const effect of effects.values()) state.effects.set(effect.key, effect);
  for (const reply of calls.values()) {
    state.calls.set(reply.call, reply);
    adopt(reply.promise);
  }
  if (!sleeper.tags.includes(sleeperTag.work)) return;
  const lock = roots.find((root) => root instanceof ExclusiveLock);
  if (lock !== undefined) state.holds!.set(sleeper.name, lock);
  const letters = lettersOfSleeper(sleeper, roots);
  replaceStubs(state, letters);
  for (const letter of letters.values()) adopt(promiseOfLetter(letter));
}
