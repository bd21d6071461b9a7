/**
 * `npm run bench -- peers`: what TypeScript developers use instead of MaceKen, beside it, in one run on one machine: the same workloads, the
 * same client, every system with real syncs. README.md says what is compared.
 */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { campaignOptions, wrong } from "../../test/lib/campaign-command.ts";
import { Child } from "../lib/child.ts";
import { describeMachine } from "../lib/machine.ts";
import { Progress } from "../lib/progress.ts";
import { round } from "../lib/report.ts";
import { pageErrors } from "./page-code.ts";
import {
  flushesOf,
  leadsOf,
  medianOf,
  ordersOf,
  ratesOf,
  workflowCostsOf,
  workflowsOf,
  type PeerResults,
} from "./results.ts";
import { installPeers, MissingError } from "./servers.ts";
import { orderSystems, systems, type System } from "./systems.ts";
import { measureWorkflows, workflowsUnderWay, workflowSystems } from "./workflows.ts";
import {
  bounces,
  counters,
  measureBounces,
  measureCounters,
  measureOrders,
  orderConnections,
  warmUpMs,
  type Measured,
} from "./workloads.ts";

const command = "npm run bench -- peers";
const namesOf = (all: readonly { readonly name: string }[]): string => all.map(({ name }) => name).join(", ");
const { only, workload, keys, workflows, seconds, runs, save } = campaignOptions({
  command,
  about: "Measures other systems and MaceKen with the same workloads. Installs them first, into bench/peers.",
  options: {
    only: {
      default: [],
      help: `one of ${namesOf(systems)}; with --keys, of ${namesOf(orderSystems)}; with --workflows, of ${namesOf(workflowSystems)}; may be repeated`,
      value: "NAME",
    },
    workload: {
      default: [],
      help: `only the workloads with this in their name, such as "64 clients"; may be repeated`,
      value: "TEXT",
    },
    keys: { default: 0, help: "measures writes to this many orders instead of the other workloads; try 100000" },
    workflows: { default: false, help: "measures workflows of three steps instead of the other workloads" },
    seconds: { default: 4, help: "how long each workload is measured" },
    runs: { default: 3, help: "figures are the medians of so many runs or rounds" },
    save: { default: "bench/results/peers-last.json", help: "where the results go", value: "FILE" },
  },
  again: "A system that could not be measured is reported with the reason. Repeat it alone with --only.",
});
const measureMs = seconds * 1_000;
/** Of a system with its servers. */
const usualStartMs = 2_000;
const hasOrders = keys > 0;
const ordersName = `${keys.toLocaleString("en-US")} orders, ${orderConnections} clients`;
const workflowsName = `workflows of three steps, ${workflowsUnderWay} under way`;
const isChosen = ({ name }: { readonly name: string }): boolean => only.length === 0 || only.includes(name);
if (hasOrders && workflows) wrong(command, "--keys and --workflows are different workloads, so choose one of them");
const offered: readonly Pick<System, "name" | "title">[] = hasOrders
  ? orderSystems
  : workflows
    ? workflowSystems
    : systems;
/** Undefined if the counters and messages are measured. */
const soleWorkload = hasOrders ? ordersName : workflows ? workflowsName : undefined;
const wanted = offered.filter(isChosen);
if (only.some((name) => !offered.some((system) => system.name === name)))
  wrong(command, `--only takes ${namesOf(offered)}`);
if (soleWorkload !== undefined && workload.length > 0)
  wrong(command, `${hasOrders ? "--keys" : "--workflows"} has only one workload, so leave out --workload`);
if (!Number.isInteger(keys)) wrong(command, "--keys takes a whole number");
const isWanted = ({ name }: { readonly name: string }): boolean =>
  workload.length === 0 || workload.some((text) => name.includes(text));
const [wantedCounters, wantedBounces] = [counters.filter(isWanted), bounces.filter(isWanted)];
const workloads =
  soleWorkload !== undefined ? [soleWorkload] : [...wantedCounters, ...wantedBounces].map(({ name }) => name);
if (workloads.length === 0)
  wrong(command, `--workload takes a part of: ${[...counters, ...bounces].map(({ name }) => name).join("; ")}`);
if (seconds === 0 || runs === 0) wrong(command, "--seconds and --runs take numbers greater than 0");
installPeers();

// Servers end with this process, however it ends.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));
mkdirSync(resolve(".maceken-peers"), { recursive: true });
const root = directoryIn(resolve(".maceken-peers"));
const machine = describeMachine(root);
const progress = new Progress(process.stderr);
/** By system and workload, the figure of each run. */
const figures = new Map<string, Map<string, Measured[]>>(wanted.map(({ name }) => [name, new Map()]));
const failures: string[] = [];
const software = new Set<string>();
const client = await Child.start({ module: new URL("../nodes/http-load.ts", import.meta.url) });

