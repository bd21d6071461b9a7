/**
 * Pages of a list across its owners and groups, with keyset pagination. A running node reads the rows of awake keys from its ordered index,
 * and the state of a stopped node is scanned. The rows of sleepers come from the sorted files.
 */
import type { Sortable } from "../../service/list.ts";
import { MaceKenError } from "../../base/error.ts";
import { compareTexts, FirstItems, type Scan } from "../../base/first-items.ts";
import { escapeText, unescapeText } from "../../base/service-key.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import { type Range, rangeAfter } from "../lists/list-pages.ts";
import { isRowKey, rowInEntry, tableInKey } from "../rows/row-entries.ts";
import { groupOfRow, positionOfRow, rowsIn, splitPosition, valueOfRow } from "../rows/row-format.ts";
import { scanRowsOnDisk } from "../rows/rows-on-disk.ts";
import { decodeSequence, encodeSortable, endOfSequence, terminator } from "../rows/sortable.ts";
import type { StoredLists } from "../rows/stored-lists.ts";
import type { StoredList } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { afterAll } from "../state/sorted-texts.ts";
import type { KeySource, ViewPage } from "./key-source.ts";

export interface RowQuery {
  readonly list: string;
  /** The first parameter of the keys, for a list that is not global. */
  readonly owner?: string | undefined;
  /** The first values of the group. */
  readonly group?: readonly Sortable[] | undefined;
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
  const { from, below, reverse, limit } = rangeOfQuery(list, query);
  // One row more than the limit shows whether there is a next page.
  const found = new FirstItems<string>(limit + 1, reverse ? (a, b) => compareTexts(b, a) : compareTexts);
  for (const row of scanRowsOnDisk(sleepers.store, list, { from, below, reverse })) {
    found.add(row);
    if (found.count > limit) break;
  }
  const index = indexes?.indexOf(list.rows);
  if (index !== undefined)
    for (const row of reverse ? index.last(limit + 1, from, below) : index.first(limit + 1, from, below))
      found.add(row);
  else
    await scan(list.rows.values(), (rows) => {
      for (const row of rowsIn(rows)) if (row >= from && row < below) found.add(row);
    });
  const kind = kinds.ofList(query.list)!;
  const items = found.first.slice(0, limit).map((row) => decodeRow(row, list, kinds, kind));
  return { items, more: found.count > limit };
}

export function countRows({ rows, rowsOnDisk = 0 }: StoredList, indexes: StoredLists | undefined): number {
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
  return { service, params, group, order, cursor, value: () => valueOfRow(row, groupText) };
}
