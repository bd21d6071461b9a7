/** The systems take turns in rounds, in an order that reverses each time, so that the machine's drift cancels. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../test/lib/until.ts";
import { diskFlushes } from "../lib/disk-flushes.ts";
import { HttpDriver, type Target } from "../lib/http-driver.ts";
import type { Extent, LoadResult } from "../lib/load.ts";
import { processorMsOf } from "../lib/process-usage.ts";
import type { Readings } from "../lib/readings.ts";
import type { Running } from "./systems.ts";

export interface Contender<Started> {
  /** The heading of its column. */
  readonly name: string;
  start(directory: string): Promise<Started>;
  /** The names and versions of other projects' software. */
  software?(): string;
}

export interface Plan {
  readonly rounds: number;
  readonly roundMs: number;
  readonly readings: Readings;
  newDirectory(): string;
}

export interface RequestLoad {
  readonly underWay: number;
  /** A request that runs alone is not durable with fewer flushes of the disk. */
  readonly minFlushes: number;
}

/** The rate in each round, by the name of the system. */
export type Rates = ReadonlyMap<string, readonly number[]>;

interface Round extends LoadResult {
  /** For each request, like the flushes. */
  readonly processorUs: number;
  readonly flushes: number;
}

interface Entry {
  readonly name: string;
  readonly target: Target;
  readonly driver: HttpDriver;
}

/** V8 needs about so many requests to compile the code. A slow system's warm-up ends after the time of four rounds. */
const warmUpRequests = 20_000;
const aloneMs = 1_000;
const pollMs = 250;
const maxSettleMs = 8_000;
const maxIdleCores = 0.15;

/** Each system is started once. Throws if an answer is wrong, a system has lost work, or it does not sync. */
export async function measureRequests(
  contenders: readonly Contender<Target>[],
  { underWay, minFlushes }: RequestLoad,
  { rounds, roundMs, readings, newDirectory }: Plan,
): Promise<Rates> {
  const entries: Entry[] = [];
  try {
    for (const { name, start } of contenders) {
      console.error(`starting and warming up ${name}`);
      const target = await start(newDirectory());
      const entry = { name, target, driver: new HttpDriver(target) };
      entries.push(entry);
      await entry.driver.run(underWay, { ms: roundMs });
      await runRound(entry, underWay, { requests: warmUpRequests, ms: 3 * roundMs });
    }
    const loaded = await alternate(entries, rounds, (entry) => runRound(entry, underWay, { ms: roundMs }));
    const alone = await alternate(entries, rounds, (entry) => runRound(entry, 1, { ms: aloneMs }));
    for (const { name, target, driver } of entries) {
      await target.verify(driver.sent);
      const add = (what: string, unit: string, among: typeof loaded, of: (round: Round) => number): void =>
        readings.addMedian(what, among.get(name)!.map(of), unit, { column: name });
      add("each second", "", loaded, ({ perSecond }) => perSecond);
      add("processor time", "µs", loaded, ({ processorUs }) => processorUs);
      add("99th percentile", "ms", loaded, ({ p99Us }) => p99Us / 1_000);
      add("time alone", "ms", alone, ({ p50Us }) => p50Us / 1_000);
      add("flushes alone", "", alone, ({ flushes }) => flushes);
      readings.add("refusals", driver.refused, "", { column: name });
      for (const { flushes } of alone.get(name)!)
        assert.ok(flushes >= 0.9 * minFlushes, `${name} is not durable with ${flushes} flushes for each request`);
    }
    return new Map([...loaded].map(([name, results]) => [name, results.map(({ perSecond }) => perSecond)]));
  } finally {
    await Promise.all(entries.map(({ target }) => target.stop()));
  }
}

/** The messages never rest, so each round starts its system again, and warms it up for as long as it measures. */
export async function measureMessages(
  contenders: readonly Contender<Running>[],
  inFlight: number,
  { rounds, roundMs, readings, newDirectory }: Plan,
): Promise<Rates> {
  const rates = await alternate(contenders, rounds, async ({ start }) => {
    const running = await start(newDirectory());
    try {
      await running.begin(inFlight);
      await delay(roundMs);
      const before = await nextCount(running);
      const beganMs = performance.now();
      await delay(roundMs);
      const messages = (await nextCount(running)) - before;
      return (1_000 * messages) / (performance.now() - beganMs);
    } finally {
      await running.stop();
    }
  });
  for (const [column, values] of rates) readings.addMedian("each second", values, "", { column });
  return rates;
}

/** Some systems report their messages in large batches, so a measurement begins and ends when the count changes. */
async function nextCount(running: Running): Promise<number> {
  const before = await running.turns();
  await until("a message is handled", async () => (await running.turns()) > before);
  return running.turns();
}

async function alternate<System extends { readonly name: string }, Result>(
  systems: readonly System[],
  rounds: number,
  run: (system: System) => Promise<Result>,
): Promise<Map<string, Result[]>> {
  const results = new Map(systems.map(({ name }): [string, Result[]] => [name, []]));
  for (let round = 1; round <= rounds; round++) {
    console.error(`round ${round} of ${rounds}`);
    for (const system of round % 2 === 1 ? systems : systems.toReversed())
      results.get(system.name)!.push(await run(system));
  }
  return results;
}

/** The background work that a round leaves counts as its processor time, and ends before the next system begins. */
async function runRound({ name, target, driver }: Entry, underWay: number, extent: Extent): Promise<Round> {
  const beforeMs = processorMsOf(target.pids);
  const flushesBefore = diskFlushes() ?? NaN;
  const result = await driver.run(underWay, extent);
  const flushes = ((diskFlushes() ?? NaN) - flushesBefore) / result.answered;
  if (!(await becomesIdle(target))) console.error(`${name} is still busy, which slows the next system`);
  return { ...result, flushes, processorUs: (1_000 * (processorMsOf(target.pids) - beforeMs)) / result.answered };
}

async function becomesIdle({ pids }: Target): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < maxSettleMs; waitedMs += pollMs) {
    const beforeMs = processorMsOf(pids);
    await delay(pollMs);
    if (processorMsOf(pids) - beforeMs <= maxIdleCores * pollMs) return true;
  }
  return false;
}
