/**
 * The process of one node of `maceken dev`. A node has one process at a time: when a file is saved, a new one starts as
 * soon as the last one has ended. One that was killed starts again, and one that has failed when its files change.
 */
import { fileURLToPath } from "node:url";
import { Child, type ChildEnd, type ChildOptions } from "../../cluster/process/child.ts";
import { Supervisor } from "../../cluster/process/supervisor.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import type { Ready } from "./dev-description.ts";
import { exitCode } from "../command/exit-codes.ts";
import { type Stats, unwatchFile, watchFile } from "node:fs";
import { isCodeOfKill } from "../../system/processes.ts";

/** The backoff after a kill is reset when the node is ready. */
const minBackoffMs = 100;
const maxBackoffMs = 10_000;
/** A node that does not stop within this time is killed, which loses no data. */
const stopTimeoutMs = 3_000;

/** The delay before the restart after `kill`. It is long enough to notice on a page. */
const restartAfterKillMs = 2_000;

const pollMs = 200;
/** The debounce interval: files that are saved together count as one change. */
const settleMs = 50;

/**
 * Notices when one of some files changes, appears or disappears. Polls them several times a second, because the
 * notifications of operating systems do not reach into containers and across networks.
 */
class FileWatch {
  readonly #changed: () => void;
  #files: ReadonlySet<string> = new Set();
  #timer: NodeJS.Timeout | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Replaces the files that are watched. Changes that were noticed before are not reported any more. */
  watch(files: ReadonlySet<string>): void {
    clearTimeout(this.#timer);
    for (const file of this.#files) if (!files.has(file)) unwatchFile(file, this.#onFileChange);
    for (const file of files) if (!this.#files.has(file)) watchFile(file, { interval: pollMs }, this.#onFileChange);
    this.#files = files;
  }

  readonly #onFileChange = (now: Stats, before: Stats): void => {
    // Node also reports the first poll of a file that does not exist.
    if (now.mtimeMs === before.mtimeMs && now.size === before.size) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#changed, settleMs);
  };
}

export interface DevOutput {
  /** A line of the node or about it. */
  line(text: string): void;
  /** The node is ready, or has ended and waits for a change. `lastCode`: the last error code that it printed. */
  settled(lastCode: string | undefined): void;
}

type DevChild = Pick<Child<"stop", Ready>, "stop" | "kill">;

interface DevRun {
  readonly child: DevChild;
  state: "starting" | "ready" | "ending";
  /** The last error code that the process has printed. */
  lastCode: string | undefined;
}

export class DevProcess {
  /** How to call the node, once it was ready. */
  calls: readonly string[] = [];
  /** Set when no other process is to start. Called when the last one has ended. */
  #closed: (() => void) | undefined;
  readonly #file: string;
  readonly #output: DevOutput;
  readonly #supervisor: Supervisor<DevRun>;
  readonly #watch = new FileWatch(() => this.changed());
  #initialisers: Ready["initialisers"] = {};

  /** `file`: the absolute path of the app's module. `args`: what dev-node.ts needs to know, as JSON, then those of `maceken run`. */
  constructor(
    file: string,
    args: readonly string[],
    output: DevOutput,
    startChild = (options: ChildOptions<Ready>): DevChild => new Child(options),
  ) {
    this.#file = file;
    this.#output = output;
    this.#supervisor = new Supervisor({
      minBackoffMs,
      maxBackoffMs,
      launch: (onEnd) => this.#launch((options) => startChild({ ...options, args, onEnd })),
      delayAfter: (run, end, backoffMs) => this.#delayAfter(run, end, backoffMs),
      onChange: () => this.#closed?.(),
    });
  }

  /** Whether the node is ready, or has ended and waits for a change. */
  get isSettled(): boolean {
    return !this.#supervisor.isWanted || this.#supervisor.process?.state === "ready";
  }

  start(): void {
    this.#supervisor.start();
  }

  /** Call it when one of the node's files has changed since the process read it. */
  changed(): void {
    if (this.#closed !== undefined) return;
    if (this.#supervisor.process === undefined) this.start();
    else end(this.#supervisor.process);
  }

  /** Kills the process with SIGKILL, and restarts it after a visible pause. */
  kill(): void {
    const run = this.#supervisor.process;
    if (run?.state !== "ready") return;
    this.#supervisor.resetBackoff(restartAfterKillMs);
    run.child.kill();
  }

  /** Ends the process for good, and resolves when it has ended. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#closed = resolve;
      this.#watch.watch(new Set());
      this.#supervisor.release();
      if (this.#supervisor.process === undefined) resolve();
      else end(this.#supervisor.process);
    });
  }

  #launch(startChild: (options: Pick<ChildOptions<Ready>, "module" | "output" | "onMessage">) => DevChild): DevRun {
    this.#watch.watch(programFiles(this.#file));
    const child = startChild({
      module: fileURLToPath(new URL("./dev-node.js", import.meta.url)),
      output: (line) => {
        run.lastCode = /^(MK_[A-Z_]+): /.exec(line)?.[1] ?? run.lastCode;
        this.#output.line(line);
      },
      onMessage: (ready) => this.#ready(run, ready),
    });
    const run: DevRun = { child, state: "starting", lastCode: undefined };
    return run;
  }

  #ready(run: DevRun, { calls, initialisers }: Ready): void {
    // The message may have been sent just before the process was killed.
    if (run.state !== "starting") return;
    this.#compare(initialisers);
    this.calls = calls;
    run.state = "ready";
    this.#supervisor.resetBackoff();
    this.#output.settled(undefined);
  }

  /** Explains why a changed initial value has no effect on a node that has stored the old one. */
  #compare(initialisers: Ready["initialisers"]): void {
    for (const [location, code] of Object.entries(initialisers))
      if ((this.#initialisers[location] ?? code) !== code)
        this.#output.line(
          `${location} has changed, but the node keeps what it has stored: initial values are for new nodes. Change stored values with a message, or in upgraded()`,
        );
    this.#initialisers = initialisers;
  }

  #delayAfter(run: DevRun, { code, signal }: ChildEnd, backoffMs: number): number | "never" {
    if (run.state === "ending") return 0;
    const cause = outsideCause(run, { code, signal });
    if (cause !== undefined) {
      this.#output.line(`the process was ${cause}: it starts again`);
      return backoffMs;
    }
    const how = code === exitCode.ok ? "" : ` (exit code ${code})`;
    const next =
      code === exitCode.addressInUse
        ? "all nodes start again with other ports"
        : "it starts again when you save one of its files";
    this.#output.line(`the process has ended${how}: ${next}`);
    // Release the process first, because the output checks whether all nodes are settled, including this one.
    this.#supervisor.release();
    this.#output.settled(run.lastCode);
    return "never";
  }
}

/** What somebody has done to the process. Undefined if it has ended by itself. */
function outsideCause({ state, lastCode }: DevRun, { code, signal }: Omit<ChildEnd, "how">): string | undefined {
  if (signal !== null) return `killed (${signal})`;
  if (state !== "ready") return undefined;
  // After a signal that asks it to stop, a node that was ready ends cleanly.
  if (code === exitCode.ok) return "stopped";
  // A node that fails prints its error, and one that is killed prints nothing.
  return isCodeOfKill(code) && lastCode === undefined ? "killed" : undefined;
}

function end(run: DevRun): void {
  const before = run.state;
  run.state = "ending";
  if (before === "ready") run.child.stop("stop", stopTimeoutMs);
  // A process that is still starting is killed at once. Its start may take long, and no data are lost.
  else if (before === "starting") run.child.kill();
}
