/**
 * One node of a system under test, or one of its parts (shards): a simulated machine with the real kernel, heap and
 * log, the test's fakes of effects, and the HTTP interface. node-under-test.ts joins the parts.
 */
import { messageOf } from "../base/error.ts";
import type { Outcome } from "../base/rejection.ts";
import { MachineClock } from "../driver/machine-clock.ts";
import { findLog, recover } from "../driver/node-log.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { Peering } from "../kernel/contract/kernel-options.ts";
import { Kernel } from "../kernel/kernel.ts";
import { defaultSnapshotPolicy } from "../log/writing/snapshot-policy.ts";
import { AdaptiveSyncPolicy, type SyncPolicy } from "../log/writing/sync-policy.ts";
import { describeLetter, type DeadLetterReport } from "../node/operators/dead-letters.ts";
import { LazyHttp } from "../node/running/lazy-http.ts";
import type { SubmittedRequest } from "../node/http/http-edge.ts";
import type { AppDefinition } from "../service/app.ts";
import type { Consumed } from "../sim/machines/kernel-tap.ts";
import { type MachinePorts, SimulatedMachine } from "../sim/machines/simulated-machine.ts";
import type { SimulatedNetwork } from "../sim/machines/simulated-network.ts";
import { dataPath, type SimulatedProcess } from "../sim/machines/simulated-process.ts";
import type { Member } from "../sim/world/members.ts";
import { noHandlerThrows } from "../sim/world/world-definition.ts";
import { handlerOf } from "../turn/contract/turn-input.ts";
import { Routes } from "../turn/current/routes.ts";
import { readPayload } from "../turn/state/payload.ts";
import { FakedEffects, type FakePorts, type NodeFakes } from "./faked-effects.ts";
import type { LivelockWatch } from "./livelock-watch.ts";
import { OutsideCalls } from "./outside-calls.ts";
import type { Progress } from "./progress.ts";
import type { SentMessages } from "./sent-messages.ts";
import type { ThrownErrors } from "./asked-calls.ts";
import { RuleBroken } from "./watched-world.ts";
import { withTraps } from "../sim/time/turn-traps.ts";
import { formatTarget } from "../sim/world/format-values.ts";
import { wholeLetters } from "../sim/world/whole-state.ts";

export interface PartSettings {
  /** The name and the app of this node or part. */
  readonly member: Member;
  readonly fakes: NodeFakes;
  readonly peering: Peering;
  readonly startedAt: number;
  /** Routes an HTTP request to the part that has its service. */
  submit(request: SubmittedRequest): Promise<Outcome<unknown>>;
}

/** For the project's own tests: returns the settings that replace those of a machine, such as its limits. */
export type MachineOverrides = (ports: MachinePorts) => Partial<MachinePorts>;

export interface SystemPorts extends FakePorts {
  readonly network: SimulatedNetwork;
  readonly progress: Progress;
  readonly sent: SentMessages;
  isFakeBusy(): boolean;
  readonly thrown: ThrownErrors;
  readonly livelocks: LivelockWatch;
  /** Called after each turn. */
  settled(): void;
  readonly overrides: MachineOverrides | undefined;
}

/**
 * Simulated durations in ms: `sync` of a disk, `round` of the event loop, and `way` through the network. The times are
 * so short that a system can do a great deal within one millisecond, and they still give an order: a disk is faster
 * than the network.
 */
export const moment = { sync: 2e-7, round: 1e-7, way: 2e-6 } as const;
const log = { segmentBytes: 64 * 1024, firstSegmentBytes: 16 * 1024, sliceBytes: 64 * 1024 };

/** A test file starts many systems, and each would warn of the same mistake. */
const printedMistakes = new Set<string>();

export class PartUnderTest {
  readonly machine: SimulatedMachine;
  readonly calls: OutsideCalls;
  readonly effects: FakedEffects;
  readonly name: string;
  /** The name of the whole node. */
  readonly node: string;
  /** `part 3 of carts`, or the name of a node in one piece. */
  readonly label: string;
  readonly #settings: PartSettings;
  /** The app as the test gave it, with its real effects. */
  #given: AppDefinition;
  #app: AppDefinition;
  /** Why the last start failed. */
  #startError: { readonly error: unknown } | undefined;
  #isStarting = false;
  /** The start that follows a crash. */
  #restart: { cancelled: boolean } | undefined;
  readonly #system: SystemPorts;
  readonly #edges = new WeakMap<SimulatedProcess, LazyHttp>();
  /** Dead letters that the test has asked for. */
  readonly #known = new Set<number>();

