/**
 * Finds the groups of a unique list that have several keys. Turns cannot make such a group, but a rebuild or an upgrade can, and neither may
 * reject anything. So after each rebuild a search goes through the list, and stops at the first such group. When a key leaves that group,
 * the search goes on. The list thus stores one position, however many duplicates it has.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { RowSource } from "../../turn/current/turn-keys.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { groupOfRow, maxRowsPerKey, positionOfRow, rowsIn, splitPosition } from "./row-format.ts";
import { scanRowsOnDisk } from "./rows-on-disk.ts";
import { unlessDamage } from "../../base/sorted-files.ts";

/** A batch that lies within one group has rows of several keys, so every batch finds a duplicate or reaches a further group. */
const batchRows = maxRowsPerKey + 1;

/** The groups that a key has with the rows `after`, and did not have before. */
export function enteredGroups(before: StoredRows | undefined, after: StoredRows | undefined): string[] {
  const known = new Set(rowsIn(before).map(groupOfRow));
  return rowsIn(after)
    .map(groupOfRow)
    .filter((group) => !known.has(group));
}

/** Has the search go on at this group, unless it has not come that far. */
export function searchFrom(stored: StoredList, group: string): void {
  const { from = group } = stored.duplicates ?? {};
  touch(stored).duplicates = { from: from < group ? from : group };
}

/** Whether a key with these rows is in the group at which the search has stopped. */
export function isInFoundGroup({ duplicates }: StoredList, rows: StoredRows | undefined): boolean {
  return duplicates?.isFound === true && rowsIn(rows).some((row) => row.startsWith(duplicates.from));
}

export function isSearching({ duplicates }: StoredList): boolean {
  return duplicates !== undefined && duplicates.isFound !== true;
}

/** Does one turn's share of the search. `index`: that of the list's rows in the heap. Damaged rows count as absent. */
export function searchBatch(
  turn: ActiveTurn,
  list: DeclaredList,
  stored: StoredList,
  index: RowSource,
  store: SortedStore,
): void {
  const range = { from: stored.duplicates!.from, below: afterAll };
  const onDisk: string[] = [];
  unlessDamage(() => {
    for (const row of scanRowsOnDisk(store, stored, range)) if (onDisk.push(row) === batchRows) break;
  });
  const batch = [...index.first(batchRows, range.from, range.below), ...onDisk].sort().slice(0, batchRows);
  const found = findSharedGroup(list, batch);
  if (found !== undefined) touch(stored).duplicates = { from: found, isFound: true };
  else if (batch.length === batchRows) touch(stored).duplicates = { from: groupOfRow(batch.at(-1)!) };
  else delete touch(stored).duplicates;
  if (found === undefined) return;
  const message = `the list ${list.id} is unique, but has duplicates. Their keys stay, and no other key can join them`;
  const remedy = `\`maceken list DIR ${list.id}\` shows the groups. Change or erase all keys of a group but one.`;
  turn.outputs.note("warn", message, { remedy });
}

/** The first group that has rows of several keys. The rows are in order. */
function findSharedGroup({ kind, isGlobal }: DeclaredList, rows: readonly string[]): string | undefined {
  const keyOf = (row: string, group: string): string =>
    JSON.stringify(splitPosition(positionOfRow(row, group), isGlobal ? kind.params.length : 1).params);
  for (let at = 1; at < rows.length; at++) {
    const group = groupOfRow(rows[at]!);
    if (rows[at - 1]!.startsWith(group) && keyOf(rows[at - 1]!, group) !== keyOf(rows[at]!, group)) return group;
  }
  return undefined;
}
