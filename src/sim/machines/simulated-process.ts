/**
 * One process of a node, from its start to its death. Kernel, driver, turn log and recovery are those of production;
 * their ports are simulated. The process may die before any operation that the world could notice. What outlives it is
 * in simulated-machine.ts.
 */
import type { NodePart } from "../../base/part.ts";
import { Driver } from "../../driver/driver.ts";
import { MachineClock } from "../../driver/machine-clock.ts";
import { findLog, recover, type FoundLog } from "../../driver/node-log.ts";
import type { Scheduled, Scheduler } from "../../driver/ports.ts";
import { SpaceWatch } from "../../driver/space-watch.ts";
import { runningHeap } from "../../heap/changes/barrier.ts";
import { type Attempt, type CrashNote, runOf } from "../../kernel/contract/crash-note.ts";
import type { EffectRequest, Note, KernelEffect } from "../../kernel/contract/kernel-effect.ts";
import type { ChooseOwner } from "../../kernel/contract/kernel-observer.ts";
import type { KernelLimits, Peering } from "../../kernel/contract/kernel-options.ts";
import { Kernel } from "../../kernel/kernel.ts";
import type { KnownSegments } from "../../log/format/scan.ts";
import { SortedFiles } from "../../log/sorted/sorted-files.ts";
import type { SnapshotPolicy } from "../../log/writing/snapshot-policy.ts";
import type { SyncPolicy } from "../../log/writing/sync-policy.ts";
import type { TurnLog } from "../../log/writing/turn-log.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { TurnWatch } from "../../turn/contract/turn-ports.ts";
import type { DiskFaults } from "./disk-faults.ts";
import { KernelTap, type TapListener } from "./kernel-tap.ts";
import { SimulatedCrash, type MemoryDisk } from "./memory-disk.ts";
import type { SimulatedClock } from "../time/simulated-clock.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";
import { SimulatedTransport, type TransportOwner } from "./simulated-transport.ts";
import type { Timeline, EventOwner, WorldEvent } from "../time/timeline.ts";
import type { Disk } from "../../log/disk/disk.ts";

/** Where each simulated node has its data directory. */
export const dataPath = "/data";

export interface LogSizes {
  readonly segmentBytes: number;
  readonly firstSegmentBytes: number;
  readonly sliceBytes: number;
}

/** The settings that all processes of a node share. */
export interface SimulatedNode {
  readonly name: string;
  readonly app: AppDefinition;
  /** Undefined for a node in one piece. */
  readonly part?: NodePart | undefined;
  readonly timeline: Timeline;
  readonly network: SimulatedNetwork;
  readonly peering: Peering;
  readonly limits: Partial<KernelLimits>;
  readonly audit: "full" | "amortised" | "off";
  /** Without a disk, turns are durable at once, and nothing is left when the process ends. */
  readonly hasDisk: boolean;
  readonly log: LogSizes;
  /** Makes the sync policy of each process's log. Default: the policy of production. */
  readonly makeSyncPolicy?: () => SyncPolicy;
  readonly snapshots: SnapshotPolicy;
  /** The time until the next round of the event loop. Default 0.005. */
  readonly roundMs?: number;
  readonly maxAlarmMs?: number;
  readonly warnsOfMistakes?: boolean;
  /** When keys fall asleep (KernelOptions). */
  sleepsNow(isIdle: boolean): boolean | "unlessBusy";
  /** Whose turn it is. Default: the owners come in rotation, as in production. */
  readonly chooseOwner?: ChooseOwner | undefined;
  runEffect(process: SimulatedProcess, request: EffectRequest): void;
  askEffect?(process: SimulatedProcess, key: string, position: NonNullable<EffectRequest["position"]>): void;
  /** Nobody waits for the effect any more. */
  abandonEffect?(process: SimulatedProcess, key: string): void;
  onNote(note: Note): void;
  readonly watch?: TurnWatch;
  readonly tampering?: Tampering | undefined;
}

