/** Compares the stored rows of a key with those that a rebuild gives it, and notes what that means for cursors and for readers. */
import { touch } from "../../heap/changes/barrier.ts";
import { nextGeneration, noteMove } from "../rows/generations.ts";
import { areSameRows, groupOfRow, type ListedKey, rowsIn, withoutValue } from "../rows/row-format.ts";
import type { Rebuild, StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { Slice } from "../../service/list.ts";

export interface RebuiltRows {
  readonly before: StoredRows | undefined;
  readonly after: StoredRows | undefined;
}

/**
 * The groups in which a key has lost or gained a position, if it has done both. Rows that only appear or vanish are like those of new and
 * erased keys.
 */
export function groupsOfMove({ before, after }: RebuiltRows): string[] {
  if (areSameRows(before, after)) return [];
  if (typeof before === "string" && typeof after === "string")
    return after.startsWith(withoutValue(before)) ? [] : [groupOfRow(before), groupOfRow(after)];
  const lost = new Set(rowsIn(before).map(withoutValue));
  const gained: string[] = [];
  for (const position of rowsIn(after).map(withoutValue)) if (!lost.delete(position)) gained.push(position);
  return lost.size === 0 || gained.length === 0 ? [] : [...lost, ...gained].map(groupOfRow);
}

/** Whether the rebuild expects to keep the groups, and no more has changed than it expects. A changed helper can do more. */
export function isExpected({ outdated }: Pick<Rebuild, "outdated">, { before, after }: RebuiltRows): boolean {
  if (outdated === undefined) return false;
  const keptOf = outdated === "row" ? withoutValue : groupOfRow;
  return areSameRows(rowsIn(before).map(keptOf).sort(), rowsIn(after).map(keptOf).sort());
}

/** The first slice in which the rows differ. */
export function sliceOfChange(rows: RebuiltRows): Slice {
  return (["row", "order"] as const).find((outdated) => isExpected({ outdated }, rows)) ?? "group";
}

/** Call it before a key gets its rebuilt rows. */
export function noteRebuilt(state: NodeState, list: StoredList, key: ListedKey, rows: RebuiltRows): void {
  const rebuild = list.rebuild!;
  if (rebuild.outdated !== undefined && !isExpected(rebuild, rows)) distrustStoredRows(state, rebuild);
  const groups = groupsOfMove(rows);
  if (groups.length > 0) noteMove(state, list, list.isGlobal ? null : key.params[0]!, groups);
}

/** Readers wait from now on. The new generation lets further moves outdate the cursors that they have got during this rebuild. */
function distrustStoredRows(state: NodeState, rebuild: Rebuild): void {
  const written = touch(rebuild);
  delete written.outdated;
  delete written.generation;
  delete written.continuesOrder;
  written.groupGeneration = nextGeneration(state);
}
