/**
 * The crash points of a campaign, in an order that finds soonest what is wrong: the small scenarios at every boundary, on the plain disk and on
 * the turn log, two and three crashes deep and in other orders of events; then storms drawn by lot. Knows no time but its caller's.
 */
import { seededChance } from "#maceken/sim/time/choices.js";
import { crashesOfEachKind, departuresOf, explore, type Depth } from "./exhaustive.ts";
import { run, type Counts } from "./run.ts";
import type { Scenario, Suite } from "./scenario.ts";
import { stormPlan, type StormOptions } from "./storm.ts";
import { sleepingSuite, suites, workerSuite } from "./suites.ts";
import { runTrial, trialName, trialNamed, type Trial } from "./trial.ts";

/** What was being tried when it was found, and what was found. */
export class Found extends Error {
  override readonly name = "Found";
  readonly trying: string;

  constructor(trying: string, cause: Error) {
    super(`${trying}: ${cause.message}`, { cause });
    this.trying = trying;
  }
}

export interface PartCount {
  readonly crashes: number;
  readonly runs: number;
  /** Nothing of it was left out. */
  readonly isWhole: boolean;
}

export interface Going {
  readonly suite: Suite;
  readonly counts: Counts;
  readonly parts: Map<string, PartCount>;
  readonly seed: number;
  /** One of so many that share each part among them. */
  readonly share: { readonly index: number; readonly of: number };
  /** Asked before each run; false ends the part. */
  goOn(part: string): boolean;
}

function trying(what: () => string, action: () => void): void {
  try {
    action();
  } catch (error) {
    throw new Found(what(), error as Error);
  }
}

function inPart(
  part: string,
  { suite, counts, parts, goOn }: Going,
  isSample: boolean,
  action: (goOn: () => boolean) => void,
): void {
  const name = suite.prefix + part;
  const before = counts.crashes;
  let runs = 0;
  let wasCut = false;
  action(() => {
    if (!goOn(name)) wasCut = true;
    else runs++;
    return !wasCut;
  });
  const known = parts.get(name) ?? { crashes: 0, runs: 0, isWhole: true };
  parts.set(name, {
    crashes: known.crashes + counts.crashes - before,
    runs: known.runs + runs,
    isWhole: known.isWhole && !wasCut && !isSample,
  });
}

function exploreAll(
  part: string,
  trials: Iterable<Trial>,
  depth: Depth,
  going: Going,
  isSample = depth.oneIn > 1,
): void {
  const {
    counts,
    seed,
    share: { index, of },
  } = going;
  const random = seededChance(seed + index);
  inPart(part, going, isSample, (goOn) => {
    for (const trial of trials) {
      let last = trial;
      const begins = (next: Trial): boolean => {
        last = next;
        return goOn();
      };
      let goes = true;
      trying(
        () => trialName(last),
        () => (goes = explore(trial, depth, { counts, random, begins }, (at) => at % of === index)),
      );
      if (!goes) return;
    }
  });
}

function plain(scenarios: readonly Scenario[]): Trial[] {
  return scenarios.map((scenario) => ({ scenario, logged: false, strikes: [], departure: undefined }));
}

function logged(scenarios: readonly Scenario[]): Trial[] {
  return plain(scenarios).map((trial) => ({ ...trial, logged: true }));
}

export function everySingle(going: Going, oneIn = 1): void {
  exploreAll("one crash", plain(going.suite.scenarios), { strikes: 1, window: 0, oneIn }, going);
}

/** Nodes that lose their past, a crash at every boundary around it. */
export function everyIncarnation(going: Going, oneIn = 1): void {
  exploreAll("new incarnations", plain(going.suite.ofIncarnations), { strikes: 1, window: 0, oneIn }, going);
}

export function everySingleLogged(going: Going, oneIn = 1): void {
  exploreAll("one crash, turn log", logged(going.suite.scenarios), { strikes: 1, window: 0, oneIn }, going);
}

