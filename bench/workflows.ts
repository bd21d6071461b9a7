/** `npm run bench -- workflows`: the processor time of a workflow in two nodes, which take turns in short rounds. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { temporaryFolder } from "./lib/harness.ts";
import { HttpDriver, type Target } from "./lib/http-driver.ts";
import { type Installation, installPair, ownInstallation } from "./lib/installation.ts";
import { processorMsOf } from "./lib/process-usage.ts";
import { Readings, saveOption } from "./lib/readings.ts";
import { workflowsUnderWay } from "./lib/workflow-inputs.ts";
import { startWorkflowNode } from "./lib/workflow-node.ts";
import type { WorkflowSettings } from "./nodes/workflows.ts";

type Workload = Omit<WorkflowSettings, "hasHistory">;

interface Side {
  readonly title: string;
  readonly installation: Installation;
  readonly hasHistory: boolean;
}

const workloads: Readonly<Record<string, Workload>> = {
  empty: { workflow: "empty" },
  awake: { workflow: "realistic", awakeMemory: "1GB" },
  asleep: { workflow: "realistic", awakeMemory: "16MB" },
};
const workflowsPerRound = 750;
/** Fewer rounds are too uneven for a limit. */
const usualRounds = 32;

const command = "npm run bench -- workflows";
const options = campaignOptions({
  command,
  about: "Compares the processor time of workflows with a history to that without one. It needs Linux.",
  words: "some of empty, awake and asleep; the last two are the realistic workflow",
  options: {
    against: { default: "", help: "instead compares this tree to a commit, both without a history", value: "COMMIT" },
    starts: { default: 3, help: "how often both nodes are started; two equal processes differ by up to a tenth" },
    rounds: { default: usualRounds, help: `after each start, of ${workflowsPerRound} workflows` },
    warm: { default: 20_000, help: "the workflows before the first round" },
    save: saveOption,
  },
  again: "Each run sends the same requests. TMPDIR chooses the disk.",
});
const names = options.words.length > 0 ? options.words : Object.keys(workloads);
for (const name of names) if (!Object.hasOwn(workloads, name)) wrong(command, `There is no workload "${name}".`);
if (options.starts === 0 || options.rounds === 0) wrong(command, "--starts and --rounds take numbers greater than 0");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

async function installSides(): Promise<Side[]> {
  if (options.against === "")
    return [
      { title: "with a history", installation: ownInstallation(), hasHistory: true },
      { title: "without a history", installation: ownInstallation(), hasHistory: false },
    ];
  const pair = await installPair(options.against);
  return [
    { title: "this tree", installation: pair.new, hasHistory: false },
    { title: options.against, installation: pair.old, hasHistory: false },
  ];
}

/** Returns the µs of a workflow on each side. All rounds count together, because only some pay for a merge. */
async function measure(workload: Workload, sides: readonly Side[]): Promise<number[]> {
  const [folder, remove] = temporaryFolder(tmpdir());
  const nodes: Target[] = [];
  for (const { installation, hasHistory } of sides)
    nodes.push(await startWorkflowNode(installation, mkdtempSync(join(folder, "side-")), { ...workload, hasHistory }));
  const drivers = nodes.map((node) => new HttpDriver(node));
  await Promise.all(drivers.map((driver) => driver.run(workflowsUnderWay, { requests: options.warm })));
  const beforeMs = nodes.map(({ pids }) => processorMsOf(pids));
  for (let round = 0; round < options.rounds; round++)
    for (const driver of round % 2 === 0 ? drivers : drivers.toReversed())
      await driver.run(workflowsUnderWay, { requests: workflowsPerRound });
  const usedMs = nodes.map(({ pids }, at) => processorMsOf(pids) - beforeMs[at]!);
  for (const [at, node] of nodes.entries()) {
    await node.verify(drivers[at]!.sent);
    await node.stop();
  }
  remove();
  return usedMs.map((ms) => (1_000 * ms) / (options.rounds * workflowsPerRound));
}

const sides = await installSides();
const readings = new Readings();
const limit = options.rounds < usualRounds ? undefined : { max: options.against === "" ? 2.5 : 1.15 };
for (const name of names) {
  const starts: number[][] = [];
  while (starts.length < options.starts) starts.push(await measure(workloads[name]!, sides));
  for (const [at, { title }] of sides.entries()) {
    const times = starts.map((costs) => costs[at]!);
    readings.addMedian(name, times, "µs", { column: title });
  }
  const ratios = starts.map(([first, second]) => first! / second!);
  readings.addMedian(name, ratios, "", { column: "ratio", limit });
}
process.exitCode = readings.finish(options.save);
