/** The processes of the node in the campaign with sleeping keys: one that the campaign restarts, or those of `maceken run --spare`. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { descendantsOf } from "../lib/process-space.ts";
import type { Random } from "../lib/random.ts";
import { isAlive, spawnPiped } from "../lib/started.ts";

export interface NodeSettings {
  readonly data: string;
  readonly http: string;
  readonly heapMiB: number;
  readonly random: Random;
  /** Gets the code and the message of each note of the level "error". */
  onError(text: string): void;
  onFigures(figures: { readonly visits: number; readonly flushes: number }): void;
  onViolation(text: string): void;
}

export interface NodeProcesses {
  /** How often a spare has taken the node's place. */
  readonly promotions: number;
  /** Replaces the running version, if there is one. */
  start(version: number): Promise<void>;
  /** Kills a process. The node comes back. */
  crash(): Promise<void>;
  end(): Promise<void>;
}

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

export class OneProcess implements NodeProcesses {
  readonly promotions = 0;
  readonly #settings: NodeSettings;
  #child: ChildProcess | undefined;
  #version = 0;

  constructor(settings: NodeSettings) {
    this.#settings = settings;
  }

  async start(version: number): Promise<void> {
    const { data, http, heapMiB, onError, onFigures, onViolation } = this.#settings;
    await this.end();
    this.#version = version;
    const execArgv = [`--max-old-space-size=${heapMiB}`, "--import", "maceken/register"];
    this.#child = fork(pathOf("sleep-node.ts"), [data, http, `${version}`], { execArgv });
    this.#child.on("message", (news: any) => (typeof news === "object" ? onFigures(news) : onError(news)));
    this.#child.once("exit", (code, signal) => {
      if (signal !== "SIGKILL") onViolation(`the node has ended by itself (${signal ?? code})`);
    });
  }

  crash(): Promise<void> {
    return this.start(this.#version);
  }

  async end(): Promise<void> {
    if (this.#child?.kill("SIGKILL")) await once(this.#child, "exit");
  }
}

/** A later version takes over, and the processes of both versions may be killed meanwhile. */
export class WithSpare implements NodeProcesses {
  promotions = 0;
  readonly #settings: NodeSettings;
  readonly #parents = new Set<ChildProcess>();
  #version = 0;
  #isOver = false;

  constructor(settings: NodeSettings) {
    this.#settings = settings;
  }

  async start(version: number): Promise<void> {
    if (version === this.#version) return;
    this.#version = version;
    this.#launch();
  }

  #launch(): void {
    const { data, http, heapMiB } = this.#settings;
    const version = this.#version;
    const run = [
      pathOf("../../dist/bundle/maceken.js"),
      "run",
      pathOf("sleep-app.ts"),
      "--name",
      "bank",
      "--data",
      data,
    ];
    // Each call has a client of its own, whose idle connection would fill the small heap.
    const edge = ["--http", http, "--http-keep-alive-ms", "500"];
    const parent = spawnPiped(
      [process.execPath, `--max-old-space-size=${heapMiB}`, ...run, ...edge, "--spare", "--take-over", "--json"],
      // A node that knows of a test runner audits its heap after each turn, which takes most of its time and much of this heap.
      { env: { BANK_VERSION: `${version}`, NODE_TEST_CONTEXT: undefined } },
    );
    this.#parents.add(parent);
    let isReady = false;
    parent.stdout!.once("data", () => (isReady = true));
    createInterface({ input: parent.stderr! }).on("line", (line) => this.#noted(line, version));
    parent.once("exit", (code) => {
      this.#parents.delete(parent);
      if (this.#isOver || version < this.#version) return;
      // A kill may end a start, and then a supervisor repeats it.
      if (isReady || code === 2 || code === 6) this.#settings.onViolation(`the parent has ended by itself (${code})`);
      else this.#launch();
    });
  }

  #noted(line: string, version: number): void {
    const { level, code = "", message = line } = line.startsWith("{") ? JSON.parse(line) : { level: "error" };
    if (message.endsWith("the spare process takes its place")) this.promotions++;
    if (
      /has ended with exit code|was killed \((?!SIGKILL)|holds only the code/.test(message) &&
      version === this.#version
    )
      this.#settings.onViolation(message);
    // The two versions find each other's locks and data.
    const isOfUpgrade = /^MK_(DIRECTORY_LOCKED|VERSION_LOWER|TAKE_OVER_FAILED)$/.test(code);
    if (level === "error" && !isOfUpgrade) this.#settings.onError(`${code} ${message}`);
  }

  /** Of four kills, two are of the node, one is of the spare, and one is of both. The node is the older child. */
  async crash(): Promise<void> {
    const { random } = this.#settings;
    if (this.#parents.size === 0) return;
    const children = descendantsOf(random.from([...this.#parents]).pid!);
    kill(random.from([children.slice(0, 1), children.slice(0, 1), children.slice(1), children]));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    const parents = [...this.#parents];
    kill(parents.flatMap(({ pid }) => [pid!, ...descendantsOf(pid!)]));
    await Promise.all(parents.map((parent) => once(parent, "exit")));
  }
}

function kill(pids: readonly number[]): void {
  for (const pid of pids) if (isAlive(pid)) process.kill(pid, "SIGKILL");
}
