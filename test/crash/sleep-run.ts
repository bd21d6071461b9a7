/**
 * One run of the campaign with sleeping keys. Clients fill a node beyond its heap, and then write to accounts at random, while the node is
 * killed again and again and upgraded once. Half of the kills come while a sorted file or a snapshot is being written. With a spare,
 * a message also ends the process again and again, and the clients use `client`. An audit then reads every account.
 */
import { mkdirSync, mkdtempSync, rmSync, watch } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { client } from "maceken";
import { freePort } from "../lib/free-ports.ts";
import { postUntilAnswered } from "../lib/keyed-requests.ts";
import { Random } from "../lib/random.ts";
import { type NodeProcesses, OneProcess, WithSpare } from "./sleep-processes.ts";
import { type AccountReport, groups } from "./sleep-services.ts";

export interface SleepRunOptions {
  readonly seed: number;
  readonly accounts: number;
  readonly heapMiB: number;
  /** The length of the load after the accounts are made. */
  readonly loadMs: number;
  /** The most writes a second during that load. There is no limit by default. */
  readonly maxRate?: number;
  /** The mean time between two kills. */
  readonly killEveryMs: number;
  /** The directory in which the data directory is made. */
  readonly parent: string;
  /** Whether the node runs with `--spare`. */
  readonly hasSpare?: boolean;
}

export interface SleepRunResult {
  readonly violations: string[];
  readonly writes: number;
  /** The writes that have left their key asleep, and the files that were made of them, as far as a process has lived to report them. */
  readonly visits: number;
  readonly flushes: number;
  readonly kills: number;
  readonly killsInFileWrites: number;
  /** How often a spare has taken the node's place. */
  readonly promotions: number;
  readonly maxWaitMs: number;
  /** How often the node began to refuse requests, because waiting work had filled its memory. Clients repeat those requests. */
  readonly overloads: number;
}

const clients = 32;
/** Timers and calls take up to this long, so that many keys fall asleep with them. */
const maxWorkMs = 20_000;
const answerTimeoutMs = 600_000;
/** On a busy machine, each process could be killed before its first sweep ends. So after this many kills, this many requests must have run. */
const minProgress = { kills: 3, requests: 5_000 };
const auditBatch = 1_000;
/** Clients that retry more often take the processor from the node while it starts. */
const retryDelayMs = 250;

export async function runWithSleepers(options: SleepRunOptions): Promise<SleepRunResult> {
  const run = new SleepRun(options, `127.0.0.1:${await freePort()}`);
  try {
    await run.load();
    await run.audit();
    return run;
  } finally {
    await run.end();
  }
}

class SleepRun implements SleepRunResult {
  readonly violations: string[] = [];
  writes = 0;
  visits = 0;
  flushes = 0;
  kills = 0;
  killsInFileWrites = 0;
  promotions = 0;
  maxWaitMs = 0;
  overloads = 0;
  readonly #options: SleepRunOptions;
  readonly #http: string;
  readonly #data: string;
  readonly #random: Random;
  readonly #expected: Record<"added" | "begun" | "arrived", Uint32Array>;
  readonly #node: NodeProcesses;
  #isPoisonParked = false;
  #requests = 0;

