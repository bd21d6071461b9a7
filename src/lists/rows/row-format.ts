/**
 * Runs the function of a list for one key, and writes each row as one text that sorts into its place:
 *
 *   [owner] group… END   order… parameter… [duplicate] END   the row as a message value, a character for each byte
 *
 * The first sequence is the *group*, and the second the *position* (sortable.ts). The state and the index in memory share these texts,
 * so a row costs no objects, and a changed row is found by comparing texts.
 *
 * A row with the field `text` has this in place of the value. Each of its words (service/words.ts) has a space or a
 * joint on both sides.
 *
 *   0x7F   the length of the value, in two bytes   the value   the words
 *
 * The words end with as many spaces as the version of their rules. So all such rows differ between two versions, and
 * the sample of a start finds that the list needs a rebuild, even in a release that knows only version 1.
 */
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { formatName } from "../../base/service-key.ts";
import { readMessageValue } from "../../codec/message-reader.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { Reader } from "../../codec/reader.ts";
import { tag } from "../../codec/tags.ts";
import { temporalNameOf } from "../../codec/temporal.ts";
import { Writer } from "../../codec/writer.ts";
import { whileReading } from "../../heap/changes/barrier.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { Sortable } from "../../service/list.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { refuseThenable } from "../../turn/running/call-handler.ts";
import type { StoredRows } from "../../turn/state/key-tables.ts";
import { decodeSequence, encodeSortable, endOfSequence, terminator } from "./sortable.ts";
import { listFunction } from "../../turn/current/turn-keys.ts";
import { foldedWords, searchVersion } from "../../service/words.ts";
import { requireVolatiles } from "../../turn/state/postponed-volatiles.ts";
import { readNarrow } from "../../codec/narrow-text.ts";

const maxRowBytes = 4096;
export const maxRowsPerKey = 1_000;
/** The limit for the group and the order of a row together, in UTF-16 code units. */
const maxSortLength = 4096;
/** The limit for the `text` of all rows that one key has in a list, in UTF-16 code units. */
const maxTextLength = 65_536;
/** In a row with words, the tag and the length come before the value. */
const headerLength = 3;

/** A key whose rows are computed. */
export interface ListedKey {
  readonly name: string;
  readonly params: readonly string[];
  readonly service: object;
}

const scratch = new Writer(2 * maxRowBytes);
const rowBytes = new Uint8Array(maxRowBytes);

/** The key's rows in a list; undefined if it has none. Errors: MK_LIST_FAILED. */
export function computeRows(turn: ActiveTurn, list: DeclaredList, key: ListedKey): StoredRows | undefined {
  const compute = (): StoredRows | undefined => encodeRows(list, key.params, list.definition.entry(key.service));
  try {
    requireVolatiles(key.service);
    return turn.code.within("pureCode", listFunction, () => whileReading(list.id, compute));
  } catch (error) {
    throw listFailure(list, key.name, error);
  }
}

/** What is wrong with the value that the function has returned. */
class InvalidRow extends Error {}

function listFailure(list: DeclaredList, name: string, cause: unknown): MaceKenError {
  const hasWritten = cause instanceof MaceKenError && cause.code === "MK_READ_ONLY";
  const why = hasWritten
    ? `may only read, and ${cause.message.slice(cause.message.indexOf(", and ") + 6)}`
    : cause instanceof InvalidRow
      ? cause.message
      : `threw ${nameAndMessageOf(cause)}`;
  const error = listFailed(list, name, why, cause);
  // The stack shows the line of the program's function.
  const calls = cause instanceof InvalidRow ? undefined : /\n {4}at [^]*/.exec(stackOf(cause) ?? "")?.[0];
  if (calls !== undefined) error.stack = nameAndMessageOf(error) + calls;
  return error;
}

/** `why` continues the sentence "the function …". */
export function listFailed(list: DeclaredList, name: string, why: string, cause?: unknown): MaceKenError {
  return new MaceKenError("MK_LIST_FAILED", `for ${formatName(name)}, the function of the list ${list.id} ${why}`, {
    details: { list: list.id },
    ...(cause === undefined ? {} : { cause }),
  });
}

