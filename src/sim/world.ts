/**
 * One run of a declared world: real kernels with their drivers, logs and frames, on virtual time. The run ends at the
 * first violation.
 *
 * It has three phases. In the first, the faults of the plan happen. In the second there are no faults, and all pending
 * work must finish. In the third, the turns that survived are run again without faults, and must have the same results
 * (reference-run.ts).
 */
import type { Outcome } from "../base/rejection.ts";
import { span } from "../base/span.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import { between, type ChoiceSource } from "./time/choices.ts";
import { FaultInjection } from "./faults/fault-injection.ts";
import type { PlannedFault } from "./faults/fault-plan.ts";
import { handlersOf } from "./world/handlers.ts";
import { InvariantWatch } from "./judges/invariants.ts";
import { LiveView } from "./judges/live-view.ts";
import { copyOfOutcome } from "./world/message-copies.ts";
import { SimulatedCrash } from "./machines/memory-disk.ts";
import { hasPeriodicTimers, nextTimer, pendingWork, type Pending } from "./judges/pending-work.ts";
import { turnsInARow } from "./judges/busy-handlers.ts";
import { CirclingMessages } from "./judges/circling-messages.ts";
import { OwnWork } from "./judges/own-work.ts";
import { PropertyWatch } from "./judges/property-watch.ts";
import { referenceDifference } from "./judges/reference-run.ts";
import type { ReplicatedLogs } from "./machines/replicated-logs.ts";
import { SimulatedClient } from "./judges/simulated-client.ts";
import { SimulatedMachine } from "./machines/simulated-machine.ts";
import { SimulatedNetwork } from "./machines/simulated-network.ts";
import type { SimulatedProcess, Tampering } from "./machines/simulated-process.ts";
import { Timeline, type TraceLine } from "./time/timeline.ts";
import { TurnHistory } from "./judges/turn-history.ts";
import { installTraps } from "./time/turn-traps.ts";
import { drawClock, type WorldSettings } from "./machines/world-settings.ts";
import { type ClientCall, everythingEnds, type WorldDefinition } from "./world/world-definition.ts";

export interface Violation {
  /** The property, or the promise of Ken, that was violated. */
  readonly property: string;
  readonly what: string;
  readonly atMs: number;
}

export interface WorldOptions {
  readonly choices: ChoiceSource;
  readonly settings: WorldSettings;
  readonly plan: readonly PlannedFault[];
  /** The phase with faults lasts at least until then, for faults that were planned by hand. */
  readonly faultyUntilMs?: number;
  /** By client. Default: the calls of the definition. */
  readonly calls?: ReadonlyMap<string, readonly ClientCall[]>;
  /** The longest duration of the phase without faults. */
  readonly settleMs: number;
  readonly maxTurnsInARow?: number | undefined;
  /** Called with a notice if messages go round between nodes without end. */
  readonly onCircling?: ((notice: string) => void) | undefined;
  /** Whether to run the surviving turns again and compare. */
  readonly checksReference: boolean;
  readonly trace?: (line: TraceLine) => void;
  /** Called now and then while the world runs. */
  readonly atWork?: () => void;
  /** For tests that plant a bug. */
  readonly tampering?: Tampering;
  /** Undefined if the log of each node is on the disk of its machine. */
  readonly logs?: ReplicatedLogs;
  /** Given to several runs: what has happened in any of them. */
  readonly seen?: Seen;
}

/** What has happened, for the verdict to name what has not. */
export interface Seen {
  /** `sometimes` properties that have held. */
  readonly reached: Set<string>;
  /** Handlers that have run, such as `bank.transfer`, and those that there are. */
  readonly ran: Set<string>;
  readonly handlers: Set<string>;
}

/** Work that is still pending after this time at the end of a run is stuck. */
const graceMs = 10_000;
/** TCP needs half a minute to find out that a connection is open at one end only. */
const leastSettleMs = 60_000;
const lookEveryMs = 20;
const lookPeriodicEveryMs = 500;
const effectMs = 50;
const stepsBetweenSigns = 1_000;

