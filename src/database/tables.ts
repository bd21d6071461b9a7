/**
 * The tables of logs in PostgreSQL, and the condition under which the database may acknowledge a commit. Whoever changes
 * these tables changes what a commit means: postgres-store.ts and claim.ts say why they are safe.
 */

/** A later version that stores something else gives it another number, and refuses those that it does not know. */
export const tablesFormat = 1;

/**
 * `maceken_nodes` has one row for each node: who may write (`owner`, a word that is never used again; `epoch` counts them),
 * how far the log has come (`seq`), and that the owner lives though it writes nothing (`beat`; -1 after a clean
 * stop). `lost` is a commit that an owner remembers and the database does not. The pages of this table are mostly empty,
 * so that updates stay in them. `maceken_pieces` has the content of files, which `maceken_files` names; one name has no content, but says what a process in a
 * crash loop is running (beat-thread.ts). Names compare by their bytes.
 *
 * The content is compressed if the server has LZ4: a log has much that repeats itself, and a commit waits until all of it is on two disks. The other
 * method of PostgreSQL takes longer than it saves.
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
 * True in a session whose commits are acknowledged only when they are on the disks that they need. Part of each statement
 * that counts, because an operator, a failover manager or a pooler between node and server can change it at any time.
 */
export function isCareful(needsReplica: boolean): string {
  const syncs = "current_setting('synchronous_commit') IN ('on', 'remote_apply')";
  return needsReplica ? `(${syncs} AND current_setting('synchronous_standby_names') <> '')` : `(${syncs})`;
}
