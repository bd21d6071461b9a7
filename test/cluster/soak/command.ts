/** One process of the published `maceken run`, with its output and its children. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";

export const nodeNames = ["carts", "outside"] as const;
export type NodeName = (typeof nodeNames)[number];

export interface CommandSpec {
  readonly node: NodeName;
  /** Of the app with which it is started. */
  readonly version: number;
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly temporary: string;
  onLine(line: string): void;
}

/** How long the last lines of a process may take to arrive. Its children may keep the pipes open. */
const lastLinesMs = 500;

export class Command {
  readonly node: NodeName;
  readonly version: number;
  /** Resolves with the exit code or the signal. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** Resolves when its children have ended too. */
  readonly closed: Promise<unknown>;
  /** The end of its output. */
  tail = "";
  /** The code of the error with which it has ended. */
  errorCode: string | undefined;
  /** It was started during a deployment and has not been ready yet, so it may end with an error. */
  mayBeRefused = false;
  /** It was stopped on purpose, and the supervisor does not start it again. */
  isDismissed = false;
  readonly #process: ChildProcess;

  constructor({ node, version, argv: [program, ...args], cwd, temporary, onLine }: CommandSpec) {
    const env = { ...process.env, TMPDIR: temporary };
    const child = spawn(program!, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"], detached: true });
    this.node = node;
    this.version = version;
    this.#process = child;
    this.closed = once(child, "close");
    this.ended = once(child, "exit").then(async ([code, signal]) => {
      await Promise.race([this.closed, delay(lastLinesMs)]);
      return code ?? signal;
    });
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on("line", (line) => {
        this.tail = `${this.tail}\n${line}`.slice(-1_000);
        this.errorCode = /^(MK_[A-Z_]+):/.exec(line)?.[1] ?? this.errorCode;
        if (line.startsWith(`maceken: ${node} ready`)) this.mayBeRefused = false;
        onLine(line);
      });
  }

  get pid(): number {
    return this.#process.pid!;
  }

  get isAlive(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  get children(): number[] {
    if (!this.isAlive) return [];
    const path = `/proc/${this.pid}/task/${this.pid}/children`;
    // Not all kernels have this file, and pgrep takes a hundred times as long.
    const list = existsSync(path)
      ? readFileSync(path, "utf8")
      : spawnSync("pgrep", ["-P", String(this.pid)], { encoding: "utf8" }).stdout;
    return (list.match(/\d+/g) ?? []).map(Number);
  }

  hasChild(pid: number): boolean {
    try {
      return /\) [^Z] (\d+)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1] === String(this.pid);
    } catch {
      return false;
    }
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  killWithChildren(): void {
    for (const pid of [-this.pid, ...this.children]) kill(pid);
  }
}

export function kill(pid: number, signal: NodeJS.Signals = "SIGKILL"): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
