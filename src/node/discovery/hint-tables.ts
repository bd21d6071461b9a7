/**
 * Helpers for the optional tables beside those of the logs. Each table is created by the first process that needs it,
 * so nodes that can do without it still work with an older database, or with a role that may not create tables.
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { errorStateOf } from "../../database/failures.ts";
import type { LogUrl } from "../../database/log-url.ts";
import type { DatabaseSession, Row } from "../../database/session.ts";

export const answerMs = 10_000;

/** Checks for the table first, because a failing statement would leave an error in the server's log. */
export async function hasTable(session: DatabaseSession, table: string): Promise<boolean> {
  return (await session.query("SELECT WHERE to_regclass($1) IS NOT NULL", [table], answerMs)).count > 0;
}

/** Runs a query, and returns no rows if the first table that it reads is missing. */
export async function rowsIfThere(session: DatabaseSession, text: string, values: unknown[]): Promise<readonly Row[]> {
  const [, table] = /\bFROM (maceken_\w+)/.exec(text)!;
  return (await hasTable(session, table!)) ? (await session.query(text, values, answerMs)).rows : [];
}

/** Runs `create` unless the table is there. Any number of processes may do so at once. */
export async function makeTable(session: DatabaseSession, table: string, create: string): Promise<void> {
  // Even CREATE TABLE IF NOT EXISTS needs the right to create tables.
  if (await hasTable(session, table)) return;
  await session.query(create, [], answerMs).catch(async (error: unknown) => {
    if (errorStateOf(error) === "" || !(await hasTable(session, table))) throw error;
  });
}

/**
 * Returns MK_DATABASE_TABLE if the error says that a table is missing, different or forbidden. Any other error is
 * returned unchanged.
 */
export function hintTableError(error: unknown, { shown }: LogUrl, table: string): unknown {
  if (!/^42(?!P05)/.test(errorStateOf(error))) return error;
  return new MaceKenError("MK_DATABASE_TABLE", `${shown}: the table ${table} cannot be used: ${messageOf(error)}`, {
    cause: error,
    remedy: `Create ${table}, and let the user of --log read and change it: \`maceken explain MK_DATABASE_TABLE\` has the statement.`,
  });
}