export class World {
  readonly machines = new Map<string, SimulatedMachine>();
  readonly clients: SimulatedClient[] = [];
  readonly history: TurnHistory;
  readonly timeline: Timeline;
  readonly network: SimulatedNetwork;
  readonly injection: FaultInjection;
  violation: Violation | undefined;
  /** The violation is a livelock, which takes seconds to find again. */
  isLivelock = false;
  readonly #definition: WorldDefinition;
  readonly #options: WorldOptions;
  readonly #properties: PropertyWatch;
  /** Only then may nodes wait with connecting until one has a message: whichever it is, it can dial the other. */
  readonly #allDialAll: boolean;
  readonly #effectOutcomes = new Map<string, Outcome<unknown>>();
  readonly #circling: CirclingMessages;
  #isBackInTime = false;
  /** An error thrown by a property or an effect of the world. */
  #thrown: { readonly error: unknown } | undefined;
  #steps = 0;

  constructor(definition: WorldDefinition, options: WorldOptions) {
    const { choices, settings, trace, plan } = options;
    this.#definition = definition;
    this.#options = options;
    const names = [...definition.nodes.keys()];
    this.#circling = new CirclingMessages(names.length);
    this.#allDialAll = [...definition.nodes.values()].every(
      ({ dials }) => dials === undefined || dials.length === names.length - 1,
    );
    const timeline = (this.timeline = new Timeline(choices, trace));
    this.history = new TurnHistory(names, options.checksReference);
    this.network = new SimulatedNetwork(timeline, names, {
      latencyMs: settings.linkLatencyMs,
      jitterMs: settings.linkJitterMs,
    });
    this.network.windowBytes = settings.windowBytes;
    for (const name of names) this.machines.set(name, this.#makeMachine(name));
    this.injection = new FaultInjection(
      {
        timeline,
        network: this.network,
        machines: this.machines,
        timeGoesBack: () => void (this.#isBackInTime = true),
      },
      plan,
    );
    const calls = options.calls ?? definition.clients;
    let at = 0;
    for (const [name, list] of calls) this.clients.push(this.#makeClient(name, `c${++at}`, list));
    this.#properties = new PropertyWatch(definition.properties, new LiveView(definition, this.machines, this.clients), {
      violated: (property, what) => this.violated(property, what),
      threw: (error) => (this.#thrown ??= { error }),
      calls: (service) => this.clients.flatMap((client) => client.history(service)),
      reached: (property) => void options.seen?.reached.add(property),
    });
  }

  #makeMachine(name: string): SimulatedMachine {
    const { settings, choices, tampering, logs } = this.#options;
    const { app, dials } = this.#definition.nodes.get(name)!;
    const { timeline } = this;
    const ownWork = new OwnWork(name, turnsInARow(this.#options.maxTurnsInARow));
    return new SimulatedMachine({
      name,
      app,
      timeline,
      audit: settings.audit,
      hasDisk: settings.haveDisks ?? true,
      isLogRead: settings.areLogsRead ?? true,
      network: this.network,
      clockSetting: () => drawClock(choices),
      syncLeastMs: settings.syncLeastMs,
      syncMostMs: settings.syncMostMs,
      peering: this.network.peeringOf(
        name,
        dials,
        settings.areKeysKnown,
        settings.idlesFirst === true && this.#allDialAll,
      ),
      limits: settings.limits,
      log: settings.log,
      snapshots: settings.snapshots,
      tampering,
      logs,
      listener: (machine) =>
        new InvariantWatch(machine, {
          timeline,
          history: this.history,
          machine: (node) => this.machines.get(node),
          violated: (property, what) => this.violated(property, what),
          begins: (input, consumed, clock) => {
            const { state } = machine.kernel!;
            const notice = this.#circling.begins(name, input, consumed, state, timeline.nowMs);
            if (notice !== undefined) this.#options.onCircling?.(notice);
            const livelock = ownWork.begins(input, consumed, clock, state);
            if (livelock === undefined || this.#isOver) return;
            this.isLivelock = true;
            this.violated(everythingEnds, livelock);
          },
          settled: () => this.#properties.look(),
          started: () => this.#properties.startedAgain(),
          ran: this.#options.seen?.ran,
          areChannelsIntact: () => !this.#isBackInTime,
        }),
      runEffect: (process, key, effect, args) => this.#runEffect(process, key, effect, args),
      ended: (process) => {
        for (const client of this.clients) client.processEnded(process);
      },
      violated: (property, what) => this.violated(property, what),
      onNote: (note) => this.#noted(name, note),
    });
  }

  #makeClient(name: string, id: string, calls: readonly ClientCall[]): SimulatedClient {
    const { horizonMs } = this.#options.settings;
    const program = this.#definition.programs.has(name);
    return new SimulatedClient(
      {
        timeline: this.timeline,
        id,
        name,
        machine: (node) => this.machines.get(node)!,
        // Spreads the calls over the phase with faults. No call begins after it: the second phase is for pending work.
        thinkMs: () => Math.max(1, Math.min((2 * horizonMs) / calls.length, horizonMs - this.timeline.nowMs)),
        lostPerMille: () => this.injection.lostAnswersPerMille,
        violated: (property, what) => this.violated(property, what),
        answered: () => this.#properties.look(),
        ...(program ? { nextCall: (answers) => this.#definition.nextCall(name, answers) } : {}),
      },
      calls,
    );
  }

  /** Ends the run. Only the first violation counts. */
  violated(property: string, what: string): void {
    if (this.violation !== undefined) return;
    this.violation = { property, what, atMs: this.timeline.nowMs };
    this.timeline.note("", `VIOLATION ${property}: ${what}`);
  }

  #noted(node: string, { level, code, message }: Note): void {
    this.timeline.note(node, `${level}: ${code === undefined ? "" : `${code} `}${message}`);
  }

  /** An effect has the same outcome at each try, just as it has the same key (K10). */
  #runEffect(process: SimulatedProcess, key: string, name: string, args: readonly unknown[]): void {
    const turn = Number(key.split(".").at(-2));
    const machine = this.machines.get(process.name)!;
    if (turn > machine.durable)
      this.violated(
        "K2 nothing leaves before it is durable",
        `${process.name} runs effect ${name} of turn ${turn}, and only ${machine.durable} is durable`,
      );
    let outcome = this.#effectOutcomes.get(key);
    if (outcome === undefined) {
      let outcomes: readonly Outcome<unknown>[];
      try {
        outcomes = this.#definition.outcomesOf(name, args);
      } catch (error) {
        // The node that is at work has not failed.
        this.#thrown ??= { error };
        return;
      }
      this.#effectOutcomes.set(key, (outcome = outcomes[this.timeline.choices.choose(outcomes.length, "effect")]!));
    }
    const copy = copyOfOutcome(outcome);
    this.timeline.after(between(this.timeline.choices, 0, effectMs, "effect time"), process, () =>
      process.driver!.step({ kind: "effectDone", key, outcome: copy }, true),
    );
  }

  #pending(timersWithinMs: number): Pending {
    return pendingWork(this.machines.values(), this.clients, timersWithinMs);
  }

  get #isOver(): boolean {
    return this.violation !== undefined || this.#thrown !== undefined;
  }

