/** The orders of programs/cold-orders.ts as rows in PostgreSQL, whose URL is the argument. One prepared statement also stores the answer. */
import pg from "pg";
import { obey } from "../lib/obey.ts";
import { front } from "../peers/front.ts";

const pool = new pg.Pool({ connectionString: process.argv[2], max: 32 });
const columns = "id text PRIMARY KEY, number int, customer text, status text, revision int, content jsonb";
// With free space in each page, an update that changes no indexed column stays in its page.
for (const table of ["orders", "listed"]) await pool.query(`CREATE TABLE ${table} (${columns}) WITH (fillfactor = 85)`);
await pool.query("CREATE INDEX ON listed (status, number) INCLUDE (id, customer)");
await pool.query("CREATE INDEX ON listed (customer, number) INCLUDE (id, status)");
await pool.query("CREATE TABLE answers (request text PRIMARY KEY, revision int NOT NULL)");

function reviseIn(table: string): string {
  return `WITH answered AS (SELECT revision FROM answers WHERE request = $2),
    changed AS (
      UPDATE ${table} SET revision = revision + 1, status = CASE status WHEN 'open' THEN 'closed' ELSE 'open' END
      WHERE id = $1 AND NOT EXISTS (SELECT FROM answered) RETURNING revision),
    noted AS (INSERT INTO answers SELECT $2, revision FROM changed)
    SELECT revision FROM answered UNION ALL SELECT revision FROM changed`;
}

const port = await front(async (path, request) => {
  const [table, id] = path.split("/") as [string, string];
  const { rows } = await pool.query<{ revision: number }>({
    name: table,
    text: reviseIn(table),
    values: [id, request],
  });
  return rows[0]!.revision;
});

obey({
  async fill({ keys, customers, content }: { keys: number; customers: number; content: string }): Promise<number> {
    const orders = "SELECT 'key' || n, n, 'customer' || n % $2, 'open', 0, $3::jsonb FROM generate_series(0, $1 - 1) n";
    for (const table of ["orders", "listed"])
      await pool.query(`INSERT INTO ${table} ${orders}`, [keys, customers, content]);
    await pool.query("VACUUM ANALYZE");
    await pool.query("CHECKPOINT");
    return port;
  },
});