  constructor(options: SleepRunOptions, http: string) {
    const counts = (): Uint32Array => new Uint32Array(options.accounts);
    mkdirSync(options.parent, { recursive: true });
    this.#options = options;
    this.#http = http;
    this.#data = mkdtempSync(join(options.parent, ".maceken-sleepers-"));
    this.#random = new Random(options.seed);
    this.#expected = { added: counts(), begun: counts(), arrived: counts() };
    this.#node = new (options.hasSpare ? WithSpare : OneProcess)({
      data: this.#data,
      http,
      heapMiB: options.heapMiB,
      random: this.#random,
      onError: (text) => this.#reported(text),
      onFigures: ({ visits, flushes }) => {
        this.visits += visits;
        this.flushes += flushes;
      },
      onViolation: (text) => this.violations.push(text),
    });
  }

  #reported(text: string): void {
    if (text.startsWith("MK_HELD_BACK")) this.overloads++;
    else if (/^MK_PARKED \S*die was moved/.test(text)) this.#isPoisonParked = true;
    else this.violations.push(`the node has reported ${text}`);
  }

  async end(): Promise<void> {
    await this.#node.end();
    this.promotions = this.#node.promotions;
    if (this.violations.length === 0) rmSync(this.#data, { recursive: true, force: true });
    else this.violations.push(`the data are in ${this.#data}`);
  }

  async #ask(path: string, ...args: unknown[]): Promise<string | undefined> {
    const began = performance.now();
    const key = `${++this.#requests}`;
    if (this.#options.hasSpare) return this.#call(path, args, began);
    const request = { url: `http://${this.#http}/${path}`, key, body: JSON.stringify(args), retryDelayMs };
    const mayTry = (): boolean => this.violations.length === 0 && performance.now() - began < answerTimeoutMs;
    const answer = await postUntilAnswered(request, mayTry);
    this.maxWaitMs = Math.max(this.maxWaitMs, performance.now() - began);
    if (answer !== undefined && answer.status < 300) return answer.body;
    if (this.violations.length === 0) this.violations.push(`${path}: ${answer?.body ?? "no answer"}`);
    return undefined;
  }

  async #call(path: string, args: readonly unknown[], began: number): Promise<string | undefined> {
    const [, service, method] = /^(.*)\/(\w+)$/.exec(path)!;
    const target = client<any>(`http://${this.#http}/${service}`, { deadlineMs: answerTimeoutMs });
    try {
      return JSON.stringify(await target[method!]!(...args));
    } catch (error) {
      this.violations.push(`${path}: ${error}`);
      return undefined;
    } finally {
      this.maxWaitMs = Math.max(this.maxWaitMs, performance.now() - began);
    }
  }

  /** Runs `step` in all clients as long as `goesOn`, with kills. */
  async #drive(goesOn: () => boolean, step: () => Promise<unknown>): Promise<void> {
    const isOn = (): boolean => this.violations.length === 0 && goesOn();
    const client = async (): Promise<void> => {
      while (isOn()) await step();
    };
    const over = new AbortController();
    const killing = this.#killAtRandom(over.signal);
    await Promise.all(Array.from({ length: clients }, client));
    over.abort();
    await killing;
  }

  async #killAtRandom(signal: AbortSignal): Promise<void> {
    const { killEveryMs } = this.#options;
    let requestsBefore = this.#requests;
    for (let kills = 1; !signal.aborted; kills++) {
      await delay(2 * killEveryMs * this.#random.fraction(), undefined, { signal }).catch(() => {});
      const isInWrite = this.#random.fraction() < 0.5 && (await this.#nextFileWrite(signal, 4 * killEveryMs));
      if (signal.aborted) return;
      await this.#node.crash();
      this.kills++;
      if (isInWrite) this.killsInFileWrites++;
      if (kills % minProgress.kills !== 0) continue;
      while (!signal.aborted && this.#requests < requestsBefore + minProgress.requests) await delay(100);
      requestsBefore = this.#requests;
    }
  }

  /** Resolves with true when a sweep, a merge or a snapshot has written to its file. */
  async #nextFileWrite(signal: AbortSignal, withinMs: number): Promise<boolean> {
    const watcher = watch(this.#data);
    const written = new Promise<boolean>((resolve) =>
      watcher.on(
        "change",
        (event, name) => event === "change" && /^(sorted|snapshot)-/.test(String(name)) && resolve(true),
      ),
    );
    const found = await Promise.race([written, delay(withinMs, false, { signal, ref: false }).catch(() => false)]);
    watcher.close();
    return found;
  }

  async load(): Promise<void> {
    const { accounts, loadMs, maxRate = Infinity } = this.#options;
    let made = 0;
    await this.#node.start(1);
    await this.#drive(
      () => made < accounts,
      () => this.#ask(`accounts/${made++}/open`),
    );
    for (const version of [1, 2]) {
      const endMs = performance.now() + loadMs / 2;
      await this.#node.start(version);
      if (this.#options.hasSpare && version === 1) await this.#ask("bank/poison", loadMs / 8);
      await this.#drive(
        () => performance.now() < endMs,
        () => Promise.all([this.#write(), delay((1_000 * clients) / maxRate)]),
      );
    }
  }

  async #write(): Promise<void> {
    const below = (limit: number): number => Math.floor(this.#random.fraction() * limit);
    const { added, begun, arrived } = this.#expected;
    const id = below(this.#options.accounts);
    const to = below(this.#options.accounts);
    this.writes++;
    const sort = below(4);
    if (sort < 2) {
      added[id]!++;
      await this.#ask(`accounts/${id}/addAtOnce`);
    } else if (sort === 2) {
      added[id]!++;
      await this.#ask(`accounts/${id}/add`, below(maxWorkMs));
    } else {
      begun[id]!++;
      arrived[to]!++;
      await this.#ask(`accounts/${id}/transfer`, `${to}`, below(maxWorkMs));
    }
  }

  async audit(): Promise<void> {
    const { accounts } = this.#options;
    await delay(maxWorkMs);
    for (let from = 0; from < accounts && this.violations.length === 0; from += auditBatch)
      await this.#auditSettled(from, Math.min(accounts, from + auditBatch));
    if (this.#options.hasSpare && !this.#isPoisonParked) this.violations.push("the poison message was not found");
    const expected = Array.from({ length: groups }, () => 0);
    for (const sum of this.#expected.added) expected[sum % groups]!++;
    const counted = await this.#ask("bank/groups");
    if (counted !== undefined && counted !== JSON.stringify(expected))
      this.violations.push(`the list counts ${counted}, and should count ${JSON.stringify(expected)}`);
  }

  /** The node may still be catching up with its timers, so a difference counts only if it lasts. */
  async #auditSettled(from: number, below: number): Promise<void> {
    const endMs = performance.now() + 6 * maxWorkMs;
    let wrong = await this.#wrongAccounts(from, below);
    while (wrong.length > 0 && performance.now() < endMs) {
      await delay(1_000);
      wrong = await this.#wrongAccounts(from, below);
    }
    this.violations.push(...wrong.slice(0, 5));
  }

  async #wrongAccounts(from: number, below: number): Promise<string[]> {
    const reports = JSON.parse((await this.#ask("bank/reports", from, below)) ?? "[]") as AccountReport[];
    return reports.flatMap((report, at) => {
      const id = from + at;
      const [added, begun, arrived] = Object.values(this.#expected).map((counts) => counts[id]!);
      const expected = {
        added,
        begun,
        arrived,
        confirmed: begun,
        reminded: added,
        upgrades: 1,
        disorders: 0,
        isWhole: true,
      };
      const [has, should] = [report, expected].map((each) => JSON.stringify(each));
      return has === should ? [] : `account ${id} has ${has}, and should have ${should}`;
    });
  }
}