  /** Runs the world to its end. Throws any error that a constructor or a property throws. */
  async run(): Promise<void> {
    const remove = installTraps();
    try {
      const { choices, settings } = this.#options;
      const { horizonMs } = settings;
      for (const machine of this.machines.values())
        this.timeline.after(between(choices, 0, 5, "start"), undefined, () => machine.start());
      for (const client of this.clients) client.start();
      this.#options.logs?.begin(this, horizonMs);
      await this.#runUntil(Math.max(horizonMs, this.#options.faultyUntilMs ?? 0));
      if (!this.#isOver) await this.#settle();
      if (!this.#isOver && this.#options.checksReference && !this.#isBackInTime) this.#compare();
      for (const { kernel } of this.machines.values())
        for (const handler of handlersOf(kernel?.state.services ?? [])) this.#options.seen?.handlers.add(handler);
    } finally {
      remove();
    }
    if (this.#thrown !== undefined) throw this.#thrown.error;
  }

  async #runUntil(atMs: number): Promise<void> {
    const { timeline } = this;
    const { logs, atWork } = this.#options;
    for (let isMore = true; isMore && !this.#isOver; ) {
      if (atWork !== undefined && this.#steps++ % stepsBetweenSigns === 0) atWork();
      try {
        isMore = timeline.step(atMs);
      } catch (error) {
        // The process died while an event called into it. Its machine knows already.
        if (!(error instanceof SimulatedCrash)) throw error;
      }
      // Promises go as far as they can before time does.
      if (logs !== undefined) await new Promise<void>((resolve) => process.nextTick(resolve));
    }
  }

  async #settle(): Promise<void> {
    const { timeline } = this;
    timeline.note("", "all is healed");
    this.injection.heal();
    this.#options.logs?.heal();
    const begunMs = timeline.nowMs;
    const endsAt = begunMs + Math.max(this.#options.settleMs, leastSettleMs);
    const isPeriodic = hasPeriodicTimers(this.machines.values());
    const earliestEndAt = isPeriodic ? timeline.nowMs + 2 * graceMs : 0;
    const lookMs = isPeriodic ? lookPeriodicEveryMs : lookEveryMs;
    let stuck: Pending | undefined;
    // With periodic timers, some work is always pending. So it is enough that all work that was pending at one point in
    // time has finished.
    let first: Pending | undefined;
    while (!this.#isOver && timeline.nowMs < endsAt) {
      const leftMs = endsAt - timeline.nowMs;
      if (leftMs <= graceMs) stuck ??= this.#pending(0);
      if (timeline.nowMs >= earliestEndAt && !this.#properties.isOwed) {
        const pending = this.#pending(leftMs);
        if (isPeriodic) first ??= pending;
        if (![...(first ?? pending).keys()].some((name) => pending.has(name))) {
          stuck = undefined;
          break;
        }
      }
      const nextAt = Math.max(timeline.nowMs + lookMs, timeline.nextAtMs);
      await this.#runUntil(Math.min(nextAt, leftMs > graceMs ? endsAt - graceMs : endsAt));
    }
    if (this.#isOver) return;
    if (stuck !== undefined && !this.#isBackInTime && !this.#definition.mayWaitForever) {
      const still = this.#pending(0);
      const [name] = [...stuck.keys()].filter((each) => still.has(each));
      if (name !== undefined)
        return this.violated(
          everythingEnds,
          `${stuck.get(name)}, ${Math.round(graceMs / 1000)} s after and longer${this.#moreTime(begunMs)}`,
        );
    }
    this.#properties.end(this.#moreTime(begunMs));
  }

  /** If a timer was still to come: which, and the option that gives the world the time for it. Empty otherwise. */
  #moreTime(begunMs: number): string {
    const next = nextTimer(this.machines.values());
    if (next === undefined) return "";
    const minutes = Math.ceil((this.timeline.nowMs - begunMs + next.inMs + 2 * graceMs) / 60_000);
    return `; if it waits for ${next.what}, in ${span(next.inMs)}: --settle-ms ${minutes * 60_000} (\`settleMs\` of simulate) gives it the time`;
  }

  #compare(): void {
    // Of the last version that ran.
    const apps = new Map(
      Array.from(this.#definition.nodes, ([name, { app }]) => [
        name,
        this.machines.get(name)!.kernel?.options.app ?? app,
      ]),
    );
    const calls = new Map(this.clients.map(({ id, calls: encoded }) => [id, encoded]));
    const final = new Map(
      [...this.machines].flatMap(([name, { kernel, hasDeparted }]) =>
        kernel === undefined || hasDeparted ? [] : [[name, kernel.state] as const],
      ),
    );
    const difference = referenceDifference(this.history.inOrder(), apps, calls, final);
    if (difference !== undefined) this.violated("a run with failures is like one without", difference);
  }
}
