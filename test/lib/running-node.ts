/** A process of `maceken run` for campaigns, whose programs lie in this repository, and the operators' commands for it. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { repository } from "./consumer-project.ts";
import { Started, spawnPiped } from "./started.ts";

// The shared services must use the same build as the command.
const maceken = ["--conditions=maceken-bundle", "dist/bundle/main.js"];

export interface RunOptions {
  /** Options of Node. */
  readonly engine?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Whether the process leads a group, so that its parts can be killed with it. */
  readonly detached?: boolean;
}

export class RunningNode extends Started {
  readonly #env: NodeJS.ProcessEnv;

  /** `args` follow the word `run`. */
  constructor(args: readonly string[], { engine = [], env = process.env, detached = false }: RunOptions) {
    // Under a test runner, the default audit would remember every field.
    const command = [...engine, ...maceken, "run", ...args, "--audit", "rolling"];
    super(spawnPiped([process.execPath, ...command], { cwd: repository, env, detached }), 20_000);
    this.#env = env;
  }

  /** Waits for the first line, without a timeout, because a recovery of a large state takes minutes. */
  async ready(): Promise<void> {
    if (this.stdout === "") await Promise.race([once(this.child.stdout!, "data"), this.ended]);
    if (this.stdout === "") throw new Error(`the node did not start (${this.exit}): ${this.stderr}`);
  }

  /** Runs an operator's command, and returns what it prints. Rejects unless its exit code is 0. */
  async command(...args: readonly string[]): Promise<string> {
    const options = { cwd: repository, env: this.#env, maxBuffer: 2 ** 28 };
    try {
      return (await promisify(execFile)(process.execPath, [...maceken, ...args], options)).stdout;
    } catch (error) {
      (error as Error).message += `\nThe node has said: ${this.stderr}`;
      throw error;
    }
  }
}
