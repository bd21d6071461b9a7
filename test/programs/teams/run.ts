/**
 * Plays the history of two teams on simulated machines. Then it deploys releases that fit, and lets time pass: first
 * without an operator, and then with one. At last it erases all keys, and searches the nodes for what is left.
 */
import { closeTurn } from "#maceken/heap/changes/barrier.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { systemOf, type SystemUnderTest } from "#maceken/testing/system-under-test.js";
import type { Violation } from "../judge.ts";
import { findLeftovers, findOpenWork } from "../leftovers.ts";
import { limitEvents, passEvents } from "../machines.ts";
import { DeployedApp } from "./deployed-app.ts";
import { keyNames } from "./draw.ts";
import { judge, probeId } from "./judge.ts";
import { type Entry, Ledger } from "./ledger.ts";
import { type AppName, appNames, type Event, type Program, type Script } from "./program.ts";
import { codeOf, secret, witnessApp } from "./services.ts";

export interface Result {
  readonly violations: readonly Violation[];
  readonly entries: readonly Entry[];
}

/** Every killed process is back and connected after this time. */
const recoveryMs = 12_000;
/** No script sleeps for longer. */
const scriptMs = 3_600_000;
const dayMs = 86_400_000;

interface RunOptions {
  /** Whether the nodes' notes are printed. */
  readonly logs?: boolean;
  /** The violation for which a program is being shrunk. Only those of guarantee 13 need the slow search. */
  readonly wanted?: Violation;
}

export async function runProgram(program: Program, { logs = false, wanted }: RunOptions = {}): Promise<Result> {
  const ledger = new Ledger();
  const run = new Run(program, ledger, logs);
  try {
    return await run.play(wanted?.rule.startsWith("13") ?? true);
  } catch (error) {
    // A real process would have ended here, with its open turn.
    closeTurn();
    const rule = `no node fails: ${String(error).split("\n")[0]!.replace(/\d+/g, "N").slice(0, 120)}`;
    return { violations: [{ rule, detail: String((error as Error).stack) }], entries: ledger.committed };
  } finally {
    await run.stop();
  }
}

class Run {
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #logs: boolean;
  readonly #apps: Readonly<Record<AppName, DeployedApp>>;
  #system!: SystemUnderTest;

