/** Orders as rows in PostgreSQL. Each request is one prepared statement, which also stores its answer under the idempotency key. */
import pg from "pg";
import { obey } from "../../lib/obey.ts";
import { front } from "../front.ts";

const [, , serverPort] = process.argv;
const pool = new pg.Pool({
  connectionString: `postgresql://bench@127.0.0.1:${serverPort}/postgres`,
  max: 32,
  idleTimeoutMillis: 0,
});
// With free space in each page, an update stays in its page and leaves the index alone.
await pool.query(
  "CREATE TABLE orders (id text PRIMARY KEY, revision int NOT NULL, content jsonb NOT NULL) WITH (fillfactor = 85)",
);
await pool.query("CREATE TABLE answers (request text PRIMARY KEY, revision int NOT NULL)");

/** `change` must do nothing if `answered` has a row. */
function idempotent(change: string): string {
  return `WITH answered AS (SELECT revision FROM answers WHERE request = $2),
    changed AS (${change} RETURNING revision),
    noted AS (INSERT INTO answers SELECT $2, revision FROM changed)
    SELECT revision FROM answered UNION ALL SELECT revision FROM changed`;
}

const place = idempotent("INSERT INTO orders SELECT $1, 0, $3::jsonb WHERE NOT EXISTS (SELECT FROM answered)");
const revise = idempotent(
  "UPDATE orders SET revision = revision + 1 WHERE id = $1 AND NOT EXISTS (SELECT FROM answered)",
);

const port = await front(async (path, request, body) => {
  const [, id, method] = path.split("/");
  const query =
    method === "place"
      ? { name: "place", text: place, values: [id, request, body] }
      : { name: "revise", text: revise, values: [id, request] };
  const { rows } = await pool.query<{ revision: number }>(query);
  if (rows.length === 0) throw new Error(`there is no order ${id}`);
  return rows[0]!.revision;
});

obey({ port: () => port });
