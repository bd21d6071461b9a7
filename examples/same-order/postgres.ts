import pg from "pg";
import * as warehouse from "./warehouse.ts";

export const pool = new pg.Pool({ connectionString: process.env["DATABASE_URL"] });

export const place = (id: string, item: string) =>
  pool.query("INSERT INTO orders (id, item) VALUES ($1, $2) ON CONFLICT DO NOTHING", [id, item]);

export const pay = (id: string) =>
  pool.query(
    "UPDATE orders SET paid = true, due = CASE step WHEN 'wait' THEN now() ELSE due END WHERE id = $1 AND step IN ('reserve', 'wait')",
    [id],
  );

/** Does the next step of one order. Call it again and again, in as many processes as you like. */
export async function work(): Promise<void> {
  // The order is ours for a minute. If this process ends or the step fails, it is due again then.
  const { rows } = await pool.query(`
    UPDATE orders SET due = now() + interval '1 minute',
      step = CASE WHEN step <> 'wait' THEN step WHEN paid THEN 'ship' ELSE 'release' END
    WHERE id = (SELECT id FROM orders WHERE due <= now() ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING *`);
  for (const { id, item, step } of rows) {
    if (step === "reserve") await warehouse.reserve(id, item);
    else await (step === "ship" ? warehouse.ship(id) : warehouse.release(id));
    const next =
      step === "reserve"
        ? "step = 'wait', due = now() + CASE WHEN paid THEN '0' ELSE interval '2 days' END"
        : "step = 'done', due = 'infinity'";
    await pool.query(`UPDATE orders SET ${next} WHERE id = $1`, [id]);
  }
}
