// Runs test processes side by side. Each writes its report to a file, and ends together with all that it has started.
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { concurrency } from "./processes.mjs";
import { formatDuration } from "./record-table.mjs";

/** How long the processes of an interrupted run may clean up before they are killed. */
const stopTimeoutMs = 5_000;

export class Pool {
  #processes;
  #running = new Set();
  /** The exit code, once the run has been stopped. */
  #stopCode;
  #isKilled = false;

  constructor(processes) {
    this.#processes = processes;
  }

  /**
   * A job has the `files` of one process, the path of its `output`, and perhaps a `shard`. `onEnd` gets the job and its result. Returns an
   * exit code if the run was stopped before its end.
   */
  async run(jobs, onEnd) {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
      process.on(signal, () => this.stop(128 + constants.signals[signal], "Interrupted."));
    if (process.env.npm_lifecycle_event === "test") this.#stopWithParent();
    // The processes are in groups of their own, which would outlive an error of the runner.
    process.on("exit", () => this.#killAll());
    const waiting = [...jobs];
    const work = async () => {
      while (waiting.length > 0 && this.#stopCode === undefined) await this.#runJob(waiting.shift(), onEnd);
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    return this.#stopCode;
  }

  stop(code, why) {
    if (this.#stopCode !== undefined) return;
    this.#stopCode = code;
    console.log(`\n${why}`);
    this.#signalAll("SIGINT");
    setTimeout(() => this.#killAll(), stopTimeoutMs).unref();
  }

  /** A signal to npm alone ends the shell between npm and this process, and does not arrive here. */
  #stopWithParent() {
    const parent = process.ppid;
    const check = () => {
      if (process.ppid !== parent) this.stop(128 + constants.signals.SIGTERM, "Interrupted, because npm has ended.");
    };
    setInterval(check, 500).unref();
  }

  async #runJob(job, onEnd) {
    const startMs = Date.now();
    const descriptor = openSync(job.output, "w");
    const child = this.#processes.start(job.files, descriptor, {
      MACEKEN_SHARD: job.shard ?? process.env.MACEKEN_SHARD,
    });
    closeSync(descriptor);
    this.#running.add(child);
    const [code] = await once(child, "exit");
    const isStopped = this.#stopCode !== undefined;
    // Interrupted tests may still be ending what they have started outside of their group. `stop` limits this wait.
    while (isStopped && !this.#isKilled && signalGroup(child, 0)) await delay(20);
    // Nodes that a failed test has left behind would slow down all later tests.
    signalGroup(child, "SIGKILL");
    this.#running.delete(child);
    if (isStopped) return;
    const processor = this.#processes.times().find(({ parent }) => parent === child.pid)?.processor ?? 0;
    onEnd(job, { passed: code === 0, report: readFileSync(job.output, "utf8"), processor, startMs, endMs: Date.now() });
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
export function countIn(report, what) {
  return Number([...report.matchAll(new RegExp(`^ℹ ${what} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
}

/** The line for a process that has ended as number `ended` of `count`. */
export function progressLine(ended, count, { passed, startMs, endMs }, title) {
  const duration = formatDuration((endMs - startMs) / 1000).padStart(9);
  return `${`${ended}/${count}`.padStart(7)}  ${passed ? "passed" : "FAILED"}${duration}  ${title}`;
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
