/**
 * The result of a query as rows: one for each item, with a column for each field, private ones too. Also writes cells
 * as CSV. Reads, and changes nothing.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { builtInOf } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { encodedScalarOf, plainOf } from "../../observe/format/plain-value.ts";
import { fieldsOf } from "../../observe/format/view.ts";
import { csvStyles, csvText } from "../command/csv.ts";

export interface QueryRows {
  readonly columns: readonly string[];
  /** A cell for each column; undefined where the item lacks the field. */
  readonly rows: readonly (readonly unknown[])[];
}

/** The items of a list, Map, Set or iterator; undefined for a single value. Those of a Map are its entries. */
export function itemsOf(result: unknown): Iterable<unknown> | undefined {
  return typeof result === "object" && result !== null && Symbol.iterator in result && !ArrayBuffer.isView(result)
    ? (result as Iterable<unknown>)
    : undefined;
}

/** `areEntries`: whether the items are those of a Map, whose keys get a column of their own. */
export function rowsOf(items: readonly unknown[], areEntries: boolean): QueryRows {
  const columns = new Map<string, number>();
  const rows = items.map((item) => rowOfItem(item, areEntries, columns));
  return {
    columns: [...columns.keys()],
    rows: rows.map((row) => Array.from({ length: columns.size }, (_, i) => row[i])),
  };
}

/** `columns` has the index of each column, and gets those that the item adds. The row may be shorter, and may have holes. */
export function rowOfItem(item: unknown, areEntries: boolean, columns: Map<string, number>): unknown[] {
  const row: unknown[] = [];
  const put = (name: string, value: unknown): void => {
    if (!columns.has(name)) columns.set(name, columns.size);
    row[columns.get(name)!] = value;
  };
  const value = areEntries ? (item as [unknown, unknown])[1] : item;
  if (areEntries) put("(key)", (item as [unknown, unknown])[0]);
  if (hasFields(value)) for (const [name, field] of fieldsOf(value)) put(name, field);
  else put("value", value);
  return row;
}

function hasFields(value: unknown): value is object {
  if (typeof value !== "object" || value === null || refAddress(value) !== undefined) return false;
  const kind = builtInOf(value);
  return kind === undefined || kind === "object" || kind === "nullObject" || value instanceof Error;
}

const cellWidth = 60;

/** A text as one short line, for a table in the terminal. */
export function shortCell(text: string): string {
  const line = visibleLine(text).replace(/ {2,}/g, " ");
  return line.length > cellWidth ? `${line.slice(0, cellWidth - 1)}…` : line;
}

/** A value with a codec is written as `maceken export` writes it. */
export function csvCell(value: unknown): string {
  if (value === undefined || value === null) return "";
  const plain = plainOf(value, true);
  if (typeof plain === "number") return String(plain);
  const isEncodedText = typeof value === "object" && typeof encodedScalarOf(value) === "string";
  const text = typeof plain === "object" ? JSON.stringify(plain) : String(plain);
  return csvText(text, isEncodedText ? csvStyles.decimal : csvStyles.untyped);
}
