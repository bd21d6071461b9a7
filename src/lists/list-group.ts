/**
 * What a program holds when it reads a list: a group, several groups, and the iterator of `pages()`. All can be kept over an `await`, so they are
 * objects of the heap. They contain only the list's name and a position, and no rows.
 */
import { DurablePromise, settle, subscribe } from "../async/durable-promise.ts";
import type { Waiter } from "../async/ready-jobs.ts";
import { MaceKenError } from "../base/error.ts";
import { describeAs } from "../codec/value-path.ts";
import { touch } from "../heap/changes/barrier.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import type { Group, ListPage, Pageable } from "../service/list.ts";
import { type ActiveTurn, activeTurn } from "../turn/running/active-turn.ts";
import { mustWait } from "../turn/running/needs.ts";
import { startSleep } from "../turn/running/turn-facade.ts";
import { listsOf, type RowSource } from "../turn/current/turn-keys.ts";
import {
  currentGeneration,
  generationOf,
  generationOfPosition,
  isPositionOutdated,
  type PositionAge,
  provisionalAge,
} from "./rows/generations.ts";
import {
  countRows,
  cursorOf,
  invalidCursor,
  type PageBounds,
  type PageOfRows,
  positionsOfPage,
  type Range,
  rangeAfter,
  rangeOfLoop,
  type LoopBounds,
  rangeOfPage,
  rangeToLastRow,
  readPage,
  withinGroup,
} from "./list-pages.ts";
import { requireTypes, typesOfBound } from "./bound-types.ts";
import { encodeSortable } from "./rows/sortable.ts";
import { noteRowsRead } from "./rows/live-rows.ts";

type Page = ListPage<unknown>;

export class ListGroup implements Group<unknown, unknown> {
  readonly list: string;
  /** The first parameter of the keys; null for a global list. */
  readonly owner: string | null;
  /** The encoded group, which is the prefix of all its rows (row-format.ts). */
  readonly group: string;

  constructor(list: string, owner: string | undefined, group: string) {
    this.list = list;
    this.owner = owner ?? null;
    this.group = group;
  }

  count(): number {
    const turn = activeTurn("a list");
    const count = listsOf(turn).count(turn, this.list, this.owner ?? undefined, this.group);
    noteRowsRead(turn, this.list, this.group);
    return count;
  }

  page(bounds?: PageBounds): Page {
    const range = rangeOfPage(this.list, bounds);
    const page = readSinglePage(this, [this.group], range);
    noteRowsRead(activeTurn("a list"), this.list, this.group, page.read);
    return withCursor(page);
  }

  pages(bounds?: LoopBounds): AsyncIterable<unknown[]> {
    const range = rangeOfLoop(this.list, bounds);
    return new ListPages(
      this,
      bounds?.fixedEnd === false ? range : { ...range, fixedEnd: true },
    ) as unknown as AsyncIterable<unknown[]>;
  }
}

/** What `anyOf` returns. */
export class ListUnion implements Pageable<unknown, unknown> {
  /** Its group is "", which stands for all of `groups` (`withinGroup`). */
  readonly merged: ListGroup;
  readonly groups: readonly string[];

  constructor(list: string, owner: string | undefined, groups: readonly string[]) {
    this.merged = new ListGroup(list, owner, "");
    this.groups = groups;
  }

  page(bounds?: PageBounds): Page {
    const { merged, groups } = this;
    const range = rangeOfPage(merged.list, bounds);
    const page = readSinglePage(merged, groups, range);
    const { first, last } = page.read;
    for (const group of groups)
      noteRowsRead(activeTurn("a list"), merged.list, group, { first: group + first, last: group + last });
    return withCursor(page);
  }
}

interface ReadPage extends PageOfRows {
  readonly sources: readonly RowSource[];
  /** That of the position `last`. */
  readonly age: PositionAge;
  readonly isStale: boolean;
}

function readSinglePage(group: ListGroup, groups: readonly string[], range: Range): ReadPage {
  const page = readUnlessOutdated(group, groups, range);
  if (page === undefined) throw outdatedCursor(group);
  return page;
}

