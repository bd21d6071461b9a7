/**
 * Makes the row of a command that lists a table of the node, with cursor-based paging: a page has the entries with the
 * lowest IDs above the argument `after`. The table is scanned and never copied, so a node can list it when its heap is full.
 *
 * The entries of sleeping keys follow those of the table, in the order of the sorted files. Their cursor is the argument `afterKey`.
 */
import { inspect } from "node:util";
import { performance } from "node:perf_hooks";
import { FirstItems } from "../../base/first-items.ts";
import type { KeyContent, WorkSort } from "../../keys/view/key-view.ts";
import {
  type CheckedArgs,
  type Check,
  naturalNumber,
  optional,
  type PartAnswer,
  type NodeReader,
  type ReadRow,
  text,
  flag,
} from "./command-row.ts";
import { inSlices } from "../process/slices.ts";
import { type WorkFilter, WorkMatcher } from "../../observe/state/work-filter.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

export type EntryId = number | string;

/** Each part counts its IDs by itself, so an entry of a merged listing names its part. */
export type InPart<T> = T & { readonly part?: number };

export type Page<Field extends string, Report> = { readonly [K in Field]: readonly InPart<Report>[] } & {
  /** Whether more entries of the table follow the last one. */
  readonly more: boolean;
  /** Given if sleeping keys are left to be read. */
  readonly sleepers?: SleeperCursor;
  /** Confirms the argument `filter`. The command line of 0.9.0 requires that. */
  readonly isFiltered?: true;
};

export interface SleeperCursor {
  /** The argument `afterKey` for the next page. */
  readonly afterKey: string;
  /** How many sleeping keys were read for this page, and how many there are. */
  readonly count: number;
  readonly total: number;
}

/** The arguments of a listing that has `sleeping`. `awake` leaves the sleeping keys out. */
export const sleeperArguments = { afterKey: optional(text), awake: flag };

/** A filter with these conditions. Any other condition is refused, because ignoring it would choose too much. */
export function filterBy(...names: (keyof WorkFilter)[]): Check<WorkFilter | undefined> {
  const isValid = ([name, value]: [string, unknown]): boolean =>
    value === undefined ||
    (names.includes(name as never) && (name === "olderThanMs" ? naturalNumber : text).accepts(value));
  return optional({
    accepts: (value): value is WorkFilter =>
      typeof value === "object" && value !== null && Object.entries(value).every(isValid),
  });
}

export interface SleeperListing<Report> {
  /** Only keys that have work of one of these sorts have entries, so the others are not decoded. */
  readonly sorts: readonly WorkSort[];
  /** `matcher` is given in a listing by filter. */
  reports(key: KeyContent, matcher: WorkMatcher | undefined): readonly Report[];
}

const maxSleeperEntries = 1_000;
/** A page ends after this time, even without entries, so that its caller neither times out nor lacks progress. */
const sleeperPageMs = 250;
/** Reports that read large sleeping keys may take so long that a page on the control socket has to end early. */
const maxReportingMs = 2_000;
/** From the second page on, a scan of a table without `sleeping` also finds the entries of further pages, which are valid for this long. */
const lookAhead = { pages: 20, ms: 10_000 };

/** The lowest entries that a scan has found, and the number of all. */
interface Scanned<Entry> {
  readonly first: readonly (readonly [EntryId, Entry])[];
  readonly count: number;
  readonly validUntilMs: number;
}

export interface ListingSpec<Field extends string, C, Entry, Report, Extra> {
  /** The field of the answer that holds the reports. */
  readonly field: Field;
  readonly arguments: C;
  /** The entries in any order. A scan that skips many items yields undefined for them, so that it can pause there. */
  entries(node: NodeReader, args: CheckedArgs<C>): Iterable<Entry | undefined>;
  /** Returns the `id` of the entry's report, or undefined to leave the entry out. */
  idOf(entry: Entry, node: NodeReader, args: CheckedArgs<C>): EntryId | undefined;
  /** Only in a listing that has the argument `filter`. */
  matches?(entry: Entry, matcher: WorkMatcher, state: NodeState): boolean;
  /** Returns undefined if the entry has ended since the scan saw it. */
  report(entry: Entry, node: NodeReader, args: CheckedArgs<C>): Report | undefined;
  readonly sleeping?: SleeperListing<Report>;
  /** More fields for each page, except the further pages of sleeping keys. `count` is the number of entries above `after`, if that is known exactly. */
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

  /** By node: what is left of the last scan, for the request with these arguments. The garbage collector may take it. */
  const leftovers = new WeakMap<object, { readonly request: string; readonly scanned: WeakRef<Scanned<Entry>> }>();