  constructor(program: Program, ledger: Ledger, logs: boolean) {
    this.#program = program;
    this.#ledger = ledger;
    this.#logs = logs;
    this.#apps = {
      shop: new DeployedApp("shop", program, ledger),
      billing: new DeployedApp("billing", program, ledger),
    };
  }

  async play(searchesLeftovers: boolean): Promise<Result> {
    await this.#start();
    for (const [index, event] of this.#program.history.entries()) {
      await this.#perform(event, `j${index}`);
      await passEvents(this.#system, event.gap);
    }
    await this.#probe();
    await this.#makeReleasesFit();
    await this.#help();
    const entries = this.#ledger.committed;
    const violations = judge(entries, this.#program);
    if (violations.length > 0) return { entries, violations };
    // The letter of a call that has ended can only be dropped.
    for (const app of Object.values(this.#apps)) app.dropCalls();
    await this.#system.advance(recoveryMs);
    for (const detail of this.#machines.flatMap(findOpenWork))
      violations.push({ rule: "no work and no dead letter is left", detail });
    if (violations.length > 0 || !searchesLeftovers) return { entries, violations };
    return { entries, violations: await this.#findLeftovers() };
  }

  get #machines(): SimulatedMachine[] {
    return Object.values(this.#apps).flatMap(({ parts }) => parts);
  }

  async stop(): Promise<void> {
    // `stop` rejects with the failure or the dead letters that the run has already reported.
    await this.#system?.stop().catch(() => {});
  }

  async #start(): Promise<void> {
    const { seed, shop, billing } = this.#program;
    const apps = { shop: this.#apps.shop.build(), billing: this.#apps.billing.build(), witness: witnessApp };
    const parts = { shop: shop.parts, billing: billing.parts };
    this.#system = await systemOf(apps, { seed, parts }, (ports) => this.#overrides(ports));
  }

  #overrides(ports: MachinePorts): Partial<MachinePorts> {
    const { name, timeline } = ports;
    if (name === "witness") {
      limitEvents(timeline);
      this.#ledger.now = () => Math.floor(timeline.nowMs);
      return { audit: "off", limits: {} };
    }
    return {
      ...this.#apps[appNames.find((app) => name.startsWith(app))!].overrides(ports),
      onNote: ({ code, message }) => {
        if (this.#logs) console.log(`at ${this.#ledger.now()} ms, ${name}: ${message}`);
        if (code === "MK_HEAP_UNTRACKED_WRITE") throw new Error(message);
      },
    };
  }

  async #perform(event: Event, id: string): Promise<void> {
    const app = this.#apps[event.app];
    switch (event.op) {
      case "job":
        return this.#requestJob(event, id);
      case "cancel":
      case "erase":
        return app.request({ path: ["orders", event.order], method: event.op });
      case "deploy":
        app.deploy(event.release, event.isClean === true);
        return this.#system.advance(110);
      case "kill": {
        const { part, operations, downMs } = event;
        const power = operations % 2 === 0 ? "some" : undefined;
        return app.parts[part % app.parts.length]!.dieSoon({ power, downMs, again: [] }, operations);
      }
      case "wait":
        return this.#system.advance(event.ms);
      case "retry":
        return app.retryLetters();
      case "drop":
        return app.dropCalls();
      case "snapshot":
        return app.takeSnapshots();
    }
  }

  #requestJob({ app, order, via, body }: Event & { op: "job" }, id: string): void {
    const method = via === "keyed" || via === "unkeyed" ? "place" : "start";
    const key = via === "keyed" ? id : undefined;
    this.#apps[app].request({ path: ["orders", order], method, args: [id, via, body], key }, ({ ok, value, error }) => {
      if (method === "place") this.#ledger.write("answered", id, ok ? { value } : { error: codeOf(error) });
    });
  }

  /** Another customer orders something that fits, while the refused calls still wait. */
  async #probe(): Promise<void> {
    const body: Script = keyNames.map((account) => ({ wait: { op: "send", account, form: "plain" } }));
    await this.#system.advance(recoveryMs);
    this.#requestJob({ op: "job", app: "shop", order: "other", via: "message", body }, probeId);
    await this.#system.advance(recoveryMs);
  }

  async #makeReleasesFit(): Promise<void> {
    this.#ledger.write("fit", "");
    for (const app of Object.values(this.#apps))
      if (app.release.refuses.length > 0) app.deploy({ ...app.release, refuses: [] }, this.#program.seed % 2 === 0);
    await this.#system.advance(scriptMs);
  }

  /** The teams deploy a `catch` and retry all letters. Clients with an idempotency key then ask again. */
  async #help(): Promise<void> {
    const apps = Object.values(this.#apps);
    for (const app of apps) app.listHeldCalls();
    this.#ledger.write("helped", "");
    for (const app of apps) app.deploy({ ...app.release, repairs: true }, true);
    await this.#system.advance(recoveryMs);
    for (const app of apps) app.retryLetters();
    await this.#system.advance(scriptMs);
    for (const [index, event] of this.#program.history.entries())
      if (event.op === "job" && event.via === "keyed") this.#requestJob(event, `j${index}`);
    await this.#system.advance(scriptMs);
  }

  async #findLeftovers(): Promise<Violation[]> {
    const apps = Object.values(this.#apps);
    for (const app of apps)
      for (const kind of ["orders", "accounts"])
        for (const id of [...keyNames, "other"]) app.request({ path: [kind, id], method: "erase" });
    await this.#system.advance(2 * dayMs);
    for (const app of apps) app.compact();
    await this.#system.advance(recoveryMs);
    for (const app of apps) app.takeSnapshots();
    await this.#system.advance(recoveryMs);
    return this.#machines.flatMap((machine) => findLeftovers(machine, secret));
  }
}