function withCursor({ rows, last, age, isStale }: ReadPage): Page {
  const page = last === undefined ? { rows } : { rows, next: cursorOf(last, age) };
  return isStale ? { ...page, isStale } : page;
}

/** Undefined if a rebuild has moved rows since the range got its position, or is about to. `groups`: those for which `group` stands. */
function readUnlessOutdated(
  { list, owner, group }: ListGroup,
  groups: readonly string[],
  range: Range,
): ReadPage | undefined {
  const turn = activeTurn("a list");
  const merge = (all: readonly RowSource[]): readonly RowSource[] =>
    group === "" ? all.flatMap((source) => groups.map((each) => withinGroup(source, each))) : all;
  const positionsIn = (all: readonly RowSource[]): string[] => positionsOfPage(merge(all), group, range);
  const stored = turn.state.lists?.get(list);
  const hasMoved = stored !== undefined && isPositionOutdated(stored, owner, groups, range);
  // No row is computed for a position that is known to be outdated.
  if (hasMoved && stored.rebuild?.outdated !== undefined) return undefined;
  const query = { owner: owner ?? undefined, groups, positionsIn };
  const { sources, computedIn, isStale = false } = listsOf(turn).sources(turn, list, query);
  if (hasMoved || (computedIn !== undefined && mayBeInOldOrder(turn, list, range))) return undefined;
  const { rows, last, read } = readPage(merge(sources), group, range);
  // Later pages may find that their reader has removed all rows of the bound's type.
  if (range.generation === undefined) requireTypes(list, sources, groups, range.boundTypes, rows.length > 0);
  const age = computedIn === undefined ? { generation: currentGeneration(turn.state) } : provisionalAge(computedIn);
  return { rows, last, read, sources, age, isStale };
}

/** During a rebuild for a new order: whether the range has a position from before it, or from a stale page. */
function mayBeInOldOrder({ state, keys }: ActiveTurn, list: string, range: Range): boolean {
  const stored = state.lists!.get(list)!;
  if (generationOfPosition(stored, range) < generationOf(stored.rebuild)!) return true;
  const hasStoredPosition = range.generation !== undefined && range.computedIn === undefined;
  return hasStoredPosition && keys!.kinds.lists.get(list)!.definition.allowsStaleReads;
}

export function outdatedCursor({ list }: Pick<ListGroup, "list">): Error {
  return invalidCursor(`is a cursor from before a rebuild moved the rows of the list ${list}; begin at the first page`);
}

function outdatedLoop({ list }: ListGroup): Error {
  const message = `a loop over the list ${list} cannot go on, because a rebuild has moved the rows since its last page`;
  return new MaceKenError("MK_LIST_REFUSED", message, {
    remedy: "Run the loop again, and let it skip the keys that it has already handled.",
  });
}

/** The group that a value of the program is, or whose pages it reads. */
export function groupIn(value: unknown): ListGroup | undefined {
  if (value instanceof ListPages) return value.group;
  if (value instanceof ListUnion) return value.merged;
  return value instanceof ListGroup ? value : undefined;
}

/** The rows that a loop has left. It is a plain object. */
interface LoopRange extends Range {
  /** The loop has read a page. */
  readonly hasBegun?: true;
  /** The first page moves the end of the range to the row that is last then. */
  readonly fixedEnd?: true;
  /** Null once the loop has been reported as endless. */
  readonly progress?: Progress | null;
  /** What releases up to 0.9.0 have stored in place of `boundTypes`. */
  readonly types?: { readonly from?: string; readonly below?: string };
}

function withBoundTypes(range: LoopRange): LoopRange {
  const example = { "a boolean": true, "a number": 0, "a string": "" }[range.types?.below ?? range.types?.from ?? ""];
  return example === undefined ? range : { ...range, boundTypes: typesOfBound(encodeSortable(example)!) };
}

interface Progress {
  readonly seenRows: number;
  /** The most rows that the group is known to have had during the loop. */
  readonly maxGroupRows: number;
}

