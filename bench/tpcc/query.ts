/** Runs a statement on a connection to PostgreSQL, and returns its rows. */
import pg from "pg";

// Money and times are `bigint` columns, which `pg` would return as strings.
pg.types.setTypeParser(pg.types.builtins.INT8, Number);

export type Query = (text: string, ...values: unknown[]) => Promise<pg.QueryResult["rows"]>;

export function queryOn(client: pg.ClientBase): Query {
  return async (text, ...values) => (await client.query({ text, values })).rows;
}