export interface ProcessPorts extends SimulatedNode {
  readonly disk: MemoryDisk;
  readonly crashNote: CrashNote;
  readonly diskFaults: DiskFaults;
  readonly clock: SimulatedClock;
  readonly listener: TapListener;
  newIncarnation(): string;
  becameDurable(turn: number): void;
  /** The process dies before the present operation. */
  dies(): void;
  /** The process has stopped by itself. */
  stopped(error: unknown): void;
}

/** For tests that plant a bug. */
export interface Tampering {
  /** Whether this effect ends the process each time it runs. */
  isDeadly?(effect: string, args: readonly unknown[]): boolean;
  /** The version of the app with which a process starts. */
  deployed?(name: string, app: AppDefinition): AppDefinition;
  /** Called before the kernel has recovered or was born. */
  kernel?(kernel: Kernel): void;
  /** Called before the first effect is performed. */
  started?(kernel: Kernel, driver: Driver, log: TurnLog): void;
}

/** The longest time for which a process that stops waits for its last turns. */
const stopMs = 2_000;
/** Before it stops, a part drains the requests that it has accepted or forwarded for at most this long. */
const drainMs = 1_000;
/** The time until the next round of the event loop. The network and the disk may act in between. */
const roundMs = 0.005;
/** The block cache is small, so that blocks are evicted in short runs too. */
const cacheBytes = 64 * 1024;

export class SimulatedProcess implements EventOwner, TransportOwner {
  readonly name: string;
  isDead = false;
  isReady = false;
  busyUntilMs = 0;
  /** How many operations the process has performed so far. It can die before any of them. */
  operations = 0;
  /** The process dies before the operation with this number. */
  dieAt = Infinity;
  kernel!: Kernel;
  driver: Driver | undefined;
  readonly transport: SimulatedTransport;
  readonly scheduler: Scheduler;
  readonly #ports: ProcessPorts;
  protected readonly stepClock: MachineClock;
  readonly #space: SpaceWatch;
  readonly #sorted: SortedFiles | undefined;

  constructor(ports: ProcessPorts) {
    this.#ports = ports;
    this.name = ports.name;
    this.scheduler = this.#makeScheduler();
    this.stepClock = new MachineClock(ports.clock);
    this.#space = new SpaceWatch(this.scheduler, (note) => ports.onNote(note));
    const defers = (): boolean => ports.timeline.choices.choose(2, "deferred read") === 1;
    this.#sorted = ports.hasDisk ? new SortedFiles(ports.disk, dataPath, { cacheBytes, defers }) : undefined;
    this.transport = new SimulatedTransport(ports.network, this, {
      opened: (connection, peer, key) =>
        this.driver!.step({ kind: "opened", connection, key, ...(peer === undefined ? {} : { peer }) }),
      frames: (connection, frames) => this.driver!.frames(connection, frames),
      drained: (connection) => this.driver!.step({ kind: "drained", connection }),
      closed: (connection) => this.driver!.step({ kind: "closed", connection }),
      refused: (_, reason) =>
        ports.onNote({
          level: "warn",
          code: "MK_FRAME_MALFORMED",
          message: `a connection sent ${reason} and was closed`,
        }),
      turnedAway: () => {},
      dialFailed: (peer, reason) => this.driver!.step({ kind: "dialFailed", peer, reason }),
    });
  }

  /**
   * Marks a point at which the process may die. Call it before each operation. Throws if the process dies here or is
   * dead already.
   */
  boundary(): void {
    if (this.isDead) throw new SimulatedCrash("the process is dead");
    if (this.operations++ < this.dieAt) return;
    this.isDead = true;
    this.#ports.dies();
    throw new SimulatedCrash("the process dies here");
  }

