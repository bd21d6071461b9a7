/**
 * Runs `carts` in parts under load, on two machines with a database or on one with a directory, does to it what may happen, and lets the judge decide.
 * Faults come in two rows that know nothing of each other, so that processes and the database also fail in the middle of moves and deployments.
 */
import { execFile } from "node:child_process";
import { createWriteStream, mkdtempSync, rmSync, type WriteStream } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { freePorts } from "../../lib/free-ports.ts";
import { Random } from "../../lib/random.ts";
import { Clients, keysFor } from "./clients.ts";
import { type Command, kill, nodeNames } from "./command.ts";
import { Database } from "./database.ts";
import {
  interrupt,
  mixedLagMs,
  type Moment,
  moments,
  Progress,
  type Scene,
  type Strike,
  strikes,
} from "./interruption.ts";
import { dataOf, Machine, main, type Site } from "./machine.ts";
import { Network } from "./network.ts";
import { Operator } from "./operator.ts";
import { Versions } from "./versions.ts";

/** How often each fault is in the deck of its row. */
const ofMachines = {
  "lost machine": 1,
  "leave and join": 1,
  "killed parent": 1,
  deployment: 1,
  "interrupted deployment": 6,
} as const;
const ofProcesses = { "killed part": 3, "killed outside node": 1, "database failover": 1 } as const;
export type Fault = keyof typeof ofMachines | keyof typeof ofProcesses;
export const faults = Object.keys({ ...ofMachines, ...ofProcesses }) as readonly Fault[];

/** How long the parts may take to have one version and to be spread over the machines, and the last messages to arrive. */
const settleMs = 150_000;
/** A fault of the other row may abort a deployment. */
const maxDeploymentTries = 3;
const maxViolations = 1_000;

export interface SoakOptions {
  /** Each fault happens once at least, however short this is. */
  readonly minutes: number;
  readonly seed: number;
  readonly parts: number;
  readonly perSecond: number;
  readonly storage: "log" | "directory";
  /** The longest pause between two faults of machines or deployments. Those of processes and the database are twice as long. */
  readonly maxPauseMs: number;
  readonly loopback: boolean;
  /** Doubles a request, which the judge has to find. */
  readonly plant: boolean;
  /** Only these happen, if they are given. */
  readonly faults?: readonly Fault[] | undefined;
  readonly strikes?: readonly Strike[] | undefined;
  readonly moments?: readonly Moment[] | undefined;
  /** Keeps the output of the processes also if nothing is wrong. */
  readonly keep?: boolean;
  /** Ends the faults early. The judge still decides. */
  readonly signal?: AbortSignal;
  onEvent(text: string): void;
}

export interface Happened {
  readonly fault: Fault;
  readonly beganMs: number;
  endedMs: number;
  /** Of the requests that were under way at some time of it, or of the second after. */
  longestMs: number;
}

export interface Interrupted {
  readonly strike: Strike;
  readonly moment: Moment;
  /** The version that all parts had in the end. */
  readonly outcome: "old" | "new" | "corrected";
  /** Whether the operator had to do what a note said. */
  readonly neededOperator: boolean;
}

export interface SoakResult {
  readonly violations: readonly string[];
  readonly happened: readonly Happened[];
  readonly interrupted: readonly Interrupted[];
  readonly clients: Clients;
  /** How often a part got another process. Only known with a database, like the next. */
  readonly takeOvers: number;
  readonly mostConnections: number;
  /** How often the processes have printed each error code. */
  readonly codes: ReadonlyMap<string, number>;
  /** Has the output of all processes, if something was wrong. */
  readonly folder: string;
}

