/** Finds out for a dry run whether a log could be claimed now, without changing the database. */
import { oneCopy, OwnerWatch, rowOfLog, withSession } from "./claim.ts";
import { parseLogUrl } from "./log-url.ts";
import { isCareful } from "./tables.ts";

/** Returns the names of the log's files. Errors: MK_DIRECTORY_LOCKED, MK_LOG_ONE_COPY, MK_USAGE, MK_DATABASE_UNAVAILABLE. */
export async function tryClaim(text: string, node: string): Promise<string[]> {
  const url = parseLogUrl(text);
  return withSession(url, 0, async (session) => {
    const ask = async (statement: string, ...values: string[]) => (await session.query(statement, values)).rows;
    // A claim is refused while the database would acknowledge a commit that is not on all required disks.
    const [server] = await ask(`SELECT ${isCareful(url.needsReplica)} AS is_careful`);
    if (server!["is_careful"] !== true) throw oneCopy(url);
    if ((await rowOfLog(session, node)) === undefined) return [];
    await new OwnerWatch(url, node, true).untilFree(session, 0);
    return (await ask("SELECT name FROM maceken_files WHERE node = $1", node)).map(({ name }) => name as string);
  });
}

/**
 * Returns whether a node has found that the database lacks commits of one of these logs. At least one of the logs must
 * exist.
 */
export async function hasLostCommits(text: string, nodes: readonly string[]): Promise<boolean> {
  const query = "SELECT 1 FROM maceken_nodes WHERE node = ANY($1) AND lost > 0";
  const { rows } = await withSession(parseLogUrl(text), 0, (session) => session.query(query, [nodes]));
  return rows.length > 0;
}
