/**
 * The workloads. Counters: "add one to a durable counter", answered when durable, over HTTP. Bounces: durable messages between two
 * entities, each of which is counted by who gets it before it is sent back. Orders: durable writes to many keys of
 * about 1 KB, chosen at random. A system is started anew for each, so that none leaves anything to the next.
 */
import { pause } from "../lib/case.ts";
import type { Child } from "../lib/child.ts";
import { diskFlushes } from "../lib/disk-flushes.ts";
import type { LoadResult } from "../lib/load.ts";
import { content } from "../programs/orders.ts";
import { memoryBytesOf, processorMsOf } from "./process-usage.ts";
import type { OrderSystem, RunningOrders, System } from "./systems.ts";

export interface CounterLoad {
  readonly name: string;
  readonly connections: number;
  readonly keys: number;
}

export interface BounceLoad {
  readonly name: string;
  readonly pairs: number;
  /** Between each pair. */
  readonly inFlight: number;
}

export const counters: readonly CounterLoad[] = [
  { name: "counter, 1 client", connections: 1, keys: 1 },
  { name: "64 clients", connections: 64, keys: 1 },
  { name: "64, 1,000 keys", connections: 64, keys: 1_000 },
];
export const bounces: readonly BounceLoad[] = [
  { name: "messages, 1 in flight", pairs: 1, inFlight: 1 },
  { name: "100 in flight", pairs: 1, inFlight: 100 },
  { name: "100 pairs", pairs: 100, inFlight: 1 },
];

export interface Measured {
  readonly perSecond: number;
  /** Of the disk, for each request or message. On a machine that does nothing else. */
  readonly flushes: number;
}

/** The figures of one period of writes to orders. Time and memory are those of all processes of the system, without the client. */
export interface MeasuredOrders extends Measured {
  readonly p99Ms: number;
  readonly processorMsPerWrite: number;
  /** At the end of the period. */
  readonly memoryMebibytes: number;
  /** The share of the orders that were only on disk at the end of the period. NaN if the system does not report it. */
  readonly asleepPercent: number;
  /** The rate at which the orders were made, before all periods. NaN if they were not made by requests. */
  readonly placedPerSecond: number;
  /** The flushes for each answer to a single client, after all periods. */
  readonly singleClientFlushes: number;
}

/** The figures of one run of workflows (workflows.ts). All but the last two are measured under load. */
export interface MeasuredWorkflows extends Measured {
  readonly p99Ms: number;
  /** Of all processes of the system, without the client. */
  readonly processorMsPerWorkflow: number;
  /** More than three if steps were repeated. */
  readonly stepsPerWorkflow: number;
  /** The median time of a workflow that runs alone. */
  readonly aloneMs: number;
  /** The flushes for each workflow that runs alone. */
  readonly singleClientFlushes: number;
}

/** How much more is done after the wait than before. */
async function during(done: () => Promise<number>, wait: () => Promise<unknown>): Promise<Measured> {
  const [before, flushesBefore, at] = [await done(), diskFlushes() ?? NaN, performance.now()];
  await wait();
  const count = (await done()) - before;
  return {
    perSecond: count / ((performance.now() - at) / 1_000),
    flushes: ((diskFlushes() ?? NaN) - flushesBefore) / count,
  };
}

/** Engines compile, and databases are made for entities that are met for the first time. */
export const warmUpMs = 3_000;

interface Measuring {
  readonly directory: string;
  readonly measureMs: number;
}

export async function measureCounters(
  system: System,
  { connections, keys }: CounterLoad,
  { directory, measureMs, client }: Measuring & { readonly client: Child },
): Promise<Measured> {
  const running = await system.start(directory, 1);
  try {
    const drive = (ms: number): Promise<LoadResult> =>
      client.call("drive", { port: running.port, path: running.path, body: running.body, keys, connections, ms });
    await drive(warmUpMs);
    let answered = 0;
    return await during(
      async () => answered,
      async () => (answered = (await drive(measureMs)).answered),
    );
  } finally {
    await running.stop();
  }
}

export async function measureBounces(
  system: System,
  { pairs, inFlight }: BounceLoad,
  { directory, measureMs }: Measuring,
): Promise<Measured> {
  const running = await system.start(directory, pairs);
  try {
    await running.begin(pairs, inFlight);
    await pause(warmUpMs);
    return await during(
      () => running.turns(),
      () => pause(measureMs),
    );
  } finally {
    await running.stop();
  }
}

export const orderConnections = 64;
/** Progress is reported at this interval while the orders are made. */
const placingStepMs = 5_000;
const singleClientMs = 1_000;
const answerTimeoutMs = 120_000;

interface MeasuringOrders extends Measuring {
  readonly client: Child;
  readonly keys: number;
  readonly periods: number;
  onProgress(text: string): void;
}

/** Makes the orders once, because that takes long. Then it writes for one period that does not count, and for those that do. */
export async function measureOrders(system: OrderSystem, measuring: MeasuringOrders): Promise<MeasuredOrders[]> {
  const { directory, measureMs, client, keys, periods, onProgress } = measuring;
  const running = await system.start(directory);
  const { port, pids } = running;
  const request = { port, path: `${running.path}/revise`, body: running.bodyOf([]), keys, isRandom: true };
  const write = async (connections: number, ms: number): Promise<LoadResult & Measured> => {
    const flushesBefore = diskFlushes() ?? NaN;
    const result = await client.call<LoadResult>("drive", { ...request, connections, ms }, ms + answerTimeoutMs);
    return { ...result, flushes: ((diskFlushes() ?? NaN) - flushesBefore) / result.answered };
  };
  try {
    const placedPerSecond = await placeOrders(running, measuring);
    onProgress("warming up");
    await write(orderConnections, measureMs);
    const measured: Omit<MeasuredOrders, "singleClientFlushes">[] = [];
    for (let period = 1; period <= periods; period++) {
      onProgress(`period ${period} of ${periods}`);
      const processorMsBefore = processorMsOf(pids);
      const { answered, perSecond, p99Us, flushes } = await write(orderConnections, measureMs);
      measured.push({
        perSecond,
        flushes,
        p99Ms: p99Us / 1_000,
        processorMsPerWrite: (processorMsOf(pids) - processorMsBefore) / answered,
        memoryMebibytes: memoryBytesOf(pids) / 2 ** 20,
        asleepPercent: (100 * ((await running.countAsleep?.()) ?? NaN)) / keys,
        placedPerSecond,
      });
    }
    const single = await write(1, singleClientMs);
    return measured.map((figures) => ({ ...figures, singleClientFlushes: single.flushes }));
  } finally {
    await running.stop();
  }
}

/** Returns how many were made each second. The client takes the names in turn, so it uses each one once. */
async function placeOrders(running: RunningOrders, { client, keys, onProgress }: MeasuringOrders): Promise<number> {
  if (running.placeAll !== undefined) {
    onProgress(`making ${keys} orders`);
    await running.placeAll(keys, content);
    return NaN;
  }
  const request = { port: running.port, path: `${running.path}/place`, body: running.bodyOf([content]), keys };
  const beganMs = performance.now();
  for (let placed = 0; placed < keys; ) {
    onProgress(`${placed} of ${keys} orders made`);
    const step = { ...request, connections: orderConnections, requests: keys - placed, ms: placingStepMs };
    placed += (await client.call<LoadResult>("drive", step)).answered;
  }
  return keys / ((performance.now() - beganMs) / 1_000);
}