  async function scan(
    node: NodeReader,
    args: CheckedArgs<C>,
    matcher: WorkMatcher | undefined,
  ): Promise<Scanned<Entry>> {
    const { kernel, limits } = node;
    const { after, afterKey } = args as { readonly after?: EntryId; readonly afterKey?: string };
    const left = leftovers.get(kernel);
    const known = left?.request === requestText(args) ? left.scanned.deref() : undefined;
    if (known !== undefined && performance.now() < known.validUntilMs) return known;
    const looksAhead = after !== undefined && spec.sleeping === undefined && !limits.yieldsToTurns;
    const maxEntries = limits.maxEntries * (looksAhead ? lookAhead.pages : 1);
    const lowest = new FirstItems<readonly [EntryId, Entry]>(maxEntries, ([a], [b]) => Number(a > b) - Number(a < b));
    const visit = (entry: Entry | undefined): void => {
      if (entry === undefined) return;
      const id = spec.idOf(entry, node, args);
      if (id === undefined || (after !== undefined && id <= after)) return;
      if (matcher === undefined || spec.matches!(entry, matcher, kernel.state)) lowest.add([id, entry]);
    };
    const table = afterKey === undefined ? spec.entries({ ...node, limits: { ...limits, maxEntries } }, args) : [];
    if (limits.yieldsToTurns) await inSlices(table, visit);
    else for (const entry of table) visit(entry);
    return { first: lowest.first, count: lowest.count, validUntilMs: performance.now() + lookAhead.ms };
  }

  async function answer(node: NodeReader, args: CheckedArgs<C>): Promise<Answer> {
    const { maxEntries, yieldsToTurns } = node.limits;
    const { afterKey, awake } = args as CheckedArgs<typeof sleeperArguments>;
    const { state, keys } = node.kernel;
    const sleeping = awake || !keys.asleep.mayHaveWork(spec.sleeping?.sorts ?? []) ? undefined : spec.sleeping;
    const { filter } = args as { readonly filter?: WorkFilter };
    const matcher = spec.matches && filter && new WorkMatcher(node.kernel, filter);
    const lowest = await scan(node, args, matcher);
    // The scan sees an entry twice if a turn has moved it to the end of its table.
    const entries = [...new Map(lowest.first.slice(0, maxEntries)).values()];
    const reports: Report[] = [];
    const endMs = node.process === undefined || yieldsToTurns ? Infinity : performance.now() + maxReportingMs;
    let leftCount = entries.length;
    const addReport = (entry: Entry): boolean => {
      const report = spec.report(entry, node, args);
      if (report !== undefined) reports.push(report);
      leftCount--;
      return reports.length === 0 || performance.now() < endMs;
    };
    // A report may have to read a sleeping key.
    if (state.sleep !== undefined) await inSlices(entries, addReport);
    else for (const entry of entries) addReport(entry);
    const more = lowest.count > maxEntries || leftCount > 0;
    const doneCount = entries.length - leftCount;
    const rest = { ...lowest, first: lowest.first.slice(doneCount), count: lowest.count - doneCount };
    const request = requestText({ ...args, after: lowest.first[doneCount - 1]?.[0] });
    if (rest.first.length >= maxEntries) leftovers.set(node.kernel, { request, scanned: new WeakRef(rest) });
    const sleepers = more ? undefined : sleeping && (await addSleepers(node, sleeping, matcher, afterKey, reports));
    const count = yieldsToTurns || sleeping !== undefined ? undefined : lowest.count;
    return {
      [field]: reports,
      more,
      ...(sleepers && { sleepers }),
      ...(matcher && { isFiltered: true }),
      ...(afterKey === undefined && spec.extra?.(node, count)),
    } as Answer;
  }

  function merge(pages: readonly PartAnswer<Answer>[]): Answer {
    return {
      [field]: pages.flatMap(({ part, answer }) => answer[field].map((report) => ({ ...report, part }))),
      more: pages.some(({ answer }) => answer.more),
    } as unknown as Answer;
  }

  const row = { arguments: spec.arguments, writes: false, listField: field, answer, merge };
  return row as unknown as ReadRow<CheckedArgs<C>, Promise<Answer>>;
}

/** No argument of a listing is deeper than this text. A field that the node ignores may be too deep for `JSON.stringify`. */
function requestText(args: object): string {
  return inspect(args, { depth: 2, maxArrayLength: null, maxStringLength: null, sorted: true });
}

/** Fills a page. Returns undefined if it has read the last sleeping key. */
async function addSleepers<Report>(
  { kernel, limits }: NodeReader,
  sleeping: SleeperListing<Report>,
  matcher: WorkMatcher | undefined,
  after: string | undefined,
  reports: Report[],
): Promise<SleeperCursor | undefined> {
  const maxEntries = Math.min(limits.maxEntries, maxSleeperEntries);
  const endMs = performance.now() + sleeperPageMs;
  let cursor: SleeperCursor | undefined;
  let count = 0;
  await inSlices(
    kernel.keys.asleep.after(after ?? ""),
    (sleeper) => {
      count++;
      if (matcher?.matchesService(sleeper.name) !== false && sleeper.hasWork(sleeping.sorts))
        for (const report of sleeping.reports(sleeper.read(), matcher)) reports.push(report);
      if (reports.length < maxEntries && performance.now() < endMs) return true;
      cursor = { afterKey: sleeper.name, count, total: kernel.keys.asleep.count() };
      return false;
    },
    1,
  );
  return cursor;
}
