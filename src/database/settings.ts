/**
 * The settings that each session applies before its first statement, so that no default of the server, the database,
 * the role or the URL matters. They are sent as statements, because poolers refuse settings that come with the
 * connection.
 *
 * One default is obeyed: `default_transaction_read_only` is how operators and providers stop all writes, as before a
 * migration. No statement returns a date or a fraction, has a backslash, or depends on the language of messages.
 */

const requiredSettings: Readonly<Record<string, string>> = {
  // These settings decide when statements and sessions end. The first one also applies to the rest of this list.
  statement_timeout: "0",
  // The lock timeout is longer than the client ever waits. It is needed because the server does not notice a lost
  // client during a wait for a lock.
  lock_timeout: "2min",
  idle_in_transaction_session_timeout: "2min",
  exit_on_error: "off",
  tcp_keepalives_idle: "5",
  tcp_keepalives_interval: "1",
  tcp_keepalives_count: "10",
  tcp_user_timeout: "0",
  // An update that has waited for the row must read it again instead of failing, and a commit must wait for the disks.
  default_transaction_isolation: "read committed",
  synchronous_commit: "on",
  // These settings decide what statements return. A warning is the only sign that a commit has not reached the replica.
  client_min_messages: "warning",
  client_encoding: "UTF8",
  bytea_output: "hex",
  row_security: "on",
  default_table_access_method: "heap",
  // These settings keep the plans of statements fast.
  plan_cache_mode: "auto",
  jit: "off",
  max_parallel_workers_per_gather: "0",
  enable_indexscan: "on",
  enable_nestloop: "on",
  enable_sort: "on",
  enable_tidscan: "on",
  // These settings keep a node's data out of the server's log.
  log_parameter_max_length_on_error: "0",
  debug_print_plan: "off",
};

/**
 * These settings are set to 0 where possible. Older servers do not know the first two, and the others need a privilege.
 */
const wherePossible = [
  "idle_session_timeout",
  "transaction_timeout",
  "log_parameter_max_length",
  "auto_explain.log_parameter_max_length",
];

const isOurs = "IN (SELECT oid FROM pg_roles WHERE rolname IN (current_user, session_user))";

/**
 * Finds the schemas that may have the tables. The search path says where they are created. If it changes later, a node
 * must not start over with new tables, so it keeps those that its role owns or was granted by name. A path in the URL
 * or in PGOPTIONS is an explicit choice, and is obeyed.
 */
const schemas = `SELECT relnamespace::regnamespace::text AS name FROM pg_class WHERE oid = to_regclass('maceken_nodes')
  UNION ALL SELECT relnamespace::regnamespace::text FROM pg_class, path
  WHERE relname = 'maceken_nodes' AND relkind = 'r' AND to_regclass('maceken_nodes') IS NULL AND is_default
    AND (relowner ${isOurs} OR EXISTS (SELECT FROM aclexplode(relacl) WHERE grantee ${isOurs}))`;

/** A default `role` lets several users share the tables. It is given up if it can neither use the tables nor make them. */
const leaveRole = (
  isLocal: boolean,
): string => `SELECT set_config('role', 'none', ${isLocal}) WHERE current_user <> session_user AND NOT coalesce(
  has_table_privilege(to_regclass('maceken_nodes'), 'UPDATE'),
  has_schema_privilege(current_schema(), 'CREATE') AND NOT EXISTS (
    SELECT FROM pg_class WHERE relname = 'maceken_nodes' AND pg_get_userbyid(relowner) = session_user),
  false)`;

/** This prefix makes a text of several statements, which run as one transaction, independent of defaults. */
export const plainly = "SET LOCAL statement_timeout = 0; SET TRANSACTION ISOLATION LEVEL READ COMMITTED";

/**
 * Returns the statements that set a session up. The last returns one row, in which `schemas` is null unless several
 * schemas have the tables and none was chosen. With `isLocal`, the settings end with the transaction.
 */
export function setUp(application: string, isLocal = false): string {
  const set = isLocal ? "SET LOCAL" : "SET";
  return `${plainly};
${Object.entries(requiredSettings)
  .map(([name, value]) => `${set} ${name} = '${value}';`)
  .join("\n")}
${set} application_name = '${application.replace(/[^ -~]|['\\]/g, "?")}';
${leaveRole(isLocal)};
SELECT set_config(name, '0', ${isLocal}) FROM pg_settings WHERE name IN ('${wherePossible.join("', '")}')
  AND (context = 'user' OR current_setting('is_superuser') = 'on');
WITH path AS (SELECT source NOT IN ('client', 'session') AS is_default FROM pg_settings WHERE name = 'search_path'), found AS (${schemas})
SELECT pg_is_in_recovery() AS is_replica, pg_backend_pid() AS pid, current_setting('application_name') AS application,
  (SELECT string_agg(name, ', ' ORDER BY name) FROM found HAVING count(*) > 1) AS schemas,
  set_config('search_path', coalesce((SELECT min(name) FROM found), quote_ident(nullif(current_schema(), 'pg_catalog')),
    (SELECT 'public' FROM path WHERE is_default), ''), ${isLocal})`;
}
