/**
 * Pages of a list for operators, across its owners and groups. Each part shows the rows of its own keys, also of a global list.
 * Needs no code of the program.
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { didYouMean, nearestName } from "../../base/near-names.ts";
import { unescapeText } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { FoundRow, RowQuery } from "../../keys/view/key-view.ts";
import { plainOf } from "../format/plain-value.ts";
import { typedSegments } from "../format/typed-keys.ts";
import { compareTexts, type Scan } from "../../base/first-items.ts";
import { type ListFigures, listFigures } from "./key-figures.ts";

export interface RowReport extends Omit<FoundRow, "value" | "hasText"> {
  /** As plain JSON data. */
  readonly row: unknown;
}

export interface RowPage {
  readonly list: ListFigures;
  readonly rows: readonly RowReport[];
  readonly more: boolean;
  /** Repeats the search of the query. */
  readonly search?: string;
  /** Whether a search could find one of these rows. */
  readonly hasText: boolean;
}

/** Returns the name under which the list is stored. Errors: MK_USAGE. */
export function requireList({ state, keys: { kinds } }: KernelView, name: string): string {
  const id = kinds.spellList(name, "storedAs");
  if (state.lists?.has(id) === true) return id;
  const names = Array.from(state.lists?.keys() ?? [], (each) => kinds.spellList(each, "name"));
  const near = names.find((each) => each.endsWith(`.${name}`)) ?? nearestName(name, names);
  throw new MaceKenError("MK_USAGE", `the app has no list ${JSON.stringify(name)}${didYouMean(near)}`, {
    remedy: names.length === 0 ? "Declare lists in the class of a kind." : `Its lists are ${names.join(", ")}.`,
  });
}

/** Errors: MK_USAGE. */
export async function rowPage(kernel: KernelView, query: RowQuery, scan: Scan): Promise<RowPage> {
  const list = requireList(kernel, query.list);
  const { search } = query;
  const owner = query.owner && (await parameterOfOwner(kernel, list, query.owner, scan));
  const { items, more } = await kernel.keys.rows({ ...query, list, owner }, scan);
  const page = { list: listFigures(kernel, list), rows: items.map(rowReport), more };
  return { ...page, hasText: items.some(({ hasText }) => hasText), ...(search !== undefined && { search }) };
}

/** An owner is typed as its parameter or as its path. A parameter may look like a path, and is meant if it has rows. */
async function parameterOfOwner({ keys }: KernelView, list: string, typed: string, scan: Scan): Promise<string> {
  const [first = "", parameter, ...rest] = typedSegments(typed.replace(/\/$/, ""));
  const { kinds } = keys;
  const kind = kinds.ofList(list);
  const isPath = kinds.find(first) === kind?.owner && ["", kind?.name].includes(rest.join("/"));
  if (parameter === undefined || !isPath) return typed;
  return (await keys.rows({ list, owner: typed, limit: 1 }, scan)).items.length > 0 ? typed : parameter;
}

/** The order of the rows of several parts. */
export function compareRows(a: RowReport, b: RowReport): number {
  return compareTexts(unescapeText(a.cursor), unescapeText(b.cursor));
}

function rowReport(found: FoundRow): RowReport {
  const { service, params, group, order, cursor } = found;
  return { service, params, group, order, row: plainRow(found), cursor };
}

/** A row may contain a cycle, or a value that only the program can decode. The other rows are still shown. */
function plainRow(found: FoundRow): unknown {
  try {
    return plainOf(found.value()) ?? null;
  } catch (error) {
    return `(cannot be shown: ${messageOf(error)})`;
  }
}