  /** Simulates an effect that kills its process, which leaves the effect's name in the crash note. */
  #dieOf(effect: Attempt): void {
    this.#ports.crashNote.write(effect);
    this.dieAt = this.operations;
    this.boundary();
  }

  /** Stops all activity of the process for a while. */
  stall(ms: number): void {
    this.busyUntilMs = Math.max(this.busyUntilMs, this.#ports.timeline.nowMs) + ms;
  }

  get #nowMs(): number {
    return Math.max(this.#ports.timeline.nowMs, this.busyUntilMs);
  }

  get clock(): SimulatedClock {
    return this.#ports.clock;
  }

  get app(): AppDefinition {
    return this.#ports.app;
  }

  get disk(): MemoryDisk {
    return this.#ports.disk;
  }

  /** Resolves when everything is durable and another process may begin. */
  async stop(): Promise<void> {
    const { kernel, driver, scheduler } = this;
    const { forwarding } = driver!;
    driver!.leave();
    kernel.stop();
    const leavesAtMs = scheduler.nowMs() + drainMs;
    while (
      forwarding !== undefined &&
      forwarding.size + kernel.view.waitingRequests > 0 &&
      scheduler.nowMs() < leavesAtMs
    )
      await new Promise<void>((resolve) => scheduler.pause(2, resolve));
    driver!.end();
    const untilMs = scheduler.nowMs() + stopMs;
    while (kernel.view.durable < kernel.view.executed && scheduler.nowMs() < untilMs)
      await new Promise<void>((resolve) => scheduler.pause(2, resolve));
    driver!.stop();
    await new Promise<void>((resolve) => driver!.log!.close(resolve));
  }

  /** Throws SimulatedCrash, or any error that a start can throw. */
  start(): void {
    const { network } = this.#ports;
    this.attachDisk();
    const { found, effects: woken } = this.load();
    const { kernel, scheduler, stepClock } = this;
    const log = found?.begin() ?? null;
    if (woken !== undefined) this.#ports.becameDurable(log!.durableTurn);
    if (log !== null) this.#space.log = log;
    const driver = this.startDriver({
      scheduler,
      clock: stepClock,
      random: kernel.view.options.random,
      watch: { stepBegins() {} },
      peers: {
        get: (peer): HostPort | undefined =>
          kernel.view.options.peering.dials.has(peer) ? { host: peer, port: 1 } : undefined,
      },
      snapshots: this.#ports.snapshots,
      maxAlarmMs: this.#ports.maxAlarmMs,
      onFatal: (error) => this.#fatal(error),
    });
    if (log !== null) this.#ports.tampering?.started?.(kernel, driver, log);
    const effects = woken ?? kernel.birth(stepClock.now());
    network.listen(this.transport);
    const node = {
      kernel,
      log,
      sorted: this.#sorted,
      transport: this.transport,
      effects: {
        run: (request: EffectRequest) => {
          this.boundary();
          if (this.#ports.tampering?.isDeadly?.(request.name, request.args) === true) this.#dieOf(runOf(request));
          this.#ports.runEffect(this, request);
        },
        ask: (key: string, position: NonNullable<EffectRequest["position"]>) =>
          this.#ports.askEffect?.(this, key, position),
        abandon: (key: string) => this.#ports.abandonEffect?.(this, key),
      },
      onNote: (note: Note) => this.#ports.onNote(note),
    };
    driver.begin(node, effects, (failure) => {
      if (failure !== undefined) return this.#fatal(failure.error);
      // This must not happen in the same step that made the birth durable.
      scheduler.nextRound(() => {
        found?.directory.markBorn();
        this.isReady = true;
      });
    });
  }

  /** Makes the kernel, and recovers it from the log. There are no `effects` if the node has yet to be born. */
  protected load(disk: Disk = this.disk): {
    readonly found: FoundLog | undefined;
    readonly effects: KernelEffect[] | undefined;
  } {
    const found = this.#ports.hasDisk ? this.findLog(disk) : undefined;
    this.kernel = this.makeKernel(found?.directory.manifest.restoredAs);
    return { found, effects: recover(this.kernel, found, this.stepClock.now()) };
  }

  protected startDriver(ports: ConstructorParameters<typeof Driver>[0]): Driver {
    this.driver = new Driver(ports);
    return this.driver;
  }

  protected findLog(disk: Disk, known?: KnownSegments): FoundLog {
    const { makeSyncPolicy } = this.#ports;
    return findLog(
      disk,
      { path: dataPath, name: this.name, salt: () => this.#ports.timeline.choices.choose(2 ** 31 - 1, "salt") },
      {
        ...this.#ports.log,
        ...(makeSyncPolicy && { syncPolicy: makeSyncPolicy() }),
        known,
        onDurable: (turn) => {
          this.#ports.becameDurable(turn);
          this.driver!.becameDurable(turn);
        },
        onFailed: (error) => (this.driver === undefined ? this.#fatal(error) : this.driver.fail(error)),
        onReserved: (reserved) => this.#space.reserved(reserved),
      },
    );
  }

  protected makeKernel(restoredAs: string | undefined): Kernel {
    const { name, app, part, peering, limits, audit, listener, clock, timeline, newIncarnation, watch } = this.#ports;
    const draw = (): number => timeline.choices.choose(1 << 30, "random") / (1 << 30);
    const { chooseOwner } = this.#ports;
    const wallMs = (): number => clock.wallMs();
    // Shrinking sets choices to 0, and the count keeps UUIDs unique even then.
    const cryptoSeed = (): number => ++timeline.cryptoCalls + draw();
    const tap = new KernelTap({ kernel: () => kernel, listener, wallMs, random: draw, cryptoSeed, chooseOwner });
    const kernel: Kernel = new Kernel({
      observer: tap,
      keepsOutline: false,
      name,
      app,
      peering,
      // Answers stay in memory, because the reference run, with which this one is compared, has no files for them.
      limits: { answerMemoryBytes: Infinity, ...limits },
      audit,
      newIncarnation,
      random: () => tap.random(),
      durable: this.#ports.hasDisk,
      crashNote: this.#ports.crashNote,
      sorted: this.#sorted,
      sleepsNow: this.#ports.sleepsNow,
      warnsOfMistakes: this.#ports.warnsOfMistakes,
      ...(part === undefined ? {} : { part }),
      ...(watch === undefined ? {} : { watch }),
      ...(restoredAs === undefined ? {} : { restoredAs }),
    });
    this.#ports.tampering?.kernel?.(kernel);
    return kernel;
  }

  /**
   * Connects the disk's hooks to this process, so that operations take simulated time, may fail, and are points at
   * which it may die.
   */
  protected attachDisk(): void {
    const { disk, diskFaults, timeline } = this.#ports;
    disk.nowMs = () => this.#nowMs;
    disk.faultOf = (operation) => {
      // A turn only reads, so dying in it is like dying before it. The executor would take the crash for an error of the handler.
      if (runningHeap() === undefined) this.boundary();
      return diskFaults.fault(operation);
    };
    disk.onBlockingSync = () => this.stall(diskFaults.syncMs());
    disk.schedule = (complete) => void timeline.after(diskFaults.syncMs(), this, () => this.orFail(complete));
    disk.scheduleRead = (complete) => void timeline.after(diskFaults.readMs(), this, () => this.orFail(complete));
  }

  /** Events that are scheduled here belong to this process, and are dropped when it dies. */
  #makeScheduler(): Scheduler {
    const { timeline, clock } = this.#ports;
    const nextRoundMs = this.#ports.roundMs ?? roundMs;
    const later = (delayMs: number, action: () => void): WorldEvent =>
      timeline.after(delayMs, this, () => this.orFail(action));
    return {
      nowMs: () => this.#nowMs,
      after: (delayMs, action) => later(delayMs / clock.rate, action),
      cancel: (scheduled: Scheduled | undefined) => {
        if (scheduled !== undefined) (scheduled as WorldEvent).cancelled = true;
      },
      nextRound: (action) => void later(nextRoundMs, action),
      pause: (delayMs, action) => void later(delayMs / clock.rate, action),
    };
  }

  /** In production, too, an uncaught error ends the process. */
  orFail(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#fatal(error);
    }
  }

  #fatal(error: unknown): void {
    if (this.isDead || error instanceof SimulatedCrash) return;
    this.isDead = true;
    this.#ports.stopped(error);
  }
}
