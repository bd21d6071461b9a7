/**
 * The table `maceken_parts`: how many parts a node has whose logs are in a database. It lets a start with another number be refused before any part is
 * created, and keeps the names of parts and of other nodes apart. A node in one piece has no row.
 */
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart, partsDiffer } from "../../base/part.ts";
import { findLogId, withSession } from "../../database/claim.ts";
import { errorStateOf } from "../../database/failures.ts";
import { type LogUrl, parseLogUrl } from "../../database/log-url.ts";
import type { DatabaseSession } from "../../database/session.ts";
import { unfinishedCopyError } from "../../log/disk/data-directory.ts";
import { manifestName, unfinishedName } from "../../log/disk/manifest.ts";
import { answerMs, hintTableError, makeTable, rowsIfThere } from "./hint-tables.ts";

/** `id` is that of the log of part 0. A row counts only while that log exists, so one that is left over from a removed node does no harm. */
export const partsTable = `CREATE TABLE IF NOT EXISTS maceken_parts (
  node text COLLATE "C" PRIMARY KEY,
  id uuid NOT NULL,
  parts int NOT NULL
);`;

const findCounts = "SELECT node, parts FROM maceken_parts JOIN maceken_nodes USING (node, id) WHERE node = ANY($1)";

const store = `INSERT INTO maceken_parts AS old SELECT node, id, $2 FROM maceken_nodes WHERE node = $1
  ON CONFLICT (node) DO UPDATE SET id = excluded.id, parts = $2 WHERE (old.id, old.parts) <> (excluded.id, $2)`;

/** Finds the logs that have an owner or files. The logs of a first start that has failed do not count. */
const findUsed = `SELECT node FROM maceken_nodes log WHERE node = ANY($1) AND (beat <> -1 OR EXISTS (
  SELECT FROM maceken_files JOIN maceken_pieces USING (node, file)
  WHERE node = log.node AND name = '${manifestName}' AND position('born 1'::bytea IN bytes) > 0)) ORDER BY node`;

/**
 * Returns how many parts the node has, or undefined if it is in one piece or unknown. Errors: MK_USAGE,
 * MK_DATABASE_UNAVAILABLE.
 */
export async function partsInDatabase(log: string, name: string): Promise<number | undefined> {
  return withSession(parseLogUrl(log), 0, async (session) => (await readableCounts(session, [name])).get(name));
}

/**
 * Stores the number of parts of a new node, or checks that of a known one; 1 stands for a node in one piece.
 * Errors: MK_PARTS_DIFFER, MK_COPY_UNFINISHED, MK_DATABASE_TABLE, MK_DATABASE_UNAVAILABLE, MK_USAGE.
 */
export async function claimPartsInDatabase(log: string, name: string, count: number): Promise<void> {
  const url = parseLogUrl(log);
  return withSession(url, 0, (session) => claimPartsIn(session, url, name, count));
}

/** Like `claimPartsInDatabase`, in an open session. The caller must close the session if this throws. */
export async function claimPartsIn(session: DatabaseSession, url: LogUrl, name: string, count: number): Promise<void> {
  const whole = wholeOf(name).node;
  if (count === 1) {
    await isKnown(session, await readableCounts(session, [name, whole]), url, name, 1);
    return;
  }
  // A restore marks only the log of part 0, and completes that one last.
  const files = await filesOf(session, name);
  if (files.includes(unfinishedName) && !files.includes(manifestName))
    throw unfinishedCopyError(`the log of ${name} in ${url.shown}`);
  const isNew = async (): Promise<boolean> => {
    // The order of these reads matters, because the row is written before any part has a log.
    const used = await usedOf(session, name, count);
    const counts = await countsOf(session, [...namesOf(name, count), whole]);
    if (await isKnown(session, counts, url, name, count)) return false;
    const other = namesOf(name, count).find((each) => counts.has(each));
    // If all parts have logs, only the row was lost. No part would be created, and each knows its number from its
    // state.
    if (other === undefined && used.length === count) return false;
    if (other !== undefined || used.length > 0) throw nameTaken(url, name, count, other ?? used[0]!);
    return true;
  };
  try {
    if (!(await isNew())) return;
    await findLogId(session, url, name);
    await makeTable(session, "maceken_parts", partsTable);
    await session.query("BEGIN; LOCK maceken_parts IN EXCLUSIVE MODE", [], answerMs);
    if (await isNew()) await storeParts(session, name, count);
    await session.query("COMMIT", [], answerMs);
  } catch (error) {
    throw hintTableError(error, url, "maceken_parts");
  }
}

