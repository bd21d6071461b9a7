/**
 * Runs `carts` in parts on two machines under load, does to it what may happen, and lets the judge decide. Faults come in two rows that know nothing of
 * each other, so that processes and the database also fail in the middle of moves and deployments.
 */
import { execFile } from "node:child_process";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { freePorts } from "../../lib/free-ports.ts";
import { Random } from "../../lib/random.ts";
import { addresses, Clients } from "./clients.ts";
import { Database } from "./database.ts";
import { kill, Machine, main, type Site } from "./machine.ts";
import { Network } from "./network.ts";
import { install } from "./versions.ts";

const ofMachines = ["lost machine", "leave and join", "killed parent", "deployment"] as const;
const ofProcesses = ["killed part", "killed part", "killed part", "killed outside node", "database failover"] as const;
export type Fault = (typeof ofMachines | typeof ofProcesses)[number];

/** How long the parts may take to be spread over the machines, and the last messages to arrive. */
const settleMs = 120_000;

export interface SoakOptions {
  /** Each fault happens once at least, however short this is. */
  readonly minutes: number;
  readonly seed: number;
  readonly parts: number;
  readonly perSecond: number;
  readonly loopback: boolean;
  /** Doubles a request, which the judge has to find. */
  readonly plant: boolean;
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

export interface SoakResult {
  readonly violations: readonly string[];
  readonly happened: readonly Happened[];
  readonly clients: Clients;
  /** How often a part got another process. */
  readonly takeOvers: number;
  readonly mostConnections: number;
  /** How often the processes have printed each error code. */
  readonly codes: ReadonlyMap<string, number>;
  /** Has the output of all processes, if something was wrong. */
  readonly folder: string;
}

export async function soak(options: SoakOptions): Promise<SoakResult> {
  const network = new Network(!options.loopback);
  options.onEvent(
    network.hasNamespaces
      ? "the machines are network namespaces"
      : "the machines are addresses on loopback, without network namespaces: a lost one still resets its connections",
  );
  let database: Database | undefined;
  try {
    database = await Database.create(network.address);
    const [carts, outside] = (await freePorts(2)) as [number, number];
    return await new Soak(options, network, database, { carts, outside }).run();
  } finally {
    await database?.remove();
    network.remove();
  }
}

class Soak implements SoakResult {
  readonly violations: string[] = [];
  readonly happened: Happened[] = [];
  readonly clients: Clients;
  readonly codes = new Map<string, number>();
  readonly folder = mkdtempSync(join(tmpdir(), "parts-"));
  takeOvers = 0;
  mostConnections = 0;
  readonly #options: SoakOptions;
  readonly #database: Database;
  readonly #site: Site;
  readonly #machines: readonly Machine[];
  #version = 1;
  /** Since the last fault began. */
  #longestMs = 0;
  #hasFailed = false;

  constructor(options: SoakOptions, network: Network, database: Database, ports: Site["ports"]) {
    const first = install(this.folder, 1);
    this.#options = options;
    this.#database = database;
    this.#site = {
      network,
      ports,
      folder: this.folder,
      log: database.url,
      parts: options.parts,
      installed: { carts: first, outside: first },
      onLine: (line) => this.#read(line),
      onViolation: (text) => this.#violated(text),
    };
    this.#machines = ["one", "two"].map((name) => new Machine(name, this.#site));
    this.clients = new Clients(this.#machines, this.#site);
    this.clients.onWaited = (beganMs, waitedMs) => {
      this.#longestMs = Math.max(this.#longestMs, waitedMs);
      for (const each of this.happened.slice(-20))
        if (beganMs < each.endedMs + 1_000) each.longestMs = Math.max(each.longestMs, waitedMs);
    };
  }

