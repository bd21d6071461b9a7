/**
 * Temporal's worker and client in one process, behind HTTP. They share a connection, so that the server can hand a new workflow to the
 * worker in its answer to the client ("eager start"). Arguments: the server's port, the name of a workflow in temporal-order.ts, and
 * "tuned" or "default".
 */
import { fileURLToPath } from "node:url";
import { Client } from "@temporalio/client";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { obey } from "../../lib/obey.ts";
import { countSteps, steps } from "../../programs/steps.ts";
import { front } from "../front.ts";

const [, , serverPort, workflow, tuning] = process.argv;
const isTuned = tuning === "tuned";
const taskQueue = "orders";
/** More than the workflows under way, because an eager task that finds no free slot goes through the task queue. */
const slots = 200;
const tunedOptions = {
  maxConcurrentWorkflowTaskExecutions: slots,
  maxConcurrentActivityTaskExecutions: slots,
  maxConcurrentLocalActivityExecutions: slots,
  // A workflow that stays in the cache is not replayed.
  maxCachedWorkflows: 1_000,
};

Runtime.install({ logger: new DefaultLogger("ERROR") });
const connection = await NativeConnection.connect({ address: `127.0.0.1:${serverPort}` });
const worker = await Worker.create({
  connection,
  taskQueue,
  workflowsPath: fileURLToPath(new URL("temporal-order.ts", import.meta.url)),
  activities: steps,
  ...(isTuned ? tunedOptions : {}),
});
const client = new Client({ connection });
const port = await front((id) =>
  client.workflow.execute<(id: string) => Promise<string>>(workflow!, {
    taskQueue,
    workflowId: id,
    args: [id],
    requestEagerStart: isTuned,
  }),
);

obey({ port: () => port, steps: countSteps });
await worker.run();
