/** The node of billing.ts as an operator has it: a process of `maceken run`, its HTTP port and the commands. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { postUntilAnswered } from "../lib/keyed-requests.ts";
import { RunningNode } from "../lib/running-node.ts";
import type { Plan } from "./billing.ts";

const program = "test/backlog/billing.ts";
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
  readonly #setup: NodeSetup;
  /** The latest process. */
  #node: RunningNode | undefined;
  #isEnding = false;
  readonly #killAtExit = (): void => this.#killWithParts();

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

  /** The end of what the latest process has written to stderr. */
  get notes(): string {
    return this.#node?.stderr ?? "";
  }

  /** Set if the process has ended by itself. */
  get failure(): string | undefined {
    if (this.#isEnding || this.#node?.exit === undefined) return undefined;
    return `the node has ended with ${this.#node.exit}:\n${this.notes.slice(-2_000)}`;
  }

  async start(): Promise<void> {
    const { root, port, providerPort, heapMebibytes, options, log } = this.#setup;
    const storage = log === undefined ? ["--data", ...this.place] : ["--log", log];
    this.#node = new RunningNode([program, "--name", "billing", "--http", `${port}`, ...storage, ...options], {
      engine: [`--max-old-space-size=${heapMebibytes}`, "--max-semi-space-size=16", "--expose-gc"],
      env: { ...process.env, TMPDIR: root, BILLING_VERSION: `${this.version}`, BILLING_PROVIDER: `${providerPort}` },
      detached: true,
    });
    this.#isEnding = false;
    process.on("exit", this.#killAtExit);
    await this.#node.ready();
    this.phase++;
  }

  #killWithParts(): void {
    try {
      process.kill(-this.#node!.child.pid!, "SIGKILL");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    this.phase += this.phase % 2;
    if (this.#node !== undefined && !this.#isEnding) {
      this.#isEnding = true;
      if (signal === "SIGKILL") this.#killWithParts();
      else this.#node.child.kill(signal);
    }
    process.off("exit", this.#killAtExit);
    await this.#node?.ended;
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
  command(...args: string[]): Promise<string> {
    return this.#node!.command(...args);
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
