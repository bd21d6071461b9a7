/**
 * Temporal's worker and client in one process, behind HTTP. They share a connection, so that the server can hand a new workflow to the
 * worker in its answer to the client ("eager start"). The argument is the server's port.
 */
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client } from "@temporalio/client";
import { DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { obey } from "../../lib/obey.ts";
import { countSteps, emptySteps, orderSteps, statuses } from "../../programs/steps.ts";
import { front } from "../front.ts";

const [, , serverPort] = process.argv;
const taskQueue = "orders";
/** More than the workflows under way, because an eager task that finds no free slot goes through the task queue. */
const slots = 200;
const tunedOptions = {
  maxConcurrentWorkflowTaskExecutions: slots,
  maxConcurrentActivityTaskExecutions: slots,
  // A workflow that stays in the cache is not replayed.
  maxCachedWorkflows: 1_000,
};

Runtime.install({ logger: new DefaultLogger("ERROR") });
const connection = await NativeConnection.connect({ address: `127.0.0.1:${serverPort}` });
const worker = await Worker.create({
  connection,
  taskQueue,
  workflowsPath: fileURLToPath(new URL("temporal-order.ts", import.meta.url)),
  activities: { ...emptySteps, ...orderSteps },
  ...tunedOptions,
});
const client = new Client({ connection });
const port = await front((path, _request, body) => {
  const [workflow, workflowId] = path.split("/") as [string, string];
  const options = {
    taskQueue,
    workflowId,
    workflowIdReusePolicy: "REJECT_DUPLICATE",
    requestEagerStart: true,
  } as const;
  if (workflow === "empty") return client.workflow.execute(workflow, { ...options, args: [workflowId] });
  const searchAttributes = { Shop: [workflowId.split("-")[0]!], OrderStatus: ["placed"] };
  return client.workflow.execute(workflow, { ...options, args: [workflowId, JSON.parse(body)], searchAttributes });
});

async function count(query: string): Promise<number> {
  // The server limits the rate of such queries.
  await delay(110);
  return (await client.workflow.count(query)).count;
}

/** The server updates its index some time after a workflow has ended. */
async function counts(shop: string): Promise<number[]> {
  do await delay(500);
  while ((await count("ExecutionStatus = 'Running'")) > 0);
  const found: number[] = [];
  for (const status of statuses) found.push(await count(`Shop = '${shop}' AND OrderStatus = '${status}'`));
  return found;
}

obey({ port: () => port, steps: countSteps, counts });
await worker.run();
