/**
 * Brings a sleeping key back into the heap, as if only this key had been restarted. The turn's patch has all its objects as new ones, so a
 * recovery or a standby never reads a sorted file.
 */
import { appended } from "../../base/short-list.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import type { Heap } from "../../heap/heap.ts";
import type { StoredGroup } from "../../heap/loading/group-reader.ts";
import type { AppDefinition } from "../../service/app.ts";
import { rowsOfSleeper, rowsWake } from "../lists/sleeper-rows.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { keyInRequestEntry } from "../sorted/idempotency-format.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import { type NodeState, ReplyState, TimerState } from "../state/node-state.ts";
import { noteKeyed } from "../state/service-table.ts";
import { getOrCreateSuspended } from "../state/suspended-call.ts";
import { workTablesOf } from "./sleeper-work.ts";
import { upgradeWoken } from "./woken-upgrade.ts";

/** Sees the objects of a key while it wakes. */
export interface WakingWatch {
  /** They are as they were stored. */
  loaded(group: StoredGroup): void;
  /** They have their new fields, and `upgraded` has not run yet. */
  initialised?(): void;
}

export interface WakingPorts {
  readonly heap: Heap;
  readonly sleepers: Sleepers;
  readonly app: Pick<AppDefinition, "missingMethods">;
  /** Given while a key wakes in a turn that will be undone. */
  trial?: WakingWatch | undefined;
  /** Called before code of the program runs for the key. */
  enter(service: object): void;
}

/** Returns the key's replies, which wait again once the turn has committed. */
export function wakeKey(turn: ActiveTurn, ports: WakingPorts, sleeper: Sleeper): ReplyState[] {
  const group = restoreKey(turn, ports.sleepers, sleeper, { decodes: true });
  const { outputs } = turn;
  for (const root of group.roots) if (root instanceof TimerState) outputs.timers = appended(outputs.timers, root);
  ports.trial?.loaded(group);
  upgradeWoken(turn, ports, sleeper, group);
  return group.objects.filter((object) => object instanceof ReplyState);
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
  const service = group.roots[0]!;
  sleepers.remove(sleeper);
  rowsWake(turn.state, sleepers.store, sleeper.name, sleeper.rows);
  noteKeyed(service, sleeper.name);
  turn.state.keyed!.set(sleeper.name, service);
  restoreWork(turn.state, sleepers.heap, group);
  return group;
}

function restoreWork(state: NodeState, heap: Heap, { roots, objects }: StoredGroup): void {
  const service = roots[0]!;
  const adopt = (promise: unknown): void => {
    // A promise of a release before 0.4.0 stores no owner, and the one that the start has found is lost with the object.
    if (promise instanceof DurablePromise && promise.owner === undefined) promise.owner = service;
  };
  const { timers, suspended, calls } = workTablesOf(roots, objects);
  for (const timer of timers.values()) {
    state.timers.set(timer.id, timer);
    adopt(timer.service);
  }
  for (const call of suspended) getOrCreateSuspended(state, heap).add(call);
  for (const reply of calls.values()) {
    state.calls.set(reply.call, reply);
    adopt(reply.promise);
  }
}
