/** `npm run bench -- publish`: repeats the runs behind the published figures, and writes the pages that quote them. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { campaignOptions, wrong } from "../../test/lib/campaign-command.ts";
import { repository } from "../../test/lib/consumer-project.ts";
import { ownInstallation, ownVersion } from "../lib/installation.ts";
import { busyCores } from "../lib/machine.ts";
import { writePages } from "./passages.ts";
import { maxBusyCores, Publication } from "./publication.ts";
import { publishedFolder, publishedRuns, readResults, type RunName, runNames } from "./runs.ts";

const command = "npm run bench -- publish";
const totalMinutes = runNames.reduce((sum, name) => sum + publishedRuns[name].minutes, 0);
const { words, all, smoke } = campaignOptions({
  command,
  about: `Measures the published figures, and writes the pages that quote them. All runs take about ${totalMinutes} minutes.`,
  options: {
    all: { default: false, help: "also repeats the runs that this version has finished" },
    smoke: { default: false, help: "tries the runs at a tiny size, and writes only into bench/results/smoke" },
  },
  words: `the runs to repeat, of ${runNames.join(", ")}; without a word, those that this version has not finished`,
  again: "It refuses a busy machine. After an interruption, run it without words or options to continue.",
});
const unknown = words.find((word) => !Object.hasOwn(publishedRuns, word));
if (unknown !== undefined) wrong(command, `There is no run ${JSON.stringify(unknown)}.`);
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

const scratch = join(repository, "bench/results");
const folder = smoke ? join(scratch, "smoke") : publishedFolder;
const pendingFile = join(scratch, "pending.json");
const missed: string[] = [];

/** A run with a wrong result saves nothing. One that only misses a limit fails too, but its figures count. */
function measure(name: RunName): boolean {
  const run = publishedRuns[name];
  const args = smoke ? `${run.args} ${run.smoke}` : run.args;
  console.log(`\nnpm run bench -- ${args}`);
  rmSync(pendingFile, { force: true });
  const beganMs = performance.now();
  const { status } = spawnSync(
    process.execPath,
    ["scripts/command.mjs", "bench", ...args.split(" "), "--save", pendingFile],
    {
      cwd: repository,
      stdio: "inherit",
      // This only ends a run that hangs. On a slow machine, a run may take three times its usual time.
      timeout: (4 * run.minutes + 3) * 60_000,
    },
  );
  console.log(`${name} took ${Math.round((performance.now() - beganMs) / 1_000)} s`);
  const hasResults = existsSync(pendingFile);
  if (hasResults && status !== 0 && !smoke) missed.push(name);
  return hasResults;
}

/** The pages follow each run, so that they agree with the results after an interruption too. */
function keep(name: string): void {
  renameSync(pendingFile, join(folder, `${name}.json`));
  writePages(readResults(folder), smoke ? folder : repository);
}

for (const each of [scratch, folder]) mkdirSync(each, { recursive: true });
console.log(`The tarball is installed in ${ownInstallation().folder}.`);
const publication = new Publication({
  runs: publishedRuns,
  version: ownVersion(),
  recordFile: join(folder, "finished.json"),
  busyCores: async () => (smoke ? 0 : busyCores(3_000)),
  measure: (name) => measure(name as RunName),
  keep,
});
const unnamed = all || smoke ? runNames : publication.due;
const first = await publication.repeat(words.length > 0 ? words : unnamed);
const triesAgain = first.failed.length > 0 && !first.wasBusy && !smoke;
const { failed, wasBusy } = triesAgain ? await publication.repeat(first.failed) : first;
if (triesAgain) console.error(`These have failed at first, and were tried again: ${first.failed.join(", ")}`);
if (wasBusy) console.error(`Other programs use more than ${maxBusyCores} cores. End them, and run this command again.`);
if (failed.length > 0) console.error(`These have failed: ${failed.join(", ")}`);
if (missed.length > 0) console.error(`These are published, but have missed a limit: ${missed.join(", ")}`);
if (publication.due.length > 0) console.log(`These are still due: ${publication.due.join(", ")}`);
process.exitCode = wasBusy || first.failed.length + missed.length > 0 ? 1 : 0;
