/** `npm run campaign -- faults --trials 500 --seed 7`: every operation of a node's disk fails, once or for ever, in one way or another. */
import { availableParallelism } from "node:os";
import { campaignOptions, grouped, ProgressLine, randomSeed, wrong } from "../../lib/campaign-command.ts";
import { generator } from "../../lib/random.ts";
import { runPlans } from "./campaign-run.ts";
import { allPlans, drawnPlans, errors } from "./plans.ts";
import { runTrial } from "./trial.ts";

const command = "npm run campaign -- faults";
const { trials, seed, only, workers } = campaignOptions({
  command,
  about: `A real node writes, takes a snapshot and restarts while one operation on its data directory fails, once or every time, with
${errors.join(", ")}. The node must go on, or stop with exit code 5 and a documented message. On a healthy disk it must then
have everything that it answered.`,
  options: {
    trials: { default: 200, help: "how many of all faults, chosen at random; 0: all of them" },
    seed: { default: randomSeed(), help: "chooses the faults" },
    only: { default: "", help: 'operations whose names contain this, such as "sync" or "rename manifest"' },
    workers: { default: availableParallelism() + 1, help: "trials at the same time" },
  },
  again: `To repeat a failure, select its operation, which the report names: npm run campaign -- faults --trials 0 --only "rename manifest".
The data directory of a failed trial is kept, and named in the report.`,
});
const startedAt = performance.now();
const rehearsal = await runTrial(undefined);
for (const violation of rehearsal.violations) console.log(`  ! without any fault: ${violation}`);
const all = allPlans(rehearsal).filter(({ operation }) => operation.includes(only));
if (all.length === 0) wrong(command, `no operation is called like ${only}`);
const plans = drawnPlans(all, trials === 0 ? all.length : trials, generator(seed));
console.log(`faults: ${plans.length} of ${all.length} faults, seed ${seed}`);
const line = new ProgressLine();
const result = await runPlans(plans, workers, (done, text) =>
  line.show(
    `${done} of ${plans.length}, ${text}, ${Math.ceil(((performance.now() - startedAt) / done / 1000) * (plans.length - done))} s left`,
  ),
);
line.end();
const violations = [...rehearsal.violations, ...result.violations];
console.log(
  `trials     ${result.trials}, of which ${result.missed} never came to the operation; the disk stopped ${result.stopped} runs`,
);
for (const text of grouped(violations)) console.log(text);
console.log(
  `faults: ${violations.length === 0 ? "PASS" : "FAIL"} ${result.trials} faults in ${((performance.now() - startedAt) / 1000).toFixed(0)} s, seed ${seed}, ${violations.length} violations`,
);
process.exitCode = violations.length === 0 ? 0 : 1;
