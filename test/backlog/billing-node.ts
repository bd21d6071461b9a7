/** The node of billing.ts as an operator has it: a process of `maceken run`, its HTTP port and the commands. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { postUntilAnswered } from "../lib/keyed-requests.ts";
import type { Plan } from "./billing.ts";

const fileOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const maceken = ["--conditions=maceken-bundle", fileOf("../../dist/bundle/main.js")];
const maxWaitMs = 600_000;
const subscriptionsPerRequest = 200;

export interface NodeSetup {
  /** A directory for everything that the node writes. */
  readonly root: string;
  readonly port: number;
  readonly providerPort: number;
  readonly heapMebibytes: number;
  /** More options of `maceken run`. */
  readonly options: readonly string[];
  /** The URL of a database for the log. */
  readonly log?: string | undefined;
}

export class BillingNode {
  version = 1;
  /** Grows whenever the node becomes ready or is ended, so it is odd while the node has to answer. */
  phase = 0;
  /** Set if the process has ended by itself. */
  failure: string | undefined;
  /** The end of what the processes have written to stderr. */
  notes = "";
  readonly #setup: NodeSetup;
  #process: ChildProcess | undefined;
  #closed: Promise<unknown> = Promise.resolve();
  readonly #killAtExit = (): void => this.#signal("SIGKILL");

  constructor(setup: NodeSetup) {
    this.#setup = setup;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#setup.port}`;
  }

  /** The arguments by which a command finds the node. */
  get place(): string[] {
    const { root, log } = this.#setup;
    return log === undefined ? [join(root, "data")] : ["billing", "--log", log];
  }

  get #environment(): NodeJS.ProcessEnv {
    const { root, providerPort } = this.#setup;
    return { ...process.env, TMPDIR: root, BILLING_VERSION: `${this.version}`, BILLING_PROVIDER: `${providerPort}` };
  }

  async start(): Promise<void> {
    const { port, heapMebibytes, options, log } = this.#setup;
    const engine = [`--max-old-space-size=${heapMebibytes}`, "--max-semi-space-size=16", "--expose-gc"];
    const storage = log === undefined ? ["--data", ...this.place] : ["--log", log];
    // Under a test runner, the default audit would remember every field.
    const run = ["run", fileOf("billing.ts"), "--name", "billing", "--http", `${port}`, "--audit", "rolling"];
    // The process leads a group, so that a kill also ends its parts.
    const child = spawn(process.execPath, [...engine, ...maceken, ...run, ...storage, ...options], {
      env: this.#environment,
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    this.#process = child;
    process.on("exit", this.#killAtExit);
    child.stderr.on("data", (text) => (this.notes = `${this.notes}${text}`.slice(-20_000)));
    this.#closed = new Promise((resolve) => child.on("close", resolve));
    await new Promise<void>((resolve, reject) => {
      child.stdout.on("data", () => resolve());
      child.on("exit", (code, signal) => {
        if (this.#process !== child) return;
        this.failure = `the node has ended with ${code ?? signal}:\n${this.notes.slice(-2_000)}`;
        reject(new Error(this.failure));
      });
    });
    this.phase++;
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#process === undefined) return;
    try {
      process.kill(signal === "SIGKILL" ? -this.#process.pid! : this.#process.pid!, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    this.phase += this.phase % 2;
    this.#signal(signal);
    this.#process = undefined;
    process.off("exit", this.#killAtExit);
    await this.#closed;
  }

  /** Repeats the request until it is answered, and returns the result. */
  async call<T>(path: string, ...args: unknown[]): Promise<T> {
    const endMs = Date.now() + maxWaitMs;
    const request = { url: `${this.url}/${path}`, key: randomUUID(), body: JSON.stringify(args), retryDelayMs: 100 };
    const mayTry = (): boolean => this.failure === undefined && Date.now() < endMs;
    const answer = await postUntilAnswered({ ...request, timeoutMs: 60_000 }, mayTry);
    if (answer === undefined) throw new Error(this.failure ?? `${path} was not answered`);
    if (answer.status >= 300) throw new Error(`${path} gave ${answer.status} ${answer.body}`);
    return (answer.body === "" ? undefined : JSON.parse(answer.body)) as T;
  }

  async subscribe(tenant: string, count: number, plan: Plan): Promise<void> {
    for (let left = count; left > 0; left -= subscriptionsPerRequest)
      await this.call(`orgs/${tenant}/subscribe`, Math.min(left, subscriptionsPerRequest), plan);
  }

  /** Returns what the command prints. Rejects unless its exit code is 0. */
  async command(...args: string[]): Promise<string> {
    const options = { env: this.#environment, maxBuffer: 2 ** 28 };
    return (await promisify(execFile)(process.execPath, [...maceken, ...args], options)).stdout;
  }
}

/** Runs the action for each item, several at a time. */
export async function forEachAtOnce<T>(items: Iterable<T>, action: (item: T) => Promise<void>): Promise<void> {
  const shared = Array.from(items).values();
  const work = async (): Promise<void> => {
    for (const item of shared) await action(item);
  };
  await Promise.all(Array.from({ length: 4 }, work));
}
