/**
 * Runs a generated program on simulated machines, and has it judged. After the program's history everything is repaired, and time passes
 * until all work has ended. Then the state is read, all keys are erased, and the nodes are searched for what is left.
 */
import type { Outcome } from "#maceken/base/rejection.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { Throttled } from "#maceken/index.js";
import { setImmediate } from "node:timers/promises";
import { partOf } from "#maceken/index.js";
import { closeTurn, turnCount } from "#maceken/heap/changes/barrier.js";
import { systemOf, type SystemUnderTest } from "#maceken/testing/system-under-test.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { awaitedEvents, waitingCalls } from "#maceken/turn/state/waiting-calls.js";
import { readHistory } from "#maceken/observe/state/history.js";
import { judgeHistories, type ReadHistory } from "./history-judge.ts";
import { changes } from "./first-writes.ts";
import { judge, type Violation } from "./judge.ts";
import { type Answer, type FinalState, type GivenUpCall, Ledger, type Request } from "./ledger.ts";
import { findLeftovers, findOpenWork } from "./leftovers.ts";
import { Machines, maxTurns } from "./machines.ts";
import { servedProbes } from "./meters.ts";
import { type Client, type Event, type Message, type Program, streamLength } from "./program.ts";
import { failureOf, outside, peerApp, secret, shopOf, witnessApp } from "./services.ts";

export interface Result {
  readonly violations: readonly Violation[];
  readonly ledger: Ledger;
  /** Undefined if the run has not got that far. */
  readonly final: FinalState | undefined;
  readonly histories: ReadonlyMap<string, ReadHistory>;
  readonly visits: number;
  readonly flushes: number;
}

const dayMs = 86_400_000;
const shortageMs = 3_000;
const outageMs = 20_000;
/** Every killed process is back after this time. */
const recoveryMs = 7_000;
const awakeMs = 70_000;
/** With room for one dead letter, each letter takes three rounds. */
const maxRounds = 200;
const deadlockRound = 20;
/** A client repeats a request after these errors, and does not count them as answers. */
const transient = new Set(["MK_HELD_BACK", "MK_CLIENT_UNREACHABLE", "MK_CLIENT_STOPPED"]);

/** With `logs`, the nodes' notes are printed. */
export async function runProgram(program: Program, { logs = false } = {}): Promise<Result> {
  const firstTurn = turnCount();
  const ledger = new Ledger(() => turnCount() - firstTurn);
  Object.assign(outside, { ledger, program, isRepaired: false, version: 1 });
  servedProbes.clear();
  const run = new Run(program, ledger, logs);
  try {
    return { violations: await run.play(), ledger, final: run.final, histories: run.histories, ...run.buffered };
  } catch (error) {
    // A real process would have ended here, with its open turn.
    closeTurn();
    const [first] = String(error).split("\n");
    const rule = `8, 9: a node has failed: ${first!.replace(/\d+/g, "N").slice(0, 120)}`;
    const detail = run.failure ?? String((error as Error).stack);
    return { violations: [{ rule, detail }], ledger, final: undefined, histories: run.histories, ...run.buffered };
  } finally {
    await run.stop();
  }
}

interface OpenRequest {
  readonly request: Request;
  ask(): Promise<void>;
  /** The client has repeated the request once after its answer, as if that answer had been lost. */
  isOver: boolean;
}

class Run {
  readonly histories = new Map<string, ReadHistory>();
  final: FinalState | undefined;
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #machines: Machines;
  readonly #requests: OpenRequest[] = [];
  readonly #firstWrites: [cell: string, change: string][] = [];
  /** Notes in the ledger what is known only when all work has ended. */
  readonly #atEnd: (() => void)[] = [];
  readonly #withHttp = new WeakSet<object>();
  #system!: SystemUnderTest;
  #outageUntil = 0;
  #impatientCalls = 0;
  #heal: (() => void) | undefined;

  constructor(program: Program, ledger: Ledger, logs: boolean) {
    this.#program = program;
    this.#ledger = ledger;
    this.#machines = new Machines(program, ledger);
    this.#machines.logs = logs;
  }

