/**
 * Pages of a list across its owners and groups, with keyset pagination. A running node reads the rows of awake keys from its ordered index,
 * and the state of a stopped node is scanned. The rows of sleepers come from the sorted files.
 */
import type { Sortable } from "../../service/list.ts";
import { MaceKenError } from "../../base/error.ts";
import { compareTexts, FirstItems, type Scan, takeFirst } from "../../base/first-items.ts";
import { Rejection } from "../../base/rejection.ts";
import { escapeText, unescapeText } from "../../base/service-key.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import type { RowSource } from "../../turn/current/turn-keys.ts";
import { type Range, rangeAfter } from "../../lists/list-pages.ts";
import { isRowKey, rowInEntry, tableInKey } from "../../lists/rows/row-entries.ts";
import {
  groupOfRow,
  positionOfRow,
  rowsIn,
  splitPosition,
  startOfWords,
  valueOfRow,
  withoutValue,
} from "../../lists/rows/row-format.ts";
import { scanRowsOnDisk } from "../../lists/rows/rows-on-disk.ts";
import { decodeSequence, encodeSortable, endOfSequence, terminator } from "../../lists/rows/sortable.ts";
import type { StoredLists } from "../../lists/rows/stored-lists.ts";
import { ScannedRow } from "../../lists/scan/scanned-row.ts";
import { parseSearch, type TextSearch } from "../../lists/scan/text-search.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import type { KeySource } from "../life/key-indexes.ts";
import type { ViewPage } from "./name-pages.ts";

const searchBatchRows = 256;

export interface RowQuery {
  readonly list: string;
  /** The first parameter of the keys, for a list that is not global. */
  readonly owner?: string | undefined;
  /** The first values of the group. */
  readonly group?: readonly Sortable[] | undefined;
  /** Only rows that `select` would find with this search. */
  readonly search?: string | undefined;
  readonly reverse?: true | undefined;
  /** The cursor of the last row of the previous page. */
  readonly after?: string | undefined;
  readonly limit: number;
}

export interface FoundRow {
  /** The stored name of the row's key, and the parameters of its path. */
  readonly service: string;
  readonly params: readonly string[];
  readonly group: readonly Sortable[];
  /** An array for a compound order. */
  readonly order: Sortable | readonly Sortable[];
  readonly cursor: string;
  /** Whether the row has the field `text`, in which a search looks. */
  readonly hasText: boolean;
  /** Throws if only the program can decode the row. */
  value(): unknown;
}

export async function firstRows(
  { state, sleepers }: KeySource,
  indexes: StoredLists | undefined,
  kinds: Kinds,
  query: RowQuery,
  scan: Scan,
): Promise<ViewPage<FoundRow>> {
  const list = state.lists!.get(query.list)!;
  const range = rangeOfQuery(list, query);
  const { from, below, reverse, limit } = range;
  const search = searchOf(query);
  // One row more than the limit shows whether there is a next page.
  const found = new FirstItems<string>(limit + 1, reverse ? (a, b) => compareTexts(b, a) : compareTexts);
  const consider = (row: string): void => {
    if (search === undefined || search.matches(new ScannedRow(row, groupOfRow(row)))) found.add(row);
  };
  const batchRows = search === undefined ? limit + 1 : searchBatchRows;
  let unread: Range | undefined = { ...range, limit: batchRows };
  // Turns may move rows between the heap and the files during a long search, so each batch is read from both at once.
  function* orderedRows(): Iterable<string> {
    while (unread !== undefined && found.count <= limit) {
      const rows = readBatch(sleepers.store, list, indexes?.indexOf(list.rows), unread);
      unread = rows.length < batchRows ? undefined : rangeAfter(unread, withoutValue(rows.at(-1)!).slice(0, -1));
      yield* rows;
    }
  }
  await scan(orderedRows(), consider);
  if (indexes === undefined)
    await scan(list.rows.values(), (rows) => {
      for (const row of rowsIn(rows)) if (row >= from && row < below) consider(row);
    });
  const kind = kinds.ofList(query.list)!;
  const items = found.first.slice(0, limit).map((row) => decodeRow(row, list, kinds, kind));
  return { items, more: found.count > limit };
}

