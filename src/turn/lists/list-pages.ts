/**
 * Reads a page of a group from ordered rows, with keyset pagination. A cursor is a generation (generations.ts) in digits, followed by the
 * escaped position of the last row that was read.
 */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { escapeText, unescapeText } from "../../base/service-key.ts";
import type { Bounds } from "../../service/list.ts";
import type { RowSource } from "../running/turn-keys.ts";
import type { RowRange } from "../state/live-reads.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { encodeOrder, positionOfRow, valueOfRow } from "./row-format.ts";
import { endOfSequence, terminator, typeOfSortable } from "./sortable.ts";

const defaultLimit = 100;
const maxLimit = 1_000;

/** Checked bounds. The texts are relative to the group, so no value of them reaches another group. */
export interface Range {
  readonly from: string;
  readonly below: string;
  readonly reverse: boolean;
  readonly limit: number;
  /** The generation of the position from which the range goes on. Absent without such a position, and if 0.4.0 has made it. */
  readonly generation?: number;
  /** The types of the program's bounds, which positions may have replaced. Absent if 0.4.0 has made the range. */
  readonly types?: BoundTypes;
}

interface BoundTypes {
  readonly from: string | undefined;
  readonly below: string | undefined;
}

export interface PageOfRows {
  readonly rows: unknown[];
  /** The position of the last row, if more rows follow. */
  readonly last: string | undefined;
  /** Only changes of rows in this range can change the page. */
  readonly read: RowRange;
  /** For people: the page has a row whose order is of another type than a bound. */
  readonly mismatch: string | undefined;
}

/** `id`: of the list. Errors: MK_USAGE, and a Rejection for a cursor that no page has returned. */
export function rangeOf(id: string, bounds: Bounds<unknown> | undefined): Range {
  const refuse = (what: string): Error =>
    new MaceKenError("MK_USAGE", `a page of the list ${id} was asked for with ${what}`, {
      remedy: `Pass { from, below, reverse, after, limit }, with a limit from 1 to ${maxLimit}.`,
    });
  const { from, below, reverse, after, limit, ...others } = bounds ?? {};
  for (const name in others) throw refuse(`the unknown option ${JSON.stringify(name)}`);
  const size = limit ?? defaultLimit;
  if (!Number.isInteger(size) || size < 1 || size > maxLimit)
    throw refuse(typeof size === "number" ? `the limit ${size}` : "a limit that is not a number");
  // JSON turns an argument that was left out into null, so null means no bound.
  const start = from === undefined || from === null ? "" : encodeOrder(from, refuse);
  const end = below === undefined || below === null ? afterAll : encodeOrder(below, refuse);
  const types = { from: typeOfSortable(start), below: typeOfSortable(end) };
  const range: Range = { from: start, below: end, reverse: Boolean(reverse), limit: size, types };
  return after === undefined || after === null || after === "" ? range : rangeAfterCursor(id, range, after);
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
  return range.reverse ? { ...range, from: position } : { ...range, below: `${position}\x01` };
}

export function cursorOf(position: string, generation: number): string {
  return `${generation}${escapeText(position)}`;
}

function rangeAfterCursor(id: string, range: Range, cursor: unknown): Range {
  const text = typeof cursor === "string" ? cursor : "";
  // An escaped position never begins with a digit.
  const [digits] = /^\d{0,15}/.exec(text)!;
  const position = unescapeText(text.slice(digits.length));
  if (position === "" || endOfSequence(position + terminator, 0) !== position.length + 1)
    throw invalidCursor(`is not a cursor of the list ${id}`);
  const rest = rangeAfter(range, position);
  return digits === "" ? rest : { ...rest, generation: Number(digits) };
}

/** A cursor comes from callers, so a wrong one is no fault of the handler. `why` continues the sentence "`after` …". */
export function invalidCursor(why: string): Rejection {
  return new Rejection(`\`after\` ${why}`, { code: "MK_CURSOR_INVALID" });
}

export function readPage(sources: readonly RowSource[], group: string, range: Range): PageOfRows {
  const { from, below, reverse, limit } = range;
  let start = group + from;
  let end = group + below;
  let found: string[] = [];
  for (const source of sources) {
    // One more row shows whether there is a next page.
    const read = reverse ? source.last(limit + 1, start, end) : source.first(limit + 1, start, end);
    found = found.length === 0 ? read : merged([...found, ...read], reverse);
    // Later sources need not search beyond a full page.
    if (found.length > limit && reverse) start = found[limit]!;
    else if (found.length > limit) end = found[limit]!;
  }
  const inPage = found.slice(0, limit);
  const rows = inPage.map((row) => valueOfRow(row, group));
  const last = found.length > limit ? positionOfRow(found[limit - 1]!, group) : undefined;
  return { rows, last, read: { first: start, last: end }, mismatch: findMismatch(inPage, group, range) };
}

function findMismatch(rows: readonly string[], group: string, range: Range): string | undefined {
  if (rows.length === 0) return undefined;
  const types = range.types ?? typesOfOldLoop(range);
  // Rows are sorted by type, so the first and the last one are enough.
  for (const row of [rows[0]!, rows.at(-1)!]) {
    const type = typeOfSortable(row.charAt(group.length));
    const bound = (["below", "from"] as const).find((name) => types[name] !== undefined && types[name] !== type);
    if (bound !== undefined)
      return `has a row whose order is ${type}, although its bound \`${bound}\` is ${types[bound]}`;
  }
  return undefined;
}

/** Only the end towards which a loop reads is still the program's bound. */
function typesOfOldLoop({ from, below, reverse }: Range): BoundTypes {
  return reverse ? { from: typeOfSortable(from), below: undefined } : { from: undefined, below: typeOfSortable(below) };
}

function merged(rows: string[], reverse: boolean): string[] {
  rows.sort();
  return reverse ? rows.reverse() : rows;
}

export function countRows(sources: readonly RowSource[], group: string): number {
  return sources.reduce((sum, source) => sum + source.count(group), 0);
}
