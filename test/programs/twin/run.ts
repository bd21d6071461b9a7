/** Plays a program's history on each twin, tick by tick beside the reference model, and collects what clients and providers observe. */
import { closeTurn } from "#maceken/heap/changes/barrier.js";
import type { Outcome } from "#maceken/index.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import type { Violation } from "../judge.ts";
import type { Observation } from "./differences.ts";
import { findDifference } from "./judge.ts";
import { LiveQuery } from "./live-query.ts";
import { Model } from "./model.ts";
import { type Twin, TwinNode, twins } from "./node.ts";
import { type Event, type Message, ownerOf, owners, paths, type Program, tickMs } from "./program.ts";
import { Referee } from "./referee.ts";
import { argumentsOf, linesOf, outside } from "./services.ts";

export interface Result {
  readonly violations: readonly Violation[];
  /** By the name of each twin that has run. */
  readonly observations: ReadonlyMap<string, readonly Observation[]>;
}

/** Timers that the last event sets have fired after this many ticks. */
const closingTicks = 4;
/** All work of a tick has ended at this moment. */
const quietMs = 900;

/** With `logs`, the nodes' notes are printed. With `wanted`, only the twins that this violation names are run. */
export async function runTwins(
  program: Program,
  { logs = false, wanted }: { logs?: boolean; wanted?: Violation } = {},
): Promise<Result> {
  const violations: Violation[] = [];
  const observations = new Map<string, readonly Observation[]>();
  const isNeeded = ({ name }: Twin): boolean =>
    wanted === undefined || wanted.detail.startsWith(name) || wanted.rule.includes(name);
  for (const twin of twins.filter(isNeeded)) {
    const run = new Run(program, twin, logs);
    const restore = twin.crashes && program.seed % 3 > 0 ? startAsInHandOvers() : undefined;
    const found = await run.play(observations.get(twins[0]!.name) ?? []).finally(restore);
    observations.set(twin.name, run.observations);
    violations.push(...found.map(({ rule, detail }) => ({ rule, detail: `${twin.name}: ${detail}` })));
  }
  return { violations, observations };
}

/** The simulator has no hand-overs, so its restarts stand in for them. Returns a function that ends this. */
function startAsInHandOvers(): () => void {
  const { finish } = KernelLoader.prototype;
  KernelLoader.prototype.finish = function (time) {
    return finish.call(this, time, { isHandOver: true });
  };
  return () => {
    KernelLoader.prototype.finish = finish;
  };
}

class Run {
  readonly observations: Observation[] = [];
  readonly #program: Program;
  readonly #model: Model;
  readonly #referee: Referee;
  readonly #node: TwinNode;
  readonly #globalRows: LiveQuery;
  readonly #watched: readonly LiveQuery[];
  readonly #agents = new Set<string>();
  #isAfterFailedUpgrade = false;

  constructor(program: Program, twin: Twin, logs: boolean) {
    this.#program = program;
    this.#model = new Model(program);
    this.#referee = new Referee(this.#model, twin.sleeps !== undefined);
    this.#node = new TwinNode(program, twin, this.#referee, logs);
    this.#globalRows = new LiveQuery(this.#node, "hub", "rows", []);
    this.#watched = program.watched.map(
      (each) => new LiveQuery(this.#node, each.to, "read", argumentsOf("live", each)),
    );
  }

  async play(awake: readonly Observation[]): Promise<Violation[]> {
    const { violations } = this.#referee;
    const { history } = this.#program;
    const lastTick = history.length + closingTicks;
    outside.stage = this.#referee;
    try {
      await this.#node.start();
      for (let tick = 0; tick <= lastTick; tick++) {
        const { length } = this.observations;
        await this.#playTick(tick, history[tick]);
        if (tick === lastTick) await this.#resumeEffects();
        if (tick === lastTick || history[tick]?.op === "audit") await this.#audit();
        const difference = findDifference(this.observations.slice(length), awake);
        if (difference !== undefined) return [...violations, difference];
        this.#checkGlobalRows(history[tick]);
      }
      return violations;
    } catch (error) {
      // A real process would have ended here, with its open turn.
      closeTurn();
      const rule = `a node has failed: ${String(error).split("\n")[0]!.replace(/\d+/g, "N").slice(0, 120)}`;
      return [...violations, { rule, detail: `tick ${this.#model.tick}, ${(error as Error).stack}` }];
    } finally {
      await this.#node.stop();
    }
  }

