/** The two workflows in DBOS Transact. The argument is PostgreSQL's port. */
import { DBOS } from "dbos-sdk-5";
import pg from "pg";
import { obey } from "../../lib/obey.ts";
import {
  type Basket,
  countSteps,
  emptySteps,
  orderSteps,
  type Receipt,
  statuses,
  totalCents,
} from "../../programs/steps.ts";
import { front } from "../front.ts";

const url = `postgresql://bench@127.0.0.1:${process.argv[2]}/postgres`;
const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 });
await pool.query(`
  CREATE TABLE orders (shop text, id text, status text, placed_at timestamptz, customer text, lines jsonb, cents int,
    charge text, tracking text, PRIMARY KEY (shop, id));
  CREATE INDEX ON orders (shop, status, placed_at)`);

/** Each may run twice, so it can be part of a step, and needs no checkpoint of its own. */
const statements = {
  placed: "INSERT INTO orders VALUES ($1, $2, 'placed', now(), $3, $4, $5) ON CONFLICT DO NOTHING",
  reserved: "UPDATE orders SET status = 'reserved' WHERE shop = $1 AND id = $2",
  charged: "UPDATE orders SET status = 'charged', charge = $3 WHERE shop = $1 AND id = $2",
  shipped: "UPDATE orders SET status = 'shipped', tracking = $3 WHERE shop = $1 AND id = $2",
};

function step<Result>(name: string, run: () => Promise<Result>): Promise<Result> {
  return DBOS.runStep(run, { name });
}

async function runEmpty(id: string): Promise<string> {
  const reserved = await step("first", () => emptySteps.first(id));
  const charged = await step("second", () => emptySteps.second(reserved));
  return step("third", () => emptySteps.third(charged));
}

async function placeOrder(key: string, { customer, address, lines }: Basket): Promise<Receipt> {
  const [shop, id] = key.split("-") as [string, string];
  const store = (name: keyof typeof statements, ...values: unknown[]): Promise<unknown> =>
    pool.query({ name, text: statements[name], values: [shop, id, ...values] });
  const total = totalCents(lines);
  const { reservation } = await step("reserve", async () => {
    await store("placed", customer, JSON.stringify(lines), total);
    const reserved = await orderSteps.reserve(id, lines);
    await store("reserved");
    return reserved;
  });
  const { cents } = await step("charge", async () => {
    const paid = await orderSteps.charge(`${key}-charge`, { customer, cents: total });
    await store("charged", paid.charge);
    return paid;
  });
  const { tracking } = await step("ship", async () => {
    const shipped = await orderSteps.ship({ address, reservation });
    await store("shipped", shipped.tracking);
    return shipped;
  });
  return { status: "shipped", cents, tracking };
}

async function counts(shop: string): Promise<number[]> {
  const { rows } = await pool.query("SELECT status, count(*)::int FROM orders WHERE shop = $1 GROUP BY status", [shop]);
  return statuses.map((status) => rows.find((row) => row.status === status)?.count ?? 0);
}

const empty = DBOS.registerWorkflow(runEmpty);
const realistic = DBOS.registerWorkflow(placeOrder);
DBOS.setConfig({ name: "bench", systemDatabaseUrl: url, logLevel: "error", enableOTLP: false, runAdminServer: false });
await DBOS.launch();
const port = await front(async (path, _request, body) => {
  const [workflow, workflowID] = path.split("/") as [string, string];
  const handle =
    workflow === "empty"
      ? await DBOS.startWorkflow(empty, { workflowID })(workflowID)
      : await DBOS.startWorkflow(realistic, { workflowID })(workflowID, JSON.parse(body));
  return handle.getResult();
});

obey({ port: () => port, steps: countSteps, counts });