/** A sample of the single crashes can miss a rare kind of boundary. This part has each kind. */
function everyKindLogged(going: Going): void {
  const part = "each kind of boundary";
  let trials: Trial[] = [];
  trying(
    () => part,
    () => (trials = crashesOfEachKind(logged(going.suite.scenarios), going.counts)),
  );
  exploreAll(part, trials, { strikes: 0, window: 0, oneIn: 1 }, going, true);
}

/** Two crashes: the second in the recovery from the first, or soon after. */
export function pairs(going: Going, oneIn = 1): void {
  exploreAll("two crashes", plain(going.suite.scenarios), { strikes: 2, window: 30, oneIn }, going);
}

export function pairsLogged(going: Going, oneIn = 1): void {
  exploreAll("two crashes, turn log", logged(going.suite.scenarios), { strikes: 2, window: 40, oneIn }, going);
}

export function pairsOfIncarnations(going: Going, oneIn = 1): void {
  exploreAll(
    "new incarnations, two crashes",
    plain(going.suite.ofIncarnations),
    { strikes: 2, window: 30, oneIn },
    going,
  );
}

export function triples(going: Going, oneIn = 1): void {
  exploreAll("three crashes", plain(going.suite.scenarios), { strikes: 3, window: 20, oneIn }, going);
}

export function triplesLogged(going: Going, oneIn = 1): void {
  exploreAll("three crashes, turn log", logged(going.suite.scenarios), { strikes: 3, window: 30, oneIn }, going);
}

/** Each fault of transport and disk, once in a run. */
export function everyFault(going: Going): void {
  depart("a fault, no crash", [...plain(going.suite.faulty), ...logged(going.suite.faulty)], going, 0, 1);
}

/** Each order of events that departs from the first one once. */
export function everyOrder(going: Going, oneIn = 1): void {
  depart("another order, no crash", plain(going.suite.scenarios), going, 0, oneIn);
}

/** The same with a crash in each. */
export function crashesInOtherOrders(going: Going, oneIn = 1): void {
  depart(
    "one crash in another order",
    [...plain(going.suite.faulty), ...logged(going.suite.faulty), ...plain(going.suite.scenarios)],
    going,
    1,
    oneIn,
  );
}

function depart(part: string, from: readonly Trial[], going: Going, strikes: 0 | 1, oneIn: number): void {
  const {
    counts,
    seed,
    share: { index, of },
  } = going;
  const random = seededChance(seed + index + 1);
  for (const first of from) {
    let found: Trial[] = [];
    trying(
      () => trialName(first),
      () => (found = [...departuresOf(first, counts)]),
    );
    const mine = found.filter((_, at) => at % of === index && (oneIn === 1 || random(oneIn) === 0));
    exploreAll(
      part,
      mine,
      { strikes, window: 0, oneIn: strikes === 0 ? 1 : oneIn },
      { ...going, share: { index: 0, of: 1 } },
      oneIn > 1,
    );
    if (!going.goOn(part)) return;
  }
}

/** One storm: a scenario, and crashes in it, by its seed. */
function storm(
  { prefix, ofIncarnations, storm: draw }: Suite,
  seed: number,
  counts: Counts,
  tell?: (line: string) => void,
): void {
  const below = seededChance(seed * 7 + 3);
  const options: StormOptions = {
    logged: below(3) === 0,
    oneIn: [7, 9, 12, 25][below(4)]!,
    most: [20, 150, 300][below(3)]!,
    comparesStates: below(5) === 0,
  };
  const renewal =
    seed % 6 === 0 && ofIncarnations.length > 0 ? ofIncarnations[below(ofIncarnations.length)] : undefined;
  const plan = stormPlan(seed, renewal === undefined ? options : { ...options, logged: false });
  trying(
    () => `${prefix}storm ${seed}`,
    () => run(renewal ?? draw(seed), { ...plan, ...(tell === undefined ? {} : { tell }) }, counts),
  );
}

