/** Prints the result of a statement as a table, as CSV or as JSON. A value is written as `maceken export` writes it. */
import type * as DuckDb from "@duckdb/node-api";
import { csvLine, csvStyles, printCsv } from "../command/csv.ts";
import { countText, print, TableLayout } from "../command/output.ts";
import { batchesOf, printJsonItems, printEach } from "../operate/long-output.ts";
import { shortCell } from "../operate/query-rows.ts";
import { Spool } from "../operate/spool.ts";
import { bigintType, csvRows, jsonRowWriter, numberJson } from "./cells.ts";
import type { DuckDbApi } from "./duckdb.ts";
import type { Column } from "./table.ts";
import { unlessThrown } from "../../base/error.ts";

export interface SqlResult {
  readonly names: readonly string[];
  readonly types: readonly string[];
  /** A JSON text for each column. They can be read once. */
  readonly rows: Iterable<readonly string[]>;
}

export function resultOf(api: DuckDbApi, result: DuckDb.DuckDBMaterializedResult): SqlResult {
  const types = result.columnTypes();
  function* rows(): Generator<string[], void> {
    for (let index = 0; index < result.chunkCount; index++)
      for (const row of result.getChunk(index).getRows()) yield row.map((value, i) => jsonOf(api, value, types[i]!));
  }
  return { names: result.deduplicatedColumnNames(), types: types.map(String), rows: rows() };
}

function jsonOf(api: DuckDbApi, value: DuckDb.DuckDBValue, type: DuckDb.DuckDBType): string {
  if (value === null || typeof value === "boolean") return String(value);
  if (typeof value === "number") return numberJson(value);
  // Most readers of JSON would round a larger integer.
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? String(value) : `"${value}"`;
  if (typeof value === "string") return type.alias === "JSON" ? strictJson(value) : JSON.stringify(value);
  if (value instanceof api.DuckDBDecimalValue) {
    const text = String(value);
    const isExact = String(type) !== bigintType && text.replace(/\.(\d*?)0*$/, "$1").length <= 15;
    return isExact ? String(Number(text)) : `"${text}"`;
  }
  if (value instanceof api.DuckDBListValue || value instanceof api.DuckDBArrayValue) {
    const { valueType } = type as DuckDb.DuckDBListType;
    return `[${value.items.map((item) => jsonOf(api, item, valueType)).join(",")}]`;
  }
  if (value instanceof api.DuckDBStructValue) {
    const { entryNames, entryTypes } = type as DuckDb.DuckDBStructType;
    return jsonRowWriter(entryNames)(
      entryNames.map((name, i) => jsonOf(api, value.entries[name] ?? null, entryTypes[i]!)),
    );
  }
  if (value instanceof api.DuckDBMapValue) {
    const { keyType, valueType } = type as DuckDb.DuckDBMapType;
    const names = value.entries.map(({ key }) => textOf(jsonOf(api, key, keyType)));
    return jsonRowWriter(names)(value.entries.map((entry) => jsonOf(api, entry.value, valueType)));
  }
  const text = String(value);
  const [, day, time, fraction = ""] = /^(\d{4}-\d\d-\d\d) ([\d:]{8})(?:\.(\d+))?(?:\+00)?$/.exec(text) ?? [];
  return JSON.stringify(day === undefined ? text : `${day}T${time}.${fraction.padEnd(3, "0")}Z`);
}

/** DuckDB's JSON may have NaN and trailing commas, which other readers refuse. Such a text becomes a string. */
function strictJson(json: string): string {
  return unlessThrown(SyntaxError, () => JSON.parse(json)) === undefined ? JSON.stringify(json) : json.trim();
}

function textOf(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : json;
}

export function printAsJson({ names, rows }: SqlResult): Promise<void> {
  const write = jsonRowWriter(names);
  return printJsonItems(rows, (row) => write(row as readonly string[]));
}

/** `sources` are the columns that the statement has read. A column of the result comes from those of its name, or else from any. */
export async function printAsCsv({ names, types, rows }: SqlResult, sources: readonly Column[]): Promise<void> {
  const hasText = ({ type, hasNumberText = false }: Column): boolean => hasNumberText && !type.startsWith(bigintType);
  const columns = names.map((name, i) => {
    const named = sources.filter((source) => source.name === name);
    return { type: types[i]!, hasNumberText: (named.length > 0 ? named : sources).some(hasText) };
  });
  await printCsv(csvLine(names, csvStyles.text));
  for (const batch of batchesOf(rows)) await printCsv(csvRows(batch, columns));
}

export async function printAsTable({ names, rows }: SqlResult): Promise<void> {
  const layout = new TableLayout(names);
  const spool = new Spool<(string | number)[]>();
  for (const row of rows) {
    const cells = row.map((json) =>
      String(Number(json)) === json ? Number(json) : json === "null" ? "" : shortCell(textOf(json)),
    );
    layout.fit(cells);
    spool.add(cells);
  }
  await print(layout.line(names));
  await printEach(spool.drain(), (row) => layout.line(row));
  await print(`${countText(spool.count, "row")}\n`);
}

/** Prints the plans of an EXPLAIN, which are drawings of several lines. */
export function printAsPlan({ rows }: SqlResult): Promise<void> {
  return print(Array.from(rows, (row) => `${textOf(row.at(-1)!)}\n`).join(""));
}
