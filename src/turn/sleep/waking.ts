/**
 * Brings a sleeping key back into the heap, as if only this key had been restarted. The turn's patch has all its objects as new ones, so a
 * recovery or a standby never reads a sorted file.
 */
import { assert } from "../../base/assert.ts";
import { appended } from "../../base/short-list.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import type { Heap } from "../../heap/heap.ts";
import type { StoredGroup } from "../../heap/loading/group-reader.ts";
import type { AppDefinition } from "../../service/app.ts";
import { rowsOfSleeper, rowsWake } from "../lists/sleeper-rows.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { keyInRequestEntry } from "../sorted/idempotency-format.ts";
import { type Sleeper, lettersOfSleeper, sleeperTag } from "../sorted/sleeper-format.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import { EffectState, type NodeState, TimerState } from "../state/node-state.ts";
import { noteKeyed } from "../state/service-table.ts";
import { getOrCreateSuspended } from "../state/suspended-call.ts";
import { workTablesOf } from "./sleeper-work.ts";
import { upgradeWoken } from "./woken-upgrade.ts";
import { placesOfSleeper } from "../sorted/effect-entries.ts";
import { GroupLock } from "../running/exclusive.ts";
import { promiseOfLetter } from "../work/letter-view.ts";
import { replaceStubs } from "./sleeping-letters.ts";

export interface WakingPorts {
  readonly heap: Heap;
  readonly sleepers: Sleepers;
  readonly app: Pick<AppDefinition, "missingMethods">;
  /** Called before code of the program runs for the key, whose timers have come with this turn. */
  indexWork(): void;
  hasDeferred(name: string): boolean;
}

/** The key's handlers must not run in this turn, because the barrier ignores new objects. */
export function wakeKey(turn: ActiveTurn, ports: WakingPorts, sleeper: Sleeper): void {
  assert(!turn.state.keyed!.has(sleeper.name), "a key is either asleep or awake");
  const places = placesOfSleeper(ports.sleepers.store, sleeper.entries);
  const group = restoreKey(turn, ports.sleepers, sleeper, { decodes: true });
  const { outputs } = turn;
  for (const root of group.roots) if (root instanceof TimerState) outputs.timers = appended(outputs.timers, root);
  for (const effect of places.size === 0 ? [] : group.roots.filter((root) => root instanceof EffectState)) {
    const place = places.get(effect.call);
    if (place !== undefined) outputs.wokenEffects = appended(outputs.wokenEffects, { effect, place });
  }
  // Its guards may hold now, because it has new volatile fields, and may be upgraded.
  if (ports.hasDeferred(sleeper.name)) outputs.unlocked = appended(outputs.unlocked, sleeper.name);
  turn.entered.trial?.loaded(group);
  upgradeWoken(turn, ports, sleeper, group);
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
): StoredGroup {
  const group = sleepers.load(sleeper, options);
  addToTables(turn, sleepers, sleeper, group);
  return group;
}

/** Like `restoreKey`, for objects that are loaded already. */
export function addToTables(turn: ActiveTurn, sleepers: Sleepers, sleeper: Sleeper, group: StoredGroup): void {
  const service = group.roots[0]!;
  sleepers.remove(sleeper);
  rowsWake(turn.state, sleepers.store, sleeper.name, sleeper.rows);
  noteKeyed(service, sleeper.name);
  turn.state.keyed!.set(sleeper.name, service);
  restoreWork(turn.state, sleepers.heap, sleeper, group);
}

function restoreWork(state: NodeState, heap: Heap, sleeper: Sleeper, { roots, objects }: StoredGroup): void {
  const service = roots[0]!;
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
  const lock = roots.find((root) => root instanceof GroupLock);
  if (lock !== undefined) state.holds!.set(sleeper.name, lock);
  const letters = lettersOfSleeper(sleeper, roots);
  replaceStubs(state, letters);
  for (const letter of letters.values()) adopt(promiseOfLetter(letter));
}
