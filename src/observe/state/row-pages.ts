/**
 * Pages of a list for operators, across its owners and groups, with keyset pagination. Each part shows the rows of its own keys, also of a
 * global list. A running node reads its ordered index, and the state of a stopped node is scanned. The rows of sleeping
 * keys come from the sorted files. Needs no code of the program.
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import { escapeText, unescapeText } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import type { Sortable } from "../../service/list.ts";
import { type Range, rangeAfter } from "../../turn/lists/list-pages.ts";
import { groupOfRow, positionOfRow, rowsIn, valueOfRow } from "../../turn/lists/row-format.ts";
import { decodeSequence, encodeSortable, endOfSequence, terminator } from "../../turn/lists/sortable.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { plainOf } from "../format/plain-value.ts";
import { compareTexts, FirstItems, type Scan } from "../../base/first-items.ts";
import { indexesOf, type ListFigures, listFigures, storedKinds } from "./key-figures.ts";
import { scanRowsOnDisk } from "../../turn/lists/rows-on-disk.ts";

export interface RowReport {
  /** The stored name of the row's key, and the parameters of its path. */
  readonly service: string;
  readonly params: readonly string[];
  readonly group: readonly Sortable[];
  readonly order: Sortable;
  /** As plain JSON data. */
  readonly row: unknown;
  readonly cursor: string;
}

export interface RowPage {
  readonly list: ListFigures;
  readonly rows: readonly RowReport[];
  readonly more: boolean;
}

export interface RowQuery {
  readonly list: string;
  /** The first parameter of the keys, for a list that is not global. */
  readonly owner?: string | undefined;
  /** The first values of the group. */
  readonly group?: readonly Sortable[] | undefined;
  readonly reverse?: true | undefined;
  readonly after?: string | undefined;
  readonly limit: number;
}

/** Errors: MK_USAGE. */
export function requireList({ lists = new Map() }: Pick<NodeState, "lists">, name: string): StoredList {
  const list = lists.get(name);
  if (list !== undefined) return list;
  const names = [...lists.keys()];
  const near = names.find((each) => each.endsWith(`.${name}`)) ?? nearestName(name, names);
  const hint = near === undefined ? "" : `; did you mean ${near}?`;
  throw new MaceKenError("MK_USAGE", `the app has no list ${JSON.stringify(name)}${hint}`, {
    remedy: names.length === 0 ? "Declare lists in the class of a kind." : `Its lists are ${names.join(", ")}.`,
  });
}

/** Errors: MK_USAGE. */
export async function rowPage(kernel: KernelView, query: RowQuery, scan: Scan): Promise<RowPage> {
  const list = requireList(kernel.state, query.list);
  const range = rangeOfQuery(list, query);
  const found = await readRows(kernel, list, range, scan);
  const kinds = storedKinds(kernel.state);
  const kind = kinds.all.get(query.list.split(".", 1)[0]!)!;
  return {
    list: listFigures(kernel, query.list),
    rows: found.slice(0, range.limit).map((row) => rowReport(row, list, kinds, kind)),
    more: found.length > range.limit,
  };
}

/** The order of the rows of several parts. */
export function compareRows(a: RowReport, b: RowReport): number {
  return compareTexts(unescapeText(a.cursor), unescapeText(b.cursor));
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

/** Reads one row more than the limit, which shows whether there is a next page. */
async function readRows(kernel: KernelView, list: StoredList, range: Range, scan: Scan): Promise<string[]> {
  const { from, below, reverse, limit } = range;
  const found = new FirstItems<string>(limit + 1, reverse ? (a, b) => compareTexts(b, a) : compareTexts);
  for (const row of scanRowsOnDisk(kernel.executor.sleepers.store, list, { from, below, reverse })) {
    found.add(row);
    if (found.count > limit) break;
  }
  const index = indexesOf(kernel)?.lists.stored.indexOf(list.rows);
  if (index !== undefined)
    for (const row of reverse ? index.last(limit + 1, from, below) : index.first(limit + 1, from, below))
      found.add(row);
  else
    await scan(list.rows.values(), (rows) => {
      for (const row of rowsIn(rows)) if (row >= from && row < below) found.add(row);
    });
  return found.first;
}

function rowReport(row: string, { isGlobal }: StoredList, kinds: Kinds, kind: KindDefinition): RowReport {
  const groupText = groupOfRow(row);
  const position = positionOfRow(row, groupText);
  const group = decodeSequence(groupText);
  const owner = isGlobal ? [] : group.splice(0, 1);
  const [order = null, ...rest] = decodeSequence(position);
  const params = [...owner, ...rest].slice(0, kind.params.length) as string[];
  const service = kinds.nameOf({ kind, params });
  return { service, params, group, order, row: plainRow(row, groupText), cursor: escapeText(groupText + position) };
}

/** A row may contain a cycle, or a value that only the program can decode. The other rows are still shown. */
function plainRow(row: string, group: string): unknown {
  try {
    return plainOf(valueOfRow(row, group)) ?? null;
  } catch (error) {
    return `(cannot be shown: ${messageOf(error)})`;
  }
}
