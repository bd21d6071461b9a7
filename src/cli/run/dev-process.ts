/**
 * The process of one node of `maceken dev`. A node has one process at a time: when a file is saved, a new one starts as
 * soon as the last one has ended. One that was killed starts again, and one that has failed when its files change.
 */
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { type DevChild, startDevChild } from "./dev-child.ts";
import type { Ready } from "./dev-description.ts";
import { exitCode } from "../command/exit-codes.ts";
import { type Stats, unwatchFile, watchFile } from "node:fs";

/** The pause before a process that was killed starts again. It doubles until the node is ready. */
const leastPauseMs = 100;
const mostPauseMs = 10_000;

/** The pause after `kill`: long enough to see on a page. */
const shownPauseMs = 2_000;

const lookMs = 200;
/** Several files that are saved together are one change. */
const settleMs = 50;

/**
 * Notices when one of some files changes, appears or disappears. Looks at them several times a second, because the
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
    for (const file of this.#files) if (!files.has(file)) unwatchFile(file, this.#look);
    for (const file of files) if (!this.#files.has(file)) watchFile(file, { interval: lookMs }, this.#look);
    this.#files = files;
  }

  readonly #look = (now: Stats, before: Stats): void => {
    // The first look at a file that does not exist is reported, too.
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

export class DevProcess {
  /** How to call the node, once it was ready. */
  calls: readonly string[] = [];
  /** There is a process while this is "starting", "ready" or "ending". */
  #state: "waiting" | "pausing" | "starting" | "ready" | "ending" = "waiting";
  #child: DevChild | undefined;
  /** Set when no other process is to start. Called when the last one has ended. */
  #closed: (() => void) | undefined;
  readonly #file: string;
  readonly #args: readonly string[];
  readonly #output: DevOutput;
  readonly #startChild: typeof startDevChild;
  readonly #watch = new FileWatch(() => this.changed());
  #pause: NodeJS.Timeout | undefined;
  #pauseMs = leastPauseMs;
  #initialisers: Ready["initialisers"] = {};

  /** `file`: the absolute path of the app's module. `args`: those of `maceken run`. */
  constructor(file: string, args: readonly string[], output: DevOutput, startChild = startDevChild) {
    this.#file = file;
    this.#args = args;
    this.#output = output;
    this.#startChild = startChild;
  }

  /** Whether the node is ready, or has ended and waits for a change. */
  get isSettled(): boolean {
    return this.#state === "ready" || this.#state === "waiting";
  }

  start(): void {
    clearTimeout(this.#pause);
    this.#state = "starting";
    this.#watch.watch(programFiles(this.#file));
    let lastCode: string | undefined;
    this.#child = this.#startChild(this.#args, {
      line: (line) => {
        lastCode = /^(MK_[A-Z_]+): /.exec(line)?.[1] ?? lastCode;
        this.#output.line(line);
      },
      ready: (ready) => this.#ready(ready),
      ended: (code, signal) => this.#ended(code, signal, lastCode),
    });
  }

  /** One of the node's files is not what the process has read. */
  changed(): void {
    if (this.#closed !== undefined) return;
    if (this.#child === undefined) this.start();
    else this.#end(this.#child);
  }

  /** As `kill -9` does, but it stays away a little longer. */
  kill(): void {
    if (this.#state !== "ready") return;
    this.#pauseMs = shownPauseMs;
    this.#child!.kill();
  }

  /** Ends the process for good, and resolves when it has ended. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#closed = resolve;
      this.#watch.watch(new Set());
      clearTimeout(this.#pause);
      if (this.#child === undefined) resolve();
      else this.#end(this.#child);
    });
  }

  #end(child: DevChild): void {
    const before = this.#state;
    this.#state = "ending";
    if (before === "ready") child.stop();
    // A start may take long, and nothing is lost.
    else if (before === "starting") child.kill();
  }

  #ready({ calls, initialisers }: Ready): void {
    // It may have been sent before the process was killed.
    if (this.#state !== "starting") return;
    this.#compare(initialisers);
    this.calls = calls;
    this.#state = "ready";
    this.#pauseMs = leastPauseMs;
    this.#output.settled(undefined);
  }

  /** Somebody who changes an initial value and sees the old one needs to know why. */
  #compare(initialisers: Ready["initialisers"]): void {
    for (const [place, code] of Object.entries(initialisers))
      if ((this.#initialisers[place] ?? code) !== code)
        this.#output.line(
          `${place} has changed, but the node keeps what it has stored: initial values are for new nodes. Change stored values with a message, or in upgraded()`,
        );
    this.#initialisers = initialisers;
  }

  #ended(code: number | null, signal: NodeJS.Signals | null, lastCode: string | undefined): void {
    const before = this.#state;
    this.#child = undefined;
    if (this.#closed !== undefined) return this.#closed();
    if (before === "ending") return this.start();
    // After a signal that asks it to stop, a node that was ready ends cleanly.
    if (signal !== null || (before === "ready" && code === exitCode.ok)) {
      this.#state = "pausing";
      this.#output.line(`the process was ${signal === null ? "stopped" : `killed (${signal})`}: it starts again`);
      this.#pause = setTimeout(() => this.start(), this.#pauseMs);
      this.#pauseMs = Math.min(2 * this.#pauseMs, mostPauseMs);
      return;
    }
    this.#state = "waiting";
    const how = code === exitCode.ok ? "" : ` (exit code ${code})`;
    const next =
      code === exitCode.addressInUse
        ? "all nodes start again with other ports"
        : "it starts again when you save one of its files";
    this.#output.line(`the process has ended${how}: ${next}`);
    this.#output.settled(lastCode);
  }
}
