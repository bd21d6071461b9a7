/**
 * The invariants of lists, which the simulator and the model checker assert in every world: the stored rows equal their functions, the
 * index that readers use has the stored rows, and part 0's copy of a global list is right whenever no rows are on their way.
 *
 * A list is a secondary index: a function computes *rows* from each key. A *global* list covers all parts of a sharded
 * node. A *sleeper* is a key that was moved from memory into the node's sorted files, with its rows.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { TurnExecutor } from "../../turn/executor.ts";
import { isUpkeep } from "../../turn/keys/upkeep.ts";
import { decodeCount, type DeletedRows } from "../../turn/lists/row-counts.ts";
import { copiedRowsKey, countKeyOf, isRowKey, rowInEntry, rowKey, rowPrefix } from "../../turn/lists/row-entries.ts";
import { areSameRows, groupOfRow, rowsIn, storedRowsOf } from "../../turn/lists/row-format.ts";
import type { RowSource } from "../../turn/running/turn-keys.ts";
import { decodeTexts } from "../../turn/sorted/sleeper-format.ts";
import type { NumberedRows, RowTable, StoredList } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { runTrapped } from "../time/turn-traps.ts";
import { rowEntriesOf, sleepersOf } from "../world/sleeper-mirror.ts";

/** The name of a property that every world has. */
export const listsAreRight = "the rows of lists equal their functions";

/**
 * Runs the functions of all lists for all keys, between two turns, and describes the first key whose stored rows differ. `nowMs`: what a
 * function gets that reads the clock.
 */
export function findDrift(executor: TurnExecutor, nowMs: number): string | undefined {
  try {
    const clock = { now: nowMs, turnNumber: 0, lastId: 0 };
    // A function that uses chance must not draw from the choices of the world, or checking would change the run.
    const asleep = [...sleepersOf(executor.state)];
    const drift = runTrapped({ wallMs: nowMs, random: () => 1 / Math.PI }, () => executor.findListDrift(clock, asleep));
    return drift && `${drift}; the function may only read stored fields of its own key`;
  } catch (error) {
    if (error instanceof MaceKenError && error.code === "MK_LIST_FAILED") return error.message;
    throw error;
  }
}

/** Describes the first list whose index in memory, or whose ordered entries on disk, differ from the stored rows of its keys. */
export function findWrongIndex({ state, keyIndexes }: TurnExecutor): string | undefined {
  for (const [id, list] of state.lists ?? []) {
    const { stored } = keyIndexes!.lists;
    const isRight = (table: NumberedRows): boolean =>
      isIndexOf(table.rows, stored.indexOf(table.rows)) && hasRightEntries(state, table, stored.counts.deleted);
    if (![list, ...(list.copies?.values() ?? [])].every(isRight))
      return `readers of the list ${id} get other rows or counts than are stored`;
  }
  return undefined;
}

function isIndexOf(table: RowTable, index: RowSource): boolean {
  const stored = [...table.values()].flatMap(rowsIn).sort();
  if (!areSameRows(stored, index.first(Infinity, "", afterAll))) return false;
  const counts = new Map<string, number>();
  for (const group of stored.map(groupOfRow)) counts.set(group, (counts.get(group) ?? 0) + 1);
  return [...counts].every(([group, count]) => index.count(group) === count);
}

/**
 * Whether the entries of a table in the sorted files match the rows that are stored there with the keys, and the counts
 * match the entries.
 */
function hasRightEntries(state: NodeState, table: NumberedRows, deleted: DeletedRows): boolean {
  const prefix = rowPrefix(table.table);
  const found: string[] = [];
  const counts = new Map<string, number>();
  const addToCount = (key: string, change: number): unknown => counts.set(key, (counts.get(key) ?? 0) + change);
  for (const [key, value] of rowEntriesOf(state)) {
    if (!key.startsWith(prefix)) continue;
    if (isRowKey(key)) {
      found.push(rowInEntry(key, value));
      addToCount(countKeyOf(key), -1);
    } else addToCount(key, (decodeCount(value) ?? Number.NaN) - deleted.count(key));
  }
  const stored = [...rowsOnDisk(state, table).values()].flatMap(rowsIn).sort();
  const areCountsRight = [...counts.values()].every((difference) => difference === 0 || Number.isNaN(difference));
  return areCountsRight && stored.length === (table.rowsOnDisk ?? 0) && areSameRows(stored, found.sort());
}

/** The rows that sleepers, or in a copy the keys of another part, have in the sorted files. */
function rowsOnDisk(state: NodeState, { table, hasWithdrawnRows }: NumberedRows & Partial<StoredList>): RowTable {
  const found: RowTable = new Map();
  const live = hasWithdrawnRows && new Map(rowEntriesOf(state));
  for (const { name, rows } of sleepersOf(state)) {
    const [first] = rowsIn(rows.get(table));
    if (first !== undefined && live?.has(rowKey(table, first)) !== false) found.set(name, rows.get(table)!);
  }
  const prefix = copiedRowsKey(table, "");
  for (const [key, value] of rowEntriesOf(state))
    if (key.startsWith(prefix)) found.set(key.slice(prefix.length), storedRowsOf(decodeTexts(value))!);
  return found;
}

function allRows(state: NodeState, table: NumberedRows): RowTable {
  return new Map([...rowsOnDisk(state, table), ...table.rows]);
}

/**
 * Describes the first global list of which part 0 has other rows than the part that they come from. Call it only when no messages are on
 * their way between the two parts.
 */
export function findStaleCopy(first: NodeState, other: NodeState): string | undefined {
  if (hasUpkeepMessage(first) || hasUpkeepMessage(other)) return undefined;
  const { index } = other.part!;
  for (const [id, list] of other.lists ?? []) {
    const { isGlobal, source } = list;
    const collected = first.lists?.get(id);
    // During a deployment, the two parts may have different functions.
    if (!isGlobal || collected?.isGlobal !== true || collected.source !== source) continue;
    const copy = collected.copies?.get(index);
    if (copy?.isComplete !== true || copy.source !== source)
      return `part 0 waits for the rows of part ${index} in the list ${id}, and none are on their way`;
    const rows = allRows(other, list);
    const copied = allRows(first, copy);
    for (const name of [...rows.keys(), ...copied.keys()])
      if (!areSameRows(rows.get(name), copied.get(name)))
        return `part 0 has other rows for ${formatName(name)} in the list ${id} than part ${index}, and none are on their way`;
  }
  return undefined;
}

/** Whether the node has a message to itself that maintains keys or lists, such as the next batch of a rebuild. */
function hasUpkeepMessage({ local }: NodeState): boolean {
  return [...local.values()].some((message) => "request" in message && isUpkeep(message.request));
}
