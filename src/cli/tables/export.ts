/** `maceken export`: writes the tables of `maceken sql` into files. The node may be running and is not disturbed. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { DiskError } from "../../log/disk/disk.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { csvLine, csvStyles } from "../command/csv.ts";
import { withNode } from "../command/log-option.ts";
import { parseMoment } from "../command/moment-option.ts";
import { atOption, warnOfOutdated } from "../command/node-states.ts";
import { print, printJson, table } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { csvRows, jsonRowWriter } from "./cells.ts";
import { MemoryDatabase, quoteText } from "./duckdb.ts";
import { readTables } from "./read-tables.ts";
import type { SpooledTable } from "./table.ts";
import { ExportFolder } from "./export-folder.ts";

export const command: CommandSpec = {
  name: "export",
  summary: "write a node's state, or one owner's, as JSON Lines, CSV or Parquet",
  description: [
    "Writes a file for each table of `maceken sql`, such as FOLDER/tickets.jsonl: one for each kind and each named service.",
    "It reads the last durable state from disk, with the sleeping keys and without those that are being erased, and changes",
    "nothing. The files get their names only when all are complete. Until then FOLDER has a folder UNFINISHED-…, which the",
    "next export into FOLDER removes. In CSV, a text that a spreadsheet would run gets a leading apostrophe. Only Parquet",
    "needs DuckDB: `npm install @duckdb/node-api`. For a node with parts, --at needs a time.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory, or a backup" },
    { name: "FOLDER", help: "a folder that is empty or does not exist yet" },
  ],
  options: {
    owner: {
      type: "string",
      value: "KEY",
      help: "only this owner and the keys below it, such as orgs/acme, or one kind of them: orgs/acme/tickets",
    },
    format: { type: "string", value: "FORMAT", choices: ["jsonl", "csv", "parquet"], help: "default jsonl" },
    at: atOption,
    json: { type: "boolean", help: "print JSON: `files`, each with its `table`, `path` and number of `rows`" },
  },
  example: "maceken export ./desk-data ./acme --owner orgs/acme --format csv",
  run,
};

async function run(input: CommandInput): Promise<void> {
  const { format = "jsonl", owner } = input.values;
  const at = parseMoment(command, input.values["at"]);
  const given = input.arguments["FOLDER"]!;
  if (given === "") throw usage(command, "FOLDER is empty");
  const database = format === "parquet" ? await MemoryDatabase.open("--format parquet") : undefined;
  const fileOf = ({ name }: SpooledTable): string => `${name}.${format}`;
  let folder: ExportFolder | undefined;
  let tables: readonly SpooledTable[];
  try {
    folder = new ExportFolder(given);
    const request = { at, owner, spoolDirectory: folder.unfinished };
    const found = await withNode(input, (node) => readTables(node, request), { fetchesOnDemand: true });
    warnOfOutdated(found.outdatedCount);
    tables = found.tables;
    const files = new Map(tables.map((each) => [each, folder!.add(fileOf(each))]));
    if (database !== undefined) await writeParquet(database, files, folder.unfinished);
    else
      for (const [each, path] of files)
        await writeFile(path, format === "csv" ? csvOf(each) : jsonLinesOf(each), { flag: "wx" });
    folder.finish();
  } catch (error) {
    folder?.abandon();
    const isOfFiles = error instanceof DiskError || (error as NodeJS.ErrnoException).syscall !== undefined;
    throw isOfFiles ? cannotWrite(given, error) : error;
  }
  const files = tables.map((each) => ({ table: each.name, path: join(given, fileOf(each)), rows: each.rowCount }));
  const rows = files.map((file) => [file.path, file.rows]);
  await (input.flags["json"] === true ? printJson({ files }) : print(table(["FILE", "ROWS"], rows)));
}

function cannotWrite(folder: string, cause: unknown): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", `cannot write the export into ${folder}: ${messageOf(cause)}`, {
    cause,
  });
}

function* jsonLinesOf(source: SpooledTable): Generator<string, void> {
  const jsonOf = jsonRowWriter(source.columns.map(({ name }) => name));
  for (const rows of source.batches({ forUtf8: false })) yield `${rows.map(jsonOf).join("\n")}\n`;
}

function* csvOf(source: SpooledTable): Generator<string, void> {
  const { columns } = source;
  const header = csvLine(
    columns.map(({ name }) => name),
    csvStyles.text,
  );
  // Without a byte order mark, Excel does not take the file for UTF-8.
  const isAscii = source.isAscii && !/[^\0-\x7f]/.test(header);
  yield `${isAscii ? "" : "\ufeff"}${header}`;
  for (const rows of source.batches({ forUtf8: true })) yield csvRows(rows, columns);
}

const mebibyte = 1024 * 1024;
/** DuckDB keeps a whole row group in memory while it writes it. */
const rowGroupLength = 4 * mebibyte;

/** What DuckDB needs at least: a block for each column, and several copies of the 2,048 rows that it handles at once. */
function memoryFor({ columns, maxRowLength, length }: SpooledTable): number {
  return (32 + columns.length) * mebibyte + 8 * Math.min(length, 2_048 * maxRowLength) + 32 * maxRowLength;
}

async function writeParquet(
  database: MemoryDatabase,
  files: ReadonlyMap<SpooledTable, string>,
  scratch: string,
): Promise<void> {
  const { connection } = database;
  const maxBytes = Math.max(32 * mebibyte, ...Array.from(files.keys(), memoryFor));
  try {
    await connection.run("SET threads = 1");
    await database.withMemoryLimit(maxBytes, scratch, async () => {
      for (const [source, path] of files) {
        await database.load("exported", source);
        const groupRows = Math.ceil((rowGroupLength * source.rowCount) / (source.length + 1));
        const options = `FORMAT parquet, ROW_GROUP_SIZE ${Math.max(2_048, groupRows)}`;
        await connection.run(`COPY exported TO ${quoteText(path)} (${options})`);
        await connection.run("DROP TABLE exported");
      }
    });
  } catch (error) {
    if (/^(?:IO|Out of Memory) Error/.test(messageOf(error))) throw cannotWrite(scratch, error);
    throw error;
  }
}
