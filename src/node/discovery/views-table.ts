/**
 * The table `maceken_views`: for each part of a node, its *view*, which lists the other parts that it cannot reach
 * ("misses"). Parts that cannot reach each other learn from it that both are running, and `maceken status` reads it on
 * machines that have no part. A part only writes its row while it misses another one, so a healthy node does not use
 * the table. Nothing but reports depends on it.
 */
import { processOf, withSession } from "../../database/claim.ts";
import { type LogUrl, parseLogUrl } from "../../database/log-url.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import type { DatabaseSession } from "../../database/session.ts";
import type { MissingPart } from "../../observe/state/missing-parts.ts";
import { answerMs, hintTableError, makeTable, rowsIfThere } from "./hint-tables.ts";

/**
 * A row counts only while `id` and `epoch` are those of the part's log, so it ends with the process that wrote it. It
 * also expires, because that process may hang, and a failover may lose the write that clears it.
 */
export const viewsTable = `CREATE TABLE IF NOT EXISTS maceken_views (
  node text COLLATE "C" PRIMARY KEY,
  id uuid NOT NULL,
  epoch bigint NOT NULL,
  at timestamptz NOT NULL,
  view jsonb NOT NULL
);`;

const writeView = `INSERT INTO maceken_views SELECT node, id, epoch, clock_timestamp(), $3::jsonb FROM maceken_nodes
  WHERE node = $1 AND owner = $2
  ON CONFLICT (node) DO UPDATE SET id = excluded.id, epoch = excluded.epoch, at = excluded.at, view = excluded.view`;

const readViews = `SELECT node, view::text FROM maceken_views JOIN maceken_nodes USING (node, id, epoch)
  WHERE node = ANY($1) AND beat <> -1 AND at > clock_timestamp() - interval '15 s'`;

const readOwners = `SELECT node, owner, concat_ws(' ', epoch, seq, beat) AS sign FROM maceken_nodes
  WHERE node = ANY($1) AND beat <> -1`;

/** What one part reports about the other parts. */
export interface PublishedView {
  /** The parts from which this part has not heard for a moment, including those in `missing`. */
  readonly suspects: readonly number[];
  readonly missing: readonly MissingPart[];
}

/** A process that has not given up its log. It may have been killed. */
export interface OwnerRow {
  readonly id: string;
  readonly pid: number;
  readonly host: string;
  /** A text that changes several times a second while the process runs, even while its event loop is blocked. */
  readonly sign: string;
}

/** The keys of both maps are the names of the parts. */
export interface OwnersAndViews {
  readonly owners: ReadonlyMap<string, OwnerRow>;
  /** Undefined if this role may not use the table. */
  readonly views: ReadonlyMap<string, PublishedView> | undefined;
}

/** Writes the view of the part that owns `log`, and reads what is known of these parts. Errors: MK_DATABASE_UNAVAILABLE. */
export function exchangeViews(
  log: Pick<OwnedLog, "found" | "owner">,
  view: PublishedView,
  names: readonly string[],
): Promise<OwnersAndViews> {
  const { url, node } = log.found;
  return withSession(url, 0, async (session) => {
    // The write must not wait for a replica or a lock: each such wait would keep a connection.
    await session.query(`SET synchronous_commit = off; SET lock_timeout = ${answerMs}`, [], answerMs);
    const views = await unlessForbidden(url, async () => {
      await makeTable(session, "maceken_views", viewsTable);
      await session.query(writeView, [node, log.owner, JSON.stringify(view)], answerMs);
      return viewsIn(session, names);
    });
    const owners = new Map<string, OwnerRow>();
    for (const row of (await session.query(readOwners, [names], answerMs)).rows) {
      const id = row["owner"] as string;
      owners.set(row["node"] as string, { id, ...processOf(id), sign: row["sign"] as string });
    }
    return { owners, views };
  });
}

/** Returns the views that these parts have published. Errors: MK_USAGE, MK_DATABASE_UNAVAILABLE. */
export async function viewsOf(log: string, names: readonly string[]): Promise<ReadonlyMap<string, PublishedView>> {
  const url = parseLogUrl(log);
  const views = await withSession(url, 0, (session) => unlessForbidden(url, () => viewsIn(session, names)));
  return views ?? new Map();
}

async function viewsIn(session: DatabaseSession, names: readonly string[]): Promise<Map<string, PublishedView>> {
  const rows = await rowsIfThere(session, readViews, [names]);
  return new Map(rows.map(({ node, view }) => [node as string, JSON.parse(view as string) as PublishedView]));
}

/** The table is optional, because a role that was set up for an earlier version may not be allowed to create it. */
async function unlessForbidden<T>(url: LogUrl, action: () => Promise<T>): Promise<T | undefined> {
  try {
    return await action();
  } catch (error) {
    if (hintTableError(error, url, "maceken_views") === error) throw error;
    return undefined;
  }
}