/** Writes the row. A running part knows the number, and calls this to repair the row. */
export async function storeParts(session: DatabaseSession, name: string, count: number): Promise<void> {
  await session.query(store, [name, count], answerMs);
}

/**
 * Stores another number of parts, after a restore has removed the logs of all parts. Errors: MK_DATABASE_TABLE,
 * MK_DATABASE_UNAVAILABLE.
 */
export async function replacePartsInDatabase(log: string, name: string, count: number): Promise<void> {
  const url = parseLogUrl(log);
  await withSession(url, 0, async (session) => {
    try {
      if (count === 1) {
        await rowsIfThere(session, "DELETE FROM maceken_parts WHERE node = $1", [name]);
        return;
      }
      await makeTable(session, "maceken_parts", partsTable);
      await storeParts(session, name, count);
    } catch (error) {
      throw hintTableError(error, url, "maceken_parts");
    }
  });
}

/** Returns the names of the files in a log, without claiming it. Errors: MK_USAGE, MK_DATABASE_UNAVAILABLE. */
export function filesInDatabase(log: string, name: string): Promise<string[]> {
  return withSession(parseLogUrl(log), 0, (session) => filesOf(session, name));
}

async function filesOf(session: DatabaseSession, node: string): Promise<string[]> {
  const rows = await rowsIfThere(session, "SELECT name FROM maceken_files WHERE node = $1", [node]);
  return rows.map(({ name }) => name as string);
}

function namesOf(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => nameOfPart(name, index));
}

async function usedOf(session: DatabaseSession, name: string, count: number): Promise<string[]> {
  const rows = await rowsIfThere(session, findUsed, [namesOf(name, count)]);
  return rows.map(({ node }) => node as string);
}

async function countsOf(session: DatabaseSession, names: readonly string[]): Promise<Map<string, number>> {
  const rows = await rowsIfThere(session, findCounts, [names]);
  return new Map(rows.map(({ node, parts }) => [node as string, parts as number]));
}

/** A node in one piece needs no right to read the table, because the stored state of a part would refuse it anyway. */
function readableCounts(session: DatabaseSession, names: readonly string[]): Promise<Map<string, number>> {
  return countsOf(session, names).catch((error: unknown) => {
    if (errorStateOf(error) === "42501") return new Map();
    throw error;
  });
}

/** Returns the node of which this would be a part, judging by the name alone. */
function wholeOf(name: string): { readonly node: string; readonly index: number } {
  const [, node = "", index = "0"] = /^(.+)\.([1-9]\d?)$/.exec(name) ?? [];
  return { node, index: Number(index) };
}

/**
 * Returns whether the node has a row. Throws if the row has another number, or if the name is that of another node's
 * part.
 */
async function isKnown(
  session: DatabaseSession,
  counts: ReadonlyMap<string, number>,
  { shown }: LogUrl,
  name: string,
  count: number,
): Promise<boolean> {
  const { node, index } = wholeOf(name);
  const ofWhole = counts.get(node) ?? 0;
  if (index < ofWhole)
    throw new MaceKenError("MK_PARTS_DIFFER", `${name} in ${shown} is one of the ${ofWhole} parts of ${node}`, {
      remedy: `Start ${node} with --parts ${ofWhole}, or give this node another name.`,
    });
  const known = counts.get(name);
  if (known === undefined || known === count) return known !== undefined;
  const error = partsDiffer(`${name} in ${shown}`, known, count);
  if ((await usedOf(session, name, known)).length > 0) throw error;
  throw new MaceKenError("MK_PARTS_DIFFER", `${error.message}, though none of them has data yet`, {
    details: { stored: known, given: count },
    remedy: `Start it with --parts ${known}. Or, if no process is starting it: DELETE FROM maceken_parts WHERE node = '${name}'`,
  });
}

function nameTaken({ shown }: LogUrl, name: string, count: number, taken: string): MaceKenError {
  if (taken === name) return partsDiffer(`${name} in ${shown}`, 1, count);
  return new MaceKenError("MK_PARTS_DIFFER", `${shown} has a node ${taken}, and a part of ${name} needs this name`, {
    remedy: "Give the node with parts another name.",
  });
}
