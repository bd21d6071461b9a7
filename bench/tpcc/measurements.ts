/** The three measurements of the benchmark, with their readings: loading, alternating rounds, and one long run. */
import { setTimeout as delay } from "node:timers/promises";
import type { Metrics } from "../lib/metrics.ts";
import type { Readings, Limit } from "../lib/readings.ts";
import { round } from "../lib/report.ts";
import { mainThreadMsOf, memoryBytesOf, processorMsOf } from "../lib/process-usage.ts";
import type { Client } from "./client.ts";
import { MaceKenSystem } from "./maceken.ts";
import { oneTo, type Size } from "./population.ts";
import { PostgresSystem } from "./postgres.ts";
import type { System } from "./system.ts";

/** Two systems, by their names, whose ratio is reported. */
export interface Comparison {
  readonly name: string;
  readonly other: string;
  readonly limits?: { readonly loading: Limit; readonly transaction: Limit } | undefined;
}

export interface Report {
  readonly readings: Readings;
  readonly comparisons: readonly Comparison[];
}

/** What a system has used and done so far. */
interface Sample {
  readonly allMs: number;
  readonly mainThreadMs: number;
  readonly completed: number;
}

const costColumn = "processor time of a transaction";
/** The time that the systems get for their background work after the last round. */
const settleMs = 2000;
/** The last tenth should cost what the second did. The margin is for noise. */
const slowdownLimit: Limit = { max: 1.25 };
/** The tenths of a shorter run are too uneven for that limit. */
const minJudgedTransactions = 100_000;
const roundsInTenth = 10;
const counters = ["log_bytes", "log_syncs", "turns", "key_visits", "key_wakings", "key_sleeps"];

export async function measureLoading(
  systems: readonly System[],
  size: Size,
  { readings, comparisons }: Report,
): Promise<void> {
  async function load(system: System): Promise<[name: string, seconds: number]> {
    const beforeMs = processorMsOf(system.pids);
    await system.load(size);
    const usedMs = processorMsOf(system.pids) - beforeMs;
    // PostgreSQL begins its transactions after a clean restart. A node goes on as the loading has left it.
    if (system instanceof PostgresSystem) {
      await system.stop();
      await system.start();
    }
    return [system.name, usedMs / 1000];
  }

  const column = "processor time of loading";
  const seconds = new Map(await Promise.all(systems.map(load)));
  for (const [name, value] of seconds) readings.add(name, value, "s", { column });
  for (const { name, other, limits } of comparisons) {
    const ratio = seconds.get(name)! / seconds.get(other)!;
    readings.add(`ratio of ${name} to ${other}`, ratio, "", { column, limit: limits?.loading });
  }
}

export async function measureRounds(
  clients: readonly Client[],
  { rounds, seconds }: { readonly rounds: number; readonly seconds: number },
  { readings, comparisons }: Report,
): Promise<void> {
  const runs: { client: Client; metricsBefore: Metrics; samples: Sample[]; rates: number[] }[] = [];
  for (const client of clients) runs.push({ client, metricsBefore: await metricsOf(client), samples: [], rates: [] });
  // A system's round lasts until its next one begins, so its background work counts too.
  for (let number = 0; number < rounds; number++)
    for (const { client, samples, rates } of runs) {
      const before = sample(client);
      const beganMs = performance.now();
      await client.sendFor(seconds * 1000);
      rates.push((1000 * (client.completed - before.completed)) / (performance.now() - beganMs));
      samples.push(before);
    }
  await delay(settleMs);
  for (const { client, samples } of runs) samples.push(sample(client));

  const costs = new Map(runs.map(({ client, samples }) => [client.system.name, costsOf(samples, "allMs")]));
  for (const { client, metricsBefore, samples, rates } of runs) {
    const { name } = client.system;
    readings.addMedian(name, costs.get(name)!, "µs", { column: costColumn });
    readings.addMedian(name, costsOf(samples, "mainThreadMs"), "µs", { column: "of that in Node's main thread" });
    readings.addMedian(name, rates, "", { column: "transactions a second" });
    await printWork(client, samples[0]!, metricsBefore);
  }
  for (const { name, other, limits } of comparisons) {
    const ratios = costs.get(name)!.map((cost, i) => cost / costs.get(other)![i]!);
    readings.addMedian(`ratio of ${name} to ${other}`, ratios, "", { column: costColumn, limit: limits?.transaction });
  }
}