export function storms(going: Going): void {
  const {
    counts,
    seed,
    share: { index, of },
  } = going;
  inPart("storms", going, true, (goOn) => {
    for (let next = seed + index; goOn(); next += of) storm(going.suite, next, counts);
  });
}

/** What a violation is found by, once more. Errors: a name that is none. */
export function again(name: string, counts: Counts, tell: (line: string) => void): void {
  const [, prefix, number] = /^(.*)storm (\d+)$/.exec(name) ?? [];
  const suite = suites.find((each) => each.prefix === prefix);
  if (suite !== undefined) return storm(suite, Number(number), counts, tell);
  const trial = trialNamed(name);
  trying(
    () => name,
    () => runTrial(trial, counts, { comparesStates: true, tell }),
  );
}

/** Of the parts that are too large: one in so many of what there is. */
export interface Sample {
  readonly logged: number;
  readonly pairs: number;
  readonly pairsLogged: number;
  readonly triples: number;
  readonly orders: number;
}

/** What the campaign takes; the whole of it would be some millions. */
export const all: Sample = { logged: 1, pairs: 1, pairsLogged: 8, triples: 4, orders: 2 };

/** The suite of the workers, until `points` more crashes are counted; the parts that are cut off or sampled leave what they do not use to the storms. */
export function campaign(points: number, sample: Sample, shared: Omit<Going, "suite">): void {
  const going = { ...shared, suite: workerSuite };
  const { counts } = going;
  const end = counts.crashes + points;
  const upTo = (part: number): Going => {
    const until = Math.min(end, counts.crashes + Math.floor(points * part));
    return { ...going, goOn: (what) => counts.crashes < until && going.goOn(what) };
  };
  everyFault(upTo(1));
  everyOrder(upTo(1), sample.orders);
  everySingle(upTo(1));
  everyIncarnation(upTo(1));
  everySingleLogged(upTo(0.25), sample.logged);
  // Each of these crashes has a run of its own; a storm's run has a hundred, and two thirds of what these cost are what came before.
  pairs(upTo(0.015), sample.pairs);
  pairsOfIncarnations(upTo(0.005), sample.pairs);
  pairsLogged(upTo(0.01), sample.pairsLogged);
  triples(upTo(0.005), sample.triples);
  triplesLogged(upTo(0.01), sample.triples);
  crashesInOtherOrders(upTo(0.01), sample.orders);
  storms(upTo(1));
}

/** For the suite of sleeping keys, a sample also says how many crashes the storms get. */
export interface SleepingSample extends Sample {
  readonly triplesLogged: number;
  readonly crashesInOtherOrders: number;
  readonly stormPoints: number;
}

/** What the campaign takes of the suite of sleeping keys. */
export const allOfSleeping: SleepingSample = {
  logged: 1,
  pairs: 3,
  pairsLogged: 25,
  triples: 8,
  triplesLogged: 60,
  orders: 1,
  crashesInOtherOrders: 4,
  stormPoints: Infinity,
};

/** The suite of sleeping keys, with at most `points` more crashes. Its parts are sampled instead of cut off, so each reaches every scenario. */
export function sleepingCampaign(points: number, sample: SleepingSample, shared: Omit<Going, "suite">): void {
  const { counts } = shared;
  const upTo = (until: number): Going => ({
    ...shared,
    suite: sleepingSuite,
    goOn: (what) => counts.crashes < until && shared.goOn(what),
  });
  const end = counts.crashes + points;
  const going = upTo(end);
  everyFault(going);
  everyOrder(going, sample.orders);
  everySingle(going);
  everySingleLogged(going, sample.logged);
  if (sample.logged > 1) everyKindLogged(going);
  pairs(going, sample.pairs);
  pairsLogged(going, sample.pairsLogged);
  triples(going, sample.triples);
  triplesLogged(going, sample.triplesLogged);
  crashesInOtherOrders(going, sample.crashesInOtherOrders);
  storms(upTo(Math.min(end, counts.crashes + sample.stormPoints)));
}
