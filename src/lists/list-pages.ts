/**
 * Reads a page of a group from ordered rows, with keyset pagination. A cursor is a generation (rows/generations.ts) in digits, followed by the
 * escaped position of the last row that was read. A provisional position ends with a terminator.
 */
import { MaceKenError } from "../base/error.ts";
import { Rejection } from "../base/rejection.ts";
import { escapeText, unescapeText } from "../base/service-key.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { Bounds } from "../service/list.ts";
import type { RowSource } from "../turn/current/turn-keys.ts";
import type { RowRange } from "../turn/state/live-reads.ts";
import { afterAll } from "../turn/state/sorted-texts.ts";
import { olderAge, type PositionAge, provisionalAge } from "./rows/generations.ts";
import { encodeOrder, positionOfRow, valueOfRow } from "./rows/row-format.ts";
import { endOfSequence, terminator } from "./rows/sortable.ts";
import { type BoundType, typedSpans, typesOfBound } from "./bound-types.ts";

const defaultLimit = 100;
const maxLimit = 1_000;
const maxOffset = 10_000;

/** Checked bounds. The texts are relative to the group, so no value of them reaches another group. */
export interface Range extends PositionAge {
  readonly from: string;
  readonly below: string;
  readonly reverse: boolean;
  readonly limit: number;
  /** How many rows are skipped. Only a single page has it. */
  readonly offset?: number;
  /** What the program's bounds demand, also after positions have replaced them. Absent without bounds. */
  readonly boundTypes?: readonly BoundType[];
}

export type LoopBounds = Bounds<unknown> & { readonly fixedEnd?: boolean | undefined };
export type PageBounds = Bounds<unknown> & { readonly offset?: number | undefined };

/** JSON turns an argument that was left out into null. A cursor comes from outside, so a wrong one is a Rejection. */
const commonTypes: OptionTypes<Bounds<unknown>> = {
  from: "anything",
  below: "anything",
  reverse: ["a boolean", null],
  after: "anything",
  until: "anything",
  limit: ["a number", null],
};
const pageTypes: OptionTypes<PageBounds> = { ...commonTypes, offset: ["a number", null] };
const loopTypes: OptionTypes<LoopBounds> = { ...commonTypes, fixedEnd: ["a boolean", null] };

export interface PageOfRows {
  readonly rows: unknown[];
  /** The position of the last row, if more rows follow. */
  readonly last: string | undefined;
  /** Only changes of rows in this range can change the page. */
  readonly read: RowRange;
}

interface EncodedPage extends Pick<PageOfRows, "last" | "read"> {
  readonly rows: readonly string[];
}

/**
 * `id`: of the list. With `takesPlaces`, a cursor may have a place (scan/row-sinks.ts) as its position. Errors:
 * MK_USAGE, and a Rejection for a cursor that no page has returned.
 */
function rangeOf(id: string, bounds: Bounds<unknown> | undefined, takesPlaces = false): Range {
  const refuse = (what: string): Error =>
    invalidBounds(id, what, `Pass { from, below, reverse, after, limit }, with a limit from 1 to ${maxLimit}.`);
  const { from, below, reverse, after, until, limit } = bounds ?? {};
  const size = limit ?? (isCursorGiven(until) ? maxLimit : defaultLimit);
  if (!Number.isInteger(size) || size < 1 || size > maxLimit) throw refuse(`the limit ${size}`);
  // JSON turns an argument that was left out into null, so null means no bound.
  const [start, end] = [from, below].map((bound) =>
    bound === undefined || bound === null ? undefined : encodeOrder(bound, refuse),
  );
  const boundTypes = [...typesOfBound(start ?? ""), ...typesOfBound(end ?? "")];
  if (boundTypes.some((a) => boundTypes.some((b) => a.prefix === b.prefix && a.type !== b.type)))
    throw invalidBounds(id, "bounds of different types", "Give `from` and `below` the type of the list's `order`.");
  const spans = typedSpans({ from: start ?? "", below: end ?? afterAll }, boundTypes);
  const range: Range = {
    from: spans[0]?.from ?? "",
    below: spans.at(-1)?.below ?? "",
    reverse: Boolean(reverse),
    limit: size,
    ...(boundTypes.length > 0 && { boundTypes }),
  };
  const rest = isCursorGiven(after) ? rangeAtCursor(id, range, "after", after, takesPlaces) : range;
  return isCursorGiven(until) ? rangeAtCursor(id, rest, "until", until, takesPlaces) : rest;
}

/** Like `rangeOf`, for a single page, which may have an offset. */
export function rangeOfPage(id: string, bounds: PageBounds | undefined, takesPlaces = false): Range {
  validateOptions(`a page of the list ${id}`, bounds, pageTypes);
  const offset = bounds?.offset ?? 0;
  if (!Number.isInteger(offset) || offset < 0 || offset > maxOffset) {
    const remedy = `Pass an offset from 0 to ${maxOffset}. To go further, pass the cursor \`next\` as \`after\`.`;
    throw invalidBounds(id, `the offset ${offset}`, remedy);
  }
  const range = rangeOf(id, bounds, takesPlaces);
  return offset === 0 ? range : { ...range, offset };
}

/** Like `rangeOf`, for a loop over all pages. */
export function rangeOfLoop(id: string, bounds: LoopBounds | undefined): Range {
  validateOptions(`a loop over the list ${id}`, bounds, loopTypes);
  return rangeOf(id, bounds);
}

function invalidBounds(id: string, what: string, remedy: string): MaceKenError {
  return new MaceKenError("MK_USAGE", `a page of the list ${id} was asked for with ${what}`, { remedy });
}