/**
 * The first tenth is the warm-up, so the last is compared with the second. Minutes lie between the two, in which the speed of a machine
 * may change. So `reference`, a second system of the same kind, runs its second tenth in rounds that alternate with those of the last.
 */
export async function measureTenths(
  { client, reference }: { readonly client: Client; readonly reference: Client },
  transactions: number,
  readings: Readings,
): Promise<void> {
  const column = client.system.name;
  const isNode = client.system instanceof MaceKenSystem;
  const perTenth = transactions / 10;
  const metrics = [await metricsOf(client)];
  const samples = [sample(client)];

  async function endTenth(tenth: number): Promise<void> {
    samples.push(sample(client));
    metrics.push(await metricsOf(client));
    const note = `snapshots: ${increaseOf("log_snapshots", metrics[tenth - 1]!, metrics[tenth]!)}`;
    const cost = costsOf(samples, "allMs").at(-1)!;
    readings.add(`${costColumn} in tenth ${tenth}`, cost, "µs", isNode ? { column, note } : { column });
  }

  for (const tenth of oneTo(9)) {
    if (tenth === 9) await sendAlternately([reference, client], perTenth);
    else await client.send(perTenth);
    await endTenth(tenth);
  }
  const warmedUp = sample(reference);
  await sendAlternately([reference, client], perTenth);
  const [referenceCost] = costsOf([warmedUp, sample(reference)], "allMs");
  await endTenth(10);

  const costs = costsOf(samples, "allMs");
  const limit = isNode && transactions >= minJudgedTransactions ? slowdownLimit : undefined;
  readings.add(`${costColumn} in tenth 2 of the reference`, referenceCost!, "µs", { column });
  readings.add("ratio of the last tenth to the second", costs[9]! / costs[1]!, "", { column });
  readings.add("ratio of the last tenth to the reference's second", costs[9]! / referenceCost!, "", { column, limit });
  await printWork(client, samples[0]!, metrics[0]!);
}

function sample({ system: { pids }, completed }: Client): Sample {
  return { allMs: processorMsOf(pids), mainThreadMs: mainThreadMsOf(pids[0]!), completed };
}

async function sendAlternately(clients: readonly Client[], transactions: number): Promise<void> {
  for (let number = 0; number < roundsInTenth; number++)
    for (const client of clients) await client.send(transactions / roundsInTenth);
}

/** The microseconds of a transaction between each sample and the next. */
function costsOf(samples: readonly Sample[], time: "allMs" | "mainThreadMs"): number[] {
  return samples.slice(1).map((after, i) => {
    const before = samples[i]!;
    return (1000 * (after[time] - before[time])) / (after.completed - before.completed);
  });
}

async function metricsOf({ system }: Client): Promise<Metrics> {
  return system instanceof MaceKenSystem ? system.metrics() : new Map();
}

function increaseOf(counter: string, before: Metrics, after: Metrics): number {
  return (after.get(`${counter}_total`) ?? 0) - (before.get(`${counter}_total`) ?? 0);
}

/** Prints what a system has done since the first sample, which helps to explain its figures. */
async function printWork(client: Client, first: Sample, before: Metrics): Promise<void> {
  const { system, refused } = client;
  const count = client.completed - first.completed;
  console.log(
    `  ${count} transactions, ${round(memoryBytesOf(system.pids) / 2 ** 20)} MiB, ${refused} refusals so far`,
  );
  if (!(system instanceof MaceKenSystem)) return;
  const after = await system.metrics();
  const snapshots = increaseOf("log_snapshots", before, after);
  const shares = counters.map((counter) => `${round(increaseOf(counter, before, after) / count)} ${counter}`);
  console.log(`  ${after.get("keys_asleep") ?? 0} of ${after.get("keys")} keys asleep, ${snapshots} snapshots`);
  console.log(`  for each transaction: ${shares.join(", ")}`);
}
