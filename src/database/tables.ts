/**
 * The tables of logs in PostgreSQL, and the condition under which the database may acknowledge a commit. A change to
 * these tables changes what a commit means; postgres-store.ts and claim.ts say why they are safe.
 */

/**
 * A version that stores something else must raise this number. Each version refuses the formats that it does not know.
 */
export const tablesFormat = 1;

/**
 * `maceken_nodes` has one row for each node. `owner` is the fencing token, which is never reused, and `epoch` counts
 * the owners. `seq` is the last commit. `beat` is the owner's heartbeat counter, or -1 after a clean stop. `lost` is a
 * commit that an owner remembers and the database does not. The pages of this table are mostly empty, so that updates
 * stay in them.
 *
 * `maceken_pieces` has the content of files, and `maceken_files` their names. One name has no content, but says what a
 * process in a crash loop is running (heartbeat-thread.ts). Names compare by their bytes.
 *
 * The content is compressed if the server has LZ4, because a log is repetitive and a commit waits until all of it is on
 * two disks. PostgreSQL's other method takes more time than it saves.
 */
export const logTables = `CREATE TABLE IF NOT EXISTS maceken_nodes (
  node text COLLATE "C" PRIMARY KEY,
  format int NOT NULL,
  id uuid NOT NULL DEFAULT gen_random_uuid(),
  epoch bigint NOT NULL DEFAULT 0,
  seq bigint NOT NULL DEFAULT 0,
  beat bigint NOT NULL DEFAULT -1,
  lease_ms int NOT NULL DEFAULT 0,
  owner text NOT NULL DEFAULT '',
  lost bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 10);
CREATE TABLE IF NOT EXISTS maceken_files (
  node text COLLATE "C",
  name text COLLATE "C",
  file text COLLATE "C" NOT NULL,
  PRIMARY KEY (node, name)
);
CREATE TABLE IF NOT EXISTS maceken_pieces (
  node text COLLATE "C",
  file text COLLATE "C",
  seq bigint,
  part int,
  position bigint NOT NULL,
  bytes bytea NOT NULL,
  PRIMARY KEY (node, file, seq, part)
);
DO $$ BEGIN
  EXECUTE 'ALTER TABLE maceken_pieces ALTER COLUMN bytes SET COMPRESSION lz4';
EXCEPTION WHEN OTHERS THEN
  ALTER TABLE maceken_pieces ALTER COLUMN bytes SET STORAGE EXTERNAL;
END $$;`;

/**
 * Returns an SQL condition that holds if the session's commits are acknowledged only when they are on all required
 * disks. Each write checks it, because an operator, a failover manager or a pooler can change the settings at any time.
 */
export function isCareful(needsReplica: boolean): string {
  const syncs = "current_setting('synchronous_commit') IN ('on', 'remote_apply')";
  return needsReplica ? `(${syncs} AND current_setting('synchronous_standby_names') <> '')` : `(${syncs})`;
}
