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
import { packageVersion, postgresVersion, startPostgres, startRestate, versionIn, type Server } from "./servers.ts";
import { startProgram, type Started } from "./systems.ts";
import { startTemporal, temporalVersion, type Tuning } from "./temporal-server.ts";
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
  /** The names and versions of the installed software. */
  software(): string;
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

/** `workflow` is the name of a function in systems/temporal-order.ts. */
function onTemporal(workflow: string, tuning: Tuning): Pick<WorkflowSystem, "start" | "software"> {
  return {
    async start(directory) {
      const server = await startTemporal(directory, tuning);
      return overServer(server, "temporal", [server.port, workflow, tuning]);
    },
    software: () => `Temporal ${temporalVersion()} with its SDK ${packageVersion("@temporalio/worker")}`,
  };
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
    software: () => `MaceKen ${versionIn("../../")}`,
  },
  {
    name: "restate",
    title: "Restate",
    leastFlushes: flushForEachStep,
    async start(directory) {
      const server = await startRestate(directory);
      return overServer(server, "restate", [server.ingress, server.port], "/workflow/{key}/run");
    },
    software: () =>
      `Restate ${packageVersion("@restatedev/restate-server")} with its SDK ${packageVersion("@restatedev/restate-sdk")}`,
  },
  {
    name: "dbos",
    title: "DBOS on PostgreSQL",
    leastFlushes: flushForEachStep,
    async start(directory) {
      const server = await startPostgres(directory);
      return overServer(server, "dbos-workflows", [server.port]);
    },
    software: () => `DBOS ${packageVersion("dbos-sdk-5")} on PostgreSQL ${postgresVersion()}`,
  },
  {
    name: "temporal",
    title: "Temporal's development server on SQLite, tuned",
    leastFlushes: flushForEachStep,
    ...onTemporal("order", "tuned"),
  },
  {
    name: "temporal-local",
    title: "the same with local activities, which are recorded only at the end",
    // One for the start, and one for the end.
    leastFlushes: 2,
    ...onTemporal("localOrder", "tuned"),
  },
  {
    name: "temporal-default",
    title: "Temporal's development server on SQLite, with default settings",
    leastFlushes: flushForEachStep,
    ...onTemporal("order", "default"),
  },
];

export const workflowsUnderWay = 100;
/** The warm-up lets V8 compile the code. A slow system needs longer for that, so it is a number of workflows, unless they take too long. */
const warmUp: Extent = { requests: 20_000, ms: 15_000 };
/** In this time, a system finishes the background work that the load has left. */
const settleMs = 2_000;
const aloneMs = 1_000;
/** The workflows that are under way at the end of a round have this long to finish. */
const finishTimeoutMs = 300_000;

interface Measuring {
  readonly directory: string;
  readonly measureMs: number;
  readonly client: Child;
  readonly rounds: number;
  onProgress(text: string): void;
}

/**
 * Starts the system once, because its warm-up takes long. Measures the rounds under load, and then as many with one workflow at a time.
 * A round ends when all its workflows have finished. Throws if an answer is wrong or a step has not run.
 */
export async function measureWorkflows(system: WorkflowSystem, measuring: Measuring): Promise<MeasuredWorkflows[]> {
  const { directory, measureMs, client, rounds, onProgress } = measuring;
  onProgress("starting");
  const running = await system.start(directory);
  const { port, pids, request } = running;
  // The client takes the names in turn, so that no ID comes twice.
  const load = { ...request, port, keys: Number.MAX_SAFE_INTEGER, expected: expectedAnswer };
  const drive = async (connections: number, extent: Extent) => {
    const stepsBefore = await running.countSteps();
    const [flushesBefore, processorMsBefore] = [diskFlushes() ?? NaN, processorMsOf(pids)];
    const timeoutMs = (extent.ms ?? 0) + finishTimeoutMs;
    const result = await client.call<LoadResult>("drive", { ...load, connections, ...extent }, timeoutMs);
    const flushes = ((diskFlushes() ?? NaN) - flushesBefore) / result.answered;
    const processorMs = (processorMsOf(pids) - processorMsBefore) / result.answered;
    const stepsRun = ((await running.countSteps()) - stepsBefore) / result.answered;
    if (stepsRun < stepCount) throw new Error(`only ${stepsRun} of ${stepCount} steps ran for each workflow`);
    return { ...result, flushes, processorMs, stepsRun };
  };
  const driveRounds = async (connections: number, ms: number) => {
    const results = [];
    for (let round = 1; round <= rounds; round++) {
      onProgress(`${connections} under way, round ${round} of ${rounds}`);
      results.push(await drive(connections, { ms }));
    }
    return results;
  };
  try {
    onProgress("warming up");
    await drive(workflowsUnderWay, warmUp);
    const loaded = await driveRounds(workflowsUnderWay, measureMs);
    await drive(1, { ms: settleMs });
    const alone = await driveRounds(1, aloneMs);
    return loaded.map(({ perSecond, flushes, p99Us, processorMs, stepsRun }, round) => ({
      perSecond,
      flushes,
      p99Ms: p99Us / 1_000,
      processorMsPerWorkflow: processorMs,
      stepsPerWorkflow: stepsRun,
      aloneMs: alone[round]!.p50Us / 1_000,
      singleClientFlushes: alone[round]!.flushes,
    }));
  } finally {
    await running.stop();
  }
}
