/**
 * Measures what the docstring of `Swim` says: how long it takes until a departure is known, and the load of a node. In a clone, after a build:
 * `node scripts/run.mjs test/library/failure/swim-figures.ts NODES DEPARTURES SEED`,
 * where so many departures are the most that the seed may draw.
 */
import { simulate } from "maceken/sim";
import { agreement, group, Load } from "./swim-world.ts";

const periodMs = 1_000;
const goneAfterMs = 5_000;

interface SwimFigures {
  readonly nodes: number;
  readonly departures: number;
  /** From a departure to the first verdict, less `goneAfterMs`, and from that to the last; means. */
  readonly firstPeriods: number;
  readonly spreadPeriods: number;
  /** Of a node in a period. */
  readonly pings: number;
  /** What a ping says, in news. */
  readonly news: number;
}

async function measure(nodes: number, mostDepartures: number, seed: number): Promise<SwimFigures> {
  const departed = new Map<string, { atMs: number; firstMs: number; lastMs: number }>();
  const load = new Load();
  let atMs = 0;
  const { violation } = await simulate(group(nodes, { periodMs, goneAfterMs }, [agreement, load.counted]), {
    seeds: 1,
    seed,
    faults: ["departure"],
    maxFaults: mostDepartures,
    faultyMs: 10_000,
    reference: false,
    audit: "off",
    shrink: false,
    connects: "when needed",
    onTrace(line) {
      atMs = line.atMs;
      const [, what, name] = /(departure at|gone) (\S+)$/.exec(line.what) ?? [];
      if (what === "departure at") departed.set(name!, { atMs, firstMs: 0, lastMs: 0 });
      const of = what === "gone" ? departed.get(name!) : undefined;
      if (of !== undefined) [of.firstMs, of.lastMs] = [of.firstMs || atMs, atMs];
    },
  });
  if (violation !== undefined) throw new Error(`${violation.property}: ${violation.what}`);
  const mean = (of: (each: { atMs: number; firstMs: number; lastMs: number }) => number): number =>
    [...departed.values()].reduce((sum, each) => sum + of(each), 0) / departed.size / periodMs;
  return {
    nodes,
    departures: departed.size,
    pings: (load.pings * periodMs) / atMs,
    news: load.news / load.pings,
    firstPeriods: mean(({ atMs: from, firstMs }) => firstMs - from - goneAfterMs),
    spreadPeriods: mean(({ firstMs, lastMs }) => lastMs - firstMs),
  };
}

const [nodes = 25, mostDepartures = 12, seed = 11] = process.argv.slice(2).map(Number);
console.log(await measure(nodes, mostDepartures, seed));
