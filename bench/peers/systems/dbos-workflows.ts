/** DBOS Transact on PostgreSQL in the workload of workflows: a workflow of three steps, started with its ID. The argument is PostgreSQL's port. */
import { DBOS } from "dbos-sdk-5";
import { obey } from "../../lib/obey.ts";
import { countSteps, steps } from "../../programs/steps.ts";
import { front } from "../front.ts";

const order = DBOS.registerWorkflow(
  async (id: string): Promise<string> => {
    const reserved = await DBOS.runStep(() => steps.reserve(id), { name: "reserve" });
    const charged = await DBOS.runStep(() => steps.charge(reserved), { name: "charge" });
    return DBOS.runStep(() => steps.ship(charged), { name: "ship" });
  },
  { name: "order" },
);

DBOS.setConfig({
  name: "bench",
  systemDatabaseUrl: `postgresql://bench@127.0.0.1:${process.argv[2]}/postgres`,
  logLevel: "error",
  enableOTLP: false,
  runAdminServer: false,
});
await DBOS.launch();
const port = await front(async (id) => (await DBOS.startWorkflow(order, { workflowID: id })(id)).getResult());

obey({ port: () => port, steps: countSteps });
