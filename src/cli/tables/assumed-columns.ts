/**
 * Lets a report run while a kind has no rows, or a field has no values. Columns and their types come from the rows, so here they are
 * taken from the statement: a depth-first search adds what DuckDB's errors ask for. An assumed column is always NULL.
 */
import { messageOf } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import { type MemoryDatabase, quoteName } from "./duckdb.ts";
import type { SpooledTable } from "./table.ts";

interface Assumption {
  readonly table: SpooledTable;
  readonly column: string;
  /** Undefined for an untyped NULL, which most functions accept. */
  readonly type?: string;
}

type Attempt<T> = { readonly result: T; readonly assumed: readonly Assumption[] } | { readonly error: unknown };

const maxAttempts = 300;
const missingColumn =
  /^Binder Error: (?:.* column named|Referenced (?:column|table)|Column) (?:"(.+?)"(?= |$)|(\w+))/im;
const missingType = /^Binder Error: (?:.*"NULL"|UNNEST)/;
/** The functions of dates are overloaded, and `unnest` needs a list. */
const assumedTypes: readonly string[] = ["TIMESTAMP", "JSON[]", "VARCHAR[]", "DOUBLE[]", "DOUBLE"];

/** Returns the result of `run`, and a note for each table that has got columns. Throws the error that no assumption removes. */
export async function withAssumedColumns<T>(
  { connection }: MemoryDatabase,
  tables: readonly SpooledTable[],
  statement: string,
  run: () => Promise<T>,
): Promise<{ readonly result: T; readonly notes: string[] }> {
  let attempts = 0;

  async function attempt(assumed: readonly Assumption[]): Promise<Attempt<T>> {
    attempts++;
    await connection.run("BEGIN");
    try {
      for (const table of new Set(assumed.map((each) => each.table))) await connection.run(viewWith(table, assumed));
      return { result: await run(), assumed };
    } catch (error) {
      await connection.run("ROLLBACK");
      return { error };
    }
  }

  /** Returns undefined if the last assumption has left the error as it was. */
  async function search(assumed: readonly Assumption[], before?: string): Promise<Attempt<T> | undefined> {
    let outcome = await attempt(assumed);
    if ("result" in outcome) return outcome;
    const message = messageOf(outcome.error).replace(/\s*Candidate bindings.*/, "");
    if (message === before) return undefined;
    if (mayBeMisspelt(message, tables, statement)) return outcome;
    for (const next of candidatesFor(message, tables, assumed)) {
      if (attempts >= maxAttempts) break;
      if (!statement.toLowerCase().includes(next.column.toLowerCase())) continue;
      const found = await search([...assumed, next], message);
      if (found !== undefined && "result" in found) return found;
      // The error behind a missing column is the user's, but the one behind a guessed type may be that of the guess.
      if (next.type === undefined) outcome = found ?? outcome;
    }
    return outcome;
  }

  const outcome = (await search([]))!;
  if ("error" in outcome) throw outcome.error;
  const notes = tables.flatMap((table) => {
    const names = table.rowCount === 0 ? [...typesIn(table, outcome.assumed).keys()] : [];
    return names.length === 0 ? [] : `${table.name} has no rows, so these columns are assumed: ${names.join(", ")}`;
  });
  return { result: outcome.result, notes };
}

/** The columns without values, each with the type that was assumed last. */
function typesIn(table: SpooledTable, assumed: readonly Assumption[]): Map<string, string | undefined> {
  const types = new Map<string, string | undefined>();
  for (const { name, type } of table.columns) if (type === "NULL") types.set(name, undefined);
  for (const each of assumed) if (each.table === table) types.set(each.column, each.type);
  return types;
}

/**
 * Whether an unknown name without a table may be meant for a table that has rows: it resembles one of its columns, or stands before
 * one, like a wrong alias. Only whole tables can show that it is not, and sql.ts reads them after the error.
 */
function mayBeMisspelt(message: string, tables: readonly SpooledTable[], statement: string): boolean {
  if (!/^Binder Error: (?:Referenced|Column)/im.test(message)) return false;
  const name = missingNameIn(message)?.toLowerCase();
  if (name === undefined) return false;
  const filled = tables.filter(({ rowCount }) => rowCount > 0);
  if (!filled.every(({ isWhole }) => isWhole)) return true;
  const columns = filled.flatMap((table) => table.columns.map((column) => column.name.toLowerCase()));
  if (columns.includes(name)) return false;
  const words = statement
    .toLowerCase()
    .replaceAll('"', "")
    .split(/[^\p{L}\w.]+/u);
  return nearestName(name, columns) !== undefined || columns.some((column) => words.includes(`${name}.${column}`));
}

function missingNameIn(message: string): string | undefined {
  const [, quoted, bare] = missingColumn.exec(message) ?? [];
  return quoted ?? bare;
}

function candidatesFor(message: string, tables: readonly SpooledTable[], assumed: readonly Assumption[]): Assumption[] {
  const column = missingNameIn(message);
  if (column !== undefined) {
    const isNew = (table: SpooledTable): boolean =>
      !typesIn(table, assumed).has(column) && table.columns.every(({ name }) => name !== column);
    return tables.filter((table) => table.rowCount === 0 && isNew(table)).map((table) => ({ table, column }));
  }
  if (!missingType.test(message)) return [];
  const untyped = tables.flatMap((table) =>
    [...typesIn(table, assumed)].flatMap(([name, type]) => (type === undefined ? { table, column: name } : [])),
  );
  // The column that was added last is the likeliest.
  return assumedTypes.flatMap((type) => untyped.toReversed().map((each) => ({ ...each, type })));
}

/** A temporary view hides the table of the same name. */
function viewWith(table: SpooledTable, assumed: readonly Assumption[]): string {
  const selected = new Map(table.columns.map(({ name }) => [name, quoteName(name)]));
  for (const [name, type] of typesIn(table, assumed))
    selected.set(name, `NULL${type === undefined ? "" : `::${type}`} AS ${quoteName(name)}`);
  const name = quoteName(table.name);
  return `CREATE TEMP VIEW ${name} AS SELECT ${[...selected.values()].join(", ")} FROM memory.main.${name}`;
}
