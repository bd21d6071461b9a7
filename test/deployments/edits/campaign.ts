/** `npm run campaign -- deployments:edits`: deploys drawn edits of async methods under suspended calls. */
import { campaignOptions, ProgressLine, randomSeed } from "../../lib/campaign-command.ts";
import { type Outcome, runSeed } from "./run.ts";

const { seed, seeds } = campaignOptions({
  command: "npm run campaign -- deployments:edits",
  about: `Draws an async method, suspends it at each await, and deploys a drawn edit. The start must be refused, or the call must continue at
the same statement, without skipping or repeating a step. Harmless edits must start.`,
  options: {
    seed: { default: randomSeed(), help: "the first seed" },
    seeds: { default: 1_000, help: "how many commits to draw" },
  },
  again: "--seed N --seeds 1 repeats a failure.",
});

const progress = new ProgressLine();
const counts: Record<string, Record<Outcome | "violations", number>> = {};
const violations: string[] = [];
for (let i = 0; i < seeds; i++) {
  const { edits, outcomes, violation } = await runSeed(seed + i);
  const name = edits.length === 1 ? edits[0]! : "several edits";
  counts[name] ??= { continued: 0, "taken back": 0, refused: 0, violations: 0 };
  for (const outcome of outcomes) counts[name][outcome]++;
  if (violation !== undefined) {
    counts[name].violations++;
    violations.push(violation);
  }
  progress.show(`${i + 1} commits from seed ${seed}, ${violations.length} violations`);
}
progress.end();
console.table(counts);
const [shortest, ...others] = violations.sort((a, b) => a.length - b.length);
for (const violation of others.slice(0, 30)) console.log(violation.split("\n")[0]);
console.log(shortest === undefined ? `PASS: ${seeds} commits from seed ${seed}` : `FAIL: ${shortest}`);
process.exitCode = shortest === undefined ? 0 : 1;
