/** The runs behind the published figures, with the most important first. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { SavedReadings } from "../lib/readings.ts";

export interface PublishedRun {
  /** The arguments of `npm run bench`, without `--save`. */
  readonly args: string;
  /** More arguments, which make the run tiny. */
  readonly smoke: string;
  /** About how long it takes on two quiet cores. */
  readonly minutes: number;
}

const oneRound = "--rounds 1 --seconds 1";

export const publishedRuns = {
  realistic: { args: "peers realistic", smoke: oneRound, minutes: 4 },
  empty: { args: "peers empty", smoke: oneRound, minutes: 3 },
  tpcc: {
    args: "tpcc --systems awake,asleep,spare,procedures",
    smoke: `${oneRound} --scale 0.01 --warm 50`,
    minutes: 3,
  },
  start: { args: "start", smoke: "--rounds 1", minutes: 1 },
  pause: {
    args: "pause --awake-memory 16MB,64MB,1GB --rounds 3",
    smoke: "--keys 200 --requests 100 --rounds 1",
    minutes: 6,
  },
  select: { args: "select --docs 20000,100000", smoke: "--docs 200,400", minutes: 4 },
  counter: { args: "peers counter --rounds 3 --seconds 3", smoke: oneRound, minutes: 2 },
  orders: { args: "peers orders --rounds 3 --seconds 15", smoke: `${oneRound} --keys 500`, minutes: 3 },
  messages: { args: "peers messages --rounds 3 --seconds 3", smoke: oneRound, minutes: 2 },
  hop: { args: "peers hop --rounds 3 --seconds 3", smoke: oneRound, minutes: 2 },
  login: { args: "login --only restart", smoke: "--restart-users 10 --rounds 1", minutes: 1 },
  lists: { args: "lists --keys 1000000", smoke: "--keys 1000 --tickets 500", minutes: 4 },
  sleep: { args: "sleep --keys 500000", smoke: "--keys 1000 --steps 500", minutes: 6 },
} as const satisfies Record<string, PublishedRun>;

export type RunName = keyof typeof publishedRuns;
export const runNames = Object.keys(publishedRuns) as RunName[];
export const publishedFolder = fileURLToPath(new URL("../published", import.meta.url));

/** A run that was not measured is missing. */
export type Results = Partial<Record<RunName, SavedReadings>>;

export function readResults(folder: string): Results {
  const results: Results = {};
  for (const name of runNames) {
    const file = join(folder, `${name}.json`);
    if (existsSync(file)) results[name] = JSON.parse(readFileSync(file, "utf8"));
  }
  return results;
}
