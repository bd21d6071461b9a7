/**
 * What a program holds when it reads a list: a group, and the iterator of `pages()`. Both can be kept over an `await`, so they are
 * objects of the heap. They contain only the list's name and a position, and no rows.
 */
import { DurablePromise, settle, subscribe } from "../../async/durable-promise.ts";
import type { Waiter } from "../../async/ready-jobs.ts";
import { describeAs } from "../../codec/value-path.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import type { Bounds, Group } from "../../service/list.ts";
import { activeTurn } from "../running/active-turn.ts";
import { startSleep } from "../running/turn-facade.ts";
import { listsOf, type RowSource } from "../running/turn-keys.ts";
import { countRows, cursorOf, type Range, rangeAfter, rangeOf, readPage } from "./list-pages.ts";
import { noteRowsRead } from "./live-rows.ts";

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
    const { rows, last, read } = readPage(sourcesOf(this), this.group, range);
    noteRowsRead(activeTurn("a list"), this.list, this.group, read);
    return last === undefined ? { rows } : { rows, next: cursorOf(last) };
  }

  pages(bounds?: Bounds<unknown>): AsyncIterable<unknown[]> {
    return new ListPages(this, rangeOf(this.list, bounds)) as unknown as AsyncIterable<unknown[]>;
  }
}

function sourcesOf({ list, owner }: ListGroup): readonly RowSource[] {
  const turn = activeTurn("a list");
  return listsOf(turn).sources(turn, list, owner ?? undefined);
}

class ListPages {
  readonly group: ListGroup;
  /** The rows that are left; null after the last page. */
  range: Range | null;

  constructor(group: ListGroup, range: Range) {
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
    const page = range === null ? undefined : readPage(sourcesOf(group), group.group, range);
    touch(this.pages).range = page?.last === undefined ? null : rangeAfter(range!, page.last);
    const isDone = page === undefined || page.rows.length === 0;
    settle(this.result, true, isDone ? { done: true, value: undefined } : { done: false, value: page.rows });
  }
}

for (const [name, type] of Object.entries({ ListGroup, ListPages, PageRead })) registerClass(type, `maceken#${name}`);
describeAs(ListGroup, "a group of a list; return its page() or count()");
describeAs(ListPages, "the pages of a list, which are read with `for await`");
