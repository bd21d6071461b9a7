/** `npm run bench -- publish`: repeats the runs behind the published figures, one after the other, and writes the pages that quote them. */
import { spawnSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { busyCores } from "./lib/machine.ts";
import { maxBusyCores, Publication } from "./lib/publication.ts";
import { type PublishedRun, publishedRuns, type RunName } from "./lib/published.ts";

const command = "npm run bench -- publish";
const allNames = Object.keys(publishedRuns);
const { words, all } = campaignOptions({
  command,
  about: "Measures the published figures again, and writes the pages that quote them. All of them take hours.",
  options: { all: { default: false, help: "also repeats the runs that this version has finished" } },
  words: `the runs to repeat, of ${allNames.join(", ")}; without a word, those that this version has not finished`,
  again: "It refuses a busy machine. After an interruption, run it without words or options to continue.",
});
const unknown = words.find((word) => !allNames.includes(word));
if (unknown !== undefined) wrong(command, `There is no run ${JSON.stringify(unknown)}.`);

const repository = new URL("..", import.meta.url);

function bench(args: readonly string[]): boolean {
  console.log(`\nnpm run bench -- ${args.join(" ")}`);
  const options = { cwd: fileURLToPath(repository), stdio: "inherit" } as const;
  return spawnSync(process.execPath, ["scripts/command.mjs", "bench", ...args], options).status === 0;
}

/** Returns whether the run has left new, complete results. A missed target makes some benchmarks fail, but their figures count. */
function measure(name: RunName): boolean {
  const { args, savesItself }: PublishedRun = publishedRuns[name];
  if (savesItself) return bench(args.split(" "));
  const file = `bench/published/${name}.json`;
  const beganAt = Date.now();
  bench([...args.split(" "), "--save", file]);
  const saved = new URL(file, repository);
  if ((statSync(saved, { throwIfNoEntry: false })?.mtimeMs ?? 0) < beganAt) return false;
  // A comparison saves its figures even if a system is not installed, and the suite even if a case has failed.
  const results: { failures?: unknown[]; failed?: unknown[] } = JSON.parse(readFileSync(saved, "utf8"));
  return (results.failures ?? results.failed ?? []).length === 0;
}

const publication = new Publication({
  runs: publishedRuns,
  version: JSON.parse(readFileSync(new URL("package.json", repository), "utf8")).version,
  recordFile: fileURLToPath(new URL("bench/published/finished.json", repository)),
  busyCores: () => busyCores(3_000),
  measure: (name) => measure(name as RunName),
});
const unnamed = all ? allNames : publication.due;
const { failed, wasBusy } = await publication.repeat(words.length > 0 ? words : unnamed);
const hasPages = !wasBusy && bench(["page"]);
if (wasBusy) console.error(`Other programs use more than ${maxBusyCores} cores. End them, and run this command again.`);
if (failed.length > 0) console.error(`These have failed: ${failed.join(", ")}`);
if (publication.due.length > 0) console.log(`These are still due: ${publication.due.join(", ")}`);
process.exitCode = hasPages && failed.length === 0 ? 0 : 1;
