/** A node of `npm run bench -- pause` under `maceken run`, and the events that make its requests wait. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../test/lib/free-ports.ts";
import { descendantsOf } from "../../test/lib/process-space.ts";
import type { Started } from "../../test/lib/started.ts";
import { until } from "../../test/lib/until.ts";
import { ownInstallation } from "../lib/installation.ts";
import { fetchMetrics } from "../lib/metrics.ts";
import { mainThreadMsOf, processorMsOf, residentBytesOf } from "../lib/process-usage.ts";
import { Clients } from "./clients.ts";

export const eventTitles = {
  kill: "`kill -9`",
  spare: "`kill -9` with `--spare`",
  same: "take-over, same code",
  handler: "take-over, edited handler",
  field: "take-over, added field",
  upgraded: "take-over with `upgraded`",
  failover: "failover to a standby",
} as const;

export type NodeEvent = keyof typeof eventTitles;

/** The longest wait of any request. */
export interface Pause {
  elapsedMs: number;
  /** The processor time of the node's main threads during that wait. It leaves out syncs, and depends little on other load. */
  busyMs: number;
}

export interface PausedNodeOptions {
  /** A new folder in the installation, for the app and its data. Its name is also the node's. */
  readonly folder: string;
  readonly keys: number;
  readonly awakeMemory: string;
  /** The URL of the database with the log, if it is not in a directory. */
  readonly log: string | undefined;
}

/** The clients go on for this many answers of the new process, so that work which a start only puts off counts too. */
const answersAfter = 200;
/** A node refuses more take-overs than this in a minute. */
const takeOversPerMinute = 9;

/** A process that answers the clients. */
interface Server {
  readonly pid: number;
  readonly busyMs: number;
}

/** What a spare costs. */
export interface SpareCost {
  /** The node's processor time for a request, without the spare's. */
  readonly processorUs: number;
  /** The spare's memory, to the node's. */
  readonly memoryRatio: number;
}

/** A child of `maceken run --spare`. After its end, it keeps its last reading. */
function childServer(pid: number): Server {
  let busyMs = 0;
  return {
    pid,
    get busyMs() {
      try {
        busyMs = mainThreadMsOf(pid);
      } catch {}
      return busyMs;
    },
  };
}

class NodeProcess {
  readonly started: Started;
  readonly pid: number;
  readonly port: number;
  mayEnd = false;
  #busyMs = 0;

  constructor({ folder, awakeMemory, log }: PausedNodeOptions, port: number, more: readonly string[] = []) {
    const installation = ownInstallation();
    const command = [installation.command, "run", "app.ts", "--awake-memory", awakeMemory];
    const storage =
      log === undefined ? ["--name", "post", "--data", "data"] : ["--name", basename(folder), "--log", log];
    // A process with its own `TMPDIR` has its own working copy of the log, as on another machine.
    const env = log === undefined ? {} : { TMPDIR: mkdtempSync(join(folder, "m")) };
    const args = [...command, ...storage, "--http", `127.0.0.1:${port}`, ...more];
    this.started = installation.startNode(args, { cwd: folder, env });
    this.pid = this.started.child.pid!;
    this.port = port;
    this.started.child.once("close", () => {
      assert.ok(this.mayEnd, `the node has ended:\n${this.started.stderr}`);
    });
  }

  get hasEnded(): boolean {
    const { exitCode, signalCode } = this.started.child;
    return exitCode !== null || signalCode !== null;
  }

  /** A process that has ended keeps its last reading. */
  get busyMs(): number {
    if (!this.hasEnded) this.#busyMs = mainThreadMsOf(this.pid);
    return this.#busyMs;
  }

  async kill(): Promise<void> {
    this.mayEnd = true;
    const children = descendantsOf(this.pid);
    const ended = this.started.kill("SIGKILL");
    for (const pid of children) process.kill(pid, "SIGKILL");
    await ended;
  }

  untilReady(query = ""): Promise<void> {
    return until("the process is ready", async () => {
      const response = await fetch(`http://127.0.0.1:${this.port}/readyz${query}`).catch(() => undefined);
      await response?.text();
      return response?.ok;
    });
  }
}

export class PausedNode {
  readonly #options: PausedNodeOptions;
  readonly #clients: Clients;
  #process: NodeProcess | undefined;
  #source = readFileSync(new URL("app.ts", import.meta.url), "utf8");
  #version = 1;
  #takeOversAtMs: number[] = [];

  constructor(options: PausedNodeOptions) {
    const { folder, keys } = options;
    this.#options = options;
    this.#clients = new Clients(keys);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "app.ts"), this.#source);
  }

  /** Starts the node with all its keys. `shelf` is a folder that keeps filled data directories for later runs, or is empty. */
  async load(shelf: string): Promise<void> {
    const { folder, keys, awakeMemory, log } = this.#options;
    const kept = shelf === "" || log !== undefined ? undefined : join(shelf, `${keys}-${awakeMemory}`);
    const data = join(folder, "data");
    const isKept = kept !== undefined && existsSync(kept);
    if (isKept) cpSync(kept, data, { recursive: true });
    this.#clients.port = await freePort();
    this.#process = new NodeProcess(this.#options, this.#clients.port);
    await this.#process.untilReady();
    if (isKept) return;
    await this.#clients.fill();
    if (kept === undefined) return;
    await this.kill();
    cpSync(data, kept, { recursive: true, filter: (path) => !path.includes("maceken.lock") });
    await this.load(shelf);
  }

