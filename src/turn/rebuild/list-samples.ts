/**
 * At each start, compares the rows of some keys with the functions of their lists, whose helpers may have changed. The sample has a fixed
 * size, so the start takes no longer with more keys. Only awake keys that `upgraded` has just used are all compared, because the compiler
 * cannot see every way in which that method may change them.
 */
import { MaceKenError } from "../../base/error.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
import { isExpected } from "./moved-rows.ts";
import { fieldsSharingObjects } from "./shared-objects.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { spacesOf } from "../sorted/all-key-names.ts";
import { awaitsUpgrade } from "../sorted/code-tags.ts";
import { type Sleeper, sleeperRange, sleeperTag } from "../sorted/sleeper-format.ts";
import type { StoredList, StoredRows } from "../state/key-tables.ts";
import { areSameRows, computeRows, type ListedKey } from "../rows/row-format.ts";
import { awaitsRebuild, storedList, type StoredLists } from "../rows/stored-lists.ts";

/** The number of keys of each kind. Sleepers (keys on disk) fill what the awake keys leave of it. */
const sampleSize = 1_000;
/** The limit for the encoded size of the sleepers that are read from each end of the files. */
const maxImageBytes = 2 * 1024 * 1024;

interface SampledKey {
  readonly key: ListedKey;
  /** An "upgraded" key is compared beyond the sample, and a "due" one before its upgrade. Neither keeps the node from starting. */
  readonly role: "sample" | "upgraded" | "due";
  storedIn(list: StoredList): StoredRows | undefined;
}

/**
 * Returns the lists of a kind that have other rows than their function returns. Errors: MK_LIST_FAILED if the function of one of the
 * `edited` lists throws.
 */
export function findChangedLists(
  turn: ActiveTurn,
  lists: StoredLists,
  kind: KindDefinition,
  edited: ReadonlySet<DeclaredList>,
  isUpgraded: boolean,
): DeclaredList[] {
  const changed = new Set<DeclaredList>();
  for (const { key, role, storedIn } of sampleOf(turn, lists, kind, isUpgraded))
    for (const list of kind.lists) {
      const stored = storedList(turn.state, list.id);
      // A rebuild does not come back to the keys that it has done. For the others, readers rely on what is not outdated.
      const rebuild = awaitsRebuild(list, stored, key) ? stored.rebuild : undefined;
      const isAllOutdated = rebuild !== undefined && rebuild.outdated === undefined;
      if (isAllOutdated && role !== "sample") continue;
      try {
        const before = storedIn(stored);
        const after = computeRows(turn, list, key);
        if (rebuild === undefined ? areSameRows(before, after) : isExpected(rebuild, { before, after })) continue;
      } catch (error) {
        // The rebuild reports the key. A function that has been running before must not keep the node from starting.
        if (!(error instanceof MaceKenError) || (edited.has(list) && role === "sample")) throw error;
        if (role === "due") continue;
      }
      if (!isAllOutdated) changed.add(list);
    }
  return kind.lists.filter((list) => changed.has(list));
}

/** The other listed fields that `upgraded` may change in sleepers when it changes the objects in the fields `mutated`. */
export function findSharingFields(
  turn: ActiveTurn,
  lists: StoredLists,
  kind: KindDefinition,
  mutated: readonly string[],
): string[] {
  if (mutated.length === 0 || lists.names.count(kind) === lists.names.awake.count(kind)) return [];
  const found = new Set<string>();
  for (const { key } of sampleOf(turn, lists, kind, false))
    for (const field of fieldsSharingObjects(turn.state, kind, key.service, mutated)) found.add(field);
  return [...found];
}

function* sampleOf(
  turn: ActiveTurn,
  lists: StoredLists,
  kind: KindDefinition,
  isUpgraded: boolean,
): Iterable<SampledKey> {
  const { awake } = lists.names;
  const stride = Math.ceil(awake.count(kind) / sampleSize);
  let at = 0;
  for (const name of awake.all(kind)) {
    const role = at++ % stride === 0 ? "sample" : "upgraded";
    const key = role === "sample" || isUpgraded ? lists.keyOf(turn.state, name) : undefined;
    if (key !== undefined) yield { key, role, storedIn: ({ rows }) => rows.get(name) };
  }
  if (!lists.sleepers.store.isAvailable) return;
  const isAllOutdated = kind.lists.every(({ id }) => {
    const { rebuild } = storedList(turn.state, id);
    return rebuild !== undefined && rebuild.outdated === undefined;
  });
  for (const space of spacesOf(kind))
    for (const sleeper of readSleepers(lists, space, sampleSize - awake.count(kind))) {
      if (lists.isBeingErased(turn.state, sleeper.name)) continue;
      const role = awaitsUpgrade(turn.state, sleeper) ? "due" : "sample";
      if (role === "due" && isAllOutdated) continue;
      const key = lists.copyOf(turn, sleeper);
      if (!(key instanceof MaceKenError)) yield { key, role, storedIn: ({ table }) => sleeper.rows.get(table) };
    }
}

/** The files cannot be read by position, so this takes the first and the last keys. Damage must not keep the node from starting. */
function readSleepers({ sleepers }: StoredLists, space: string, max: number): Sleeper[] {
  const total = Math.min(max, sleepers.count(sleeperTag.space(space)));
  const found: Sleeper[] = [];
  for (const reverse of [false, true]) {
    const end = reverse ? total : Math.ceil(total / 2);
    let bytes = 0;
    try {
      for (const sleeper of found.length < end ? sleepers.all({ ...sleeperRange(space), reverse }) : []) {
        bytes += sleeper.image.length;
        if (found.push(sleeper) === end || bytes > maxImageBytes) break;
      }
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
    }
  }
  return found;
}
