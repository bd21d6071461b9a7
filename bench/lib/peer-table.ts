/** The one table for users: the rates of MaceKen and of other systems, from the committed results. Each row comes from one run. */
import { medianOf, type PeerResults } from "../peers/results.ts";
import type { SavedReadings } from "./readings.ts";
import { roughly } from "./report.ts";
import { type Committed, compared, markdown, readResult } from "./results-page.ts";

/** Each column, with the names that its system has in the results. */
const columns: Readonly<Record<string, readonly string[]>> = {
  MaceKen: ["maceken"],
  PostgreSQL: ["outbox-batched", "rows", "procedures"],
  Restate: ["restate"],
  DBOS: ["dbos"],
  Temporal: ["temporal"],
  "Durable Objects": ["workerd"],
  BullMQ: ["bullmq"],
};

/** NaN for a system that was not measured. */
type RateOf = (system: string) => number;

export function transactionRate(system: string): number {
  const { readings } = readResult("tpcc") as SavedReadings;
  return readings.find(({ what, column }) => what === system && column === "transactions a second")?.value ?? NaN;
}

export function peerTable({ workflows, peers, orders }: Committed): string {
  const table = markdown([
    ["", ...Object.keys(columns)],
    rowOf("workflows of three steps", ratesIn(workflows)),
    rowOf("writes to a counter over HTTP, 64 clients", ratesIn(peers, compared.counter)),
    rowOf("messages between two services, 100 in flight", ratesIn(peers, compared.messages)),
    rowOf("transactions, with all keys in memory", transactionRatesWith("awake")),
    rowOf("transactions, with 32 MB for awake keys", transactionRatesWith("asleep")),
    rowOf("writes to 100,000 keys, most of them asleep", ratesIn(orders)),
  ]);
  return `${table}\n\nThe figures are medians. The processor is an ${peers.machine.processor}, with Node ${peers.machine.node}.`;
}

function ratesIn(results: PeerResults, workload: string = results.workloads[0]!): RateOf {
  return (system) => medianOf(results, system, workload);
}

function transactionRatesWith(node: string): RateOf {
  return (system) => transactionRate(system === "maceken" ? node : system);
}

function rowOf(what: string, rateOf: RateOf): string[] {
  const rates = Object.values(columns).map((names) => names.map(rateOf).find(Number.isFinite));
  const maxRate = Math.max(...rates.map((rate) => rate ?? 0));
  const cells = rates.map((rate) => {
    if (rate === undefined) return "";
    return rate === maxRate ? `**${roughly(rate)}**` : roughly(rate);
  });
  return [what, ...cells];
}