  kill(): Promise<void> {
    this.#takeOversAtMs = [];
    return this.#process!.kill();
  }

  async countSleepers(): Promise<number> {
    return (await fetchMetrics(this.#clients.port)).get("keys_asleep") ?? 0;
  }

  /** Sends requests at full speed, and returns what they have cost. */
  async work(requests: number, pid = this.#process!.pid): Promise<{ perSecond: number; processorUs: number }> {
    const pids = [pid];
    const beforeMs = processorMsOf(pids);
    const beganMs = performance.now();
    await this.#clients.work(requests);
    const perSecond = (1_000 * requests) / (performance.now() - beganMs);
    return { perSecond, processorUs: (1_000 * (processorMsOf(pids) - beforeMs)) / requests };
  }

  async #restart(...more: string[]): Promise<NodeProcess> {
    await this.kill();
    this.#process = new NodeProcess(this.#options, this.#clients.port, more);
    await this.#process.untilReady();
    return this.#process;
  }

  async #restartWithSpare(): Promise<{ node: Server; spare: Server }> {
    const parent = await this.#restart("--spare");
    await parent.started.until(/a spare process is ready/, "stderr");
    const [node, spare] = descendantsOf(parent.pid).map(childServer);
    return { node: node!, spare: spare! };
  }

  /** Both cases begin with a new process, and warm it up. */
  async measureSpare(hasSpare: boolean, requests: number): Promise<SpareCost> {
    const { node, spare = node } = hasSpare ? await this.#restartWithSpare() : { node: await this.#restart() };
    await this.#clients.work(4 * requests);
    const { processorUs } = await this.work(4 * requests, node.pid);
    return { processorUs, memoryRatio: residentBytesOf([spare.pid]) / residentBytesOf([node.pid]) };
  }

  async #killBesideSpare(requests: number): Promise<Pause> {
    const { node, spare } = await this.#restartWithSpare();
    await this.#clients.work(Math.min(requests, this.#options.keys) * (0.5 + Math.random()));
    const pause = this.#probe(node, () => spare);
    await delay(100);
    process.kill(node.pid, "SIGKILL");
    await pause;
    await this.#clients.verify(this.#version);
    await this.#restart();
    return pause;
  }

  /** About `requests` come before the event, so that the rounds meet logs of different lengths. */
  async undergo(event: NodeEvent, requests: number): Promise<Pause> {
    if (event === "spare") return this.#killBesideSpare(requests);
    const old = this.#process!;
    const isTakeOver = event !== "kill" && event !== "failover";
    if (isTakeOver) await delay(Math.max(0, (this.#takeOversAtMs.at(-takeOversPerMinute) ?? 0) + 61_000 - Date.now()));
    let next = event === "failover" ? new NodeProcess(this.#options, await freePort()) : undefined;
    await next?.untilReady("?standby");
    await this.#clients.work(Math.min(requests, this.#options.keys) * (0.5 + Math.random()));
    await next?.untilReady("?standby");
    this.#editFor(event);
    const pause = this.#probe(old, () => next);
    await delay(100);
    old.mayEnd = true;
    if (!isTakeOver) await this.kill();
    next ??= new NodeProcess(this.#options, old.port, isTakeOver ? ["--take-over"] : []);
    this.#process = next;
    this.#clients.port = next.port;
    await pause;
    await until("the old process ends", () => old.hasEnded);
    if (isTakeOver) this.#takeOversAtMs.push(Date.now());
    await this.#clients.verify(this.#version);
    return pause;
  }

  /** Four clients send requests, 10 ms apart, until the next process has answered enough of them. */
  async #probe(old: Server, next: () => Server | undefined): Promise<Pause> {
    const pause: Pause = { elapsedMs: 0, busyMs: 0 };
    let answersOfNext = 0;
    await this.#clients.run(4, async (send) => {
      while (answersOfNext < answersAfter) {
        const began = { atMs: performance.now(), oldMs: old.busyMs, nextMs: next()?.busyMs ?? 0, answersOfNext };
        const { pid } = await send<{ pid: number }>(this.#clients.draw());
        const oldMs = began.answersOfNext > 0 ? 0 : old.busyMs - began.oldMs;
        const nextMs = pid === old.pid ? 0 : next()!.busyMs - began.nextMs;
        pause.elapsedMs = Math.max(pause.elapsedMs, performance.now() - began.atMs);
        pause.busyMs = Math.max(pause.busyMs, oldMs + nextMs);
        if (pid !== old.pid) answersOfNext++;
        await delay(10);
      }
    });
    return pause;
  }

  #editFor(event: NodeEvent): void {
    if (event === "handler") this.#replace("this.scans++;", "this.scans++;\n    this.notices++;");
    if (event === "field") this.#replace("duty = 0;", `duty = 0;\n  added${this.#source.length} = "new";`);
    if (event !== "upgraded") return;
    const hook = "upgraded(from: number): void {\n    this.format += version - from;\n  }";
    if (this.#version === 1) this.#replace("private notify", `${hook}\n\n  private notify`);
    this.#replace(`version = ${this.#version};`, `version = ${this.#version + 1};`);
    this.#version++;
  }

  #replace(before: string, after: string): void {
    assert.ok(this.#source.includes(before), `the app has ${before}`);
    this.#source = this.#source.replace(before, after);
    writeFileSync(join(this.#options.folder, "app.ts"), this.#source);
  }
}