  #observe(what: string, lines: readonly string[], expected: readonly string[] | undefined): void {
    const { tick } = this.#model;
    this.observations.push({ tick, what, lines, expected, isAfterFailedUpgrade: this.#isAfterFailedUpgrade });
  }

  async #playTick(tick: number, event: Event | undefined): Promise<void> {
    const model = this.#model;
    const node = this.#node;
    await node.advanceTo(tick * tickMs);
    model.beginTick(tick);
    this.#referee.mayWait = event?.op === "upgrade" || event?.op === "rebuild";
    if (event !== undefined) await this.#perform(`event ${tick}`, event);
    if (event?.kill !== undefined) node.planKill(event.kill);
    model.fireTimers();
    await node.advanceTo(tick * tickMs + quietMs);
    for (const query of [this.#globalRows, ...this.#watched]) query.reconnect();
    await node.settle();
    this.#observe("answers and outside calls", inOrder(node.outputs.splice(0)), inOrder(model.outputs));
    this.#observe("the global lists", this.#globalRows.lines, model.globalRows());
    for (const [index, { lines }] of this.#watched.entries())
      this.#observe(`live query ${index}`, lines, model.read(this.#program.watched[index]!));
  }

  async #perform(turn: string, event: Event): Promise<void> {
    const node = this.#node;
    switch (event.op) {
      case "request":
        this.#model.deliver(turn, event);
        return void node
          .call(event.to, event.via, argumentsOf(turn, event))
          .then((outcome) => node.outputs.push([`answer to ${turn}`, ...linesOf(outcome)]));
      case "rebuild":
        for (const id of ["items.byValue", "items.unique", "items.searchable", "tasks.byValue"])
          node.operate({ kind: "rebuildList", id });
        return this.#send(turn, event);
      case "message":
        return this.#send(turn, event);
      case "upgrade":
        return this.#upgrade(turn, event);
      case "desk":
        return this.#moveAgent(`${event.agent}`, event.desk, event.joins);
      case "compact":
        return node.operate({ kind: "compact" });
      case "snapshot":
        return node.takeSnapshots();
      case "audit":
        return;
    }
  }

  #send(turn: string, message: Message): void {
    this.#model.deliver(turn, message);
    void this.#node.call("hub", "send", [turn, message]);
  }

  #upgrade(turn: string, message: Message): void {
    const referee = this.#referee;
    const failing = referee.planUpgrade([turn, message], (path) => this.#node.isAwake(path));
    this.#isAfterFailedUpgrade ||= failing.size > 0;
    this.#model.upgrade(failing);
    this.#model.deliver(turn, message);
    this.#node.deploy(this.#model.version);
  }

  /** Where an agent sits depends on when it was restarted. In every twin, reads are answered and no desk has two agents. */
  async #moveAgent(agent: string, desk: number, joins: boolean): Promise<void> {
    const call = (id: string, method: string, ...args: unknown[]): Promise<Outcome<any>> =>
      this.#node.call(`office/agents/${id}`, method, args);
    if ((await call(agent, "sit", desk)).ok) this.#agents.add(agent);
    const others = [...this.#agents].filter((id) => id !== agent);
    await call("clerk", "sit", -1);
    const reads = joins ? [await call("clerk", "read", others)] : [];
    for (const id of joins ? [] : others) reads.push(await call(id, "read", []));
    const desks: string[][] = ((await call("clerk", "desks")) as any).value;
    this.#observe("the reads of agents", reads.filter(({ ok }) => !ok).flatMap(linesOf), []);
    this.#observe("the desks", desks.map(String), undefined);
    if (desks.some(({ length }) => length > 1)) this.#referee.complain("a group of a unique list has two keys");
  }

  /** A global list may be late, but shows each owner as it was after some turn. Erasures and upgrades take several turns. */
  #checkGlobalRows(event: Event | undefined): void {
    const { globalStates, erased } = this.#model;
    const answers = this.#globalRows.answers.splice(0);
    for (const owner of event?.op === "upgrade" ? [] : owners.filter((each) => !erased.includes(each))) {
      const ofOwner = (rows: readonly string[]): string => rows.filter((row) => ownerOf(row) === owner).join();
      const states = new Set(globalStates.map(ofOwner));
      const torn = answers.map(ofOwner).find((rows) => !states.has(rows));
      if (torn !== undefined) this.#referee.complain("the global lists show half of a turn", `[${torn}]`);
    }
  }

  async #resumeEffects(): Promise<void> {
    this.#model.resumeEffects();
    this.#node.operate({ kind: "resumeEffect", name: "paused" });
    await this.#node.settle();
  }

  async #audit(): Promise<void> {
    const model = this.#model;
    const all = [...new Set([...paths, ...model.keys.keys(), "hub"])];
    const dumps = await Promise.all(all.map((path) => this.#node.call(path, "dump", [])));
    for (const [index, path] of all.entries()) {
      const dump = dumps[index]!;
      const expected = path === "hub" ? Array.from(model.told.values(), String).sort() : model.dump(path);
      this.#observe(`the state of ${path}`, linesOf(dump), expected);
      if (dump.ok && model.keys.get(path)?.data.isRestless)
        this.#observe(`the restarts of ${path}`, [`${dump.value.restarts}`], undefined);
    }
  }
}

/** Effects run in no particular order. */
function inOrder(outputs: readonly (readonly string[])[]): string[] {
  return outputs.toSorted(([a], [b]) => a!.localeCompare(b!, "en")).flat();
}
