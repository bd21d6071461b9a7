/**
 * One client for each service that pays, with one request at a time. It repeats a request with the same key, at any machine, until it is confirmed, and
 * compares each answer with the judge's. Clients keep to a schedule, and catch up with it after an outage. Memory does not grow with the requests.
 */
import { request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { partOf } from "maceken";
import { Random } from "../../lib/random.ts";
import { seed as testSeed } from "../../lib/seed.ts";
import type { Statement } from "./app.ts";
import type { NodeName } from "./command.ts";
import { Judge, totals } from "./judge.ts";
import type { Machine, Site } from "./machine.ts";

/** Chooses machines and the delays of retries. It is apart from the payers' generators, whose draws must not depend on failures. */
const jitter = new Random(testSeed);

const outsiders = ["outside/north", "outside/south"];
const minKeys = 24;
/** A client waits for each answer, so it needs time to spare for catching up. */
const requestsPerKeyAndSecond = 2;
/** The books have an entry for each pair of sender and receiver, so the pairs are limited. */
const receiversPerPayer = 12;

const tryMs = 15_000;
const probeMs = 5_000;
/** A request that is not confirmed in this time ends the run. */
const stuckMs = 150_000;
/** Like a load balancer, clients avoid a machine for this time after it has failed a request. */
const avoidMs = 500;

export interface Keys {
  readonly all: readonly string[];
  /** One key in each part. */
  readonly witnesses: readonly string[];
}

/** Returns the addresses of enough keys for this rate. */
export function keysFor(perSecond: number, parts: number): Keys {
  const all: string[] = [];
  const witnesses = new Map<number, string>();
  while (all.length < Math.max(minKeys, perSecond / requestsPerKeyAndSecond) || witnesses.size < parts) {
    const key = `key${all.length}`;
    all.push(`carts/${key}`);
    witnesses.set(partOf(key, parts), `carts/${key}`);
  }
  return { all, witnesses: [...witnesses].sort(([a], [b]) => a - b).map(([, address]) => address) };
}

export class Clients {
  readonly judge = new Judge();
  /** Of all services that keep books. */
  readonly addresses: readonly string[];
  confirmed = 0;
  reads = 0;
  repeated = 0;
  /** How long the clients have run. */
  durationMs = 0;
  /** From the first try of a request to its confirmation. */
  longestWaitMs = 0;
  /** How many requests have waited how long, by steps of 10 ms. */
  readonly waits = new Map<number, number>();
  /** The next request is sent twice, with different keys. */
  plants = false;
  onWaited: (beganMs: number, waitedMs: number) => void = () => {};
  readonly #keys: Keys;
  readonly #machines: readonly Machine[];
  readonly #site: Site;
  readonly #failedAtMs: Record<NodeName, Map<Machine, number>> = { carts: new Map(), outside: new Map() };
  #isOver = false;
  #isClosed = false;

  constructor(keys: Keys, machines: readonly Machine[], site: Site) {
    this.addresses = [...keys.all, ...outsiders, totals];
    this.#keys = keys;
    this.#machines = machines;
    this.#site = site;
  }

  get perSecond(): number {
    return this.durationMs === 0 ? 0 : (1_000 * this.confirmed) / this.durationMs;
  }

  /** Whether the service of each witness exists, so that it takes part in upgrades. */
  get hasWitnesses(): boolean {
    return this.#keys.witnesses.every((address) => this.judge.requestsOf(address) > 1);
  }

  /** Resolves after `stop`, when all requests are confirmed. Rejects if one is answered with an error, or never. */
  async run(seed: number, perSecond: number): Promise<void> {
    const payers = [...this.#keys.all, ...outsiders];
    const intervalMs = (1_000 * payers.length) / perSecond;
    const beganMs = performance.now();
    try {
      await Promise.all(payers.map((from, at) => this.#pay(from, new Random(seed + at + 1), intervalMs)));
    } finally {
      this.durationMs = performance.now() - beganMs;
    }
  }

  stop(): void {
    this.#isOver = true;
  }

  close(): void {
    this.#isOver = this.#isClosed = true;
    for (const machine of this.#machines) machine.connections.destroy();
  }

  async #pay(from: string, random: Random, intervalMs: number): Promise<void> {
    const keys = this.#keys.all.filter((each) => each !== from);
    const others = Array.from({ length: receiversPerPayer }, () => random.from(keys));
    if (from.startsWith("carts/")) others[0] = random.from(outsiders);
    for (
      let dueMs = performance.now() + intervalMs * random.fraction();
      ;
      dueMs += 2 * intervalMs * random.fraction()
    ) {
      if (dueMs > performance.now()) await delay(dueMs - performance.now());
      if (this.#isOver) return;
      const to = random.from(others);
      const length = random.chance(25) ? 2 + random.below(3) : 1;
      const amounts = Array.from({ length }, () => 1 + random.below(1_000));
      const waits = random.chance(40);
      const due = this.judge.paid(from, to, amounts, waits);
      const body = JSON.stringify([to, amounts, waits]);
      const beganMs = performance.now();
      const answer = JSON.stringify(await this.#ask(from, "pay", body, `${from}-${due[0]}`));
      const waitedMs = performance.now() - beganMs;
      const step = Math.ceil(waitedMs / 10) * 10;
      this.waits.set(step, (this.waits.get(step) ?? 0) + 1);
      this.longestWaitMs = Math.max(this.longestWaitMs, waitedMs);
      this.onWaited(beganMs, waitedMs);
      this.confirmed++;
      if (answer !== JSON.stringify(due))
        this.#site.onViolation(`${from} has answered ${answer}, not ${JSON.stringify(due)}`);
      if (this.plants) {
        this.plants = false;
        await this.#ask(from, "pay", body, "planted");
      }
      if (random.chance(5)) await this.#read(from);
    }
  }

  async #read(from: string): Promise<void> {
    const { requests } = await this.statementOf(from);
    const due = this.judge.requestsOf(from);
    this.reads++;
    if (requests !== due) this.#site.onViolation(`a read of ${from} shows ${requests} requests, not ${due}`);
  }

  async statementOf(address: string): Promise<Statement> {
    return (await this.#ask(address, "statement")) as Statement;
  }

  /** Asks each machine once. Undefined for a part that does not answer. */
  versionsOfParts(): Promise<(number | undefined)[]> {
    const versionOf = async (address: string): Promise<number | undefined> => {
      for (const machine of this.#choose("carts")) {
        const { status, text } = await this.#try(
          machine,
          "carts",
          `${address.slice("carts".length)}/statement`,
          probeMs,
        );
        if (status === 200) return (JSON.parse(text) as Statement).version;
      }
      return undefined;
    };
    return Promise.all(this.#keys.witnesses.map(versionOf));
  }

  /** The machines that are on, in random order, except that those which have just failed come last. */
  #choose(node: NodeName): Machine[] {
    const sinceMs = performance.now() - avoidMs;
    const penaltyOf = (machine: Machine): number => Math.max(this.#failedAtMs[node].get(machine) ?? sinceMs, sinceMs);
    const machines = this.#machines.filter(({ address }) => address !== undefined);
    if (jitter.chance(50)) machines.reverse();
    return machines.sort((a, b) => penaltyOf(a) - penaltyOf(b));
  }

  async #ask(address: string, method: string, body?: string, key?: string): Promise<unknown> {
    const [node, service] = address.split("/") as [NodeName, string];
    const untilMs = performance.now() + stuckMs;
    let why = "no machine runs";
    for (let round = 1; performance.now() < untilMs && !this.#isClosed; round++) {
      for (const machine of this.#choose(node)) {
        const { status, text } = await this.#try(machine, node, `/${service}/${method}`, tryMs, body, key);
        if (status === 200) return JSON.parse(text);
        why = `${machine.name}: ${status} ${text}`;
        if (status !== 0 && status !== 503) throw new Error(`${method} of ${address} was answered by ${why}`);
        this.#failedAtMs[node].set(machine, performance.now());
        if (node === "carts") this.repeated++;
      }
      // Hundreds of clients that repeat at once would take the processors from the processes that are starting.
      await delay(Math.min(50 * 2 ** round, 1_000) * (0.5 + jitter.fraction() / 2));
    }
    throw new Error(`${method} of ${address} was not confirmed in ${stuckMs / 1_000} s; the last try at ${why}`);
  }

  /** The status is 0 if there was no answer. */
  #try(machine: Machine, node: NodeName, path: string, timeoutMs: number, body?: string, key?: string) {
    return new Promise<{ readonly status: number; readonly text: string }>((resolve) => {
      const failed = ({ message }: Error): void => resolve({ status: 0, text: message });
      if (machine.address === undefined) return failed(new Error("the machine is off"));
      const where = { host: machine.address, port: this.#site.ports[node].http, path, agent: machine.connections };
      const how = key && { method: "POST", headers: { "content-type": "application/json", "idempotency-key": key } };
      const sent = request({ ...where, ...how, timeout: timeoutMs }, (response) => {
        let text = "";
        response.on("data", (piece: Buffer) => (text += piece.toString()));
        response.on("error", failed).on("end", () => resolve({ status: response.statusCode!, text }));
      });
      sent.on("timeout", () => sent.destroy(new Error("no answer"))).on("error", failed);
      sent.end(body);
    });
  }
}
