/** A process that a test has started: its output, waiting for a text in it, and its end. */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";
import { performance } from "node:perf_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import { patienceMs } from "./until.ts";

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Spawns a process for `Started`. `env` is added to this process's environment, and undefined removes a variable. */
export function spawnPiped([program, ...args]: readonly string[], options: SpawnOptions = {}): ChildProcess {
  const env = { ...process.env, ...options.env };
  return spawn(program!, args, { stdio: ["ignore", "pipe", "pipe"], ...options, env });
}

export class Started {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  stdout = "";
  stderr = "";
  #wake: () => void = () => {};

  /** Of each stream, the last `maxOutput` characters are kept. */
  constructor(child: ChildProcess, maxOutput = Infinity) {
    this.child = child;
    child.stdout!.on("data", (piece) => {
      this.stdout = `${this.stdout}${piece}`.slice(-maxOutput);
      this.#wake();
    });
    child.stderr!.on("data", (piece) => {
      this.stderr = `${this.stderr}${piece}`.slice(-maxOutput);
      this.#wake();
    });
    this.ended = new Promise((resolve) =>
      child.on("close", (code) => {
        this.#wake();
        resolve({ code, stdout: this.stdout, stderr: this.stderr });
      }),
    );
  }

  /** The exit code or the signal; undefined while the process runs. */
  get exit(): number | NodeJS.Signals | undefined {
    return this.child.exitCode ?? this.child.signalCode ?? undefined;
  }

  async until(pattern: RegExp, where: "stdout" | "stderr" = "stdout"): Promise<RegExpExecArray> {
    for (const endMs = performance.now() + patienceMs; ;) {
      const found = pattern.exec(this[where]);
      if (found !== null) return found;
      if (this.exit !== undefined) throw new Error(`ended without ${String(pattern)}: ${this.stdout}${this.stderr}`);
      if (performance.now() > endMs) throw new Error(`no ${String(pattern)} in time: ${this.stdout}${this.stderr}`);
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((wake) => (timer = setTimeout((this.#wake = wake), endMs - performance.now())));
      clearTimeout(timer);
    }
  }

  /** The address of the ready line's HTTP. */
  async url(): Promise<string> {
    return `http://${(await this.until(/http on (\S+),/))[1]}`;
  }

  kill(signal: NodeJS.Signals): Promise<Ended> {
    this.child.kill(signal);
    return this.ended;
  }
}

/** For a process that the test knows only by its id. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
