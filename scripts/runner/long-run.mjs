// `npm test -- --tier long`: runs the files that have not yet passed for the present tree, and records each result at once, so that
// an interruption loses only the processes that were running. Each process writes its report to a file of the record.
import { join, relative } from "node:path";
import { tryLock } from "../lock-file.mjs";
import { shards } from "../tiers.mjs";
import { countIn, Pool, progressLine } from "./pool.mjs";
import { groupsOf, TestProcesses } from "./processes.mjs";
import { recordsFolder, TreeRecord } from "./record.mjs";
import { printTable } from "./record-table.mjs";
import { fail, root } from "./repository.mjs";

/** Returns the exit code. With `isAgain`, the files run even if they have passed. */
export async function runRecorded(files, nodeOptions, isAgain) {
  const lock = join(recordsFolder, "running.lock");
  if (!tryLock(lock))
    fail(
      `The tier long is running in this clone already (${lock} has its process id). To see how far it is, add --report.`,
    );
  const record = new TreeRecord(nodeOptions);
  record.create();
  const isOpen = (unit) => isAgain || record.latest(unit)?.passed !== true;
  const jobs = jobsOf(files.filter((file) => unitsOf(file).some(isOpen))).filter(({ units }) => units.some(isOpen));
  // A file that fails again must not use up each run before the others have had their turn.
  const hasFailed = ({ units }) => units.some((unit) => record.latest(unit)?.passed === false);
  jobs.sort((a, b) => hasFailed(a) - hasFailed(b));
  const left = new Set(jobs.flatMap((job) => job.files)).size;
  console.log(`${left} of ${files.length} files are left to run. The record is in ${relative(root, record.folder)}.\n`);
  const stopCode = await runJobs(jobs, record, new TestProcesses(nodeOptions));
  const hasPassed = printTable(record, files, unitsOf);
  return stopCode ?? (hasPassed ? 0 : 1);
}

/** Prints the table, and returns the exit code: 0 only if all these files have passed. */
export function printRecord(files, nodeOptions) {
  return printTable(new TreeRecord(nodeOptions), files, unitsOf) ? 0 : 1;
}

/** The units for which results are recorded: the file itself, or its shards. */
function unitsOf(file) {
  const count = shards[file];
  return count === undefined ? [file] : Array.from({ length: count }, (_, index) => `${file} ${index + 1}/${count}`);
}

/** A job is the work of one process. Only long files have shards, and those are alone in their group. */
function jobsOf(files) {
  return groupsOf(files).flatMap((group) =>
    group[0] in shards
      ? unitsOf(group[0]).map((unit) => ({ files: group, units: [unit], shard: unit.split(" ").at(-1) }))
      : [{ files: group, units: group, shard: "" }],
  );
}

/** Records each result at once. Returns an exit code if the run was stopped before its end. */
function runJobs(jobs, record, processes) {
  const pool = new Pool(processes);
  const runStartMs = Date.now();
  const outputOf = ({ units }) => join(record.folder, `${units[0].replace(/[/ ]/g, "-")}.${runStartMs}.log`);
  let ended = 0;
  const onEnd = ({ units, output }, { report, ...result }) => {
    if (record.hasTreeChanged())
      return pool.stop(
        1,
        "A file has been edited, so further results would belong to another tree. Undo the edit to continue.",
      );
    const counts = { tests: countIn(report, "tests"), skipped: countIn(report, "skipped") };
    record.add({ units, ...result, ...counts, runStartMs, output: relative(root, output) });
    ended++;
    console.log(progressLine(ended, jobs.length, result, units.join(" ")));
    if (!result.passed) console.log(`${" ".repeat(26)}see ${relative(root, output)}`);
  };
  return pool.run(
    jobs.map((job) => ({ ...job, output: outputOf(job) })),
    onEnd,
  );
}
