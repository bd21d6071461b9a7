/** The five transactions as prepared calls of the functions in schema.sql. */
import type pg from "pg";
import type { Handlers, Who } from "./inputs.ts";

export function proceduresOn(pool: pg.Pool): Handlers {
  async function call(name: string, ...values: unknown[]): Promise<unknown> {
    const text = `select ${name}(${values.map((_, i) => `$${i + 1}`)}) as answer`;
    // `pool.query` drops its connection after any error, and with it the plans. A rollback must not cost that.
    const client = await pool.connect();
    try {
      return (await client.query({ name, text, values })).rows[0].answer;
    } finally {
      client.release();
    }
  }

  return {
    newOrder(w, d, c, wanted) {
      const items = wanted.map(({ item }) => item);
      const supplies = wanted.map(({ supply }) => supply);
      const quantities = wanted.map(({ quantity }) => quantity);
      return call("new_order", w, d, c, items, supplies, quantities, Date.now());
    },
    payment: (w, d, cw, cd, who, amount) => call("payment", w, d, cw, cd, ...numberAndName(who), amount, Date.now()),
    orderStatus: (w, d, who) => call("order_status", w, d, ...numberAndName(who)),
    delivery: (w, carrier) => call("delivery", w, carrier, Date.now()),
    stockLevel: (w, d, threshold) => call("stock_level", w, d, threshold),
  };
}

function numberAndName(who: Who): [number | null, string | null] {
  return typeof who === "number" ? [who, null] : [null, who];
}