function isCursorGiven(cursor: unknown): boolean {
  return cursor !== undefined && cursor !== null && cursor !== "";
}

/** The range up to and including a position, in the direction of reading. */
export function rangeUntil(range: Range, position: string): Range {
  if (range.reverse) return position > range.from ? { ...range, from: position } : range;
  const below = `${position}\x01`;
  return below < range.below ? { ...range, below } : range;
}

/** The rest of the range behind a position, in the direction of reading. */
export function rangeAfter(range: Range, position: string): Range {
  if (range.reverse) return position < range.below ? { ...range, below: position } : range;
  // The row at this position goes on with the terminator, and every later row with a greater character.
  const from = `${position}\x01`;
  return from > range.from ? { ...range, from } : range;
}

/** Ends a range, which must have a row, at the row that is now its last one in the direction of reading. */
export function rangeToLastRow(sources: readonly RowSource[], group: string, range: Range): Range {
  const [from, below] = [group + range.from, group + range.below];
  const ends = sources.flatMap((source) =>
    range.reverse ? source.first(1, from, below) : source.last(1, from, below),
  );
  const position = positionOfRow(merged(ends, !range.reverse)[0]!, group);
  return rangeUntil(range, position);
}

export function cursorOf(position: string, { generation, computedIn }: PositionAge): string {
  if (computedIn === undefined) return `${generation}${escapeText(position)}`;
  return `${computedIn}${escapeText(position + terminator)}`;
}

function rangeAtCursor(
  id: string,
  range: Range,
  bound: "after" | "until",
  cursor: unknown,
  takesPlaces: boolean,
): Range {
  const text = typeof cursor === "string" ? cursor : "";
  // An escaped position never begins with a digit.
  const [digits] = /^\d{0,15}/.exec(text)!;
  const unescaped = unescapeText(text.slice(digits.length));
  const isProvisional = digits !== "" && endOfSequence(unescaped, 0) === unescaped.length;
  const position = isProvisional ? unescaped.slice(0, -1) : unescaped;
  const end = endOfSequence(position + terminator, 0);
  const isPlace = takesPlaces && end === position.length - 1;
  if (position === "" || (end !== position.length + 1 && !isPlace))
    throw invalidCursor(`is not a cursor of the list ${id}`, bound);
  const rest = bound === "after" ? rangeAfter(range, position) : rangeUntil(range, position);
  if (digits === "") return rest;
  const generation = Number(digits);
  return { ...rest, ...olderAge(range, isProvisional ? provisionalAge(generation) : { generation }) };
}

/** A cursor comes from callers, so a wrong one is no fault of the handler. `why` continues the sentence "`after` …". */
export function invalidCursor(why: string, bound = "after"): Rejection {
  return new Rejection(`\`${bound}\` ${why}`, { code: "MK_CURSOR_INVALID" });
}

export function readPage(sources: readonly RowSource[], group: string, range: Range): PageOfRows {
  const { rows, last, read } = findPage(sources, group, range);
  return { rows: rows.map((row) => valueOfRow(row, group)), last, read };
}

export function positionsOfPage(sources: readonly RowSource[], group: string, range: Range): string[] {
  return findPage(sources, group, range).rows.map((row) => positionOfRow(row, group));
}

function findPage(sources: readonly RowSource[], group: string, range: Range): EncodedPage {
  const { from, below, reverse, offset = 0 } = range;
  const limit = offset + range.limit;
  let start = group + from;
  let end = group + below;
  let found: string[] = [];
  const spans = typedSpans(range, range.boundTypes);
  for (const source of sources)
    for (const span of spans) {
      const low = group + span.from > start ? group + span.from : start;
      const high = group + span.below < end ? group + span.below : end;
      if (low >= high) continue;
      // One more row shows whether there is a next page.
      const read = reverse ? source.last(limit + 1, low, high) : source.first(limit + 1, low, high);
      if (read.length === 0) continue;
      found = found.length === 0 ? read : withoutRepeats(merged([...found, ...read], reverse), group, limit + 1);
      // Later sources need not search beyond a full page.
      if (found.length > limit && reverse) start = found[limit]!;
      else if (found.length > limit) end = found[limit]!;
    }
  const last = found.length > limit ? positionOfRow(found[limit - 1]!, group) : undefined;
  return { rows: found.slice(offset, limit), last, read: { first: start, last: end } };
}

function merged(rows: string[], reverse: boolean): string[] {
  rows.sort();
  return reverse ? rows.reverse() : rows;
}

/** The first rows with different positions. Only the groups of `anyOf` can have the same one. */
function withoutRepeats(rows: readonly string[], group: string, max: number): string[] {
  if (group !== "") return rows.slice(0, max);
  const kept: string[] = [];
  let last: string | undefined;
  for (const row of rows) {
    if (last !== undefined && row.startsWith(last)) continue;
    last = row.slice(0, endOfSequence(row, 0));
    if (kept.push(row) === max) break;
  }
  return kept;
}

/** The rows of one group without that group. Positions mean the same in all groups, so such sources can be read together, as the group "". */
export function withinGroup(source: RowSource, group: string): RowSource {
  const read = (end: "first" | "last", limit: number, from: string, below: string): string[] =>
    source[end](limit, group + from, group + below).map((row) => row.slice(group.length));
  return {
    count: () => source.count(group),
    first: (limit, from, below) => read("first", limit, from, below),
    last: (limit, from, below) => read("last", limit, from, below),
  };
}

export function countRows(sources: readonly RowSource[], group: string): number {
  return sources.reduce((sum, source) => sum + source.count(group), 0);
}
