/**
 * At each start, compares the rows of some keys with the functions of their lists, whose helpers may have changed. The sample has a fixed
 * size, so the start takes no longer with more keys. Only awake keys that `upgraded` has just used are all compared, because the compiler
 * cannot see every way in which that method may change them.
 */
import { MaceKenError } from "../../base/error.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
import { isExpected, sliceOfChange } from "./moved-rows.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";
import type { StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import { areSameRows, computeRows, type ListedKey } from "../rows/row-format.ts";
import { awaitsRebuild, storedList, type StoredLists, isAheadOf } from "../rows/stored-lists.ts";
import { sampleSleepers } from "./sleeper-sample.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { Slice } from "../../service/list.ts";
import { firstOf } from "./list-passes.ts";

export const sampleSizes = {
  /** The number of keys of each kind. Sleepers (keys on disk) get what the awake keys leave of it, and at least half. */
  full: 1_000,
  /** The same for a larger kind after a rehearsal, or if only a setting, such as a variable of the environment, can have changed its rows. */
  routine: 50,
  /** The sleepers of a larger kind that are upgraded while all readers wait. */
  upgraded: 200,
} as const;

export interface SampleOptions {
  /** The lists whose function is new. */
  readonly edited: ReadonlySet<DeclaredList>;
  /** All awake keys are compared, because `upgraded` has just used them. */
  readonly takesAllAwake: boolean;
  /** Nothing is known to have changed for the lists of the kind. */
  readonly isRoutine: boolean;
}

export interface SampleResult {
  /** The lists that have other rows than their function returns, with the first slice that differs. */
  readonly changed: ReadonlyMap<DeclaredList, Slice>;
  /** Those among them that differ for a sleeper, in which `upgraded` has not run. */
  readonly changedAsleep: ReadonlySet<DeclaredList>;
  readonly hasAllKeys: boolean;
}

interface SampledKey {
  readonly key: ListedKey;
  /** An "upgraded" key is compared beyond the sample, and a "due" one before its upgrade. Neither keeps the node from starting. */
  readonly role: "sample" | "upgraded" | "due";
  storedIn(list: StoredList): StoredRows | undefined;
}

/** Errors: MK_LIST_FAILED if the function of one of the `edited` lists throws. */
export function checkSample(
  turn: ActiveTurn,
  lists: StoredLists,
  kind: KindDefinition,
  { edited, takesAllAwake, isRoutine }: SampleOptions,
): SampleResult {
  const changed = new Map<DeclaredList, Slice>();
  const changedAsleep = new Set<DeclaredList>();
  const keyCount = lists.names.count(kind);
  const isTrusted = isRoutine || turn.ports.hasRehearsedLists?.() === true;
  const size = isTrusted && keyCount > sampleSizes.full ? sampleSizes.routine : sampleSizes.full;
  let sampledCount = 0;
  for (const { key, role, storedIn } of sampleOf(turn, lists, kind, size, takesAllAwake)) {
    sampledCount++;
    for (const list of kind.lists) {
      const stored = storedList(turn.state, list.id);
      // A restart must not close a list for a row that its comparison would correct anyway.
      if (isRoutine && !takesAllAwake && isAheadOf(stored.comparison, list, key)) continue;
      // A rebuild does not come back to the keys that it has done. For the others, readers rely on what is not outdated.
      const rebuild = awaitsRebuild(list, stored, key) ? stored.rebuild : undefined;
      const isAllOutdated = rebuild !== undefined && rebuild.outdated === undefined;
      if (isAllOutdated && role !== "sample") continue;
      let slice: Slice = "group";
      try {
        const before = storedIn(stored);
        const after = computeRows(turn, list, key);
        if (rebuild === undefined ? areSameRows(before, after) : isExpected(rebuild, { before, after })) continue;
        slice = sliceOfChange({ before, after });
      } catch (error) {
        // The rebuild reports the key. A function that has been running before must not keep the node from starting.
        if (!(error instanceof MaceKenError) || (edited.has(list) && role === "sample")) throw error;
        if (role === "due") continue;
      }
      if (isAllOutdated) continue;
      changed.set(list, firstOf([changed.get(list), slice])!);
      if (!turn.state.keyed!.has(key.name)) changedAsleep.add(list);
    }
  }
  return { changed, changedAsleep, hasAllKeys: sampledCount === keyCount };
}

function* sampleOf(
  turn: ActiveTurn,
  lists: StoredLists,
  kind: KindDefinition,
  size: number,
  takesAllAwake: boolean,
): Iterable<SampledKey> {
  const { awake } = lists.names;
  const stride = Math.ceil(awake.count(kind) / size);
  let at = 0;
  for (const name of takesAllAwake ? awake.all(kind) : awake.everyNth(kind, stride)) {
    const role = !takesAllAwake || at % stride === 0 ? "sample" : "upgraded";
    at++;
    const key = lists.keyOf(turn.state, name);
    if (key !== undefined) yield { key, role, storedIn: ({ rows }) => rows.get(name) };
  }
  if (!lists.sleepers.store.isAvailable) return;
  const isAllOutdated = kind.lists.every(({ id }) => {
    const { rebuild } = storedList(turn.state, id);
    return rebuild !== undefined && rebuild.outdated === undefined;
  });
  for (const sleeper of sampleSleepers(lists.sleepers, kind, Math.max(size / 2, size - awake.count(kind)))) {
    if (lists.isBeingErased(turn.state, sleeper.name)) continue;
    const role = awaitsUpgrade(turn.state, sleeper) ? "due" : "sample";
    if (role === "due" && isAllOutdated) continue;
    const key = lists.copyOf(turn, sleeper);
    if (!(key instanceof MaceKenError)) yield { key, role, storedIn: ({ table }) => sleeper.rows.get(table) };
  }
}

/** The names of the sampled sleepers whose upgrade is due. */
export function sampleDueKeys(state: NodeState, { sleepers, names }: StoredLists, kind: KindDefinition): string[] {
  const size = names.count(kind) > sampleSizes.full ? sampleSizes.upgraded : sampleSizes.full;
  const due = sampleSleepers(sleepers, kind, size).filter((sleeper) => awaitsUpgrade(state, sleeper));
  return due.map(({ name }) => name);
}
