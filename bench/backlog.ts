/**
 * `npm run bench -- backlog`: renewals that all fall due at once, and effects that wait behind a paused provider, each at two sizes. The
 * exit code is 1 if a target is missed.
 */
import { cpSync } from "node:fs";
import { program } from "../test/backlog/billing-node.ts";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { buildCommit } from "./lib/build-commit.ts";
import { Readings, saveOption } from "./lib/readings.ts";
import { measurePaused, measureRenewals, measureSubscribing, type Renewals } from "./lib/renewals.ts";
import { quantile } from "./lib/statistics.ts";

const command = "npm run bench -- backlog";
const options = campaignOptions({
  command,
  about:
    "Measures a backlog, and one of a tenth of its size: how fast the node works it off, how long a small tenant waits meanwhile, and how much memory it takes. `npm run bench -- --against COMMIT` measures what an app without a backlog pays.",
  options: {
    renewals: { default: 100_000, help: "the size of the larger backlog; the targets are for 1000000" },
    heap: { default: 128, help: "the node's --max-old-space-size" },
    "awake-memory": { default: 16, help: "the node's option of this name, in MiB; 0 leaves it out" },
    once: { default: false, help: "runs only the renewals of the larger backlog" },
    against: {
      default: "",
      help: "compares only those renewals with a commit, in alternating rounds",
      value: "COMMIT",
    },
    rounds: { default: 3, help: "the number of these rounds" },
    save: saveOption,
  },
  again: "The figures of a busy machine are too low, and its latencies too high.",
});
if (options.renewals < 10) wrong(command, "--renewals is 10 at least");
if (options.rounds < 1) wrong(command, "--rounds is 1 at least");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const mebibyte = 1024 * 1024;
const budget = options["awake-memory"];
const setup = { heapMebibytes: options.heap, options: budget === 0 ? [] : ["--awake-memory", `${budget}MB`] };
const sizes = [Math.floor(options.renewals / 10), options.renewals];
/** So many subscriptions show how far ahead the renewals of a single run have to be due. */
const trialSize = Math.min(Math.ceil(options.renewals / 4), 50_000);

const readings = new Readings();
const columnOf = (size: number): string => `a backlog of ${size.toLocaleString("en-US")}`;

function report(size: number, { perSecond, visits, wakings, repeatedCharges }: Renewals): void {
  readings.column = columnOf(size);
  readings.add("renewals a second", perSecond, "");
  readings.add("wakings for each renewal", wakings, "");
  readings.add("repeated charges", repeatedCharges, "");
  readings.add("refused requests of the small tenant", visits.refusals.length, "", { target: { max: 0 } });
  readings.add("the median of its requests", visits.medianMs, "ms");
  readings.add("their 99th percentile", visits.p99Ms, "ms", { target: { max: 100 } });
}

async function renewOnce(): Promise<void> {
  const subscribeMs = await measureSubscribing(setup, trialSize);
  report(options.renewals, await measureRenewals(setup, options.renewals, subscribeMs));
}

async function renewAtBothSizes(): Promise<void> {
  let smaller: Renewals | undefined;
  for (const size of sizes) {
    const renewals = await measureRenewals(setup, size, smaller?.subscribeMs ?? 0.3);
    report(size, renewals);
    if (smaller !== undefined)
      readings.add("the rate, to that of the smaller backlog", renewals.perSecond / smaller.perSecond, "", {
        target: { min: 0.8 },
      });
    smaller = renewals;
  }
}

async function pauseAtBothSizes(): Promise<void> {
  // The awake keys vary between none and their budget, depending on the time since the last sweep.
  const variation = budget || options.heap / 4;
  let smallerHeap: number | undefined;
  for (const size of sizes) {
    const heap = (await measurePaused(setup, size)).heapUsed / mebibyte;
    readings.column = columnOf(size);
    readings.add("heap while all charges wait for a paused provider", heap, "MiB");
    if (smallerHeap !== undefined)
      readings.add("its growth from the smaller backlog", heap - smallerHeap, "MiB", { target: { max: variation } });
    smallerHeap = heap;
  }
}

async function compareWith(commit: string): Promise<void> {
  const { tree } = await buildCommit(commit, (what) => console.error(`building ${commit}: ${what}`));
  cpSync(new URL(`../${program}`, import.meta.url), new URL(program, tree));
  const earlier = { column: commit, setup: { ...setup, tree }, runs: [] as Renewals[] };
  const present = { column: "this tree", setup, runs: [] as Renewals[] };
  for (let round = 1; round <= options.rounds; round++)
    for (const side of round % 2 === 1 ? [earlier, present] : [present, earlier]) {
      const subscribeMs = side.runs.at(-1)?.subscribeMs ?? (await measureSubscribing(side.setup, trialSize));
      const renewals = await measureRenewals(side.setup, options.renewals, subscribeMs);
      side.runs.push(renewals);
      console.error(`round ${round}, ${side.column}: ${Math.round(renewals.perSecond)} renewals a second`);
    }
  for (const { column, runs } of [earlier, present]) {
    const addMedian = (what: string, unit: string, of: (run: Renewals) => number): void =>
      readings.add(what, quantile(runs.map(of), 0.5), unit, { column });
    addMedian("renewals a second", "", (run) => run.perSecond);
    addMedian("wakings for each renewal", "", (run) => run.wakings);
    addMedian("the small tenant's 99th percentile", "ms", (run) => run.visits.p99Ms);
  }
  const ratios = present.runs.map(({ perSecond }, round) => perSecond / earlier.runs[round]!.perSecond);
  readings.add(`the rate, to that of ${commit}`, quantile(ratios, 0.5), "", { column: present.column });
}

if (options.against !== "") await compareWith(options.against);
else if (options.once) await renewOnce();
else {
  await renewAtBothSizes();
  await pauseAtBothSizes();
}
readings.save(options.save);
if (readings.hasMissedTarget) process.exitCode = 1;
