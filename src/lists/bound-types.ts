/**
 * Keeps a range to the orders that have the type of its bound. The types sort in one sequence, so `below: 500` would otherwise take all rows
 * whose order is undefined. In an array, this holds for each value among the rows that agree with the bound up to that value.
 */
import { MaceKenError } from "../base/error.ts";
import type { RowSource } from "../turn/current/turn-keys.ts";
import { afterAll } from "../turn/state/sorted-texts.ts";
import { decodeSequence, encodeSortable, firstNonNull, rangeOfType } from "./rows/sortable.ts";
import type { SpanBounds } from "./scan/row-spans.ts";

/** The positions that begin with `prefix` must go on with a value of this type, whose encodings lie between the bounds. */
export interface BoundType extends SpanBounds {
  readonly prefix: string;
  readonly type: string;
}

/** `bound` is encoded. A null in it demands nothing, as a bound that is null does. */
export function typesOfBound(bound: string): BoundType[] {
  let prefix = "";
  return decodeSequence(bound).flatMap((value) => {
    const types = value === null ? [] : [{ prefix, type: typeof value, ...rangeOfType(typeof value) }];
    prefix += encodeSortable(value);
    return types;
  });
}

/** What is left of the range, in ascending order. */
export function typedSpans(range: SpanBounds, types: readonly BoundType[] = []): SpanBounds[] {
  let spans = [{ from: range.from, below: range.below }];
  const remove = (start: string, end: string): void => {
    spans = spans
      .flatMap(({ from, below }) => [
        { from, below: below < start ? below : start },
        { from: from > end ? from : end, below },
      ])
      .filter(({ from, below }) => from < below);
  };
  for (const { prefix, from, below } of types) {
    remove(prefix, prefix + from);
    remove(prefix + below, prefix + afterAll);
  }
  return spans;
}

/**
 * Errors: MK_USAGE if the rows have orders, but none of the bound's type, as with "500" from a query string. `hasRows`: the range has
 * some, which proves the type of the first value.
 */
export function requireTypes(
  list: string,
  sources: readonly RowSource[],
  groups: readonly string[],
  types: readonly BoundType[] = [],
  hasRows: boolean,
): void {
  const has = (from: string, below: string): boolean =>
    groups.some((group) => sources.some((source) => source.first(1, group + from, group + below).length > 0));
  for (const { prefix, type, from, below } of types) {
    if ((hasRows && prefix === "") || has(prefix + from, prefix + below)) continue;
    if (has(prefix + firstNonNull, prefix + afterAll))
      throw new MaceKenError("MK_USAGE", `a bound is a ${type}, but no order of its rows in the list ${list} is one`, {
        remedy: "Convert the bound to the type of the list's `order`, as with Number(text).",
      });
  }
}