  constructor(settings: PartSettings, system: SystemPorts) {
    const { member, fakes, peering, startedAt } = settings;
    const { name, node, app, part } = member;
    this.name = name;
    this.node = node;
    this.label = part === undefined ? node : `part ${part.index} of ${node}`;
    this.#settings = settings;
    this.#system = system;
    const { timeline, network, progress, sent, world, livelocks } = system;
    this.effects = new FakedEffects(node, fakes, system);
    this.#given = app;
    this.#app = this.effects.appWithFakes(app);
    const self = this;
    const ports: MachinePorts = {
      name,
      part,
      // The machine reads this at each start, so an upgrade takes effect.
      get app() {
        return self.#app;
      },
      timeline,
      network,
      // Whole milliseconds, because a system is idle between them.
      clockSetting: () => ({ rate: 1, offsetMs: 0, epochMs: startedAt, isWhole: true }),
      minSyncMs: moment.sync,
      maxSyncMs: 2 * moment.sync,
      // A test's calls go straight to their parts. Heartbeats would cost a second for each idle day.
      peering: { ...peering, forwardsNothing: true },
      // One turn in each step, so that a test can stop between any two. Failed turns are retried without backoff.
      limits: { turnsPerStep: 1, retryDelaysMs: [0], redialDelayMs: 0 },
      audit: "amortised",
      hasDisk: true,
      isLogRead: true,
      log,
      makeSyncPolicy: () => this.#makeSyncPolicy(),
      snapshots: defaultSnapshotPolicy,
      roundMs: moment.round,
      // The clocks of this machine are right, and it is never suspended.
      maxAlarmMs: Infinity,
      warnsOfMistakes: true,
      sleepsNow: (isIdle) => isIdle && "unlessBusy",
      listener: (machine) => ({
        started: (kernel) => {
          machine.kernel = kernel;
        },
        recovered: (lastTurn) => sent.cut(name, lastTurn),
        begins: (input, { kind }, { turnNumber }) => {
          const { state } = machine.kernel!.view;
          if (kind === "system" && state.sorted !== undefined) return;
          sent.begins(member, turnNumber, input);
          if (kind === "call" && !system.isFakeBusy()) livelocks.testHasCalled();
          const livelock = livelocks.begins(node, input, state, kind === "call", progress.nowMs);
          if (livelock !== undefined) progress.fail(livelock);
        },
        ran: (turn) => {
          const { clock, consumed, outputs } = turn;
          livelocks.limit.ran(turn);
          if (!this.#isForwarded(consumed)) sent.ran(member, clock.turnNumber, outputs, machine.kernel!.view.state);
        },
        acknowledged() {},
        postponed: ({ consumed }) => {
          if (consumed.kind === "call") sent.postponed(name);
        },
        unready: ({ kind }) => {
          if (kind === "call") sent.postponed(name);
        },
        failed: (input, error) => {
          system.thrown.add(error);
          if (world !== undefined) this.#breakRule(handlerOf(input, machine.kernel!.view.state), error);
        },
        misbehaved: (where, error) => {
          system.thrown.add(error);
          if (world !== undefined) this.#breakRule(where, error);
          // If the program catches this error, the test runs other code than production does.
          else if (error.code === "MK_NONDETERMINISTIC") this.#warnOnce(error.message, error.message);
        },
        settled: () => system.settled(),
      }),
      runEffect: (...request) => this.effects.run(...request),
      askEffect: (...request) => this.effects.ask(...request),
      abandonEffect: (process, key) => this.effects.abandon(process, key),
      ended: (process) => {
        this.calls.lost(process);
        this.effects.ended(process);
      },
      violated: (_, what, error = new Error(what)) => {
        if (this.#isStarting) this.#startError = { error };
        else progress.fail(error);
      },
      onNote: (note) => this.#noted(note),
    };
    this.machine = new SimulatedMachine(Object.assign(ports, system.overrides?.(ports)));
    this.calls = new OutsideCalls(this.machine, timeline);
  }

  /** The end of a blocking sync runs the next turn within the same event, so `waitUntil` would miss the state between the two. */
  #makeSyncPolicy(): SyncPolicy {
    const usual = new AdaptiveSyncPolicy();
    const wouldHideTurn = (): boolean => {
      const { queue, clock } = this.machine.kernel!.view;
      return this.#system.progress.watchesTurns && (queue.hasReady || queue.nextDueAt <= clock.now);
    };
    return {
      chooseBlocking: (bytes) => usual.chooseBlocking(bytes) && !wouldHideTurn(),
      observe: (tookMs, idleMs) => usual.observe(tookMs, idleMs),
    };
  }

  #breakRule(where: string, error: unknown): void {
    const what = `${this.node}: ${formatTarget(where)}: ${messageOf(error)}`;
    this.#system.progress.fail(new RuleBroken(noHandlerThrows, what, error));
  }

