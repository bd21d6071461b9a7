/**
 * `npm run bench -- backlog`: renewals that all fall due at once, and effects that wait behind a paused provider, each at two sizes. The
 * exit code is 1 if a target is missed.
 */
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { Readings, saveOption } from "./lib/readings.ts";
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
    save: saveOption,
  },
  again: "The figures of a busy machine are too low, and its latencies too high.",
});
if (options.renewals < 10) wrong(command, "--renewals is 10 at least");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const mebibyte = 1024 * 1024;
const budget = options["awake-memory"];
const setup = { heapMebibytes: options.heap, options: budget === 0 ? [] : ["--awake-memory", `${budget}MB`] };
const sizes = [Math.floor(options.renewals / 10), options.renewals];

const readings = new Readings();
const columnOf = (size: number): string => `a backlog of ${size.toLocaleString("en-US")}`;

let smaller: Renewals | undefined;
for (const size of sizes) {
  const renewals = await measureRenewals(setup, size, smaller?.subscribeMs ?? 0.3);
  const { perSecond, visits } = renewals;
  readings.column = columnOf(size);
  readings.add("renewals a second", perSecond, "");
  readings.add("refused requests of the small tenant", visits.refusals.length, "", { target: { max: 0 } });
  readings.add("the median of its requests", visits.medianMs, "ms");
  readings.add("their 99th percentile", visits.p99Ms, "ms", { target: { max: 100 } });
  if (smaller !== undefined)
    readings.add("the rate, to that of the smaller backlog", perSecond / smaller.perSecond, "", {
      target: { min: 0.8 },
    });
  smaller = renewals;
}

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
readings.save(options.save);
if (readings.hasMissedTarget) process.exitCode = 1;
