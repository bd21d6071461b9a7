/**
 * At each start, compares the rows of some keys with the functions of their lists, whose helpers may have changed. The sample has a fixed
 * size, so the start takes no longer with more keys.
 */
import { MaceKenError } from "../../base/error.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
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
  rowsIn(list: StoredList): StoredRows | undefined;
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
): DeclaredList[] {
  const changed = new Set<DeclaredList>();
  for (const { key, rowsIn } of sampleOf(turn, lists, kind))
    for (const list of kind.lists) {
      const stored = storedList(turn.state, list.id);
      try {
        if (areSameRows(computeRows(turn, list, key), rowsIn(stored))) continue;
      } catch (error) {
        // The rebuild reports the key. A function that has been running before must not keep the node from starting.
        if (!(error instanceof MaceKenError) || edited.has(list)) throw error;
      }
      // During a rebuild only the keys count that it has already done, because it will not come back to them.
      if (!awaitsRebuild(list, stored, key)) changed.add(list);
    }
  return kind.lists.filter((list) => changed.has(list));
}

function* sampleOf(turn: ActiveTurn, lists: StoredLists, kind: KindDefinition): Iterable<SampledKey> {
  const { awake } = lists.names;
  const stride = Math.ceil(awake.count(kind) / sampleSize);
  let at = 0;
  for (const name of awake.all(kind)) {
    const key = at++ % stride === 0 ? lists.keyOf(turn.state, name) : undefined;
    if (key !== undefined) yield { key, rowsIn: ({ rows }) => rows.get(name) };
  }
  if (!lists.sleepers.store.isAvailable) return;
  for (const space of spacesOf(kind))
    for (const sleeper of readSleepers(lists, space, sampleSize - awake.count(kind))) {
      if (lists.isBeingErased(turn.state, sleeper.name) || awaitsUpgrade(turn.state, sleeper)) continue;
      const key = lists.copyOf(turn, sleeper);
      if (!(key instanceof MaceKenError)) yield { key, rowsIn: ({ table }) => sleeper.rows.get(table) };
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
