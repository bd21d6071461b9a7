/** DBOS Transact on PostgreSQL: a request is a workflow of one transaction, a message is a workflow that the one before it starts. */
import { DBOS } from "@dbos-inc/dbos-sdk";
import { PostgresDataSource } from "@dbos-inc/postgres-datasource";
import pg from "pg";
import { obey } from "../../lib/obey.ts";
import { front } from "../front.ts";

const port = Number(process.argv[2]);
const url = `postgresql://bench@127.0.0.1:${port}/postgres`;
const admin = new pg.Client(url);
await admin.connect();
await admin.query("CREATE TABLE counters (name text PRIMARY KEY, value int NOT NULL)");
await admin.end();
const config = { host: "127.0.0.1", port, username: "bench", database: "postgres", max: 20, onnotice: () => undefined };
await PostgresDataSource.initializeDBOSSchema(config);
const data = new PostgresDataSource("bench", config);

const increment = data.registerTransaction(
  async (name: string): Promise<number> => {
    const rows = await PostgresDataSource.client<
      { value: number }[]
    >`INSERT INTO counters VALUES (${name}, 1) ON CONFLICT (name) DO UPDATE SET value = counters.value + 1 RETURNING value`;
    return rows[0]!.value;
  },
  { name: "increment", isolationLevel: "READ COMMITTED" },
);
const add = DBOS.registerWorkflow((name: string) => increment(name), { name: "add" });

let turns = 0;
const hit = DBOS.registerWorkflow(
  async (player: string): Promise<void> => {
    await increment(player);
    const [side, pair] = player.split("-");
    await DBOS.startWorkflow(hit)(`${side === "left" ? "right" : "left"}-${pair}`);
    turns++;
  },
  { name: "hit" },
);

DBOS.setConfig({ name: "bench", systemDatabaseUrl: url, logLevel: "error", enableOTLP: false, runAdminServer: false });
await DBOS.launch();
const listening = await front(async (name, request) =>
  (await DBOS.startWorkflow(add, { workflowID: request })(name)).getResult(),
);

obey({
  port: () => listening,
  async begin(inFlight: number) {
    for (let ball = 0; ball < inFlight; ball++) await DBOS.startWorkflow(hit)("left-0");
  },
  turns: () => turns,
});
