/**
 * What a program holds when it reads a list: a group, and the iterator of `pages()`. Both can be kept over an `await`, so they are
 * objects of the heap. They contain only the list's name and a position, and no rows.
 */
import { DurablePromise, settle, subscribe } from "../../async/durable-promise.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { MaceKenError } from "../../base/error.ts";
import { describeAs } from "../../codec/value-path.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import type { Bounds, Group } from "../../service/list.ts";
import { activeTurn } from "../running/active-turn.ts";
import { startSleep } from "../running/turn-facade.ts";
import { listsOf, type RowSource } from "../running/turn-keys.ts";
import type { NodeState } from "../state/node-state.ts";
import { currentGeneration, hasMovedSince } from "./generations.ts";
import { countRows, cursorOf, invalidCursor, type Page, type Range, rangeAfter, rangeOf, readPage } from "./list-pages.ts";
import { noteRowsRead } from "./live-rows.ts";
import { storedList } from "./stored-lists.ts";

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
    const count = countRows(sourcesOf(this), this.group);
    noteRowsRead(activeTurn("a list"), this.list, this.group);
    return count;
  }

  page(bounds?: Bounds<unknown>): { rows: unknown[]; next?: string } {
    const range = rangeOf(this.list, bounds);
    const turn = activeTurn("a list");
    const sources = sourcesOf(this);
    if (isOutdated(turn.state, this, range)) throw outdatedCursor(this);
    const { rows, last, read } = readAndWarn(this, sources, range);
    noteRowsRead(turn, this.list, this.group, read);
    return last === undefined ? { rows } : { rows, next: cursorOf(last, currentGeneration(turn.state)) };
  }

  pages(bounds?: Bounds<unknown>): AsyncIterable<unknown[]> {
    return new ListPages(this, rangeOf(this.list, bounds)) as unknown as AsyncIterable<unknown[]>;
  }
}

function sourcesOf({ list, owner }: ListGroup): readonly RowSource[] {
  const turn = activeTurn("a list");
  return listsOf(turn).sources(turn, list, owner ?? undefined);
}

function readAndWarn({ list, group }: ListGroup, sources: readonly RowSource[], range: Range): Page {
  const turn = activeTurn("a list");
  const page = readPage(sources, group, range);
  if (page.mismatch !== undefined) listsOf(turn).rangeWarnings.warn(turn, list, page.mismatch);
  return page;
}

/** Call it after `sourcesOf`, which waits for the rebuild that may move the rows. */
function isOutdated(state: NodeState, { list, owner }: ListGroup, { generation }: Range): boolean {
  return generation !== undefined && hasMovedSince(storedList(state, list), owner, generation);
}

function outdatedCursor({ list }: ListGroup): Error {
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
  return value instanceof ListGroup ? value : undefined;
}

/** The rows that a loop has left. It is a plain object, so that older releases keep the fields that they do not know. */
interface LoopRange extends Range {
  /** The loop has read a page. */
  readonly hasBegun?: true;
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
    const { group, range } = this.pages;
    if (range === null) return settle(this.result, true, { done: true, value: undefined });
    const { state } = activeTurn("a list");
    const sources = sourcesOf(group);
    if (isOutdated(state, group, range))
      return settle(this.result, false, range.hasBegun === true ? outdatedLoop(group) : outdatedCursor(group));
    const { rows, last } = readAndWarn(group, sources, range);
    const generation = currentGeneration(state);
    touch(this.pages).range = last === undefined ? null : { ...rangeAfter(range, last), generation, hasBegun: true };
    settle(this.result, true, rows.length === 0 ? { done: true, value: undefined } : { done: false, value: rows });
  }
}

for (const [name, type] of Object.entries({ ListGroup, ListPages, PageRead })) registerClass(type, `maceken#${name}`);
describeAs(ListGroup, "a group of a list; return its page() or count()");
describeAs(ListPages, "the pages of a list, which are read with `for await`");
