/** `maceken sql`: runs a statement over a copy of a node's last durable state, in DuckDB. The node may be running and is not disturbed. */
import { tmpdir, totalmem } from "node:os";
import { MaceKenError, messageOf, unlessThrown } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { csvLine, csvStyles, printCsv } from "../command/csv.ts";
import { withNode } from "../command/log-option.ts";
import { parseMoment } from "../command/moment-option.ts";
import { atOption, warnOfOutdated } from "../command/node-states.ts";
import { countText, print, printJson, table, TableLayout } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { withAssumedColumns } from "./assumed-columns.ts";
import { columnNotes } from "./column-notes.ts";
import { type DuckDbApi, MemoryDatabase, quoteName, storedType } from "./duckdb.ts";
import { type NodeTables, readTables, type TableRequest } from "./read-tables.ts";
import { createRefParams } from "./ref-params.ts";
import { columnsIn, tablesIn, treeOf } from "./statement-needs.ts";
import type { Column, SpooledTable } from "./table.ts";
import type * as DuckDb from "@duckdb/node-api";
import { batchesOf, printJsonItems, printEach } from "../operate/long-output.ts";
import { shortCell } from "../operate/query-rows.ts";
import { Spool } from "../operate/spool.ts";
import { bigintType, csvRows, jsonRowWriter, numberJson } from "./cells.ts";

export const command: CommandSpec = {
  name: "sql",
  summary: "run SQL over a node's state, also while it is running",
  description: [
    "Each kind is a table, with a column for each parameter of its path and for each field. A named service is a table with",
    "one row. Dates are timestamps in UTC, Sets and arrays are lists, and other objects and columns of mixed types are JSON.",
    "A ref is its address, and `ref_params(ref)` is the list of its key's parameters, for joins.",
    "The command reads the last durable state from disk, with the sleeping keys and without those that are being erased. It",
    "changes nothing, and a statement can neither read nor write files. The SQL is that of DuckDB, which has to be installed:",
    "`npm install @duckdb/node-api`. For a node with parts, --at needs a time.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory, or a backup" },
    { name: "STATEMENT", optional: true, help: "one query; without it, the tables and their columns are listed" },
  ],
  options: {
    at: atOption,
    csv: { type: "boolean", help: "print CSV; strings that a spreadsheet would run get a leading apostrophe" },
    json: { type: "boolean", help: "print a JSON array of rows: dates, bigints and refs as strings" },
  },
  example: 'maceken sql ./desk-data "SELECT org, sum(minutes) FROM tickets GROUP BY 1"',
  run,
};

/** The node may run on the same machine, so DuckDB gets only this share of its memory. */
const memoryShare = 1 / 4;

type ReadNode = (request: Omit<TableRequest, "at">) => Promise<NodeTables>;

interface SqlAnswer {
  readonly api: DuckDbApi;
  readonly answer: DuckDb.DuckDBMaterializedResult;
  /** The columns that were read. */
  readonly sources: readonly Column[];
  readonly notes: readonly string[];
}

async function run(input: CommandInput): Promise<void> {
  const { csv = false, json = false } = input.flags;
  if (csv && json) throw usage(command, "use either --csv or --json");
  const at = parseMoment(command, input.values["at"]);
  const read: ReadNode = (request) =>
    withNode(input, (node) => readTables(node, { ...request, at }), { fetchesOnDemand: true });
  const statement = input.arguments["STATEMENT"];
  if (statement === undefined) {
    const { tables, outdatedCount } = await read({ spoolDirectory: undefined });
    warnOfOutdated(outdatedCount);
    return printTables(tables, input);
  }
  const { api, answer, sources, notes } = await answerOf(statement, read);
  for (const note of notes) process.stderr.write(`${visibleLine(note)}\n`);
  const result = resultOf(api, answer);
  if (json) await printAsJson(result);
  else if (csv) await printAsCsv(result, sources);
  else if (answer.statementType === api.StatementType.EXPLAIN) await printAsPlan(result);
  else await printAsTable(result);
}

/**
 * Reads only the columns that the statement needs, unless `isRetry`. A statement that fails runs again with all columns, because
 * DuckDB's message may name any of them, such as the one that was misspelled.
 */
export async function answerOf(statement: string, read: ReadNode, isRetry = false): Promise<SqlAnswer> {
  const database = await MemoryDatabase.open("`maceken sql`");
  // A mistake of syntax is reported before a million keys are read.
  await database.connection.extractStatements(statement).catch((error: unknown) => {
    throw /Error: /.test(messageOf(error)) ? asSqlError(error) : usage(command, "the statement is empty");
  });
  const tree = await treeOf(database, statement);
  const columns = isRetry ? undefined : columnsIn(statement, tree);
  const found = await read({ spoolDirectory: tmpdir(), choose: (names) => tablesIn(statement, names), columns });
  if (!isRetry) warnOfOutdated(found.outdatedCount);
  const sources = found.tables.flatMap((each) => each.columns);
  const notes = columnNotes(statement, tree, sources);
  try {
    if (!found.tables.some(({ needsAllColumns }) => needsAllColumns)) {
      const ran = await loadAndRun(database, found.tables, statement);
      return { api: database.api, answer: ran.result, sources, notes: [...notes, ...ran.notes] };
    }
  } catch (error) {
    if (found.tables.every(({ isWhole }) => isWhole)) throw asSqlError(error, found, notes);
  }
  database.close();
  return answerOf(statement, read, true);
}