export async function soak(options: SoakOptions): Promise<SoakResult> {
  const hasDatabase = options.storage === "log";
  const network = new Network(hasDatabase && !options.loopback);
  if (hasDatabase)
    options.onEvent(
      network.hasNamespaces
        ? "the machines are network namespaces"
        : "the machines are addresses on loopback, without network namespaces: a lost one still resets its connections",
    );
  let database: Database | undefined;
  try {
    if (hasDatabase) database = await Database.create(network.address);
    const [a, b, c, d] = (await freePorts(4)) as [number, number, number, number];
    return await new Soak(options, network, database, {
      carts: { http: a, peers: b },
      outside: { http: c, peers: d },
    }).run();
  } finally {
    await database?.remove();
    network.remove();
  }
}

/** Draws like cards, so that each item is as frequent as it is in the deck. */
class Deck<T> {
  /** Whether the first cards have all been drawn. */
  isThrough = false;
  readonly #all: readonly T[];
  readonly #random: Random;
  #left: T[];

  /** At first each item is drawn once. */
  constructor(all: readonly T[], random: Random) {
    this.#all = all;
    this.#random = random;
    this.#left = [...new Set(all)];
  }

  draw(): T {
    const [card] = this.#left.splice(this.#random.below(this.#left.length), 1);
    if (this.#left.length === 0) {
      this.#left = [...this.#all];
      this.isThrough = true;
    }
    return card!;
  }
}

class Soak implements SoakResult {
  readonly violations: string[] = [];
  readonly happened: Happened[] = [];
  readonly interrupted: Interrupted[] = [];
  readonly clients: Clients;
  readonly codes = new Map<string, number>();
  readonly folder = mkdtempSync(join(tmpdir(), "parts-"));
  takeOvers = 0;
  mostConnections = 0;
  readonly #options: SoakOptions;
  readonly #database: Database | undefined;
  readonly #site: Site;
  readonly #machines: readonly Machine[];
  readonly #operator: Operator;
  readonly #output: WriteStream;
  readonly #strikes: Deck<Strike>;
  readonly #moments: Deck<Moment>;
  /** Of the deployment that is under way. */
  #progress: Progress | undefined;
  /** How long the last deployment took until its first turns. */
  #loadingMs = 3_000;
  /** Since the last fault began. */
  #longestMs = 0;
  #hasFailed = false;

