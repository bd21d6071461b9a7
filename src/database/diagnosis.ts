/**
 * Asks the server why statements wait, and what else an operator should know. The results are only reported, and never
 * decide what is durable.
 */
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { DatabaseSession } from "./session.ts";

const queryTimeoutMs = 2_000;

/** Finds locks that block writers and are held by other sessions than those of a node. */
const locks = `SELECT 'process ' || pid || ' has locked ' || relation::regclass::text FROM pg_locks JOIN pg_stat_activity USING (pid)
  WHERE granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND relation IN (to_regclass('maceken_nodes'), to_regclass('maceken_files'), to_regclass('maceken_pieces'))
    AND mode NOT IN ('AccessShareLock', 'ShareUpdateExclusiveLock') AND application_name !~ '^(maceken( beat| running)?$|[0-9]+@)'`;

const waits = `SELECT (${locks} LIMIT 1) AS locked, current_setting('synchronous_standby_names') = '' AS is_alone,
  EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < clock_timestamp() - interval '500 ms') AS lacks_replica`;

export const noReplicaNamed = "synchronous_standby_names is empty, so a commit would be on one machine only";

/** Returns why the statements of a log hang or are not durable. The text is empty if the server shows no reason. */
export async function whyWaiting(session: DatabaseSession, needsReplica: boolean): Promise<string> {
  const row = (await session.query(waits, [], queryTimeoutMs)).rows[0]!;
  if (row["lacks_replica"] === true) return "commits wait for a replica, which is missing or slow";
  if (typeof row["locked"] === "string") return row["locked"];
  return needsReplica && row["is_alone"] === true ? noReplicaNamed : "";
}

/** With so many old versions of the rows of nodes, a commit takes a millisecond longer. */
const manyVersions = 20_000;

const holders = `SELECT 'the transaction of process ' || pid AS holder, greatest(age(backend_xmin), age(backend_xid)) AS age FROM pg_stat_activity
    WHERE datname = current_database() OR datname IS NULL
  UNION ALL SELECT 'the replication slot ' || slot_name, age(xmin) FROM pg_replication_slots
  UNION ALL SELECT 'the prepared transaction ' || gid, age(transaction) FROM pg_prepared_xacts WHERE database = current_database()`;

const risks = `SELECT current_setting('log_parameter_max_length') <> '0' AND (current_setting('log_statement') IN ('mod', 'all')
    OR current_setting('log_min_duration_statement') <> '-1' OR current_setting('log_min_duration_sample') <> '-1'
    OR current_setting('log_transaction_sample_rate') <> '0') AS logs_parameters,
  (SELECT holder FROM (${holders}) holders WHERE age > ${manyVersions}
    AND pg_stat_get_dead_tuples('maceken_nodes'::regclass) > ${manyVersions} ORDER BY age DESC LIMIT 1) AS holder`;

/** Returns warnings about settings and sessions that harm a node without causing errors. */
export async function cautions(session: DatabaseSession): Promise<Note[]> {
  const row = (await session.query(risks, [], queryTimeoutMs)).rows[0]!;
  const notes: Note[] = [];
  const warn = (message: string, remedy: string): void =>
    void notes.push({ level: "warn", message, fields: { remedy } });
  if (session.isUnverified)
    warn(
      "the connection to PostgreSQL is encrypted, but the server's certificate is not checked",
      "Add sslmode=verify-full&sslrootcert=FILE to --log.",
    );
  if (row["logs_parameters"] === true)
    warn(
      "PostgreSQL logs statements with their parameters, so the node's data can get into the server's log",
      "As an administrator, run ALTER ROLE … SET log_parameter_max_length = 0 for the user of --log, and restart the node.",
    );
  if (typeof row["holder"] === "string")
    warn(
      `commits get slower, because ${row["holder"]} keeps PostgreSQL from removing old versions of rows`,
      "End it. Run dumps and long reports on a replica without hot_standby_feedback, or give the log a database of its own.",
    );
  return notes;
}