  async run(): Promise<SoakResult> {
    const { seed, perSecond, plant, minutes } = this.#options;
    const failed = (error: unknown): void => {
      if (!this.#hasFailed) this.#violated((error as Error).message);
      this.#hasFailed = true;
    };
    try {
      for (const [at, machine] of this.#machines.entries()) {
        machine.boot(2 + at);
        machine.join();
      }
      await this.#settled();
      this.clients.plants = plant;
      const load = this.clients.run(seed, perSecond).catch(failed);
      const untilMs = performance.now() + minutes * 60_000;
      await Promise.all([
        this.#inflict(ofMachines, new Random(seed), untilMs, 20_000).catch(failed),
        this.#inflict(ofProcesses, new Random(~seed), untilMs, 40_000).catch(failed),
      ]);
      this.clients.stop();
      await load;
      if (!this.#hasFailed) await this.#judge();
    } catch (error) {
      failed(error);
    } finally {
      this.clients.close();
      await Promise.all(this.#machines.map((machine) => machine.lose()));
    }
    if (this.violations.length === 0 && this.#options.keep !== true)
      rmSync(this.folder, { recursive: true, force: true });
    return this;
  }

  #say(text: string): void {
    appendFileSync(join(this.folder, "output.log"), `${new Date().toISOString()} ==== ${text}\n`);
    this.#options.onEvent(text);
  }

  #violated(text: string): void {
    if (this.violations.push(text) <= 20) this.#say(`! ${text}`);
  }

  #read(line: string): void {
    const [code] = /\bMK_[A-Z_]+/.exec(line) ?? [];
    if (code !== undefined) this.codes.set(code, (this.codes.get(code) ?? 0) + 1);
    if (
      /MK_(?:PEER_LOST|PEER_ROLLED_BACK|LOG_ROLLED_BACK)|AssertionFailure|\b(?:Type|Range|Reference)Error\b/.test(line)
    )
      this.#violated(`a process has printed: ${line}`);
  }

  /** Draws the faults like cards, so that each is as frequent as it is in the deck. */
  async #inflict(deck: readonly Fault[], random: Random, untilMs: number, mostPauseMs: number): Promise<void> {
    const { signal, minutes } = this.#options;
    for (let cards = [...deck], isFirst = true; isFirst || performance.now() < untilMs; ) {
      await delay(random.below(Math.min(mostPauseMs, 4_000 + minutes * 6_000)));
      if (this.#hasFailed || signal?.aborted === true) return;
      const [fault] = cards.splice(random.below(cards.length), 1) as [Fault];
      const happened: Happened = { fault, beganMs: performance.now(), endedMs: Infinity, longestMs: 0 };
      const [machine, other] = random.chance(50) ? this.#machines : this.#machines.toReversed();
      this.happened.push(happened);
      if (!(await this.#do(fault, machine!, other!, random))) this.happened.splice(this.happened.indexOf(happened), 1);
      happened.endedMs = performance.now();
      if (cards.length === 0) [cards, isFirst] = [[...deck], false];
    }
  }

  /** False if there was nothing to kill. */
  async #do(fault: Fault, machine: Machine, other: Machine, random: Random): Promise<boolean> {
    const say = (what: string): void => {
      const longest = `longest wait since the line above ${(this.#longestMs / 1_000).toFixed(1)} s`;
      this.#say(`${fault}${what} (${this.clients.confirmed} requests so far; ${longest})`);
      this.#longestMs = 0;
    };
    if (fault === "database failover") {
      say("");
      await this.#database.failOver();
      return true;
    }
    if (fault === "killed part" || fault === "killed outside node") {
      const node = fault === "killed part" ? this.#partName(random.below(this.#options.parts)) : "outside";
      const pid = await this.#eventually(async () => (await this.#owners()).get(node)?.pid);
      if (pid === undefined) return false;
      say(`: ${node}, process ${pid}`);
      kill(pid);
      return true;
    }
    say(fault === "deployment" ? `: version ${this.#version + 1}, first on ${machine.name}` : `: ${machine.name}`);
    if (fault === "killed parent") {
      const pid = machine.pidOf("carts");
      if (pid === undefined) return false;
      kill(pid);
      await delay(1_000);
    } else if (fault === "deployment") {
      this.#site.installed.carts = install(this.folder, ++this.#version);
      await machine.leave(["carts"]);
      machine.join();
      await this.#until("a part runs the new version", async () =>
        [...(await this.#owners())].some(([node, owner]) => node !== "outside" && owner.machine === machine),
      );
      await other.leave(["carts"]);
      other.join();
    } else {
      await (fault === "lost machine" ? machine.lose() : machine.leave());
      await delay(random.below(8_000));
      // With its former address or with another one.
      if (fault === "lost machine") machine.boot(2 + this.#machines.indexOf(machine) + 2 * random.below(2));
      machine.join();
    }
    await this.#settled();
    return true;
  }

  #partName(index: number): string {
    return index === 0 ? "carts" : `carts.${index}`;
  }

  /** The nodes and parts that a living process of one of the machines has. */
  async #owners(): Promise<Map<string, { readonly pid: number; readonly machine: Machine }>> {
    const text = `SELECT node, owner, (SELECT count(*) FROM pg_stat_activity WHERE application_name <> '') AS connections
      FROM maceken_nodes WHERE beat > 0`;
    const rows = await this.#database.rows(text).catch(() => []);
    this.mostConnections = Math.max(this.mostConnections, Number(rows[0]?.["connections"] ?? 0));
    const living = this.#machines.map((machine) => ({
      machine,
      pids: [...machine.children, machine.pidOf("outside")],
    }));
    return new Map(
      rows.flatMap(({ node, owner }) => {
        const pid = Number.parseInt(owner as string, 10);
        const machine = living.find(({ pids }) => pids.includes(pid))?.machine;
        return machine === undefined ? [] : [[node as string, { pid, machine }] as const];
      }),
    );
  }