  #warnOnce(mistake: string, message: string): void {
    if (printedMistakes.has(mistake)) return;
    printedMistakes.add(mistake);
    process.stderr.write(`maceken: ${this.label}: warning: ${message}\n`);
  }

  #noted({ code, message, mistake }: Note): void {
    if (mistake !== undefined) this.#warnOnce(mistake, message);
    if (code === "MK_HEAP_UNTRACKED_WRITE") process.stderr.write(`maceken: ${this.label}: ${code}: ${message}\n`);
  }

  /** Errors: MK_HEAP_UNTRACKED_WRITE. */
  catchUpAudit(): void {
    const { machine } = this;
    if (machine.process?.isDead === false) machine.kernel?.catchUpAudit((note) => this.#noted(note));
  }

  /** Whether the turn has only forwarded a request to the part or node that has its service. */
  #isForwarded(consumed: Consumed): boolean {
    const { part } = this.#settings.member;
    if (part === undefined || consumed.kind !== "message") return false;
    const payload = readPayload(consumed.payload);
    return payload.kind === "request" && new Routes(part, this.#app).onwardAddress(payload.service) !== undefined;
  }

  /** Errors: those of startNode. */
  start(): void {
    this.#isStarting = true;
    this.#startError = undefined;
    try {
      withTraps(() => this.machine.start());
    } finally {
      this.#isStarting = false;
      if (this.#startError !== undefined || this.machine.process?.isDead === true) this.machine.kill();
    }
    const failed = this.#startError as { readonly error: unknown } | undefined;
    if (failed !== undefined) throw failed.error;
  }

  crash(downMs: number): void {
    if (this.machine.process === undefined) return;
    this.machine.kill();
    if (this.#restart !== undefined) this.#restart.cancelled = true;
    this.#restart = this.#system.timeline.after(downMs, undefined, () => this.machine.start());
  }

  /** Writes the last record, as a clean stop does. No turn runs any more. */
  end(): void {
    withTraps(() => this.machine.process?.driver?.end());
  }

  /** The app that runs now, as the test gave it. */
  get app(): AppDefinition {
    return this.#given;
  }

  /** Loads a copy of the data with another app, and changes nothing. Errors: those of a start. */
  rehearse(app: AppDefinition): void {
    const { machine, name } = this;
    const found = findLog(
      machine.backup(),
      { path: dataPath, name, salt: () => 0 },
      { ...log, onDurable() {}, onFailed() {} },
    );
    const { crashNote, restoredAs, ...options } = machine.kernel!.view.options;
    const kernel = new Kernel({ ...options, app: app.outside(this.#app.effects), random: () => 0.5 });
    withTraps(() => recover(kernel, found, new MachineClock(machine.clock).now()));
  }

  /** Errors: those of a start; then the node goes on with its old app. */
  replaceApp(app: AppDefinition): void {
    const before = this.#given;
    this.machine.kill();
    this.#setApp(app);
    try {
      this.start();
    } catch (error) {
      this.#setApp(before);
      this.start();
      throw error;
    }
  }

  #setApp(app: AppDefinition): void {
    this.#given = app;
    this.#app = this.effects.appWithFakes(app);
  }

  /** The part must be running. */
  async fetch(request: Request): Promise<Response> {
    const edge = this.#edges.getOrInsertComputed(this.machine.process!, (process) => this.#edgeOf(process));
    return (await edge.load()).fetch(request);
  }

  #edgeOf(process: SimulatedProcess): LazyHttp {
    const { kernel } = process;
    return new LazyHttp({
      app: this.#app,
      kernel: kernel.view,
      submit: (request, answered) => void this.#settings.submit(request).then(answered),
      notReady: () => process.driver?.heldBack,
      figures: () => ({
        unanswered: process.driver!.unanswered,
        waits: () => process.driver!.waits,
        hasBackpressure: process.driver!.heldBack !== undefined,
      }),
      onRefused() {},
    });
  }

  get #letters(): readonly DeadLetterReport[] {
    const { kernel } = this.machine;
    if (kernel === undefined) return [];
    const letters = [...wholeLetters(kernel.view.state)].sort(([a], [b]) => a - b);
    return letters.map(([id, letter]) => describeLetter(id, letter, false));
  }

  /** Returns the dead letters, and marks them as known to the test. */
  deadLetters(): readonly DeadLetterReport[] {
    const letters = this.#letters;
    for (const { id } of letters) this.#known.add(id);
    return letters;
  }

  /**
   * The dead letters that the test does not know of, and what was thrown. `hasLost`: the test has restored a node, so some
   * messages are lost.
   */
  forgotten(hasLost: boolean): { readonly text: string; readonly cause: unknown }[] {
    const { thrown } = this.#system;
    return this.#letters
      .filter(({ id, error }) => !this.#known.has(id) && !(hasLost && error.includes("MK_PEER_LOST")))
      .map(({ what, error }) => ({ text: `${this.node}: ${formatTarget(what)}: ${error}`, cause: thrown.in(error) }))
      .filter(({ cause }) => cause === undefined || !thrown.isReported(cause));
  }
}