/** A loop is reported when it has seen this many times the rows of its group. */
const endlessFactor = 3;

/** Counts a page that is not the last one, and warns if the loop seems to follow rows that it moves ahead of itself. */
function progressAfter(
  group: ListGroup,
  sources: readonly RowSource[],
  { progress, limit }: LoopRange,
): Progress | null {
  if (progress === null) return null;
  const seenRows = (progress?.seenRows ?? 0) + limit;
  let maxGroupRows = progress?.maxGroupRows ?? 0;
  // Counting may read the disk, so the group is only counted again before a warning.
  if (seenRows > endlessFactor * maxGroupRows) maxGroupRows = Math.max(maxGroupRows, countRows(sources, group.group));
  if (seenRows <= endlessFactor * maxGroupRows) return { seenRows, maxGroupRows };
  const message = `a loop over the list ${group.list} has seen ${seenRows} rows in a group of ${maxGroupRows}, and may never end. With pages({ fixedEnd: true }) it ends at the row that was last when it began`;
  const remedy = "If the loop changes the order of its rows, use that option, or a list whose rows never move.";
  activeTurn("a list").outputs.note("warn", message, { remedy });
  return null;
}

/** The range for the next page; null if there is none. */
function restOfLoop(group: ListGroup, range: LoopRange, { sources, last, age }: ReadPage): LoopRange | null {
  if (last === undefined) return null;
  const { computedIn: _, ...bounds } = rangeAfter(range, last);
  const rest = { ...bounds, ...age, hasBegun: true } as const;
  if (range.fixedEnd !== true) return { ...rest, progress: progressAfter(group, sources, range) };
  return range.hasBegun === true ? rest : rangeToLastRow(sources, group.group, rest);
}

class ListPages {
  readonly group: ListGroup;
  /** The rows that are left; null after the last page. */
  range: LoopRange | null;

  constructor(group: ListGroup, range: LoopRange) {
    this.group = group;
    this.range = range;
  }

  [Symbol.asyncIterator](): ListPages {
    return new ListPages(this.group, this.range!);
  }

  next(): DurablePromise {
    const result = new DurablePromise(null);
    if (this.range === null) {
      settle(result, true, { done: true, value: undefined });
      return result;
    }
    const nextTurn = startSleep(0);
    result.source = nextTurn;
    subscribe(nextTurn, new PageRead(this, result));
    return result;
  }
}

/** Reads the next page in the turn that it has waited for. */
class PageRead implements Waiter {
  readonly pages: ListPages;
  readonly result: DurablePromise;

  constructor(pages: ListPages, result: DurablePromise) {
    this.pages = pages;
    this.result = result;
  }

  get passesTo(): DurablePromise {
    return this.result;
  }

  settled(ok: boolean, error: unknown): void {
    if (!ok) return settle(this.result, false, error);
    const { group } = this.pages;
    if (this.pages.range === null) return settle(this.result, true, { done: true, value: undefined });
    const range = withBoundTypes(this.pages.range);
    let page: ReadPage | undefined;
    try {
      page = readUnlessOutdated(group, [group.group], range);
    } catch (thrown) {
      if (!(thrown instanceof MaceKenError) || mustWait(activeTurn("a list"), thrown)) throw thrown;
      return settle(this.result, false, thrown);
    }
    if (page === undefined)
      return settle(this.result, false, range.hasBegun === true ? outdatedLoop(group) : outdatedCursor(group));
    const { rows } = page;
    touch(this.pages).range = restOfLoop(group, range, page);
    settle(this.result, true, rows.length === 0 ? { done: true, value: undefined } : { done: false, value: rows });
  }
}

for (const [name, type] of Object.entries({ ListGroup, ListUnion, ListPages, PageRead }))
  registerClass(type, `maceken#${name}`);
describeAs(ListGroup, "a group of a list; return its page() or count()");
describeAs(ListUnion, "groups of a list; return their page()");
describeAs(ListPages, "the pages of a list, which are read with `for await`");
