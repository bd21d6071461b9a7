/** `npm run campaign -- crash:sleep`: load with kills and an upgrade on a node that has far more state than heap (sleep-run.ts). */
import { campaignOptions, randomSeed } from "../lib/campaign-command.ts";
import { runWithSleepers } from "./sleep-run.ts";

const { seed, accounts, heap, minutes, rate, spare } = campaignOptions({
  command: "npm run campaign -- crash:sleep",
  about: "Kills and upgrades a node whose keys sleep, under load, and then checks every key.",
  options: {
    seed: { default: randomSeed(), help: "chooses the requests and the kills" },
    accounts: { default: 400_000, help: "each takes about 2.5 KB of heap when it is awake" },
    heap: { default: 96, help: "the node's --max-old-space-size" },
    minutes: { default: 60, help: "the length of the load after the accounts are made" },
    rate: { default: 1_000, help: "the most writes a second during that load" },
    spare: { default: false, help: "runs the node with --spare, and kills the node, the spare or both" },
  },
  again: "A run that fails keeps its data directory.",
});

console.log(`seed ${seed}: ${accounts} accounts in a heap of ${heap} MiB, ${minutes} min of load`);
const load = { loadMs: minutes * 60_000, maxRate: rate, killEveryMs: 20_000 };
const options = { seed, accounts, heapMiB: heap, parent: ".", hasSpare: spare, ...load };
const result = await runWithSleepers(options);
const { violations, writes, visits, flushes, kills, killsInFileWrites, maxWaitMs, overloads } = result;
console.log(
  `${writes} writes, ${kills} kills (${killsInFileWrites} while a sorted file or a snapshot was written), longest wait ${Math.round(maxWaitMs)} ms`,
);
if (spare) console.log(`a spare took the node's place ${result.promotions} times`);
else console.log(`${visits} visits of sleeping keys, ${flushes} flushes of the write buffer`);
console.log(`the node applied backpressure ${overloads} times, because its memory was short`);
console.log(violations.length === 0 ? "nothing was lost, doubled or out of order" : violations.join("\n"));
process.exitCode = violations.length === 0 ? 0 : 1;
