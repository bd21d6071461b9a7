/**
 * Compiles a program, and plays its history on two simulated machines. Then it lets time pass, repairs the program, and
 * retries all dead letters. At last it drops those that are left, and no work may remain.
 */
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { closeTurn } from "#maceken/heap/changes/barrier.js";
import { forgetPackage } from "../../lib/forget-package.ts";
import type { MachinePorts } from "#maceken/sim/machines/simulated-machine.js";
import { systemOf, type SystemUnderTest } from "#maceken/testing/system-under-test.js";
import type { Violation } from "../judge.ts";
import { findOpenWork } from "../leftovers.ts";
import { limitEvents, passEvents } from "../machines.ts";
import { type Choice, DeployedApp } from "./deployed-app.ts";
import { judge } from "./judge.ts";
import { type Entry, Ledger } from "./ledger.ts";
import type { AppName, Event, Program } from "./program.ts";
import { appOf, describeError, Flow, perform, refusingSchema, running } from "./services.ts";
import { type Source, sourceOf } from "./source.ts";

export interface Result {
  readonly violations: readonly Violation[];
  readonly entries: readonly Entry[];
}

/** The node retries a refused call after five minutes at the latest, and no job sleeps for as long. */
const restMs = 400_000;
/** A call that is dropped can fail its caller, which is then dropped in the next round. */
const maxDropRounds = 30;
const packageName = "generated-errors";

export async function runProgram(program: Program, { logs = false }: { logs?: boolean } = {}): Promise<Result> {
  const run = new Run(program, logs);
  try {
    return await run.play();
  } catch (error) {
    // A real process would have ended here, with its open turn.
    closeTurn();
    const rule = `no node fails: ${String(error).split("\n")[0]!.replace(/\d+/g, "N").slice(0, 120)}`;
    const entries = running.ledger.entries.map((entry) => ({ ...entry, isKept: true }));
    return { violations: [{ rule, detail: String((error as Error).stack) }], entries };
  } finally {
    await run.stop();
    forgetPackage(packageName);
  }
}

function compileClass({ text, messages }: Source): typeof Flow {
  const code = `module.exports = (Flow, messages) => { "use strict"; ${text.replace("{", "{ static messages = messages;")} return Generated; };`;
  const compiled = compileModule({
    code,
    filename: "program.cts",
    format: "commonjs",
    classPath: `${packageName}/text`,
  });
  const module = {} as { exports(base: typeof Flow, messages: object): typeof Flow };
  new Function("module", compiled.code)(module);
  const options = Array.from(messages, ([name, isRefused]) => [
    name,
    { creates: true, ...(isRefused && { args: [refusingSchema] }) },
  ]);
  return module.exports(Flow, { stop: true, ...Object.fromEntries(options) });
}

class Run {
  readonly #program: Program;
  readonly #source: Source;
  readonly #logs: boolean;
  readonly #ledger = new Ledger();
  readonly #apps: Readonly<Record<AppName, DeployedApp>>;
  #system!: SystemUnderTest;
  #stops = 0;