  constructor(options: SoakOptions, network: Network, database: Database | undefined, ports: Site["ports"]) {
    const keys = keysFor(options.perSecond, options.parts);
    this.#options = options;
    this.#database = database;
    this.#output = createWriteStream(join(this.folder, "output.log"));
    this.#strikes = new Deck(options.strikes ?? strikes, new Random(options.seed ^ 0x5151));
    this.#moments = new Deck(options.moments ?? moments, new Random(options.seed ^ 0x2a2a));
    this.#site = {
      network,
      ports,
      folder: this.folder,
      log: database?.url,
      parts: options.parts,
      versions: new Versions(this.folder, keys.witnesses),
      isDeploying: false,
      onLine: (line, source) => this.#read(line, source),
      onViolation: (text) => this.#violated(text),
    };
    this.#machines = (database === undefined ? ["one"] : ["one", "two"]).map((name) => new Machine(name, this.#site));
    this.clients = new Clients(keys, this.#machines, this.#site);
    this.clients.onWaited = (beganMs, waitedMs) => {
      this.#longestMs = Math.max(this.#longestMs, waitedMs);
      for (const each of this.happened.slice(-20))
        if (beganMs < each.endedMs + 1_000) each.longestMs = Math.max(each.longestMs, waitedMs);
    };
    this.#operator = new Operator(this.#site, this.#machines, {
      versionsOfParts: () => this.clients.versionsOfParts(),
      isBalanced: () => this.#isBalanced(),
      hasFailed: () => this.#hasFailed,
      say: (text) => this.#say(`  ${text}`),
    });
  }

  async run(): Promise<SoakResult> {
    const { seed, perSecond, plant, minutes, maxPauseMs } = this.#options;
    const failed = (error: unknown): void => {
      if (!this.#hasFailed) this.#violated((error as Error).message);
      this.#hasFailed = true;
    };
    try {
      const version = this.#site.versions.installNext();
      for (const [at, machine] of this.#machines.entries()) {
        machine.boot(2 + at);
        machine.join(version);
      }
      await this.#operator.settle(settleMs);
      this.clients.plants = plant;
      const load = this.clients.run(seed, perSecond).catch(failed);
      const untilMs = performance.now() + minutes * 60_000;
      await this.#eventually(async () => this.clients.hasWitnesses || undefined);
      await Promise.all([
        this.#inflict(ofMachines, new Random(seed), untilMs, maxPauseMs).catch(failed),
        this.#inflict(ofProcesses, new Random(~seed), untilMs, 2 * maxPauseMs).catch(failed),
      ]);
      this.clients.stop();
      await load;
      if (!this.#hasFailed) await this.#judge();
    } catch (error) {
      failed(error);
    } finally {
      this.clients.close();
      await Promise.all(this.#machines.map((machine) => machine.lose()));
      await new Promise((resolve) => this.#output.end(resolve));
    }
    if (this.violations.length === 0 && this.#options.keep !== true)
      rmSync(this.folder, { recursive: true, force: true });
    return this;
  }

  #write(text: string): void {
    if (this.#output.writable) this.#output.write(`${new Date().toISOString()} ${text}\n`);
  }

  #say(text: string): void {
    this.#write(`==== ${text}`);
    this.#options.onEvent(text);
  }

  #violated(text: string): void {
    if (this.violations.length < maxViolations && this.violations.push(text) <= 20) this.#say(`! ${text}`);
  }

  #read(line: string, source: string): void {
    this.#progress?.read(line);
    this.#write(`${source}: ${line}`);
    if (source.includes(" carts ")) this.#operator.read(line);
    const [code] = /\bMK_[A-Z_]+/.exec(line) ?? [];
    if (code !== undefined) this.codes.set(code, (this.codes.get(code) ?? 0) + 1);
    if (
      /MK_(?:PEER_LOST|PEER_ROLLED_BACK|LOG_ROLLED_BACK)|AssertionFailure|\b(?:Type|Range|Reference)Error\b/.test(line)
    )
      this.#violated(`a process has printed: ${line}`);
    // The lines of different processes may overtake each other.
    const hasChanged = performance.now() - (this.#progress?.changedMs ?? Infinity) > 1_000;
    if (hasChanged && line.includes("data are unchanged"))
      this.#violated(`after a part had changed, a process has printed: ${line}`);
  }

  async #inflict(
    row: Partial<Record<Fault, number>>,
    random: Random,
    untilMs: number,
    maxPauseMs: number,
  ): Promise<void> {
    const { signal, minutes, faults: wanted = faults } = this.#options;
    const possible = wanted.filter((fault) => fault !== "database failover" || this.#database !== undefined);
    const cards = possible.flatMap((fault) => Array<Fault>(row[fault] ?? 0).fill(fault));
    const deck = new Deck(cards, random);
    while ((cards.length > 0 && !deck.isThrough) || performance.now() < untilMs) {
      await delay(random.below(Math.min(maxPauseMs, 4_000 + minutes * 6_000)));
      if (this.#hasFailed || signal?.aborted === true) return;
      if (cards.length === 0) continue;
      const fault = deck.draw();
      const happened: Happened = { fault, beganMs: performance.now(), endedMs: Infinity, longestMs: 0 };
      this.happened.push(happened);
      if (!(await this.#do(fault, random))) this.happened.splice(this.happened.indexOf(happened), 1);
      happened.endedMs = performance.now();
    }
  }

  #announce(text: string): void {
    const longest = `longest wait since the last fault ${(this.#longestMs / 1_000).toFixed(1)} s`;
    this.#say(`${text} (${this.clients.confirmed} requests so far; ${longest})`);
    this.#longestMs = 0;
  }

  /** False if there was nothing to kill. */
  async #do(fault: Fault, random: Random): Promise<boolean> {
    const machine = random.from(this.#machines);
    switch (fault) {
      case "database failover":
        this.#announce(fault);
        await this.#database!.failOver();
        return true;
      case "killed part":
      case "killed outside node": {
        const choice = random.below(this.#options.parts);
        const pid = await this.#eventually(() => this.#victimOf(fault, choice));
        if (pid === undefined) return false;
        this.#announce(`${fault}: process ${pid}`);
        kill(pid);
        return true;
      }
      case "deployment":
        await this.#deployWhole(machine);
        return true;
      case "interrupted deployment":
        await this.#deployInterrupted(machine, random);
        return true;
      case "killed parent":
        this.#announce(`${fault}: ${machine.name}`);
        for (const command of machine.commandsOf("carts")) command.signal("SIGKILL");
        break;
      case "lost machine":
      case "leave and join": {
        const isAlone = this.#machines.length === 1;
        this.#announce(`${fault}: ${machine.name}`);
        await (fault === "lost machine" ? machine.lose() : machine.leave());
        await delay(random.below(isAlone ? 1_000 : 8_000));
        // With its former address or, if peers find it in the database, with another one.
        if (fault === "lost machine")
          machine.boot(2 + this.#machines.indexOf(machine) + (isAlone ? 0 : 2 * random.below(2)));
        machine.join(this.#operator.version);
      }
    }
    await this.#operator.settle(settleMs);
    return true;
  }

  /** Starts the version on the machine, runs `meanwhile`, and resolves when the node has settled. */
  async #deploy(version: number, machine: Machine, meanwhile?: (started: Started) => Promise<void>): Promise<void> {
    const oldMachine = this.#machines.find((each) => each !== machine) ?? machine;
    const [oldParent] = oldMachine.commandsOf("carts");
    this.#site.isDeploying = true;
    const newParent = await this.#operator.deploy(version, machine);
    const progress = new Progress(version);
    this.#progress = progress;
    const stop = (command: Command): Promise<void> => (command === newParent ? machine : oldMachine).stop(command);
    await meanwhile?.({ progress, newParent, oldParent: oldParent!, stop });
    await this.#operator.settle(settleMs);
    this.#site.isDeploying = false;
    this.#progress = undefined;
    if (progress.firstTurnMs !== undefined) this.#loadingMs = progress.firstTurnMs - progress.startedMs;
    if (progress.changedMs !== undefined && this.#operator.version < version && !this.#hasFailed)
      this.#violated(`a part had version ${version}, but the node has settled in version ${this.#operator.version}`);
  }

  async #deployWhole(machine: Machine): Promise<void> {
    const version = this.#site.versions.installNext();
    for (let tries = 0; this.#operator.version < version && !this.#hasFailed; tries++) {
      if (tries === maxDeploymentTries) throw new Error(`version ${version} was not deployed in ${tries} tries`);
      this.#announce(`deployment: version ${version} on ${machine.name}`);
      await this.#deploy(version, machine);
    }
  }

  async #deployInterrupted(machine: Machine, random: Random): Promise<void> {
    const { versions } = this.#site;
    const [strike, moment] = [this.#strikes.draw(), this.#moments.draw()];
    const version = versions.installNext(moment === "mixed" ? mixedLagMs : 0);
    const followedNotes = this.#operator.followedNotes;
    this.#announce(`interrupted deployment: version ${version} on ${machine.name}, ${strike} at "${moment}"`);
    let done: string | undefined;
    await this.#deploy(version, machine, async (started) => {
      done = await interrupt(strike, moment, { ...started, versions, random, loadingMs: this.#loadingMs });
      this.#say(`  ${done ?? "another fault has ended the victim first"}`);
    });
    if (this.#hasFailed || done === undefined) return;
    const settled = this.#operator.version;
    const outcome = settled < version ? "old" : settled === version ? "new" : "corrected";
    this.interrupted.push({ strike, moment, outcome, neededOperator: this.#operator.followedNotes > followedNotes });
    this.#say(`  all parts have the ${outcome} version, ${settled}`);
  }

  /** `choice` selects the part. With a directory the process may also be a new one in a deployment. */
  async #victimOf(fault: "killed part" | "killed outside node", choice: number): Promise<number | undefined> {
    const part = choice === 0 ? "carts" : `carts.${choice}`;
    if (this.#database !== undefined)
      return (await this.#owners()).get(fault === "killed part" ? part : "outside")?.pid;
    const machine = this.#machines[0]!;
    if (fault === "killed outside node") return machine.commandsOf("outside").find(({ isAlive }) => isAlive)?.pid;
    const children = machine.commandsOf("carts").flatMap((command) => command.children);
    return children[Math.floor((choice * children.length) / this.#options.parts)];
  }

  /** The nodes and parts that a living process of one of the machines has, according to the database. */
  async #owners(): Promise<Map<string, { readonly pid: number; readonly machine: Machine }>> {
    const text = `SELECT node, owner, (SELECT count(*) FROM pg_stat_activity WHERE application_name <> '') AS connections
      FROM maceken_nodes WHERE beat > 0`;
    const rows = await this.#database!.rows(text).catch(() => []);
    this.mostConnections = Math.max(this.mostConnections, Number(rows[0]?.["connections"] ?? 0));
    const has = (machine: Machine, pid: number): boolean =>
      machine.commandsOf("carts").some((command) => command.hasChild(pid)) ||
      machine.commandsOf("outside").some((command) => command.isAlive && command.pid === pid);
    return new Map(
      rows.flatMap(({ node, owner }) => {
        const pid = Number.parseInt(owner as string, 10);
        const machine = this.#machines.find((each) => has(each, pid));
        return machine === undefined ? [] : [[node as string, { pid, machine }] as const];
      }),
    );
  }

  async #isBalanced(): Promise<boolean> {
    if (this.#database === undefined) return true;
    const owners = await this.#owners();
    const shareOf = (machine: Machine): number => [...owners.values()].filter((at) => at.machine === machine).length;
    return owners.delete("outside") && this.#machines.every((each) => shareOf(each) === this.#options.parts / 2);
  }

  async #eventually<T>(find: () => Promise<T | undefined>): Promise<T | undefined> {
    for (const untilMs = performance.now() + settleMs; performance.now() < untilMs && !this.#hasFailed;) {
      const found = await find();
      if (found !== undefined) return found;
      await delay(1_000);
    }
    return undefined;
  }

  async #judge(): Promise<void> {
    this.#say("the judge reads the books");
    const { version } = this.#operator;
    let findings: string[] = [];
    const check = async (address: string): Promise<string[]> => {
      const statement = await this.clients.statementOf(address);
      const found = this.clients.judge.findings(address, statement);
      if (address.startsWith("carts/") && statement.version !== version)
        found.push(`${address} runs version ${statement.version}, not ${version}`);
      return found;
    };
    const read = async (): Promise<true | undefined> => {
      findings = (await Promise.all(this.clients.addresses.map(check))).flat();
      // Messages may still be under way, but a wrong answer stays wrong.
      return findings.length === 0 || this.violations.length > 0 || undefined;
    };
    await this.#eventually(read);
    // Also what would arrive twice has arrived by then.
    await this.#operator.settle(settleMs);
    await delay(2_000);
    await read();
    for (const finding of findings) this.#violated(finding);
    const [sum] =
      (await this.#database?.rows("SELECT sum(epoch - 1) AS n FROM maceken_nodes WHERE node <> 'outside'")) ?? [];
    this.takeOvers = Number(sum?.["n"] ?? 0);
    await Promise.all(this.#machines.map((machine) => machine.leave()));
    for (const node of nodeNames) {
      const args = [main, "dead", "ls", ...dataOf(this.#site, node), "--json"];
      const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 28 });
      const letters = JSON.parse(stdout) as unknown[];
      if (letters.length !== 0)
        this.#violated(`${node} has ${letters.length} dead letters, the first: ${JSON.stringify(letters[0])}`);
    }
  }
}

type Started = Pick<Scene, "progress" | "newParent" | "oldParent" | "stop">;
