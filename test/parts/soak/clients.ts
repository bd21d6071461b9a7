/**
 * One client for each service that pays, with one request at a time. It repeats a request with the same key, at any machine, until it is confirmed, and
 * compares each answer with the judge's.
 */
import { setMaxListeners } from "node:events";
import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../../lib/random.ts";
import type { Statement } from "./app.ts";
import { Judge, totals } from "./judge.ts";
import type { Machine, NodeName, Site } from "./machine.ts";

const keys = 24;
const payers = [...Array.from({ length: keys }, (_, at) => `carts/key${at}`), "outside/north", "outside/south"];
export const addresses = [...payers, totals];

const tryMs = 15_000;
/** A request that is not confirmed in this time ends the run. */
const stuckMs = 120_000;

export class Clients {
  readonly judge = new Judge();
  confirmed = 0;
  reads = 0;
  repeated = 0;
  /** How many requests have waited how long, by steps of 10 ms. */
  readonly waits = new Map<number, number>();
  /** The next request is sent twice, with different keys. */
  plants = false;
  onWaited: (beganMs: number, waitedMs: number) => void = () => {};
  readonly #machines: readonly Machine[];
  readonly #site: Site;
  readonly #agent = new Agent({ keepAlive: true });
  #isOver = false;
  #isClosed = false;

  constructor(machines: readonly Machine[], site: Site) {
    this.#machines = machines;
    this.#site = site;
  }

  /** Resolves after `stop`, when all requests are confirmed. Rejects if one is answered with an error, or never. */
  async run(seed: number, perSecond: number): Promise<void> {
    const pauseMs = (1_000 * payers.length) / perSecond;
    await Promise.all(payers.map((from, at) => this.#pay(from, new Random(seed + at + 1), pauseMs)));
  }

  stop(): void {
    this.#isOver = true;
  }

  close(): void {
    this.#isOver = this.#isClosed = true;
    this.#agent.destroy();
  }

  async #pay(from: string, random: Random, pauseMs: number): Promise<void> {
    const others = payers.filter((each) => each !== from && (each.startsWith("carts/") || from.startsWith("carts/")));
    while (!this.#isOver) {
      const to = random.from(others);
      const amounts = Array.from({ length: 1 + random.below(4) }, () => 1 + random.below(1_000));
      const waits = random.chance(40);
      const due = this.judge.paid(from, to, amounts, waits);
      const body = JSON.stringify([to, amounts, waits]);
      const beganMs = performance.now();
      const answer = JSON.stringify(await this.#ask(from, "pay", body, `${from}-${due[0]}`));
      const waitedMs = performance.now() - beganMs;
      const step = Math.ceil(waitedMs / 10) * 10;
      this.waits.set(step, (this.waits.get(step) ?? 0) + 1);
      this.onWaited(beganMs, waitedMs);
      this.confirmed++;
      if (answer !== JSON.stringify(due))
        this.#site.onViolation(`${from} has answered ${answer}, not ${JSON.stringify(due)}`);
      if (this.plants) {
        this.plants = false;
        await this.#ask(from, "pay", body, "planted");
      }
      if (random.chance(5)) await this.#read(from);
      await delay(2 * pauseMs * random.fraction());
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

  async #ask(address: string, method: string, body?: string, key?: string): Promise<unknown> {
    const [node, service] = address.split("/") as [NodeName, string];
    const untilMs = performance.now() + stuckMs;
    let why = "no machine runs";
    for (let at = Math.floor(Math.random() * 2), tries = 0; performance.now() < untilMs && !this.#isClosed; at++) {
      const machine = this.#machines[at % this.#machines.length]!;
      // The machines are tried in turn, with a pause after each round.
      if (++tries > 2 && tries % 2 === 1) await delay(Math.min(tries * 30, 400));
      if (machine.address === undefined) continue;
      const { status, text } = await this.#try(machine, node, `/${service}/${method}`, body, key);
      if (status === 200) return JSON.parse(text);
      why = `${machine.name}: ${status} ${text}`;
      if (status !== 0 && status !== 503) throw new Error(`${method} of ${address} was answered by ${why}`);
      if (node === "carts") this.repeated++;
    }
    throw new Error(`${method} of ${address} was not confirmed in ${stuckMs / 1_000} s; the last try at ${why}`);
  }

  /** The status is 0 if there was no answer. */
  #try(machine: Machine, node: NodeName, path: string, body?: string, key?: string) {
    return new Promise<{ readonly status: number; readonly text: string }>((resolve) => {
      const failed = ({ message }: Error): void => resolve({ status: 0, text: message });
      const { signal } = machine.lost;
      setMaxListeners(0, signal);
      const where = { host: machine.address, port: this.#site.ports[node], path, agent: this.#agent };
      const how = key && { method: "POST", headers: { "content-type": "application/json", "idempotency-key": key } };
      const sent = request({ ...where, ...how, signal, timeout: tryMs }, (response) => {
        let text = "";
        response.on("data", (piece: Buffer) => (text += piece.toString()));
        response.on("error", failed).on("end", () => resolve({ status: response.statusCode!, text }));
      });
      sent.on("timeout", () => sent.destroy(new Error("no answer"))).on("error", failed);
      sent.end(body);
    });
  }
}
