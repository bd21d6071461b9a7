/**
 * `npm run campaign -- crash --kills 200 --seed 7`: the crash campaign at full length, or, with --scenario, a whole fleet under load. Exit code 0
 * when nothing was lost, repeated or reordered.
 */
import { campaignOptions, grouped, ProgressLine, randomSeed, wrong } from "../lib/campaign-command.ts";
import { runCampaign } from "./campaign-run.ts";
import { runFleet, scenarios, type Scenario } from "./fleet-run.ts";

const command = "npm run campaign -- crash";
const options = campaignOptions({
  command,
  about: `Kills real nodes with SIGKILL at random instants while clients work with them, and checks that nothing was lost, repeated or reordered.
With --scenario, a ring of nodes under load instead:
  rolling      nodes are restarted with SIGTERM, one after the other
  all-at-once  all nodes are killed with SIGKILL together
  slow-disk    a sync takes 2 s`,
  options: {
    kills: { default: 200, help: "how many" },
    seed: { default: randomSeed(), help: "chooses when to kill which node" },
    clients: { default: 6, help: "requests at a time" },
    keep: { default: false, help: "keep the data directories; after a failure they are always kept" },
    "without-durability": { default: false, help: "run the nodes without durability: the campaign must then fail" },
    scenario: { default: "", help: `${scenarios.join(", ")}, or several separated by commas`, value: "NAME" },
    nodes: { default: 8, help: "in a scenario" },
    rounds: { default: 3, help: "in a scenario: how often each node is restarted or killed" },
  },
  again: `To repeat a failure, pass the seed that the last line names: ${command} --seed SEED. It chooses the same kills, but real processes never
run at quite the same speed, so several runs may be needed. The data directories of the failed run are named in the report.`,
});
const { seed, clients } = options;
const startedAt = performance.now();
const line = new ProgressLine();
const isFine = options.scenario === "" ? await killAtRandom() : await fleet(options.scenario.split(",") as Scenario[]);
process.exitCode = isFine ? 0 : 1;

async function killAtRandom(): Promise<boolean> {
  const { kills, keep } = options;
  console.log(`crash campaign: ${kills} kills, seed ${seed}`);
  const result = await runCampaign({
    kills,
    seed,
    clients,
    keep,
    durable: !options["without-durability"],
    progress: (text) => line.show(text),
  });
  line.end();
  const { byPhase, together } = result.kills;
  const phases = `${byPhase.running} at work, ${byPhase.snapshot} while writing a snapshot, ${byPhase.starting} while starting`;
  console.log(`kills      ${result.kills.kills}: ${phases}; ${together} times more than one node`);
  console.log(`effects    have ended their process ${result.deaths} times`);
  console.log(
    `requests   ${result.requests} answered (${result.refused} refused), ${result.repeats} repeated under an old key`,
  );
  console.log(`nodes      ${result.turns} durable turns, ${result.snapshots} snapshots`);
  if (keep || result.violations.length > 0) console.log(`directory  ${result.directory}`);
  return verdict(`${kills} kills`, result.violations);
}

async function fleet(scenario: readonly Scenario[]): Promise<boolean> {
  const unknown = scenario.find((each) => !scenarios.includes(each));
  if (unknown !== undefined) wrong(command, `there is no scenario ${unknown}; there are ${scenarios.join(", ")}`);
  const { nodes, rounds } = options;
  console.log(`crash campaign: ${scenario.join(", ")}, ${nodes} nodes, ${rounds} rounds`);
  const result = await runFleet({ scenario, nodes, rounds, clients, progress: (text) => line.show(text) });
  line.end();
  console.log(`requests   ${result.requests} answered; ${result.strokes} restarts or kills`);
  console.log(
    `latency    quiet: median ${result.quiet.median} ms, worst ${result.quiet.worst} ms; in all: median ${result.all.median} ms, worst ${result.all.worst} ms`,
  );
  if (result.violations.length > 0) console.log(`directory  ${result.directory}`);
  return verdict(`${scenario.join(", ")}, ${nodes} nodes`, result.violations);
}

function verdict(what: string, violations: readonly string[]): boolean {
  for (const text of grouped(violations)) console.log(text);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(0);
  console.log(
    `crash: ${violations.length === 0 ? "PASS" : "FAIL"} ${what} in ${seconds} s, seed ${seed}, ${violations.length} violations`,
  );
  return violations.length === 0;
}
