/**
 * Makes the row of a command that lists a table of the node, with cursor-based paging: a page has the entries with the
 * lowest IDs above the argument `after`. The table is scanned and never copied, so a node can list it when its heap is full.
 */
import { FirstItems } from "../../observe/state/first-items.ts";
import type { CheckedArgs, Check, PartAnswer, NodeReader, ReadRow } from "./command-row.ts";
import { inSlices } from "./slices.ts";

export type EntryId = number | string;

/** Each part counts its IDs by itself, so an entry of a merged listing names its part. */
export type InPart<T> = T & { readonly part?: number };

export type Page<Field extends string, Report> = { readonly [K in Field]: readonly InPart<Report>[] } & {
  /** Whether more entries follow the last one. */
  readonly more: boolean;
};

export interface ListingSpec<Field extends string, C, Entry, Report, Extra> {
  /** The field of the answer that holds the reports. */
  readonly field: Field;
  readonly arguments: C;
  /** The entries in any order. A scan that skips many items yields undefined for them, so that it can pause there. */
  entries(node: NodeReader, args: CheckedArgs<C>): Iterable<Entry | undefined>;
  /** Returns the `id` of the entry's report, or undefined to leave the entry out. */
  idOf(entry: Entry, node: NodeReader, args: CheckedArgs<C>): EntryId | undefined;
  /** Returns undefined if the entry has ended since the scan saw it. */
  report(entry: Entry, node: NodeReader, args: CheckedArgs<C>): Report | undefined;
  /** More fields for each page. `count` is the number of entries above `after`, if that is known exactly. */
  extra?(node: NodeReader, count: number | undefined): Extra;
}

export function listing<
  const Field extends string,
  C extends { readonly after: Check<EntryId | undefined> },
  Entry,
  Report extends { readonly id: EntryId },
  Extra extends object = object,
>(
  spec: ListingSpec<Field, C, Entry, Report, Extra>,
): ReadRow<CheckedArgs<C>, Promise<Page<Field, Report> & Partial<Extra>>> {
  type Answer = Page<Field, Report> & Partial<Extra>;
  const { field } = spec;

  async function answer(node: NodeReader, args: CheckedArgs<C>): Promise<Answer> {
    const { maxEntries, yieldsToTurns } = node.limits;
    const { after } = args as { readonly after?: EntryId };
    const lowest = new FirstItems<readonly [EntryId, Entry]>(maxEntries, ([a], [b]) => compareIds(a, b));
    const visit = (entry: Entry | undefined): void => {
      if (entry === undefined) return;
      const id = spec.idOf(entry, node, args);
      if (id !== undefined && (after === undefined || id > after)) lowest.add([id, entry]);
    };
    if (yieldsToTurns) await inSlices(spec.entries(node, args), visit);
    else for (const entry of spec.entries(node, args)) visit(entry);
    // The scan sees an entry twice if a turn has moved it to the end of its table.
    const entries = [...new Map(lowest.first).values()];
    return {
      [field]: entries.flatMap((entry) => spec.report(entry, node, args) ?? []),
      more: lowest.count > maxEntries,
      ...spec.extra?.(node, yieldsToTurns ? undefined : lowest.count),
    } as Answer;
  }

  function merge(pages: readonly PartAnswer<Answer>[]): Answer {
    return {
      [field]: pages.flatMap(({ part, answer }) => answer[field].map((report) => ({ ...report, part }))),
      more: pages.some(({ answer }) => answer.more),
    } as Answer;
  }

  const row = { arguments: spec.arguments, writes: false, listField: field, answer, merge };
  return row as unknown as ReadRow<CheckedArgs<C>, Promise<Answer>>;
}

function compareIds(a: EntryId, b: EntryId): number {
  return Number(a > b) - Number(a < b);
}
