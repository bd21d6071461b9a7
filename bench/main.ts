/** `npm run bench`: the suite. What the figures mean, and what is not measured, is in README.md. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { against, reportOf, usualCases, type AgainstResults } from "./against.ts";
import { allCases } from "./cases/all.ts";
import { isKept } from "./lib/figure.ts";
import { runSuite } from "./lib/harness.ts";
import { syncsMean } from "./lib/machine.ts";
import { Progress } from "./lib/progress.ts";
import { describeRun, notesOf, tableOf, type Results } from "./lib/report.ts";

// Then the nodes that were started end too, and what was written for them is removed.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, () => process.exit(130));

const options = campaignOptions({
  command: "npm run bench",
  about: "Guards against regressions, and fails if a figure misses its limit. bench/README.md explains each case.",
  options: {
    full: { default: false, help: "longer and more often" },
    runs: { default: 0, help: "figures are the medians of so many; usually 3, with --full 5", value: "N" },
    only: { default: [], help: "only cases whose names contain this; may be repeated", value: "NAME" },
    list: { default: false, help: "print the names of all cases" },
    data: { default: ".maceken-bench", help: "a directory on the disk to measure", value: "DIR" },
    json: { default: false, help: "print the results as JSON" },
    save: { default: "", help: "write the results as JSON", value: "FILE" },
    against: {
      default: "",
      help: "build that commit too, measure both, and fail if this tree is 5 % slower",
      value: "COMMIT",
    },
  },
  again: "Figures of a busy machine are too low. Repeat a case alone with --only before you believe a difference.",
});
const only = options.only.length > 0 ? options.only : options.against === "" ? [""] : usualCases;
const cases = allCases.filter(({ name }) => only.some((part) => name.includes(part)));
if (options.list || cases.length === 0) {
  if (!options.list) console.error(`no case is called like ${options.only.join(" or ")}; there are:`);
  for (const { name, title } of allCases) console.log(`${name.padEnd(16)} ${title}`);
  process.exit(options.list ? 0 : 2);
}
const directory = resolve(options.data);
const progress = new Progress(process.stderr);
if (options.against !== "") {
  try {
    process.exit(await measureAgainst(options.against));
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exit(2);
  }
}
const results = await runSuite(cases, { full: options.full, runs: options.runs || undefined, directory, progress });
save(fileURLToPath(new URL("results/last.json", import.meta.url)), results);
if (options.save !== "") save(resolve(options.save), results);
if (options.json) console.log(JSON.stringify(results, null, 2));
else show(results);
if (results.failed.length > 0 || results.figures.some((each) => isKept(each) === false)) process.exitCode = 1;

async function measureAgainst(commit: string): Promise<number> {
  const comparable = cases.filter(({ workload }) => workload !== undefined);
  const others = cases.filter((each) => !comparable.includes(each)).map(({ name }) => name);
  if (others.length > 0) console.error(`cannot be measured against another version: ${others.join(", ")}`);
  if (comparable.length === 0) {
    const names = allCases.filter(({ workload }) => workload !== undefined).map(({ name }) => name);
    console.error(`those that can: ${names.join(", ")}`);
    return 2;
  }
  const rounds = options.full ? 10 : 5;
  const found = await against({ commit, cases: comparable, rounds, directory, progress });
  if (options.save !== "") save(resolve(options.save), found);
  console.log(options.json ? JSON.stringify(found, null, 2) : reportOf(found));
  return found.verdict === "slower" ? 1 : 0;
}

function save(path: string, what: Results | AgainstResults): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(what, null, 2)}\n`);
}

function show(what: Results): void {
  console.log(describeRun(what));
  if (!syncsMean(what.machine))
    console.log("WARNING: this file system is in memory: nothing below is durable. Choose a disk with --data DIR.");
  if (what.machine.loadBefore > 0.5)
    console.log(
      `WARNING: the machine was not idle (load ${what.machine.loadBefore}): figures are too low and spread wide.`,
    );
  console.log(`\n${tableOf(what.figures)}\n\n${notesOf(what.figures)}`);
  for (const { name, error } of what.failed) console.log(`\n${name} could not be measured: ${error}`);
}