function loadAndRun(
  database: MemoryDatabase,
  tables: readonly SpooledTable[],
  statement: string,
): Promise<{ readonly result: DuckDb.DuckDBMaterializedResult; readonly notes: readonly string[] }> {
  const maxBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity) * memoryShare;
  return database.withMemoryLimit(maxBytes, tmpdir(), async () => {
    for (const each of tables) await createTable(database, each);
    if (/ref_params/i.test(statement)) await database.connection.run(createRefParams);
    await database.seal();
    return withAssumedColumns(database, tables, statement, () => runQuery(database, statement));
  });
}

/** A column without any value is an untyped NULL in a view, so that a report also runs on a day when no row has a date or a number there. */
async function createTable(database: MemoryDatabase, source: SpooledTable): Promise<void> {
  const name = quoteName(source.name);
  const { columns } = source;
  if (columns.every(({ type }) => type !== "NULL")) return database.load(name, source);
  await database.connection.run("CREATE SCHEMA IF NOT EXISTS stored");
  await database.load(`stored.${name}`, source);
  const selected = columns.map((column) => (column.type === "NULL" ? "NULL AS " : "") + quoteName(column.name));
  await database.connection.run(`CREATE VIEW ${name} AS SELECT ${selected.join(", ")} FROM stored.${name}`);
}

/** A change would only reach the copy, and would look as if it had worked. DuckDB turns a PIVOT into a CREATE and a query. */
async function runQuery(
  { api: { StatementType }, connection }: MemoryDatabase,
  statement: string,
): Promise<DuckDb.DuckDBMaterializedResult> {
  const { SELECT, EXPLAIN, CALL, MULTI, CREATE } = StatementType;
  const statements = await connection.extractStatements(statement);
  for (let index = 0; ; index++) {
    const prepared = await statements.prepare(index);
    const isLast = index === statements.count - 1;
    if (!(isLast ? [SELECT, EXPLAIN, CALL, MULTI] : [CREATE]).includes(prepared.statementType))
      throw new MaceKenError("MK_QUERY_FAILED", "`maceken sql` runs one query, and changes nothing", {
        remedy: "Give one SELECT. To change the state, send a message; to write files, use `maceken export`.",
      });
    const result = await prepared.run();
    if (isLast) return result;
  }
}

function asSqlError(error: unknown, found?: NodeTables, notes: readonly string[] = []): MaceKenError {
  if (error instanceof MaceKenError) return error;
  // DuckDB would advise to install an extension, which this command never does.
  const message = messageOf(error)
    .replace(/^Failed to extract statements: /, "")
    .replace(/\s*Please try installing and loading[^]*/, " `maceken sql` loads no extensions.");
  const remedy = ["Correct the statement; `maceken sql DIR` lists the tables and their columns."];
  if (found !== undefined && message.includes("Table with name"))
    remedy.push(`The tables are: ${found.names.join(", ")}.`);
  for (const { name, rowCount } of found?.tables ?? [])
    if (rowCount === 0)
      remedy.push(
        `${name} has no rows, so its fields are not known; write its name or alias before a field, and give the type with a cast.`,
      );
  for (const note of notes) remedy.push(`${note}.`);
  return new MaceKenError("MK_QUERY_FAILED", message.trim(), { remedy: remedy.join(" "), cause: error });
}

function printTables(tables: readonly SpooledTable[], { flags }: CommandInput): Promise<void> {
  const listed = tables.map(({ name, path = null, rowCount, columns }) => ({
    name,
    path,
    rows: rowCount,
    columns: columns.map((column) => ({ name: column.name, type: storedType(column) })),
  }));
  if (flags["json"] === true) return printJson(listed);
  if (flags["csv"] === true) {
    const rows = listed.flatMap(({ name, columns }) => columns.map((column) => [name, column.name, column.type]));
    return printCsv([["table", "column", "type"], ...rows].map((row) => csvLine(row, csvStyles.text)).join(""));
  }
  const texts = listed.map(({ name, path, rows, columns }) => {
    const head = `${name}${path === null ? "" : ` (${path})`}: ${countText(rows, "row")}`;
    const lines = table(
      ["  COLUMN", "TYPE"],
      columns.map((column) => [`  ${column.name}`, column.type]),
    );
    return `${head}\n${lines}`;
  });
  return print(texts.length === 0 ? "no tables\n" : texts.join("\n"));
}

/** The result of a statement. A value is written as `maceken export` writes it. */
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

function printAsJson({ names, rows }: SqlResult): Promise<void> {
  const write = jsonRowWriter(names);
  return printJsonItems(rows, (row) => write(row as readonly string[]));
}

/** `sources` are the columns that the statement has read. A column of the result comes from those of its name, or else from any. */
async function printAsCsv({ names, types, rows }: SqlResult, sources: readonly Column[]): Promise<void> {
  const hasText = ({ type, hasNumberText = false }: Column): boolean => hasNumberText && !type.startsWith(bigintType);
  const columns = names.map((name, i) => {
    const named = sources.filter((source) => source.name === name);
    return { type: types[i]!, hasNumberText: (named.length > 0 ? named : sources).some(hasText) };
  });
  await printCsv(csvLine(names, csvStyles.text));
  for (const batch of batchesOf(rows)) await printCsv(csvRows(batch, columns));
}

async function printAsTable({ names, rows }: SqlResult): Promise<void> {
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
function printAsPlan({ rows }: SqlResult): Promise<void> {
  return print(Array.from(rows, (row) => `${textOf(row.at(-1)!)}\n`).join(""));
}
