/**
 * A simulated node whose log is in a database instead of on its machine's disk. Each of its processes has a machine of its own, so the
 * node can go on elsewhere while a former owner still runs.
 */
import type { Driver } from "#maceken/driver/driver.js";
import type { FoundLog } from "#maceken/driver/node-log.js";
import type { Ownership } from "#maceken/driver/ports.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { TimeOfStep } from "#maceken/kernel/contract/kernel-input.js";
import type { Kernel } from "#maceken/kernel/kernel.js";
import type { Disk } from "#maceken/log/disk/disk.js";
import type { KnownSegments } from "#maceken/log/format/scan.js";
import type { AppDefinition } from "#maceken/service/app.js";
import type { TapListener } from "#maceken/sim/machines/kernel-tap.js";
import { MemoryDisk } from "#maceken/sim/machines/memory-disk.js";
import { SimulatedClock } from "#maceken/sim/time/simulated-clock.js";
import { type MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { type ProcessPorts, SimulatedProcess } from "#maceken/sim/machines/simulated-process.js";

export interface ReplicatedLogs {
  /** The version of a node's app with which its next process starts. */
  deployed(node: string, app: AppDefinition): AppDefinition;
  open(process: SimulatedProcess): ReplicatedLog;
}

/** A process that loads the node while another one has it. */
export interface LoadingProcess {
  readonly kernel: Kernel;
  /** Another kernel with the same options. */
  makeCopy(): Kernel;
  atStart(): TimeOfStep;
  openLog(known?: KnownSegments): FoundLog;
}

export interface FollowedNode {
  readonly found: FoundLog;
  readonly effects: KernelEffect[];
}

export interface ReplicatedLog extends Ownership {
  readonly disk: Disk;
  /** False once another process has taken over, even if this process does not know that yet. */
  readonly isOwned: boolean;
  /** Calls back when the process must end because it does not own the log any more. */
  whenLost(callback: (error: unknown) => void): void;
  /**
   * Resolves when the log belongs to the process: with the node, if that was loaded while another process had it. May call `load` several times, each
   * time for a new kernel. Rejects with what ends a process of production.
   */
  own(load: () => LoadingProcess): Promise<FollowedNode | undefined>;
  /** The process has stopped cleanly, and its log is closed. */
  release(): Promise<void>;
}

const startCodes: ReadonlySet<string> = new Set([
  "MK_LOG_TAKEN_OVER",
  "MK_DIRECTORY_LOCKED",
  "MK_DATABASE_UNAVAILABLE",
  "MK_LOG_ONE_COPY",
  "MK_VERSION_LOWER",
]);

/**
 * Whether an error with this code is a legitimate end of a process with such a log. A running process may only lose the
 * log to another one. A starting process may also fail to get it.
 */
function endsForLog(code: string, hasStarted: boolean): boolean {
  return hasStarted ? code === "MK_LOG_TAKEN_OVER" : startCodes.has(code);
}

/**
 * Reports what one of several processes of a node does, from its recovery until another process recovers the node. What a
 * former owner does after that has no effect, because its turns do not become durable.
 */
function listenToLatest(
  takesOver: (lastTurn: number) => void,
  isLatest: () => boolean,
  listener: TapListener,
): TapListener {
  return {
    recovered(lastTurn) {
      takesOver(lastTurn);
      if (isLatest()) listener.recovered(lastTurn);
    },
    started(kernel) {
      if (isLatest()) listener.started(kernel);
    },
    begins(input, consumed, clock) {
      if (isLatest()) listener.begins(input, consumed, clock);
    },
    callEnded: (handler, error) => listener.callEnded?.(handler, error),
    misbehaved: (where, error) => listener.misbehaved?.(where, error),
    calledDirectly(handler) {
      if (isLatest()) listener.calledDirectly?.(handler);
    },
    ran(turn) {
      if (isLatest()) listener.ran(turn);
    },
    acknowledged(peer, number) {
      if (isLatest()) listener.acknowledged(peer, number);
    },
    failed(input, error) {
      if (isLatest()) listener.failed(input, error);
    },
    postponed(turn, why) {
      if (isLatest()) listener.postponed(turn, why);
    },
    settled() {
      if (isLatest()) listener.settled();
    },
  };
}

class ReplicatedProcess extends SimulatedProcess {
  #log: ReplicatedLog | undefined;
  /** The node as this process has loaded it while it was a standby. */
  #loaded: FollowedNode | undefined;

  get isOwner(): boolean {
    return this.#log?.isOwned === true;
  }

  /** Comes before `start`. Rejects with what ends the process. */
  async own(logs: ReplicatedLogs): Promise<void> {
    this.attachDisk();
    const log = logs.open(this);
    this.#log = log;
    this.#loaded = await log.own(() => this.#loading());
    const { disk } = log;
    // These callbacks come from promises, which would swallow the crash of a process.
    const sync = disk.sync.bind(disk);
    const syncDirectory = disk.syncDirectory.bind(disk);
    disk.sync = (file, callback) => sync(file, (error) => this.orFail(() => callback(error)));
    disk.syncDirectory = (path, callback) => syncDirectory(path, (error) => this.orFail(() => callback(error)));
  }

  #loading(): LoadingProcess {
    this.kernel = this.makeKernel(undefined);
    return {
      kernel: this.kernel,
      makeCopy: () => this.makeKernel(undefined),
      atStart: () => this.stepClock.now(),
      openLog: (known) => this.findLog(this.#log!.disk, known),
    };
  }

  protected override load(): ReturnType<SimulatedProcess["load"]> {
    return this.#loaded ?? super.load(this.#log!.disk);
  }

  protected override startDriver(ports: ConstructorParameters<typeof Driver>[0]): Driver {
    const driver = super.startDriver({ ...ports, ownership: this.#log });
    this.#log!.whenLost((error) => driver.fail(error));
    return driver;
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#log!.release();
  }
}

/** Its `process` is the last one that has come to own the log, or else one that tries to. */
export class ReplicatedMachine extends SimulatedMachine {
  readonly #ports: MachinePorts;
  readonly #logs: ReplicatedLogs;
  /** These include former owners, and processes that wait to take over. */
  readonly #living = new Set<SimulatedProcess>();
  /** The last process that has recovered the node, and the last turn that it found. */
  #latest: { readonly process: SimulatedProcess; readonly turn: number } | undefined;
  /** The last process that was asked to move. */
  #moving: SimulatedProcess | undefined;

  constructor(ports: MachinePorts, logs: ReplicatedLogs) {
    super(ports);
    this.#ports = ports;
    this.#logs = logs;
  }

  /** While a former owner lives, a client may also reach that one. */
  override reached(): SimulatedProcess | undefined {
    if (this.#living.size <= 1) return super.reached();
    const ready = [...this.#living].filter(({ isReady, isDead }) => isReady && !isDead);
    return ready[this.#ports.timeline.choices.choose(Math.max(1, ready.length), "which process")];
  }

  /** Another machine starts the node as well, whatever has become of its process. */
  startElsewhere(): void {
    if (!this.hasDeparted) this.run(this.makeProcess());
  }

  override move(downMs: number): void {
    if (!this.isReady || this.#moving === this.process) return;
    this.#moving = this.process;
    this.startElsewhere();
    super.move(downMs);
  }

  protected override run(started: SimulatedProcess): void {
    const process = started as ReplicatedProcess;
    process.own(this.#logs).then(
      () =>
        this.#ports.timeline.after(0, process, () => {
          // Another process may have taken over while this one read the log.
          if (process.isOwner) {
            this.process = process;
            this.clock = process.clock;
          }
          super.run(process);
        }),
      (error: unknown) => {
        if (process.isDead) return;
        process.isDead = true;
        this.stopped(process, error);
      },
    );
  }

  protected override newProcess(ports: ProcessPorts): SimulatedProcess {
    const isLatest = (): boolean => this.#latest?.process === process;
    let wasLatest = false;
    const takesOver = (turn: number): void => {
      if (!process.isOwner) return;
      this.#latest = { process, turn };
      wasLatest = true;
    };
    const process: ReplicatedProcess = new ReplicatedProcess({
      ...ports,
      app: ports.tampering?.deployed === undefined ? this.#logs.deployed(this.name, ports.app) : ports.app,
      disk: new MemoryDisk(),
      clock: new SimulatedClock(ports.timeline, this.#ports.clockSetting()),
      listener: listenToLatest(takesOver, isLatest, ports.listener),
      becameDurable: (turn) => {
        if (isLatest()) ports.becameDurable(turn);
        else if (wasLatest) this.#formerBecameDurable(turn);
      },
    });
    this.#living.add(process);
    return process;
  }

  /** A former owner may learn of a commit after the failover. Its successor must have recovered that commit. */
  #formerBecameDurable(turn: number): void {
    const found = this.#latest?.turn ?? 0;
    if (turn > found)
      this.#ports.violated(
        "K1 what was durable is recovered",
        `turn ${turn} of ${this.name} became durable for a former owner, and its successor has found ${found}`,
      );
  }

  protected override has(process: SimulatedProcess): boolean {
    return this.#living.has(process);
  }

  protected override mayStopWith(code: string, process: SimulatedProcess): boolean {
    return super.mayStopWith(code, process) || endsForLog(code, process.driver !== undefined);
  }

  protected override removeProcess(process: SimulatedProcess, withMachine: boolean): void {
    this.#living.delete(process);
    super.removeProcess(process, withMachine);
  }
}