function encodeRows(list: DeclaredList, params: readonly string[], returned: unknown): StoredRows | undefined {
  if (returned === undefined || returned === null) return undefined;
  refuseThenable(returned, list.id);
  const listed: readonly unknown[] = Array.isArray(returned) ? returned : [returned];
  if (listed.length > maxRowsPerKey)
    throw new InvalidRow(`returned ${listed.length} rows; the limit for one key is ${maxRowsPerKey}`);
  const owner = list.isGlobal ? undefined : params[0];
  const keyText = (list.isGlobal ? params : params.slice(1)).map(encodeSortable).join("");
  // Rows of one key with the same group and order are numbered, so that each has a position of its own.
  const duplicates = listed.length > 1 ? new Map<string, number>() : undefined;
  let textLength = 0;
  // Spreading fills the holes of an array, which `map` would skip.
  const rows = [...listed].map((each) => {
    const { group, order, row, texts } = checkedRow(each);
    const sortText = encodeGroup(owner, group, invalidSortable) + encodeOrder(order, invalidSortable);
    if (sortText.length > maxSortLength && writtenLength(group, order) > maxSortLength)
      throw new InvalidRow(
        `returned a group and an order of more than ${maxSortLength} characters (UTF-16 code units)`,
      );
    const duplicate = duplicates?.get(sortText) ?? 0;
    duplicates?.set(sortText, duplicate + 1);
    if (texts !== undefined) textLength += texts.reduce((sum, text) => sum + text.length, 0);
    if (textLength > maxTextLength)
      throw new InvalidRow(`returned more than ${maxTextLength} characters (UTF-16 code units) as \`text\``);
    const value = texts === undefined ? encodeValue(row) : withWords(encodeValue(row), texts);
    // Joining makes one flat string, where `+` would keep all pieces in memory.
    return [sortText, keyText, duplicate === 0 ? "" : encodeSortable(duplicate), terminator, value].join("");
  });
  return storedRowsOf(rows);
}

/** The length of values without their encoding. Each counts at least once, which bounds the encoding too. */
function writtenLength(group: readonly unknown[], order: unknown = []): number {
  const values: unknown[] = [...group, ...(Array.isArray(order) ? order : [order])];
  return values.reduce<number>((sum, value) => sum + (typeof value === "string" ? Math.max(1, value.length) : 1), 0);
}

function checkedRow(listed: unknown): {
  readonly group: readonly unknown[];
  readonly order: unknown;
  readonly row: unknown;
  readonly texts: readonly string[] | undefined;
} {
  if (typeof listed !== "object" || listed === null || !("row" in listed))
    throw new InvalidRow("returned something other than { group, order, row }, an array of these, or undefined");
  const { group = [], order, row } = listed as { group?: unknown; order?: unknown; row: unknown };
  const names = Object.keys(listed);
  const name = names.find((each) => each !== "group" && each !== "order" && each !== "row" && each !== "text");
  if (name !== undefined) throw new InvalidRow(`returned the unknown field ${JSON.stringify(name)} beside \`row\``);
  if (!Array.isArray(group)) throw new InvalidRow("returned a group that is not an array");
  if (Array.isArray(order) && order.length === 0) throw new InvalidRow("returned an empty array as an order");
  const texts = names.includes("text") ? checkedTexts(Reflect.get(listed, "text")) : undefined;
  return { group, order, row, texts };
}

function checkedTexts(text: unknown): string[] {
  const given: readonly unknown[] = Array.isArray(text) ? text : [text];
  const texts = given.filter((each) => each !== undefined && each !== null && each !== "");
  if (texts.every((each) => typeof each === "string")) return texts;
  throw new InvalidRow("returned a `text` that is neither a string nor an array of strings");
}

/** Two spaces separate the texts, so that no phrase reaches from one into the next. */
function withWords(value: string, texts: readonly string[]): string {
  return withFoldedWords(value, ` ${texts.map(foldedWords).join("  ")}${" ".repeat(searchVersion)}`);
}

export function withFoldedWords(value: string, words: string): string {
  return String.fromCharCode(tag.rowWithWords, value.length >> 8, value.length & 0xff) + value + words;
}

function invalidSortable(what: string): Error {
  return new InvalidRow(`returned ${what}`);
}

/** `refuse` makes the error for a value that cannot be sorted, from a description of it. */
export function encodeGroup(
  owner: string | undefined,
  group: readonly unknown[],
  refuse: (what: string) => Error,
): string {
  let text = owner === undefined ? "" : encodeSortable(owner)!;
  for (const value of group) text += encodeOrRefuse(value, "a group with", refuse);
  return text + terminator;
}

export function encodeOrder(order: unknown, refuse: (what: string) => Error): string {
  if (!Array.isArray(order)) return encodeOrRefuse(withoutDate(order, refuse), "an order that is", refuse);
  return [...order].map((value) => encodeOrRefuse(withoutDate(value, refuse), "an order with", refuse)).join("");
}