/** The first rows of a range that the files and the index have. */
function readBatch(store: SortedStore, list: StoredList, index: RowSource | undefined, range: Range): string[] {
  const { from, below, reverse, limit } = range;
  const rows = index?.[reverse ? "last" : "first"](limit, from, below) ?? [];
  const all = rows.concat(takeFirst(scanRowsOnDisk(store, list, { from, below, reverse }), limit)).sort();
  return (reverse ? all.reverse() : all).slice(0, limit);
}

function searchOf({ list, search = "" }: RowQuery): TextSearch | undefined {
  try {
    return parseSearch(list, search, false);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    throw new MaceKenError("MK_USAGE", error.message, { remedy: "Search for fewer words." });
  }
}

export function countStoredRows({ rows, rowsOnDisk = 0 }: StoredList, indexes: StoredLists | undefined): number {
  if (indexes !== undefined) return rowsOnDisk + indexes.indexOf(rows).size;
  let count = rowsOnDisk;
  for (const ofKey of rows.values()) count += rowsIn(ofKey).length;
  return count;
}

/** Returns a function that finds the key to which an entry of the sorted files belongs, if the entry is a row of a list. */
export function findsKeyOfRow(
  state: NodeState,
  kinds: Kinds,
): (entryKey: string, value: Uint8Array) => string | undefined {
  const tables = new Map(Array.from(state.lists ?? [], ([id, list]) => [list.table, { id, list }]));
  return (entryKey, value) => {
    const { id, list } = (isRowKey(entryKey) ? tables.get(tableInKey(entryKey)) : undefined) ?? {};
    return list && decodeRow(rowInEntry(entryKey, value), list, kinds, kinds.ofList(id!)!).service;
  };
}

function rangeOfQuery({ isGlobal }: StoredList, { list, owner, group = [], reverse, after, limit }: RowQuery): Range {
  if (isGlobal && owner !== undefined)
    throw new MaceKenError("MK_USAGE", `the list ${list} is global, so it has no owners`, {
      remedy: "Leave --owner out.",
    });
  if (!isGlobal && owner === undefined && group.length > 0)
    throw new MaceKenError("MK_USAGE", `each owner has its own groups in the list ${list}`, {
      remedy: "Add --owner with the first parameter of the keys.",
    });
  const prefix = (owner === undefined ? group : [owner, ...group]).map(encodeSortable).join("");
  const range: Range = { from: prefix, below: prefix + afterAll, reverse: reverse === true, limit };
  if (after === undefined) return range;
  const position = unescapeText(after);
  if (endOfSequence(position + terminator, endOfSequence(position, 0)) !== position.length + 1)
    throw new MaceKenError("MK_USAGE", `--after is not a cursor of the list ${list}`, {
      remedy: "Copy the cursor from the end of the previous page.",
    });
  return rangeAfter(range, position);
}

function decodeRow(row: string, { isGlobal }: StoredList, kinds: Kinds, kind: KindDefinition): FoundRow {
  const groupText = groupOfRow(row);
  const position = positionOfRow(row, groupText);
  const group = decodeSequence(groupText);
  const owner = isGlobal ? [] : group.splice(0, 1);
  const values = splitPosition(position, kind.params.length - owner.length);
  const order = values.order.length === 1 ? values.order[0]! : values.order;
  const params = [...owner, ...values.params] as string[];
  const service = kinds.nameOf({ kind, params });
  const cursor = escapeText(groupText + position);
  const hasText = startOfWords(row, groupText.length + position.length + 1) < row.length;
  return { service, params, group, order, cursor, hasText, value: () => valueOfRow(row, groupText) };
}
