/** PostgreSQL as a system of the benchmark: a server of its own with schema.sql, behind the process of postgres-front.ts. */
import { readFileSync } from "node:fs";
import pg from "pg";
import { PostgresServer } from "../../test/lib/postgres.ts";
import { patienceMs } from "../../test/lib/until.ts";
import { Child } from "../lib/child.ts";
import type { DistrictDump, OrderDump, WarehouseDump } from "./judge.ts";
import { type Batch, batchesOf, oneTo, type Row, type Size } from "./population.ts";
import { type Query, queryOn } from "./query.ts";
import type { System } from "./system.ts";

const settings = { shared_buffers: "512MB", fsync: "on", synchronous_commit: "on" };
const rowsPerLoad = 2000;

export class PostgresSystem implements System {
  readonly name: "statements" | "procedures";
  port = 0;
  #server: PostgresServer | undefined;
  #front: Child | undefined;

  constructor(name: PostgresSystem["name"]) {
    this.name = name;
  }

  get pids(): number[] {
    return [this.#front!.pid, this.#server!.pid];
  }

  async start(): Promise<void> {
    if (this.#server === undefined) this.#server = await PostgresServer.create(settings);
    else await this.#server.start();
    this.#front = await Child.start({
      module: new URL("postgres-front.ts", import.meta.url),
      args: [this.name, this.#server.url],
      // MaceKen's compiler would add its write barrier to this code and to `pg`.
      plain: true,
      nodeArgs: ["--import", new URL("../programs/plain-loader.mjs", import.meta.url).href],
      startTimeoutMs: patienceMs,
    });
    this.port = await this.#front.call<number>("port");
  }

  load(size: Size): Promise<void> {
    return this.#connected(async (query) => {
      await query(readFileSync(new URL("schema.sql", import.meta.url), "utf8"));
      for (const batch of batchesOf(size, rowsPerLoad)) await loadBatch(query, batch);
      await query("vacuum analyze");
      await query("checkpoint");
    });
  }

  dump(size: Size): Promise<WarehouseDump[]> {
    return this.#connected(async (query) => {
      const dump: WarehouseDump[] = [];
      for (const w of oneTo(size.warehouses)) dump.push(await dumpWarehouse(query, w));
      return dump;
    });
  }

  async kill(): Promise<void> {
    await Promise.all([this.#server!.kill(), this.#front!.kill()]);
  }

  async stop(): Promise<void> {
    await this.#front?.kill();
    await this.#server?.stop("fast");
  }

  async #connected<T>(work: (query: Query) => Promise<T>): Promise<T> {
    const client = new pg.Client({ connectionString: this.#server!.url });
    // A lost connection also makes the next query fail, which reports it.
    client.on("error", () => {});
    await client.connect();
    try {
      return await work(queryOn(client));
    } finally {
      await client.end();
    }
  }
}

async function loadBatch(query: Query, { table, w, rows }: Batch): Promise<void> {
  // Fields for which the table has no column are ignored.
  const insert = (into: string, records: readonly Row[]): Promise<unknown> =>
    query(`insert into ${into} select * from json_populate_recordset(null::${into}, $1)`, JSON.stringify(records));
  const idColumns: Readonly<Record<string, string>> = { item: "item", stock: "item", district: "d" };
  const records = rows.map(([id, row]) => ({ w, [idColumns[table] ?? "id"]: id, ...row, lines: undefined }));
  await insert(table, records);
  if (table !== "orders") return;
  const orders = rows.map(([, row]) => row);
  const orderLines = orders.flatMap(({ d, o, lines }) =>
    (lines as Row[]).map((line, i) => ({ w, d, o, n: i + 1, ...line })),
  );
  const newOrders = orders.filter(({ carrier }) => carrier === null).map(({ d, o }) => ({ w, d, o }));
  await insert("order_line", orderLines);
  await insert("new_order", newOrders);
}

async function dumpWarehouse(query: Query, w: number): Promise<WarehouseDump> {
  const [{ ytd }] = await query("select ytd from warehouse where w = $1", w);
  const districts: DistrictDump[] = [];
  for (const { d } of await query("select d from district where w = $1 order by d", w))
    districts.push(await dumpDistrict(query, w, d));
  return {
    ytd,
    districts,
    history: await query("select c, cd, cw, d, amount from history where w = $1", w),
    stock: await query("select quantity, ytd, orders from stock where w = $1 order by item", w),
  };
}

async function dumpDistrict(query: Query, w: number, d: number): Promise<DistrictDump> {
  const select = (what: string, order: string): ReturnType<Query> =>
    query(`select ${what} where w = $1 and d = $2 order by ${order}`, w, d);
  const [{ ytd, next }] = await select("ytd, next from district", "d");
  const orders = new Map<number, OrderDump>();
  for (const { o, c, carrier, count } of await select("o, c, carrier, count from orders", "o"))
    orders.set(o, { c, carrier, count, lines: [] });
  for (const { o, item, supply, quantity, amount, deliveredAt } of await select("* from order_line", "o, n"))
    orders.get(o)!.lines.push([item, supply, quantity, amount, deliveredAt !== null]);
  return {
    ytd,
    next,
    customers: await select("balance, ytd, payments, deliveries from customer", "c"),
    orders,
    newOrders: (await select("o from new_order", "o")).map(({ o }) => o),
    ordersByCustomer: [],
  };
}