function withoutDate(value: unknown, refuse: (what: string) => Error): unknown {
  if (!(value instanceof Date)) return value;
  if (Number.isNaN(value.getTime())) throw refuse("an invalid Date as an order");
  return value.getTime();
}

function encodeOrRefuse(value: unknown, where: string, refuse: (what: string) => Error): string {
  const text = encodeSortable(value);
  if (text !== undefined) return text;
  if (value instanceof Date) throw refuse(`${where} a Date; use its getTime()`);
  const temporalName = typeof value === "object" ? temporalNameOf(Object.getPrototypeOf(value)) : undefined;
  if (temporalName !== undefined)
    throw refuse(`${where} a ${temporalName}; use a number such as its epochMilliseconds, or its toString()`);
  const what = typeof value === "number" ? "NaN" : typeof value === "object" ? "an object" : `a ${typeof value}`;
  throw refuse(`${where} ${what}; only null, booleans, numbers and texts can be sorted`);
}

function encodeValue(row: unknown): string {
  scratch.reset();
  try {
    writeMessageValue(scratch, row, "row");
  } catch (error) {
    if (!(error instanceof MaceKenError) || error.code !== "MK_VALUE_NOT_SENDABLE") throw error;
    throw new InvalidRow(`returned a row that a message cannot carry: ${error.message}. ${error.remedy}`);
  }
  if (scratch.length > maxRowBytes)
    throw new InvalidRow(
      `returned a row of ${scratch.length} bytes; the limit is ${maxRowBytes}, which includes the names of fields and a few bytes for each value`,
    );
  return readNarrow(scratch.bytes, 0, scratch.length);
}

/** The group with which a row begins. */
export function groupOfRow(row: string): string {
  return row.slice(0, endOfSequence(row, 0));
}

/** The position of a row of this group, without its terminator. */
export function positionOfRow(row: string, group: string): string {
  return row.slice(group.length, endOfSequence(row, group.length) - 1);
}

/** Whether the bounds enclose only the row whose position ends as `from` does. */
export function isOnePosition({ from, below }: { readonly from: string; readonly below: string }): boolean {
  return below === `${from}\x01`;
}

/** The group and the position of a row. The sorted files have only this part of it in their keys. */
export function withoutValue(row: string): string {
  return row.slice(0, endOfSequence(row, endOfSequence(row, 0)));
}

export function hashOfText(text: string): number {
  scratch.reset();
  scratch.string(text);
  return hash53(scratch.view());
}

/** The values of a position. `paramCount`: how many parameters of its key it has, which are all but the owner's in an owner's list. */
export function splitPosition(position: string, paramCount: number): { order: Sortable[]; params: string[] } {
  const order = decodeSequence(position);
  // Parameters are texts, so a number at the end counts the duplicates.
  if (typeof order.at(-1) === "number") order.pop();
  const params = order.splice(-paramCount) as string[];
  return { order, params };
}

/** A new copy of the value in a row of this group. */
export function valueOfRow(row: string, group: string): unknown {
  return valueBehind(row, endOfSequence(row, group.length));
}

/** Like `valueOfRow`. `positionEnd` is the index behind the terminator of the row's position. */
export function valueBehind(row: string, positionEnd: number): unknown {
  const end = startOfWords(row, positionEnd);
  const start = end === row.length ? positionEnd : positionEnd + headerLength;
  for (let at = start; at < end; at++) rowBytes[at - start] = row.charCodeAt(at);
  return readMessageValue(new Reader(rowBytes, 0, end - start));
}

export function encodedValueBehind(row: string, positionEnd: number): string {
  const end = startOfWords(row, positionEnd);
  return row.slice(end === row.length ? positionEnd : positionEnd + headerLength, end);
}

/** The index of the space before the first word. For a row without the field `text`, it is the length of the row. */
export function startOfWords(row: string, positionEnd: number): number {
  if (row.charCodeAt(positionEnd) !== tag.rowWithWords) return row.length;
  const valueLength = (row.charCodeAt(positionEnd + 1) << 8) | row.charCodeAt(positionEnd + 2);
  return positionEnd + headerLength + valueLength;
}

export function storedRowsOf(rows: readonly string[]): StoredRows | undefined {
  return rows.length > 1 ? rows : rows[0];
}

export function rowsIn(rows: StoredRows | undefined): readonly string[] {
  return rows === undefined ? [] : typeof rows === "string" ? [rows] : rows;
}

export function areSameRows(a: StoredRows | undefined, b: StoredRows | undefined): boolean {
  if (typeof a !== "object" || typeof b !== "object") return a === b;
  return a.length === b.length && a.every((row, at) => row === b[at]);
}