  async play(): Promise<Violation[]> {
    const program = this.#program;
    const machines = this.#machines;
    await this.#start();
    for (const [index, event] of program.history.entries()) {
      if (machines.logs) console.log(`after ${this.#ledger.entries.length - 1}: event ${index}, ${event.op}`);
      await this.#perform(event, `r${index}`);
      await this.#pause(event.gap);
    }
    const found: Violation[] = [];
    const report = (rule: string, details: readonly string[]) =>
      found.push(...details.map((detail) => ({ rule, detail })));
    await this.#finishWork();
    report("8: work has never ended", machines.all.flatMap(findOpenWork));
    if (found.length > 0) return found;
    for (const note of this.#atEnd) note();
    this.final = await this.#readState();
    found.push(...judge(this.#ledger, program, this.final));
    if (program.recordsKeys) this.#readHistories();
    found.push(...judgeHistories(this.#ledger, this.histories));
    if (found.length > 0) return found;
    await this.#eraseAll();
    if (machines.seemsBusy) report("8: the watchdog takes an idle node to be in a turn", ["shop"]);
    for (const machine of machines.all) found.push(...findLeftovers(machine, secret));
    return found;
  }

  get buffered() {
    return this.#machines.buffered;
  }

  get failure(): string | undefined {
    return this.#machines.failure;
  }

  async stop(): Promise<void> {
    await this.#system?.stop().catch(() => {});
  }

  async #start(): Promise<void> {
    const program = this.#program;
    const { effectsDone } = this.#ledger;
    const requireUp = () => {
      if (this.#system.now() >= this.#outageUntil) return;
      const { throttles } = program.effects ?? {};
      if (throttles === undefined) throw new Error("the provider is down");
      throw new Throttled(700, { only: throttles === "key" ? "key" : undefined });
    };
    const fakes = {
      charge: (id: unknown) => void effectsDone.add(id as string),
      work(id: unknown) {
        requireUp();
        effectsDone.add(id as string);
        return id;
      },
      *values(this: { last?: number }) {
        for (let value = (this.last ?? 0) + 1; value <= streamLength; value++) {
          yield value;
          requireUp();
        }
      },
    };
    const apps = { shop: shopOf(1, program), peer: peerApp, witness: witnessApp };
    const settings = { seed: program.seed, parts: { shop: program.parts }, effects: { shop: fakes, peer: fakes } };
    this.#system = await systemOf(apps, { ...settings, maxTurnsInARow: maxTurns }, this.#machines.overrides);
  }

  // ---- time

  async #advance(ms: number): Promise<void> {
    await this.#system.advance(ms);
    await setImmediate();
  }

  /** The processes are suspended for most of a long time, because the heartbeats of parts would cost more than the rest of the run. */
  async #skip(ms: number): Promise<void> {
    if (ms > awakeMs) for (const { process } of this.#machines.all) process?.stall(ms - awakeMs);
    await this.#advance(ms);
  }

  async #pause(events: number | undefined): Promise<void> {
    if (events === undefined) return this.#advance(1);
    let left = events;
    await this.#system
      .waitUntil(() => left-- <= 0)
      .catch((error) => {
        if (!/is at rest/.test(error.message)) throw error;
      });
  }

  /** No client pauses for as long as the node keeps an answer. */
  async #night(): Promise<void> {
    await this.#advance(recoveryMs);
    await this.#repeatRequests();
    await this.#skip(this.#program.nightMs);
    await this.#repeatRequests();
  }

  // ---- the history

  async #perform(event: Event, id: string): Promise<void> {
    const machines = this.#machines;
    switch (event.op) {
      case "request":
        return this.#request(id, event.client, event);
      case "giveUp":
        return this.#giveUp(id, event);
      case "firstWrite": {
        const change = Object.keys(changes)[event.change % Object.keys(changes).length]!;
        const cell = `orgs/c/cells/${id}`;
        return void this.#client(cell)
          .change(change)
          .then(
            () => this.#firstWrites.push([cell, change]),
            () => {},
          );
      }
      case "kill": {
        const death = {
          power: event.losesPower ? "some" : undefined,
          downMs: event.downMs,
          again: event.operations % 5 === 0 ? [event.operations] : [],
        } as const;
        return machines.all[event.machine % machines.all.length]!.dieSoon(death, event.operations);
      }
      case "upgrade":
        return this.#upgrade(event.isClean);
      case "wait":
        await this.#advance(event.ms);
        return this.#repeatRequests();
      case "night":
        // A partition would cost a dial every few milliseconds of the night.
        this.#endPartition();
        return this.#night();
      case "outage":
        this.#outageUntil = this.#system.now() + outageMs;
        return;
      case "shortage":
        return machines.makeMemoryShort(shortageMs);
      case "pause":
        return machines.makeMemoryShort(shortageMs, { mayFinish: event.mayFinish });
      case "backlog":
        return this.#tryBacklog(id, event.of, event.isShort);
      case "dropEffects":
        return machines.dropEffects();
      case "partition":
        if (this.#heal !== undefined) return this.#endPartition();
        this.#heal = this.#system.partition("shop", "peer");
        return;
      case "repair":
        outside.isRepaired = true;
        return void machines.handleLetters("retryDeadLetter");
      case "retryLetters":
        return void machines.handleLetters("retryDeadLetter");
      case "dropLetters":
        return void machines.handleLetters("dropDeadLetter");
      case "cancelCalls":
        machines.cancelTickers();
        return machines.operate(machines.all, ({ kernel }) =>
          Array.from(waitingCalls(kernel!.view.state, awaitedEvents(kernel!.view.state)), ({ promise }) => ({
            kind: "cancelCall",
            id: idOf(promise),
          })),
        );
      case "pauseEffects":
      case "resumeEffects":
        return this.#switchEffects(event.op === "pauseEffects" ? "pauseEffect" : "resumeEffect");
      case "rebuild":
        return machines.operate(machines.shop, () =>
          ["items.own", "tasks.all"].map((list) => ({ kind: "rebuildList", id: list })),
        );
      case "compact":
        return machines.operate(machines.shop, () => [{ kind: "compact" }]);
      case "snapshot":
        return machines.takeSnapshots();
    }
  }

  #switchEffects(kind: "pauseEffect" | "resumeEffect"): void {
    const owner = this.#program.effects?.pausesOwner && nameOfPath(["orgs", "a"]);
    this.#machines.operate(this.#machines.all, () => ["work", "values"].map((name) => ({ kind, name, owner })));
    this.#machines.operate(this.#machines.shop, () => [{ kind, name: "charge" }]);
  }

  /** The backlog stays until the history resumes the effects, so later events happen to a node that has one. */
  async #tryBacklog(id: string, of: string, isShort: boolean): Promise<void> {
    const machines = this.#machines;
    await this.#advance(recoveryMs);
    const processes = machines.shop.map(({ isReady, process }) => (isReady ? process : null));
    const chargesBefore = machines.charges;
    const answers = new Map<string, Answer>();
    machines.operate(machines.shop, () => [{ kind: "pauseEffect", name: "charge" }]);
    await this.#advance(1);
    await this.#post("meters/big", "burst", [id, of], (answer) => answers.set("big", answer));
    await this.#advance(600);
    // A shortage that no backlog in memory explains rightly refuses everybody.
    if (isShort && this.#program.parts === 1 && machines.charges > 5) machines.makeMemoryShort(shortageMs);
    await this.#advance(1);
    await this.#post("meters/small", "probe", [id], (answer) => answers.set("small", answer));
    await this.#advance(500);
    this.#ledger.backlogs.push({
      id,
      isAccepted: answers.has("big") && answers.get("big")!.error === undefined,
      wasInterrupted: machines.shop.some(({ process }, index) => process !== processes[index]),
      addedEffects: machines.charges - chargesBefore,
      refusal: answers.has("small") ? answers.get("small")!.error?.code : "no answer",
      isServed: servedProbes.has(id),
      endedAt: this.#ledger.entries.length,
    });
  }

  #endPartition(): void {
    this.#heal?.();
    this.#heal = undefined;
  }

  async #upgrade(isClean: boolean): Promise<void> {
    const machines = this.#machines;
    if (isClean) await this.#advance(recoveryMs);
    machines.version++;
    for (const [index, machine] of machines.shop.entries()) {
      if (isClean)
        await this.#system.move(
          "shop",
          ["a", "b", "c", "d"].find((key) => partOf(key, this.#program.parts) === index)!,
        );
      else machine.dieSoon({ power: undefined, downMs: 5 + 300 * index, again: [] }, 0);
    }
  }

  // ---- clients

  #client(path: string, idempotencyKey?: string): any {
    const [first, org, kind = "orgs", id] = path.split("/");
    if (org === undefined)
      return this.#system.client(first === "peer" ? "peer/peer" : `shop/${first}`, { idempotencyKey });
    return (this.#system.client(`shop/${kind}`, { idempotencyKey }) as any)(...(id === undefined ? [org] : [org, id]));
  }

  async #request(id: string, client: Client, { to, via, body, relay }: Message): Promise<void> {
    const request: Request = { id, to, relay, isRepeated: client !== "once", answers: [] };
    const path = relay ?? to;
    const [method, args] = relay === undefined ? [via, [id, body]] : ["relay", [id, { to, via, body }]];
    const receive = (answer: Answer, askedAfter: number) => {
      if (this.#machines.logs)
        console.log(`after ${this.#ledger.entries.length - 1}: ${id} gets ${JSON.stringify(answer).slice(0, 100)}`);
      if (client === "session" || !transient.has(answer.error?.code ?? ""))
        request.answers.push({ ...answer, askedAfter });
    };
    const ask = async () => {
      const askedAfter = request.answers.length;
      const answered = (answer: Answer) => receive(answer, askedAfter);
      if (client === "http" || client === "once")
        return this.#post(path, method, args, answered, client === "http" ? id : undefined);
      const answer = this.#client(path, client === "key" ? id : undefined)[method](...args);
      answer.then(
        (value: unknown) => answered({ value }),
        (error: unknown) => answered({ error: failureOf(error) }),
      );
    };
    this.#ledger.requests.push(request);
    // The client of a session repeats its calls by itself.
    this.#requests.push({ request, ask, isOver: client === "once" || client === "session" });
    await ask();
  }

  /** All calls arrive in one round of their parts, so that they wait for their turns together. */
  async #giveUp(eventId: string, { calls, repeatMs }: Event & { op: "giveUp" }): Promise<void> {
    const { shop } = this.#machines;
    const processes = shop.map(({ isReady, process }) => (isReady ? process : null));
    const repetitions: (() => void)[] = [];
    for (const [index, { to, via, body, parts }] of calls.entries()) {
      const id = `${eventId}c${index}`;
      const number = ++this.#impatientCalls;
      const session = { id: "impatient", number, acknowledged: number - 1 };
      const stamp = { process: "impatient", expiry: number, givenUp: number - 1 };
      const service = to.includes("/") ? nameOfPath(to.split("/")) : to;
      const send = (part: number, answered: (outcome: Outcome<unknown>) => void) => {
        const { isReady, process } = shop[part % shop.length]!;
        const request = {
          service,
          method: via,
          args: [id, structuredClone(body)],
          via: "client",
          session,
          stamp,
        } as const;
        if (isReady) process!.scheduler.nextRound(() => process!.driver!.submit(request, answered, true));
      };
      const owner = to.split("/").slice(0, 2).join("/");
      const call: GivenUpCall = {
        id,
        owner,
        isPlain: via === "plain",
        tries: parts.length,
        outcomes: [],
        wasInterrupted: true,
      };
      const isSame = () => shop.every(({ process }, part) => process === processes[part]);
      const answered = ({ error }: Outcome<unknown>) => {
        if (call.outcomes.length === 0) call.wasInterrupted = !isSame();
        call.outcomes.push(error === undefined ? "ok" : failureOf(error).code);
      };
      this.#ledger.requests.push({ id, to, relay: undefined, isRepeated: false, answers: [] });
      this.#ledger.givenUp.push(call);
      this.#atEnd.push(() => {
        if (call.outcomes.length === 0) call.wasInterrupted = !isSame();
      });
      for (const part of parts) {
        send(part, answered);
        repetitions.push(() => send(part, () => {}));
      }
    }
    if (repeatMs === undefined) return;
    await this.#advance(repeatMs);
    for (const repeat of repetitions) repeat();
  }

  /** Resolves when the node has the request. No simulated event happens meanwhile, so that a seed always takes the same course. */
  async #post(
    path: string,
    method: string,
    args: unknown,
    answered: (answer: Answer) => void,
    key?: string,
  ): Promise<void> {
    const node = path === "peer" ? "peer" : "shop";
    await this.#loadHttp(node);
    const headers = { "content-type": "application/json", ...(key !== undefined && { "idempotency-key": key }) };
    const request = new Request(`http://localhost/${path}/${method}`, {
      method: "POST",
      headers,
      body: JSON.stringify(args),
    });
    const read = async (response: Response): Promise<Answer> => {
      const value: any = await response.json();
      return response.ok ? { value } : { error: { code: value.code, didNotRun: false } };
    };
    void this.#system
      .fetch(node, request)
      .then(read, (error) => ({ error: failureOf(error) }))
      .then(answered);
    for (let ticks = 0; ticks < 50; ticks++) await new Promise((resolve) => process.nextTick(resolve));
  }

  /** The first request to a process loads its HTTP interface, which takes real time. */
  async #loadHttp(node: string): Promise<void> {
    const serving = () =>
      this.#machines.all.find(({ name, process }) => name.startsWith(node) && process !== undefined)?.process;
    if (serving() === undefined || this.#withHttp.has(serving()!)) return;
    await this.#advance(0);
    if (serving() === undefined) return;
    this.#withHttp.add(serving()!);
    await this.#system.fetch(node, new Request("http://localhost/livez"));
  }

  async #repeatRequests(): Promise<void> {
    for (const open of this.#requests.filter(({ isOver }) => !isOver)) {
      const { answers } = open.request;
      const before = answers.length;
      await open.ask();
      await this.#advance(0);
      open.isOver = before > 0 && answers.length > before;
    }
  }

  // ---- the end

  /** The services that the program has used, or has sent a message to. */
  #usedServices(): string[] {
    const { entries, requests } = this.#ledger;
    const named = [
      ...entries.map(({ key }) => key),
      ...[...entries, ...requests].flatMap(({ to, relay }) => [to, relay]),
    ];
    return [...new Set(named)].filter((path) => path !== undefined);
  }

  /** Repairs everything, and releases all that waits, until nothing happens any more. */
  async #finishWork(): Promise<void> {
    const machines = this.#machines;
    this.#endPartition();
    // Calls that are open or held get older than the time for which answers are kept.
    if (2 * this.#program.nightMs > dayMs) for (let nights = 0; nights < 2; nights++) await this.#night();
    outside.isRepaired = true;
    this.#outageUntil = 0;
    await this.#advance(recoveryMs);
    this.#switchEffects("resumeEffect");
    for (let round = 0; round < maxRounds; round++) {
      const { length } = this.#ledger.entries;
      for (const path of this.#usedServices()) {
        await this.#post(path, "finish", [], () => {});
        await this.#advance(0);
      }
      // No message reaches a key that has ended, so only an erasure helps if it is part of a cycle of waiting calls.
      for (const [index, key] of (round === deadlockRound ? machines.endedCallers() : []).entries())
        await this.#request(`deadlock${index}`, "once", {
          to: key.split("/", 2).join("/"),
          via: "plain",
          body: [{ op: "erase" }],
        });
      // A letter is dropped when its retry has not helped.
      const letters = machines.handleLetters(round % 3 === 2 ? "dropDeadLetter" : "retryDeadLetter");
      await this.#night();
      const isQuiet = letters === 0 && this.#ledger.entries.slice(length).every(({ count }) => count === undefined);
      const isAnswered = this.#requests.every(({ isOver }) => isOver);
      if (isQuiet && isAnswered && machines.all.flatMap(findOpenWork).length === 0) return;
    }
  }

  /** The answer to a request that may have to wait for a list. Undefined if its key does not exist. */
  async #call(path: string, method: string, ...args: unknown[]): Promise<any> {
    const answers: Answer[] = [];
    await this.#post(path, method, args, (answer) => answers.push(answer));
    for (let ms = 0; answers.length === 0 && ms <= 20_000; ms += 500) await this.#advance(ms === 0 ? 0 : 500);
    const { value, error } = answers[0] ?? { error: { code: "no answer" } };
    if (error === undefined || error.code === "MK_NO_SUCH_KEY") return value;
    throw new Error(`${path}.${method} has got ${error.code}`);
  }

  async #readState(): Promise<FinalState> {
    const services = new Map();
    for (const path of this.#usedServices()) services.set(path, await this.#call(path, "show"));
    const lostWrites: string[] = [];
    for (const [cell, change] of this.#firstWrites)
      if (!(await this.#call(cell, "has", change))) lostWrites.push(change);
    return { services, rows: await this.#call("hub", "rows"), lostWrites };
  }

  #readHistories(): void {
    for (const key of this.#usedServices().filter((path) => path.startsWith("orgs/"))) {
      const { kernel } = this.#machines.shop[partOf(key.split("/")[1]!, this.#program.parts)]!;
      this.histories.set(key, readHistory(kernel!.view, { key, limit: 100_000 }));
    }
  }

  async #eraseAll(): Promise<void> {
    const machines = this.#machines;
    for (const path of ["orgs/a", "orgs/b", "orgs/c", "loose"])
      await this.#call(path, "plain", "last", [{ op: "erase" }]);
    if (this.#ledger.backlogs.length > 0) for (const id of ["big", "small"]) await this.#call(`meters/${id}`, "erase");
    for (const path of ["hub", "peer"]) await this.#call(path, "reset");
    await this.#skip(2 * dayMs);
    machines.operate(machines.shop, () => [{ kind: "compact" }]);
    await this.#advance(recoveryMs);
    machines.takeSnapshots();
    await this.#advance(recoveryMs);
  }
}
