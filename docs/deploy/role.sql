-- The role for nodes that keep their log in PostgreSQL (--log).
CREATE ROLE maceken LOGIN PASSWORD '…';

-- A node creates its tables, whose names all begin with maceken_, in
-- the first schema of its search_path, and many nodes can share them. It
-- keeps them if the role's path changes later; ?options=-csearch_path=staging
-- in the URL chooses others.
CREATE SCHEMA AUTHORIZATION maceken;

-- Keeps the node's data out of the server's log of slow statements. A node
-- warns if this is needed.
ALTER ROLE maceken SET log_parameter_max_length = 0;

-- Other settings of the server, database or role do not matter, because each
-- session sets what it needs. The exception is default_transaction_read_only:
-- while it is on, nodes wait.
--
-- THE PASSWORD belongs in ~/.pgpass or PGPASSWORD, because other users of the
-- machine can see command lines. To change it, change it in the database
-- first. Then:
--
-- - With ~/.pgpass (or PGPASSFILE), edit the file. Each new connection reads
--   it, so no restart is needed.
-- - With PGPASSWORD, restart the standby with the new one, and then the node.
--   Open connections stay, but a process with the old password cannot replace
--   one that it loses.
--
-- TLS is set in the URL, with the certificate of the server's authority:
--
--   ?sslmode=verify-full&sslrootcert=/etc/ssl/db.pem
--
-- Node does not trust Amazon's authority by default, and `pg` checks
-- certificates with sslmode=require too. Without sslmode in the URL or
-- PGSSLMODE, the node asks for TLS and checks no certificate. Beyond loopback,
-- it then warns, and refuses a server without TLS. sslmode=prefer and allow
-- accept such a server, and sslmode=disable does not ask for TLS.
--
-- COMPRESSION makes commits faster. If your tables were created without it:
--
--   ALTER TABLE maceken_pieces ALTER COLUMN bytes SET STORAGE EXTENDED,
--     ALTER COLUMN bytes SET COMPRESSION lz4;
