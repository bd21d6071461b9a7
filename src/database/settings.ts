/**
 * What each session says before its first statement, so that no default of the server, the database, the role or the URL
 * matters. These are statements, because poolers refuse settings that come with the connection.
 *
 * One default is obeyed: `default_transaction_read_only` is how operators and providers stop all writes, as before a migration.
 * No statement returns a date or a fraction, has a backslash, or depends on the language of messages.
 */

const everywhere: Readonly<Record<string, string>> = {
  // When statements and sessions end. The first one also counts for the rest of this list.
  statement_timeout: "0",
  // Longer than the client ever waits. The server does not notice that a client has gone while it waits for a lock.
  lock_timeout: "2min",
  idle_in_transaction_session_timeout: "2min",
  exit_on_error: "off",
  tcp_keepalives_idle: "5",
  tcp_keepalives_interval: "1",
  tcp_keepalives_count: "10",
  tcp_user_timeout: "0",
  // How they lock and commit: an update that has waited for the row must look at it again, and not fail.
  default_transaction_isolation: "read committed",
  synchronous_commit: "on",
  // What they return. A warning is the only sign that a commit has not reached the replica.
  client_min_messages: "warning",
  client_encoding: "UTF8",
  bytea_output: "hex",
  row_security: "on",
  default_table_access_method: "heap",
  // How long they take.
  plan_cache_mode: "auto",
  jit: "off",
  max_parallel_workers_per_gather: "0",
  enable_indexscan: "on",
  enable_nestloop: "on",
  enable_sort: "on",
  enable_tidscan: "on",
  // What the server's log gets of a node's data.
  log_parameter_max_length_on_error: "0",
  debug_print_plan: "off",
};

/** Older servers do not know the first two, and the others need a privilege. */
const wherePossible = [
  "idle_session_timeout",
  "transaction_timeout",
  "log_parameter_max_length",
  "auto_explain.log_parameter_max_length",
];

const isOurs = "IN (SELECT oid FROM pg_roles WHERE rolname IN (current_user, session_user))";

/**
 * The schemas in which the tables may be. The search path says where they are made. If it changes later, a node must not
 * begin again with new tables: it keeps those that its role owns or was granted by name. A path in the URL or in PGOPTIONS is a choice, not
 * a default.
 */
const schemas = `SELECT relnamespace::regnamespace::text AS name FROM pg_class WHERE oid = to_regclass('maceken_nodes')
  UNION ALL SELECT relnamespace::regnamespace::text FROM pg_class, path
  WHERE relname = 'maceken_nodes' AND relkind = 'r' AND to_regclass('maceken_nodes') IS NULL AND is_default
    AND (relowner ${isOurs} OR EXISTS (SELECT FROM aclexplode(relacl) WHERE grantee ${isOurs}))`;

/** A default `role` lets several users share the tables. It is given up if it can neither use the tables nor make them. */
const leaveRole = `SELECT set_config('role', 'none', false) WHERE current_user <> session_user AND NOT coalesce(
  has_table_privilege(to_regclass('maceken_nodes'), 'UPDATE'),
  has_schema_privilege(current_schema(), 'CREATE') AND NOT EXISTS (
    SELECT FROM pg_class WHERE relname = 'maceken_nodes' AND pg_get_userbyid(relowner) = session_user),
  false)`;

/** Begins a text of several statements, which are one transaction, so that it depends on no default itself. */
export const plainly = "SET LOCAL statement_timeout = 0; SET TRANSACTION ISOLATION LEVEL READ COMMITTED";

/** Several statements. The last returns one row; `schemas` is null unless the tables are in several and it is not known which is meant. */
export function setUp(application: string): string {
  return `${plainly};
${Object.entries(everywhere)
  .map(([name, value]) => `SET ${name} = '${value}';`)
  .join("\n")}
SET application_name = '${application.replace(/[^ -~]|['\\]/g, "?")}';
${leaveRole};
SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('${wherePossible.join("', '")}')
  AND (context = 'user' OR current_setting('is_superuser') = 'on');
WITH path AS (SELECT source NOT IN ('client', 'session') AS is_default FROM pg_settings WHERE name = 'search_path'), found AS (${schemas})
SELECT pg_is_in_recovery() AS is_replica, pg_backend_pid() AS pid, current_setting('application_name') AS application,
  (SELECT string_agg(name, ', ' ORDER BY name) FROM found HAVING count(*) > 1) AS schemas,
  set_config('search_path', coalesce((SELECT min(name) FROM found), quote_ident(nullif(current_schema(), 'pg_catalog')),
    (SELECT 'public' FROM path WHERE is_default), ''), false)`;
}
