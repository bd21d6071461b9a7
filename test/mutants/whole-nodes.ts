/** The simulator of whole nodes (`npm run campaign -- simulate`) as a way to look for a mutant: its own worlds, seed after seed. */
import { simulate } from "#maceken/sim/sim.js";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import type { Counts } from "../kernel-checking/run.ts";
import { replicated } from "../sim/database/replicated-logs.ts";
import { busyTeams } from "../sim/fair-world.ts";
import { deployedRun } from "../sim/parts-runs.ts";
import { sleepingWorld } from "../keys/sleep/world.ts";
import { shops, tellers } from "../sim/worlds.ts";

/** What it found; empty when nothing. A seed is a run, a death of a process a crash. */
type Search = (seed: number, goOn: () => boolean, counts: Counts) => Promise<string>;

const search =
  (definition: ReturnType<typeof shops>, options: InternalOptions): Search =>
  async (seed, goOn, counts) => {
    const stop = new AbortController();
    if (!goOn()) return "";
    const searched: InternalOptions = {
      settleMs: 60_000,
      shrink: false,
      ...options,
      seed,
      seeds: Number.MAX_SAFE_INTEGER - seed,
      signal: stop.signal,
      onProgress({ crashes }) {
        counts.crashes = crashes;
        if (!goOn()) stop.abort();
      },
    };
    const { violation } = await simulate(definition, searched);
    return violation === undefined ? "" : `seed ${violation.seed}: ${violation.property}: ${violation.what}`;
  };

export const simulateShops = search(shops(), { faultyMs: 2_000 });
export const simulateReplicated = search(tellers(), replicated());

export const simulateSleep = search(sleepingWorld(1), {});

export const simulateParts: Search = async (first, goOn, counts) => {
  for (let seed = first; goOn(); seed++) {
    const { wrong, crashes } = await deployedRun(seed);
    counts.crashes += crashes;
    if (wrong !== "") return `seed ${seed}: ${wrong}`;
  }
  return "";
};

/** Every second seed has a tiny budget for waiting work. */
export const simulateOwners: Search = async (first, goOn) => {
  for (let seed = first; goOn(); seed++) {
    const limits = seed % 2 === 0 ? { backlogBytes: 2_000 } : {};
    const options: InternalOptions = { seed, seeds: 1, limits, faultyMs: 300, settleMs: 60_000, shrink: false };
    const { violation } = await simulate(busyTeams(), options);
    if (violation !== undefined) return `seed ${seed}: ${violation.property}: ${violation.what}`;
  }
  return "";
};
