/**
 * The workload of workflows: one HTTP request starts a workflow of three steps (../programs/steps.ts), and is answered with its result.
 * This file says how each system is started for it, and how it is measured.
 */
import { join } from "node:path";
import { Child } from "../lib/child.ts";
import { diskFlushes } from "../lib/disk-flushes.ts";
import type { Extent, LoadResult } from "../lib/load.ts";
import { expectedAnswer, steps } from "../programs/steps.ts";
import { processorMsOf } from "./process-usage.ts";
import { startPostgres, startRestate, type Server } from "./servers.ts";
import { startProgram, type Started } from "./systems.ts";
import { startTemporal } from "./temporal-server.ts";
import type { MeasuredWorkflows } from "./workloads.ts";

interface RunningWorkflows extends Started {
  /** `{key}` in the path stands for the workflow's ID. */
  readonly request: { readonly path: string; readonly body: string; readonly hasIdempotencyKeys: boolean };
  countSteps(): Promise<number>;
}

export interface WorkflowSystem {
  readonly name: string;
  readonly title: string;
  /** A workflow that runs alone is not durable with fewer flushes of the disk than this. */
  readonly leastFlushes: number;
  start(directory: string): Promise<RunningWorkflows>;
}

const stepCount = Object.keys(steps).length;
/** One flush for the start, and one for the result of each step. */
const flushForEachStep = 1 + stepCount;

/** A server and its program. These systems recognise a repeated request by the workflow's ID, and Restate refuses an idempotency key. */
async function overServer(
  server: Server,
  name: string,
  args: readonly (string | number)[],
  path = "/{key}",
): Promise<RunningWorkflows> {
  try {
    const program = await startProgram(name, args);
    return {
      port: await program.call<number>("port"),
      pids: [program.pid, server.pid],
      request: { path, body: "", hasIdempotencyKeys: false },
      countSteps: () => program.call("steps"),
      async stop() {
        await program.kill();
        await server.stop();
      },
    };
  } catch (error) {
    await server.stop();
    throw error;
  }
}

async function overTemporal(directory: string, workflow: string): Promise<RunningWorkflows> {
  const server = await startTemporal(directory);
  return overServer(server, "temporal", [server.port, workflow]);
}

export const workflowSystems: readonly WorkflowSystem[] = [
  {
    name: "maceken",
    title: "MaceKen",
    leastFlushes: flushForEachStep,
    async start(directory) {
      const node = await Child.start({
        module: new URL("../nodes/peer-workflows.ts", import.meta.url),
        published: true,
        args: [join(directory, "shop")],
      });
      return {
        port: await node.call<number>("port"),
        pids: [node.pid],
        request: { path: "/orders/{key}/run", body: "[]", hasIdempotencyKeys: true },
        countSteps: () => node.call("steps"),
        stop: () => node.kill(),
      };
    },
  },
  {
    name: "restate",
    title: "Restate",
    leastFlushes: flushForEachStep,
    async start(directory) {
      const server = await startRestate(directory);
      return overServer(server, "restate", [server.ingress, server.port], "/workflow/{key}/run");
    },
  },
  {
    name: "dbos",
    title: "DBOS on PostgreSQL",
    leastFlushes: flushForEachStep,
    async start(directory) {
      const server = await startPostgres(directory);
      return overServer(server, "dbos-workflows", [server.port]);
    },
  },
  {
    name: "temporal",
    title: "Temporal's development server on SQLite",
    leastFlushes: flushForEachStep,
    start: (directory) => overTemporal(directory, "order"),
  },
  {
    name: "temporal-local",
    title: "the same with local activities",
    // One for the start, and one for the end.
    leastFlushes: 2,
    start: (directory) => overTemporal(directory, "localOrder"),
  },
];

export const workflowsUnderWay = 100;
/** A slow system needs longer until its code is compiled, so the warm-up is a number of workflows, unless that takes too long. */
const warmUp: Extent = { requests: 5_000, ms: 8_000 };
/** In this time, a system finishes the background work that the load has left, and a single workflow's path is compiled. */
const settleMs = 1_500;
const aloneMs = 2_000;

/** Starts the system, measures it under load and then with one workflow at a time, and stops it. Throws if a result is wrong. */
export async function measureWorkflows(
  system: WorkflowSystem,
  { directory, measureMs, client }: { readonly directory: string; readonly measureMs: number; readonly client: Child },
): Promise<MeasuredWorkflows> {
  const running = await system.start(directory);
  const { port, pids, request } = running;
  // The client takes the names in turn, so that no ID comes twice.
  const load = { ...request, port, keys: Number.MAX_SAFE_INTEGER, expected: expectedAnswer };
  const drive = async (connections: number, extent: Extent) => {
    const stepsBefore = await running.countSteps();
    const [flushesBefore, processorMsBefore] = [diskFlushes() ?? NaN, processorMsOf(pids)];
    const result = await client.call<LoadResult>("drive", { ...load, connections, ...extent });
    const flushes = ((diskFlushes() ?? NaN) - flushesBefore) / result.answered;
    const processorMs = (processorMsOf(pids) - processorMsBefore) / result.answered;
    const stepsRun = ((await running.countSteps()) - stepsBefore) / result.answered;
    if (stepsRun < stepCount) throw new Error(`only ${stepsRun} of ${stepCount} steps ran for each workflow`);
    return { ...result, flushes, processorMs, stepsRun };
  };
  try {
    await drive(workflowsUnderWay, warmUp);
    const loaded = await drive(workflowsUnderWay, { ms: measureMs });
    await drive(1, { ms: settleMs });
    const alone = await drive(1, { ms: aloneMs });
    return {
      perSecond: loaded.perSecond,
      flushes: loaded.flushes,
      p99Ms: loaded.p99Us / 1_000,
      processorMsPerWorkflow: loaded.processorMs,
      stepsPerWorkflow: loaded.stepsRun,
      aloneMs: alone.p50Us / 1_000,
      singleClientFlushes: alone.flushes,
    };
  } finally {
    await running.stop();
  }
}
