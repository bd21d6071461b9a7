/**
 * `npm run bench -- backlog`: renewals that all fall due at once, and effects that wait behind a paused provider, each at two sizes. The
 * exit code is 1 if a target is missed.
 */
import { formatVisits } from "../test/backlog/small-tenant.ts";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { measurePaused, measureRenewals, type Renewals } from "./lib/renewals.ts";

const command = "npm run bench -- backlog";
const options = campaignOptions({
  command,
  about:
    "Measures a backlog, and one of a tenth of its size: how fast the node works it off, how long a small tenant waits meanwhile, and how much memory it takes. `npm run bench -- --against COMMIT` measures what an app without a backlog pays.",
  options: {
    renewals: { default: 100_000, help: "the size of the larger backlog; the targets are for 1000000" },
    heap: { default: 128, help: "the node's --max-old-space-size" },
    "awake-memory": { default: 16, help: "the node's option of this name, in MiB; 0 leaves it out" },
  },
  again: "The figures of a busy machine are too low, and its latencies too high.",
});
if (options.renewals < 10) wrong(command, "--renewals is 10 at least");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const mebibyte = 1024 * 1024;
const budget = options["awake-memory"];
const setup = { heapMebibytes: options.heap, options: budget === 0 ? [] : ["--awake-memory", `${budget}MB`] };
const sizes = [Math.floor(options.renewals / 10), options.renewals];

function judge(target: string, isMet: boolean): void {
  console.log(`${isMet ? "met   " : "MISSED"}  ${target}`);
  if (!isMet) process.exitCode = 1;
}

const runs: Renewals[] = [];
for (const size of sizes) {
  runs.push(await measureRenewals(setup, size, runs.at(-1)?.subscribeMs ?? 0.3));
  const { perSecond, visits } = runs.at(-1)!;
  console.log(`${size} renewals due together: ${Math.round(perSecond)} a second\n  ${formatVisits(visits)}`);
}
const heaps: number[] = [];
for (const size of sizes) {
  const { heapUsed, rss } = await measurePaused(setup, size);
  heaps.push(heapUsed / mebibyte);
  console.log(
    `${size} paused effects: ${Math.round(heapUsed / mebibyte)} MiB of heap, ${Math.round(rss / mebibyte)} MiB resident`,
  );
}
const [small, large] = [runs[0]!, runs[1]!];
const rateShare = large.perSecond / small.perSecond;
console.log();
judge(`the larger backlog has 80 % of the rate of the smaller one: ${Math.round(100 * rateShare)} %`, rateShare >= 0.8);
judge("the small tenant is never refused", small.visits.refusals.length + large.visits.refusals.length === 0);
judge(`its 99th percentile is below 100 ms: ${large.visits.p99Ms} ms`, large.visits.p99Ms < 100);
// The awake keys vary between none and their budget, depending on the time since the last sweep.
const variation = budget || options.heap / 4;
const growth = heaps[1]! - heaps[0]!;
judge(
  `ten times the effects need no more heap, give or take ${variation} MiB: ${Math.round(growth)} MiB more`,
  growth <= variation,
);
