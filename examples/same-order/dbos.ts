import { DBOS } from "@dbos-inc/dbos-sdk";
import * as warehouse from "./warehouse.ts";

const step = (name: string, run: () => Promise<string>) => DBOS.runStep(run, { name, retriesAllowed: true });

const order = DBOS.registerWorkflow(
  async (id: string, item: string): Promise<string> => {
    await step("reserve", () => warehouse.reserve(id, item));
    const payment = await DBOS.recv<boolean>("payment", 2 * 24 * 3600);
    if (payment !== null) return await step("ship", () => warehouse.ship(id));
    await step("release", () => warehouse.release(id));
    return "expired";
  },
  { name: "order" },
);

export const place = (id: string, item: string) => DBOS.startWorkflow(order, { workflowID: id })(id, item);
export const pay = (id: string) => DBOS.send(id, true, "payment");

DBOS.setConfig({ name: "shop", systemDatabaseUrl: process.env["DATABASE_URL"]! });
await DBOS.launch();