  #settled(): Promise<void> {
    return this.#until("each machine has half of the parts", async () => {
      const owners = await this.#owners();
      const shareOf = (machine: Machine): number => [...owners.values()].filter((at) => at.machine === machine).length;
      return owners.delete("outside") && this.#machines.every((each) => shareOf(each) === this.#options.parts / 2);
    });
  }

  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    if ((await this.#eventually(async () => (await isSo()) || undefined)) === undefined)
      throw new Error(`this has not come in ${settleMs / 1_000} s: ${what}`);
  }

  async #eventually<T>(find: () => Promise<T | undefined>): Promise<T | undefined> {
    for (const untilMs = performance.now() + settleMs; performance.now() < untilMs && !this.#hasFailed; ) {
      const found = await find();
      if (found !== undefined) return found;
      await delay(1_000);
    }
    return undefined;
  }

  async #judge(): Promise<void> {
    this.#say("the judge reads the books");
    let findings: string[] = [];
    const read = async (): Promise<true | undefined> => {
      findings = [];
      for (const address of addresses) {
        const statement = await this.clients.statementOf(address);
        findings.push(...this.clients.judge.findings(address, statement));
        if (address.startsWith("carts/") && statement.version !== this.#version)
          findings.push(`${address} runs version ${statement.version}, not ${this.#version}`);
      }
      // Messages may still be under way, but a wrong answer stays wrong.
      return findings.length === 0 || this.violations.length > 0 || undefined;
    };
    await this.#eventually(read);
    // Also what would arrive twice has arrived by then.
    await this.#settled();
    await delay(2_000);
    await read();
    for (const finding of findings) this.#violated(finding);
    const [sum] = await this.#database.rows("SELECT sum(epoch - 1) AS n FROM maceken_nodes WHERE node <> 'outside'");
    this.takeOvers = Number(sum!["n"]);
    await Promise.all(this.#machines.map((machine) => machine.leave()));
    for (const node of ["outside", ...Array.from({ length: this.#options.parts }, (_, at) => this.#partName(at))]) {
      const args = [main, "dead", "ls", node, "--log", this.#database.url, "--json"];
      const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 28 });
      const letters = JSON.parse(stdout) as unknown[];
      if (letters.length !== 0)
        this.#violated(`${node} has ${letters.length} dead letters, the first: ${JSON.stringify(letters[0])}`);
    }
  }
}
