/** The systems in the two workloads of workflows. One request starts a workflow, and is answered with its result. */
import assert from "node:assert/strict";
import type { HttpRequest, Target } from "../lib/http-driver.ts";
import { ownInstallation } from "../lib/installation.ts";
import { emptyInput, orderInput, stepsPerWorkflow, verifyCounts } from "../lib/workflow-inputs.ts";
import { startWorkflowNode } from "../lib/workflow-node.ts";
import type { WorkflowSettings } from "../nodes/workflows.ts";
import type { Contender } from "./rounds.ts";
import { packageVersion, postgresVersion, restateVersion, startPostgres, startRestate } from "./servers.ts";
import { type ServedProgram, startProgram } from "./systems.ts";
import { startTemporal, temporalVersion } from "./temporal-server.ts";

type Workflow = WorkflowSettings["workflow"];

export function workflowSystems(workflow: Workflow): Contender<Target>[] {
  const nodes =
    workflow === "empty"
      ? [nodeWith("MaceKen", { workflow, hasHistory: false })]
      : [
          nodeWith("MaceKen", { workflow, hasHistory: true }),
          nodeWith("MaceKen asleep", { workflow, hasHistory: true, awakeMemory: "16MB" }),
        ];
  return [
    ...nodes,
    {
      name: "Restate",
      software: restateVersion,
      async start(directory) {
        const server = await startRestate(directory);
        return targetOf(workflow, await startProgram(server, "restate", server.ingress));
      },
    },
    {
      name: "DBOS",
      software: () => `DBOS ${packageVersion("dbos-sdk-5")} on ${postgresVersion()}`,
      start: async (directory) =>
        targetOf(workflow, await startProgram(await startPostgres(directory), "dbos-workflows")),
    },
    {
      name: "Temporal",
      software: () => `Temporal ${temporalVersion()} with its SDK ${packageVersion("@temporalio/worker")}`,
      start: async (directory) => targetOf(workflow, await startProgram(await startTemporal(directory), "temporal")),
    },
  ];
}

function nodeWith(name: string, settings: WorkflowSettings): Contender<Target> {
  return { name, start: (directory) => startWorkflowNode(ownInstallation(), directory, settings) };
}

function targetOf(workflow: Workflow, { program, ...running }: ServedProgram): Target {
  return {
    ...running,
    request: workflow === "empty" ? emptyRequest : orderRequest,
    async verify(count) {
      // These systems may repeat a step after a timeout.
      assert.ok((await program.call<number>("steps")) >= stepsPerWorkflow * count, "all steps have run");
      if (workflow === "realistic") await verifyCounts(count, (shop) => program.call("counts", shop));
    },
  };
}

/** The ID of a workflow is its idempotency key in these systems, and Restate refuses another one. */
function emptyRequest(number: number): HttpRequest {
  const { id, answer } = emptyInput(number);
  return { path: `/empty/${id}/run`, body: "", answer };
}

function orderRequest(number: number): HttpRequest {
  const { shop, id, basket, answer } = orderInput(number);
  return { path: `/realistic/${shop}-${id}/run`, body: basket, answer };
}