  constructor(program: Program, logs: boolean) {
    this.#program = program;
    this.#source = sourceOf(program);
    this.#logs = logs;
    this.#apps = {
      shop: new DeployedApp("shop", program, this.#ledger),
      billing: new DeployedApp("billing", program, this.#ledger),
    };
  }

  get #both(): DeployedApp[] {
    return Object.values(this.#apps);
  }

  async play(): Promise<Result> {
    await this.#start();
    for (const [index, event] of this.#program.history.entries()) {
      await this.#perform(event, index);
      await passEvents(this.#system, event.gap);
    }
    await this.#system.advance(15_000);
    await this.#finish();
    const kept = new Set(this.#both.flatMap(({ flows }) => flows.flatMap(({ journal }) => [...journal])));
    const entries = this.#ledger.entries.map((entry) => ({ ...entry, isKept: kept.has(entry.at) }));
    const open = this.#both.flatMap(({ machine }) => findOpenWork(machine));
    const left = open.map((detail) => ({ rule: "no work and no dead letter is left", detail }));
    return { entries, violations: [...judge(entries, this.#program), ...left] };
  }

  async stop(): Promise<void> {
    // `stop` rejects with the failure or the dead letters that the run has already reported.
    await this.#system?.stop().catch(() => {});
  }

  async #start(): Promise<void> {
    const { seed, shop, billing } = this.#program;
    Object.assign(running, { ledger: this.#ledger, isRepaired: false, triedEffects: new Set() });
    running.Generated = compileClass(this.#source);
    const apps = { shop: appOf(shop, running.Generated), billing: appOf(billing, running.Generated) };
    const fakes = { act: perform as () => void };
    const settings = { seed, effects: { shop: fakes, billing: fakes } };
    this.#system = await systemOf(apps, settings, (ports) => this.#overrides(ports));
  }

  #overrides(ports: MachinePorts): Partial<MachinePorts> {
    const name = ports.name as AppName;
    if (name === "shop") limitEvents(ports.timeline);
    return {
      ...this.#apps[name].overrides(ports),
      onNote: ({ code, message }) => {
        if (this.#logs) console.log(`after ${this.#ledger.entries.at(-1)?.at}, ${name}: ${message}`);
        if (code === "MK_HEAP_UNTRACKED_WRITE") throw new Error(message);
      },
    };
  }

  async #perform(event: Event, index: number): Promise<void> {
    const choose = (choicesOf: (app: DeployedApp) => Choice[], which: number): void => {
      const choices = this.#both.flatMap(choicesOf);
      choices.at(-1 - (which % choices.length))?.();
    };
    switch (event.op) {
      case "job":
        return this.#requestJob(index, event.isUnkeyed !== true);
      case "wait":
        return this.#system.advance(event.ms);
      case "stop":
        return choose((app) => this.#stopsOf(app), event.which);
      case "cancel":
        return choose((app) => app.cancellations(), event.which);
      case "redo":
        for (const redo of this.#both.flatMap((app) => app.redos())) redo();
        return;
      case "dropLetter":
        return choose((app) => app.letterDrops(), event.which);
      case "dropEffect":
        return choose((app) => app.effectDrops(), event.which);
      case "kill":
        return this.#apps[event.app].kill(event.operations, event.downMs);
      case "retry":
        for (const app of this.#both) app.retryLetters();
        return;
      case "repair":
        running.isRepaired = true;
    }
  }

  #requestJob(index: number, hasKey: boolean): void {
    const id = this.#source.jobs.get(index)!;
    this.#apps.shop.request(0, `m${id}`, [id], hasKey ? `job-${id}` : undefined, ({ ok, error }) => {
      this.#ledger.write("answered", id, ok ? {} : { error: describeError(error) });
    });
  }

  #stopsOf(app: DeployedApp): Choice[] {
    return app.flows.flatMap(({ level, promises }) =>
      Array.from(promises.keys(), (id) => () => this.#requestStop(app, level, id)),
    );
  }

  /** The client of a stop gets the errors of the functions that begin and fail in its turn. */
  #requestStop(app: DeployedApp, level: number, id: string): void {
    const number = 1_000 + this.#stops++;
    app.request(level, "stop", [id, number], undefined, ({ ok, error }) => {
      if (!ok) this.#ledger.write("answered", `${id}!${number}`, { error: describeError(error) });
    });
  }

  async #finish(): Promise<void> {
    running.isRepaired = true;
    if (this.#program.history.some(({ op }) => op === "redo")) await this.#perform({ op: "redo", gap: 0 }, 0);
    await this.#system.advance(restMs);
    for (let round = 0; round < 2; round++) {
      for (const app of this.#both) app.retryLetters();
      await this.#system.advance(restMs);
    }
    // A kill or a held call may have left a client without its answer. A request that was lost runs only now.
    for (let round = 0; round < 2; round++) {
      await this.#dropLetters();
      for (const [index, event] of this.#program.history.entries())
        if (event.op === "job" && event.isUnkeyed !== true && !this.#hasAnswer(index)) this.#requestJob(index, true);
      await this.#system.advance(restMs);
    }
  }

  #hasAnswer(index: number): boolean {
    const id = this.#source.jobs.get(index);
    const answers = this.#ledger.entries.filter((entry) => entry.what === "answered" && entry.id === id);
    return answers.some(({ error }) => error?.code !== "MK_HELD_BACK");
  }

  async #dropLetters(): Promise<void> {
    for (let round = 0; round < maxDropRounds; round++) {
      const drops = this.#both.flatMap((app) => app.letterDrops());
      if (drops.length === 0) return;
      for (const drop of drops) drop();
      await this.#system.advance(restMs);
    }
  }
}
