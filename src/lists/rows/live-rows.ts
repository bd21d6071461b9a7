/** Connects lists with live queries (state/live-reads.ts): which rows a run has read, and which rows a turn has changed. */
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { StoredRows } from "../../turn/state/key-tables.ts";
import { LiveRead, type RowRange, topics } from "../../turn/state/live-reads.ts";
import { groupOfRow, rowsIn } from "./row-format.ts";

/** The turn depends on the progress of rebuilds. */
export function noteListsRead({ request: { mustRead }, liveReads }: ActiveTurn): void {
  if (mustRead instanceof LiveRead) liveReads.subscribe(mustRead, topics.lists);
}

/** Without a range, the turn has read the number of rows in the group. */
export function noteRowsRead(
  { request: { mustRead }, liveReads }: ActiveTurn,
  list: string,
  group: string,
  range?: RowRange,
): void {
  if (!(mustRead instanceof LiveRead)) return;
  liveReads.subscribe(mustRead, topics.lists);
  liveReads.subscribe(mustRead, range === undefined ? topics.count(list, group) : topics.rows(list, group), range);
}

/** Call it when the rows of one key are replaced. */
export function publishRows(
  { liveReads }: ActiveTurn,
  list: string,
  before: StoredRows | undefined,
  after: StoredRows | undefined,
): void {
  if (!liveReads.isActive) return;
  const [oldRows, newRows] = [rowsIn(before), rowsIn(after)];
  const growth = new Map<string, number>();
  const publish = (rows: readonly string[], unchanged: readonly string[], change: number): void => {
    for (const row of rows) {
      if (unchanged.includes(row)) continue;
      const group = groupOfRow(row);
      liveReads.publish(topics.rows(list, group), row);
      growth.set(group, (growth.get(group) ?? 0) + change);
    }
  };
  publish(oldRows, newRows, -1);
  publish(newRows, oldRows, 1);
  for (const [group, change] of growth) if (change !== 0) liveReads.publish(topics.count(list, group));
}