/** Gives the measurement a directory, and notes its failure. */
async function attempt(name: string, measure: (directory: string) => Promise<void>): Promise<void> {
  const directory = directoryIn(root);
  try {
    await measure(directory);
  } catch (error) {
    failures.push(
      `${name}: ${error instanceof MissingError ? error.message : error instanceof Error ? error.stack : String(error)}`,
    );
  }
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

async function runCountersAndBounces(): Promise<void> {
  const minutes = (runs * wanted.length * workloads.length * (measureMs + warmUpMs + usualStartMs)) / 60_000;
  console.error(`about ${Math.max(1, Math.round(minutes))} min, longer on a busy machine`);
  const typeErrors = pageErrors();
  if (typeErrors !== "") failures.push(`examples/same-order does not compile:\n${typeErrors}`);
  // In turn, so that a machine that gets slower does so for all.
  for (let run = 1; run <= runs; run++) {
    for (const [at, system] of systems.filter(isChosen).entries()) {
      if (failures.some((failure) => failure.startsWith(`${system.name}:`))) continue;
      progress.begin(`run ${run} of ${runs}: ${system.title}`, at + 1, wanted.length);
      const note = (workload: string, measured: Measured): void => {
        const all = figures.get(system.name)!;
        all.set(workload, [...(all.get(workload) ?? []), measured]);
      };
      await attempt(system.name, async (directory) => {
        for (const each of wantedCounters)
          note(
            each.name,
            await measureCounters(system, each, { directory: directoryIn(directory), measureMs, client }),
          );
        for (const each of wantedBounces)
          note(each.name, await measureBounces(system, each, { directory: directoryIn(directory), measureMs }));
      });
    }
  }
}

async function runWorkflows(): Promise<void> {
  for (const [at, system] of workflowSystems.filter(isChosen).entries()) {
    const onProgress = (text: string): void => progress.begin(`${system.name}: ${text}`, at + 1, wanted.length);
    await attempt(system.name, async (directory) => {
      const measured = await measureWorkflows(system, { directory, measureMs, client, rounds: runs, onProgress });
      figures.get(system.name)!.set(workflowsName, measured);
      software.add(system.software());
    });
  }
}

async function runOrders(): Promise<void> {
  for (const [at, system] of orderSystems.filter(isChosen).entries()) {
    const onProgress = (text: string): void => progress.begin(`${system.title}: ${text}`, at + 1, wanted.length);
    await attempt(system.name, async (directory) => {
      const measured = await measureOrders(system, { directory, measureMs, client, keys, periods: runs, onProgress });
      figures.get(system.name)!.set(ordersName, measured);
    });
  }
}

await (hasOrders ? runOrders() : workflows ? runWorkflows() : runCountersAndBounces());
await client.stop();
progress.end();
rmSync(root, { recursive: true, force: true, maxRetries: 5 });

/** PostgreSQL may run as somebody else, who has to find the way. */
function directoryIn(parent: string): string {
  const made = mkdtempSync(join(parent, "run-"));
  chmodSync(made, 0o755);
  return made;
}

const results: PeerResults = {
  at: new Date().toISOString(),
  machine,
  measureMs,
  runs,
  workloads,
  systems: wanted.map(({ name, title }) => ({ name, title, figures: Object.fromEntries(figures.get(name)!) })),
  ...(workflows ? { software: [...software] } : {}),
  failures,
};
const show = (table: readonly (readonly string[])[]): void => {
  const widths = table[0]!.map((_, column) => Math.max(...table.map((row) => row[column]!.length)));
  for (const row of table)
    console.log(
      row
        .map((cell, column) => (column === 0 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!)))
        .join("  "),
    );
};
// A client that waits for each answer needs a flush for each, or for each step of a workflow: who has less does not sync.
for (const { name } of wanted) {
  const each =
    soleWorkload !== undefined
      ? medianOf(results, name, soleWorkload, "singleClientFlushes")
      : medianOf(results, name, counters[0]!.name, "flushes");
  const least = workflows ? workflowSystems.find((system) => system.name === name)!.leastFlushes : 1;
  if (each < 0.9 * least)
    failures.push(
      `${name}: ${round(each)} flushes of the disk for each answer to a single client: these would not be durable`,
    );
}
console.log(
  `${machine.cores} x ${machine.processor}, Node ${machine.node}, ${machine.fileSystem}, load before ${machine.loadBefore}; median of ${runs}, with the least and the greatest in brackets\n`,
);
if (hasOrders) show(ordersOf(results));
else if (workflows) {
  show(workflowsOf(results));
  console.log();
  show(workflowCostsOf(results));
} else {
  show(ratesOf(results));
  console.log();
  show(leadsOf(results));
  console.log();
  show(flushesOf(results));
}
for (const failure of failures) console.log(`\nfailed: ${failure}`);
mkdirSync(dirname(resolve(save)), { recursive: true });
writeFileSync(resolve(save), `${JSON.stringify(results, null, 2)}\n`);
process.exit(failures.length === 0 ? 0 : 1);
