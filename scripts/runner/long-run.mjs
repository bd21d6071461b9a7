// `npm test -- --tier long`: runs the files that have not yet passed for the present tree, and records each result at once, so that
// an interruption loses only the processes that were running. Each process writes its report to a file of the record.
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { join, relative } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { tryLock } from "../lock-file.mjs";
import { shards } from "../tiers.mjs";
import { concurrency, groupsOf, TestProcesses } from "./processes.mjs";
import { recordsFolder, TreeRecord } from "./record.mjs";
import { formatDuration, printTable } from "./record-table.mjs";
import { fail, root } from "./repository.mjs";

/** How long the processes of an interrupted run may clean up before they are killed. */
const stopTimeoutMs = 5_000;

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
  const stopCode = await new LongRun(record, new TestProcesses(nodeOptions)).run(jobs);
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

class LongRun {
  #record;
  #processes;
  #startMs = Date.now();
  #running = new Set();
  #started = 0;
  #ended = 0;
  /** The exit code, once the run has been stopped. */
  #stopCode;
  #isKilled = false;

  constructor(record, processes) {
    this.#record = record;
    this.#processes = processes;
  }

  /** Returns an exit code if the run was stopped before its end. */
  async run(jobs) {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
      process.on(signal, () => this.#stop(128 + constants.signals[signal], "Interrupted."));
    if (process.env.npm_lifecycle_event === "test") this.#stopWithParent();
    // The processes are in groups of their own, which would outlive an error of the runner.
    process.on("exit", () => this.#killAll());
    const work = async () => {
      while (this.#started < jobs.length && this.#stopCode === undefined)
        await this.#runJob(jobs[this.#started++], jobs.length);
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    return this.#stopCode;
  }

  /** A signal to npm alone ends the shell between npm and this process, and does not arrive here. */
  #stopWithParent() {
    const parent = process.ppid;
    const check = () => {
      if (process.ppid !== parent) this.#stop(128 + constants.signals.SIGTERM, "Interrupted, because npm has ended.");
    };
    setInterval(check, 500).unref();
  }

  async #runJob({ files, units, shard }, jobCount) {
    const startMs = Date.now();
    const output = join(this.#record.folder, `${units[0].replace(/[/ ]/g, "-")}.${startMs}.log`);
    const descriptor = openSync(output, "w");
    const child = this.#processes.start(files, descriptor, { MACEKEN_SHARD: shard });
    closeSync(descriptor);
    this.#running.add(child);
    const [code] = await once(child, "exit");
    const isStopped = this.#stopCode !== undefined;
    // Interrupted tests may still be ending what they have started outside of their group. `#stop` limits this wait.
    while (isStopped && !this.#isKilled && signalGroup(child, 0)) await delay(20);
    // Nodes that a failed test has left behind would slow down all later tests.
    signalGroup(child, "SIGKILL");
    this.#running.delete(child);
    if (isStopped) return;
    if (this.#record.hasTreeChanged()) {
      this.#stop(
        1,
        "A file has been edited, so further results would belong to another tree. Undo the edit to continue.",
      );
      return;
    }
    const report = readFileSync(output, "utf8");
    const result = {
      units,
      passed: code === 0,
      tests: countIn(report, "tests"),
      skipped: countIn(report, "skipped"),
      processor: this.#processes.times().find(({ parent }) => parent === child.pid)?.processor ?? 0,
      runStartMs: this.#startMs,
      startMs,
      endMs: Date.now(),
      output: relative(root, output),
    };
    this.#record.add(result);
    this.#ended++;
    const progress = `${this.#ended}/${jobCount}`.padStart(7);
    const duration = formatDuration((result.endMs - startMs) / 1000).padStart(9);
    console.log(`${progress}  ${result.passed ? "passed" : "FAILED"}${duration}  ${units.join(" ")}`);
    if (!result.passed) console.log(`${" ".repeat(26)}see ${result.output}`);
  }

  #stop(code, why) {
    if (this.#stopCode !== undefined) return;
    this.#stopCode = code;
    console.log(`\n${why}`);
    this.#signalAll("SIGINT");
    setTimeout(() => this.#killAll(), stopTimeoutMs).unref();
  }

  #killAll() {
    this.#isKilled = true;
    this.#signalAll("SIGKILL");
  }

  #signalAll(signal) {
    for (const child of this.#running) signalGroup(child, signal);
  }
}

/** Reads a figure from the summary at the end of Node's report. */
function countIn(report, what) {
  return Number([...report.matchAll(new RegExp(`^ℹ ${what} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
}

/** Returns whether the group still has a process. */
function signalGroup(child, signal) {
  // Windows has no process groups.
  if (process.platform === "win32") return child.kill(signal);
  try {
    return process.kill(-child.pid, signal);
  } catch (error) {
    // The group is empty, or only processes of another user are left in it.
    if (error.code === "ESRCH" || error.code === "EPERM") return false;
    throw error;
  }
}
