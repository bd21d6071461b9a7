/**
 * `npm run bench -- pause`: how long requests wait at a kill, a take-over and a failover. A node with many keys and an almost empty one go
 * through each event in alternating rounds, while clients repeat their requests until they are answered. The data are checked after each event.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { campaignOptions } from "../../test/lib/campaign-command.ts";
import { createPair } from "../../test/lib/postgres.ts";
import { temporaryFolder } from "../lib/harness.ts";
import { ownInstallation } from "../lib/installation.ts";
import { Readings, saveOption, type Limit } from "../lib/readings.ts";
import { summarise } from "../lib/statistics.ts";
import { eventTitles, type NodeEvent, type Pause, PausedNode, type SpareCost } from "./paused-node.ts";

const options = campaignOptions({
  command: "npm run bench -- pause",
  about:
    "Measures the longest wait of a request at a kill, a take-over or a failover, beside an empty node. It needs Linux.",
  options: {
    keys: { default: 100_000, help: "the keys of the full node; the empty one has 100" },
    "awake-memory": {
      default: "1GB",
      help: "the node's option; each size gets a node and a column",
      value: "SIZE,…",
    },
    events: {
      default: "kill,same,spare",
      help: "some of kill, spare, same, handler, field and upgraded; or only failover, with the log in PostgreSQL",
      value: "NAME,…",
    },
    rounds: { default: 5, help: "how often each event happens" },
    requests: { default: 3_000, help: "about this many requests come before each event" },
    keep: { default: "", help: "keeps the filled data here; later runs start from copies of them", value: "DIRECTORY" },
    save: saveOption,
  },
  again: "Each run chooses other keys at random.",
});

/** For the ratios to the empty node, by the event, the keys and the memory. */
const limits: Readonly<Record<string, Limit>> = {
  "same 100000 1GB": { max: 3 },
  "kill 100000 1GB": { max: 15 },
  "spare 100000 1GB": { max: 1 },
  "kill 100000 16MB": { max: 4 },
};

const events = options.events.split(",") as NodeEvent[];
for (const event of events) assert.ok(Object.hasOwn(eventTitles, event), `there is no event ${event}`);
assert.ok(events.length === 1 || !events.includes("failover"), "a failover needs a run of its own");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
const [root] = temporaryFolder(ownInstallation().folder);
const database = events.includes("failover") ? await createPair() : undefined;
const sizes = options["awake-memory"].split(",");
const readings = new Readings();

async function loadNode(name: string, keys: number, awakeMemory: string): Promise<PausedNode> {
  const node = new PausedNode({ folder: join(root, name), keys, awakeMemory, log: database?.url });
  await node.load(options.keep);
  return node;
}

/** Returns the results of each node. */
async function alternate<T>(
  nodes: readonly PausedNode[],
  rounds: number,
  run: (node: PausedNode) => Promise<T>,
): Promise<T[][]> {
  const results = nodes.map((): T[] => []);
  for (let round = 0; round < rounds; round++)
    for (const [at, node] of nodes.entries()) results[at]!.push(await run(node));
  return results;
}

function medianOf<Field extends string>(results: readonly Record<Field, number>[], field: Field): number {
  return summarise(results.map((result) => result[field])).median;
}

function report(event: NodeEvent, column: string, pauses: readonly Pause[], ofEmpty: readonly Pause[]): void {
  const title = eventTitles[event];
  const limit = limits[`${event} ${options.keys} ${column}`];
  const times = pauses.map(({ elapsedMs }) => elapsedMs);
  const ratio = medianOf(pauses, "elapsedMs") / medianOf(ofEmpty, "elapsedMs");
  readings.addMedian(title, times, "ms", { column });
  readings.add(`${title}, to an empty node`, ratio, "", { column, limit });
  console.log(
    `  main threads: ${medianOf(pauses, "busyMs")} ms, and ${medianOf(ofEmpty, "busyMs")} ms in the empty node`,
  );
}

async function reportSpareCost(node: PausedNode, column: string): Promise<void> {
  const without: SpareCost[] = [];
  const beside: SpareCost[] = [];
  for (let round = 0; round < options.rounds; round++) {
    without.push(await node.measureSpare(false, options.requests));
    beside.push(await node.measureSpare(true, options.requests));
  }
  const ratio = medianOf(beside, "processorUs") / medianOf(without, "processorUs");
  readings.add("processor time of a request beside a spare, to one without", ratio, "", { column });
  readings.add("memory of the spare, to the node's", medianOf(beside, "memoryRatio"), "", { column });
}

const empty = await loadNode("empty", 100, "1GB");
const full: PausedNode[] = [];
for (const size of sizes) full.push(await loadNode(`full${full.length}`, options.keys, size));
// The first round warms the code up.
for (const [at, [, ...speeds]] of (await alternate(full, 4, (node) => node.work(options.requests))).entries()) {
  const column = sizes[at]!;
  readings.add("keys that sleep", await full[at]!.countSleepers(), "", { column });
  readings.add("requests a second", medianOf(speeds, "perSecond"), "", { column });
  readings.add("processor time of a request", medianOf(speeds, "processorUs"), "µs", { column });
}
for (const event of events) {
  // A spare is compared with the cold start of the empty node.
  const undergo = (node: PausedNode): Promise<Pause> =>
    node.undergo(event === "spare" && node === empty ? "kill" : event, options.requests);
  const [ofEmpty, ...ofFull] = await alternate([empty, ...full], options.rounds, undergo);
  for (const [at, pauses] of ofFull.entries()) report(event, sizes[at]!, pauses, ofEmpty!);
}
if (events.includes("spare")) for (const [at, node] of full.entries()) await reportSpareCost(node, sizes[at]!);
await Promise.all([empty, ...full].map((node) => node.kill()));
await Promise.all([database?.primary.remove(), database?.replica.remove()]);
process.exitCode = readings.finish(options.save);
