/**
 * Temporal's worker and client in one process, behind HTTP. They share a connection, so that the server can hand a new workflow to the
 * worker in its answer to the client ("eager start"). Arguments: the server's port, and the name of a workflow in temporal-order.ts.
 */
import { fileURLToPath } from "node:url";
import { Client } from "@temporalio/client";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { obey } from "../../lib/obey.ts";
import { countSteps, steps } from "../../programs/steps.ts";
import { front } from "../front.ts";

const [, , serverPort, workflow] = process.argv;
const taskQueue = "orders";
/** More than the workflows under way, because an eager task that finds no free slot goes through the task queue. */
const slots = 200;

Runtime.install({ logger: new DefaultLogger("ERROR") });
const connection = await NativeConnection.connect({ address: `127.0.0.1:${serverPort}` });
const worker = await Worker.create({
  connection,
  taskQueue,
  workflowsPath: fileURLToPath(new URL("temporal-order.ts", import.meta.url)),
  activities: steps,
  maxConcurrentWorkflowTaskExecutions: slots,
  maxConcurrentActivityTaskExecutions: slots,
  maxConcurrentLocalActivityExecutions: slots,
});
const client = new Client({ connection });
const port = await front((id) =>
  client.workflow.execute<(id: string) => Promise<string>>(workflow!, {
    taskQueue,
    workflowId: id,
    args: [id],
    requestEagerStart: true,
  }),
);

obey({ port: () => port, steps: countSteps });
await worker.run();
