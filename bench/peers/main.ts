/** `npm run bench -- peers`: one workload in MaceKen and in other systems. README.md says what is compared. */
import assert from "node:assert/strict";
import { chmodSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { campaignOptions, wrong } from "../../test/lib/campaign-command.ts";
import { temporaryFolder } from "../lib/harness.ts";
import { Readings, saveOption } from "../lib/readings.ts";
import { stepsPerWorkflow, workflowsUnderWay } from "../lib/workflow-inputs.ts";
import { pageErrors } from "./page-code.ts";
import { type Contender, measureMessages, measureRequests, type Plan, type Rates } from "./rounds.ts";
import { installPeers } from "./servers.ts";
import { systems } from "./systems.ts";
import { workflowSystems } from "./workflows.ts";
import { counterSystems, orderSystems, writesUnderWay } from "./writes.ts";

interface Workload {
  measure(plan: Plan): Promise<Rates>;
  /** The limits for the ratio of MaceKen's rate to that of other systems. */
  readonly minRatios: Readonly<Record<string, number>>;
}

/** A workflow needs one flush for its start, and one for the result of each step. */
const workflowLoad = { underWay: workflowsUnderWay, minFlushes: 1 + stepsPerWorkflow };
const writeLoad = { underWay: writesUnderWay, minFlushes: 1 };

const workloads: Readonly<Record<string, Workload>> = {
  realistic: {
    measure: (plan) => measureRequests(chosen(workflowSystems("realistic")), workflowLoad, plan),
    minRatios: { Restate: 1.5 },
  },
  empty: {
    measure: (plan) => measureRequests(chosen(workflowSystems("empty")), workflowLoad, plan),
    minRatios: { Restate: 3.5 },
  },
  counter: {
    measure: (plan) => measureRequests(chosen(counterSystems), writeLoad, plan),
    minRatios: { PostgreSQL: 0.6 },
  },
  orders: {
    measure: (plan) => measureRequests(chosen(orderSystems(keys)), writeLoad, plan),
    minRatios: { PostgreSQL: 0.5 },
  },
  messages: { measure: (plan) => measureMessages(chosen(systems), 100, plan), minRatios: { PostgreSQL: 1.3 } },
  hop: { measure: (plan) => measureMessages(chosen(systems), 1, plan), minRatios: { PostgreSQL: 0.8 } },
};

const command = "npm run bench -- peers";
const workloadNames = Object.keys(workloads).join(", ");
const { words, only, keys, seconds, rounds, save } = campaignOptions({
  command,
  about: "Measures one workload in MaceKen and in other systems, which it installs into bench/peers. It needs Linux.",
  words: `one of ${workloadNames}; by default the first`,
  options: {
    only: { default: [], help: "a system, such as MaceKen or Restate; may be repeated", value: "NAME" },
    keys: { default: 100_000, help: "the size of the workload `orders`" },
    seconds: { default: 4, help: "how long each system runs in a round" },
    rounds: { default: 5, help: "how often the systems take turns" },
    save: saveOption,
  },
  again: "If a system fails, repeat it alone with --only. TMPDIR chooses the disk.",
});
const [name = "realistic"] = words;
if (words.length > 1 || !Object.hasOwn(workloads, name)) wrong(command, `Name one of ${workloadNames}.`);
if ([seconds, rounds, keys].includes(0)) wrong(command, "--seconds, --rounds and --keys take numbers greater than 0");

/** Applies `--only`, and notes the software of the systems that remain. */
function chosen<Started>(offered: readonly Contender<Started>[]): Contender<Started>[] {
  const names = offered.map((system) => system.name);
  if (only.some((given) => !names.includes(given))) wrong(command, `--only takes ${names.join(", ")}`);
  const wanted = offered.filter((system) => only.length === 0 || only.includes(system.name));
  for (const { software } of wanted) if (software !== undefined) readings.software.add(software());
  return wanted;
}

/** PostgreSQL may run as another user, who must be able to enter it. */
function newDirectory(): string {
  const directory = mkdtempSync(join(root, "system-"));
  for (const each of [root, directory]) chmodSync(each, 0o755);
  return directory;
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));
installPeers();
const [root] = temporaryFolder(tmpdir());
const readings = new Readings();
const { measure, minRatios } = workloads[name]!;
const rates = await measure({ rounds, roundMs: seconds * 1_000, readings, newDirectory });
const own = rates.get("MaceKen");
for (const [column, theirs] of rates) {
  if (own === undefined || theirs === own) continue;
  const min = minRatios[column];
  const ratios = own.map((rate, round) => rate / theirs[round]!);
  readings.addMedian("MaceKen's rate to theirs", ratios, "", {
    column,
    limit: min === undefined ? undefined : { min },
  });
}
process.exitCode = readings.finish(save);
if (name === "realistic") assert.equal(pageErrors(), "", "examples/same-order must compile");
